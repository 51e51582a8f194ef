#include "tests/lib/test.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/resolver.h"
#include "proxy/base/subordinate.h"
#include "tests/lib/namespaces.h"

#define NSCD_SOCKET "/var/run/nscd/socket"

static bool pretend_to_have_nscd(void)
{
    unsigned uid = geteuid(), gid = getegid();
    return unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 &&
           subordinate_map_own_ids(uid, gid, false) == 0 &&
           mount("tmpfs", "/var/run", "tmpfs", 0, NULL) == 0 && mkdir("/var/run/nscd", 0755) == 0 &&
           mknod(NSCD_SOCKET, S_IFSOCK | 0666, 0) == 0;
}

static void a_client_of_a_container_does_not_ask_the_hosts_nscd(void **state)
{
    (void)state;
    namespaces_require();
#ifdef __SANITIZE_THREAD__
    skip_because("ThreadSanitizer's thread keeps a process out of a user namespace");
#endif
    pid_t child = fork();
    if (child == 0) {
        if (!pretend_to_have_nscd() || !resolver_copy(getpid(), "/var/run/copy"))
            _exit(2);
        resolver_use("/var/run/copy", STDERR_FILENO);
        _exit(access(NSCD_SOCKET, F_OK) == 0);
    }
    int status = -1;
    waitpid(child, &status, 0);
    assert_int_equal(status, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_of_a_container_does_not_ask_the_hosts_nscd),
    };
    return cmocka_run_group_tests_name("process/resolver", tests, NULL, NULL);
}
