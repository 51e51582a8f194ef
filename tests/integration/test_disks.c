/* Tests power loss and disk faults on real nodes. The cases are in disks.py. */
#include <fcntl.h>

#include "tests/integration/sever.h"

enum { CANNOT_BE_TESTED = 77 }; /* An ordinary user can have no lab here. */

/* Each case has its own network and mount namespaces, in which it may replace /dev/fuse. */
static void run_case(void **state)
{
    char directory[256];
    struct child child;
    struct text output = {0};
    int device = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    if (device < 0 || close(device) < 0 || geteuid() != 0) {
        print_message("skipped, because this needs root and /dev/fuse\n");
        skip();
    }
    child_needs("python3");
    become_as_asked(&(void *){NULL});
#ifdef __SANITIZE_THREAD__
    if (strstr(*state, "ordinary_user"))
        skip(); /* The sanitizer's thread keeps a process out of a user namespace. */
#endif
    assert_int_equal(mkdir(path_of(directory, sizeof(directory), *state, ""), 0755), 0);
    const char *script = "exec unshare --net --mount python3 "
                         "\"$SEVER_SOURCE_DIR/tests/integration/disks.py\" \"$@\"";
    const char *const words[] = {"sh", "-c", script, "sh", *state, directory, NULL};
    start_program(&child, words);
    int status = child_finish(&child, &output);
    expect_code(status, status == CANNOT_BE_TESTED ? status : 0, &output);
    text_free(&output);
    if (status == CANNOT_BE_TESTED)
        skip();
}

#define CASE(name)                                                                                 \
    {                                                                                              \
#name, run_case, NULL, NULL, (char[])                                                      \
        {                                                                                          \
#name                                                                                  \
        }                                                                                          \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_run_loses_only_what_is_not_synced),
        CASE(data_outside_the_disk_does_not_pass),
        CASE(a_second_power_loss_keeps_the_evidence),
        CASE(a_dead_server_is_a_run_error),
        CASE(severctl_does_every_step),
        CASE(nothing_is_left_whoever_is_killed),
        CASE(an_ordinary_user_needs_only_the_device),
        CASE(unsynced_acknowledgements_are_lost),
        CASE(only_damage_that_is_read_has_an_effect),
    };
    return cmocka_run_group_tests_name("disks", tests, sever_set_up, sever_tear_down);
}
