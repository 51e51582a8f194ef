/* Tests the advice for a refused lab in common environments. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/filter.h>
#include <linux/seccomp.h>

#include "proxy/lab/advice.h"

#define ALL UINT64_MAX
#define DOCKER ADVICE_CAPABILITY(NET_RAW) /* Docker grants only this one of the three. */
#define ADMIN (DOCKER | ADVICE_CAPABILITY(SYS_ADMIN))

static void expect_advice(struct advice_facts facts, const char *expected)
{
    char advice[ADVICE_MAX];
    advice_write(&facts, -EPERM, advice, sizeof(advice));
    assert_string_equal(advice, expected);
}

static void advice_for_root_in_a_container_lists_every_missing_option(void **state)
{
    (void)state;
    /* This is Docker on Ubuntu 24.04, where changing the sysctl would not help. */
    expect_advice((struct advice_facts){.root = true,
                                        .effective = DOCKER,
                                        .seccomp_blocks = true,
                                        .apparmor_profile = "docker-default",
                                        .userns_restricted = true},
                  "severd lacks SYS_ADMIN and NET_ADMIN, and seccomp blocks unshare or mount, and "
                  "the AppArmor profile docker-default confines severd: in a container, add the "
                  "options --cap-add SYS_ADMIN --cap-add NET_ADMIN "
                  "--security-opt apparmor=unconfined");
    expect_advice(
        (struct advice_facts){.root = true, .effective = ADMIN, .userns_restricted = true},
        "severd lacks NET_ADMIN: in a container, add the options --cap-add NET_ADMIN");
    expect_advice((struct advice_facts){.root = true, .effective = ALL & ~DOCKER},
                  "severd lacks NET_RAW: in a container, add the options --cap-add NET_RAW");
    expect_advice((struct advice_facts){.root = true, .effective = ALL, .seccomp_blocks = true},
                  "seccomp blocks unshare or mount: in a container, add the options "
                  "--security-opt seccomp=unconfined");
    expect_advice(
        (struct advice_facts){.root = true, .effective = ALL, .apparmor_profile = "docker-default"},
        "the AppArmor profile docker-default confines severd: in a container, add the options "
        "--security-opt apparmor=unconfined");
}

static void another_user_in_a_container_also_needs_root_or_user_namespaces(void **state)
{
    (void)state;
    expect_advice((struct advice_facts){.bounding = DOCKER, .userns_restricted = true},
                  "severd lacks SYS_ADMIN and NET_ADMIN, and the host restricts user namespaces: "
                  "in a container, add the options --cap-add SYS_ADMIN --cap-add NET_ADMIN "
                  "--user 0, or set sysctl kernel.apparmor_restrict_unprivileged_userns=0 on the "
                  "host");
}

static void advice_for_an_ordinary_user_names_the_sysctl(void **state)
{
    (void)state;
    expect_advice((struct advice_facts){.bounding = ALL, .userns_restricted = true},
                  "this system restricts user namespaces for ordinary users: set sysctl "
                  "kernel.apparmor_restrict_unprivileged_userns=0, or run severd as root");
    expect_advice((struct advice_facts){.bounding = ALL, .userns_disabled = true},
                  "this system restricts user namespaces for ordinary users: set sysctl "
                  "kernel.unprivileged_userns_clone=1, or run severd as root");
}

static void advice_always_fits_and_never_tells_root_to_become_root(void **state)
{
    (void)state;
    static const uint64_t sets[] = {0, DOCKER, ADMIN, ALL};
    for (unsigned bits = 0; bits < 256; bits++) {
        struct advice_facts facts = {.root = bits & 1,
                                     .effective = bits & 1 ? sets[bits >> 6] : 0,
                                     .bounding = sets[bits >> 6],
                                     .seccomp_blocks = bits & 2,
                                     .userns_disabled = bits & 4,
                                     .userns_restricted = bits & 8};
        char advice[2 * ADVICE_MAX];
        if (bits & 16)
            memset(facts.apparmor_profile, 'p', sizeof(facts.apparmor_profile) - 1);
        advice_write(&facts, bits & 32 ? -ENOSPC : -EPERM, advice, sizeof(advice));
        assert_in_range(strlen(advice), 1, ADVICE_MAX - 1);
        assert_false(facts.root && strstr(advice, "as root"));
    }
}

/* Observes a child whose seccomp filter rejects one system call. */
static bool observed_as_blocking(unsigned call)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    struct sock_fprog program = {sizeof(code) / sizeof(code[0]), code};
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        struct advice_facts facts;
        if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) ||
            prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program))
            _exit(2);
        advice_observe(&facts);
        _exit(facts.seccomp_blocks);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    assert_in_range(WEXITSTATUS(status), 0, 1);
    return WEXITSTATUS(status);
}

static void seccomp_is_blamed_only_if_it_blocks_what_a_lab_needs(void **state)
{
    (void)state;
    struct advice_facts here;
    advice_observe(&here);
    assert_true(observed_as_blocking(SYS_unshare));
    assert_true(observed_as_blocking(SYS_mount));
    assert_int_equal(observed_as_blocking(SYS_swapon), here.seccomp_blocks);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(advice_for_root_in_a_container_lists_every_missing_option),
        cmocka_unit_test(another_user_in_a_container_also_needs_root_or_user_namespaces),
        cmocka_unit_test(advice_for_an_ordinary_user_names_the_sysctl),
        cmocka_unit_test(advice_always_fits_and_never_tells_root_to_become_root),
        cmocka_unit_test(seccomp_is_blamed_only_if_it_blocks_what_a_lab_needs),
    };
    return cmocka_run_group_tests_name("advice", tests, NULL, NULL);
}
