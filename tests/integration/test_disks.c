/* Tests power loss and disk faults on real nodes. The cases are in disks.py. */
#include <fcntl.h>

#include "tests/integration/python_cases.h"

enum { CANNOT_BE_TESTED = 77 }; /* An ordinary user can have no lab here. */

/* Each case has its own network and mount namespaces, in which it may replace /dev/fuse. */
static void run_case(void **state)
{
    const struct python_case *test = *state;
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
    if (strstr(test->name, "ordinary_user"))
        skip(); /* The sanitizer's thread keeps a process out of a user namespace. */
#endif
    assert_int_equal(mkdir(path_of(directory, sizeof(directory), test->name, ""), 0755), 0);
    const char *const words[] = {"unshare",    "--net",        "--mount", "python3",
                                 test->script, test->function, directory, NULL};
    start_program(&child, words);
    int status = child_finish(&child, &output);
    expect_code(status, status == CANNOT_BE_TESTED ? status : 0, &output);
    text_free(&output);
    if (status == CANNOT_BE_TESTED)
        skip();
}

int main(void)
{
    return python_cases_run("disks.py", run_case);
}
