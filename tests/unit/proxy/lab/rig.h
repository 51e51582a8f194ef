/* Helps tests to create a lab and to run code in its nodes. The test program acts as both severd
 * and the supervisor, so its main must begin with lab_supervisor_main.
 *
 * Each test runs as the current user. Under root, it also runs as an ordinary user. */
#ifndef SEVER_TESTS_LAB_RIG_H
#define SEVER_TESTS_LAB_RIG_H

#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/lab/lab.h"
#include "proxy/wire/lab_entry.h"
#include "tests/lib/namespaces.h"

#define RIG_TIMEOUT_NS (20 * NS_PER_S)

#define rig_await(condition)                                                                       \
    do {                                                                                           \
        uint64_t rig_deadline = monotonic_now_ns() + RIG_TIMEOUT_NS;                               \
        while (!(condition)) {                                                                     \
            if (monotonic_now_ns() > rig_deadline)                                                 \
                fail_msg("timed out waiting for: %s", #condition);                                 \
            monotonic_sleep_until(monotonic_now_ns() + NS_PER_MS);                                 \
        }                                                                                          \
    } while (0)

/* Switches from root to an ordinary user. This process can switch back, but programs that it
 * executes cannot. */
int rig_become_user(void **state);

int rig_become_root(void **state);

/* ThreadSanitizer starts an extra thread in each child, and a multithreaded process cannot enter a
 * user namespace. */
#ifdef __SANITIZE_THREAD__
#define rig_test_both(test) cmocka_unit_test(test)
#else
#define rig_test_both(test)                                                                        \
    cmocka_unit_test(test),                                                                        \
    {                                                                                              \
        #test "_as_user", test, rig_become_user, rig_become_root, NULL                             \
    }
#endif

struct lab_options rig_options(void);
struct lab *rig_lab(void);
void rig_add(struct lab *lab, const char *name, struct lab_node *node);
void rig_close(struct lab_node *node);

/* Many containers mount /proc/sys read-only, so tests that need sysctls cannot run there. */
bool rig_settings_are_read_only(void);

/* A function of this type runs in a node, and reports its result on standard output. */
typedef void (*rig_code)(const void *argument);

/* Enters the node, runs the code in a new process there, and exits with its status. Call this in a
 * child process. */
void rig_enter_and_run(pid_t pid, rig_code code, const void *argument);

/* Runs the code in the node and returns its exit status. `output` receives its standard output up
 * to EOF, terminated by NUL. */
int rig_run(const struct lab_node *node, rig_code code, const void *argument, char *output,
            size_t size);

/* Runs a shell command in the node, asserts that it succeeds, and returns its output. */
const char *rig_shell(const struct lab_node *node, const char *command);

#endif
