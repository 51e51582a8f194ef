/* Runs severd as root or as an ordinary user, controls its lab with severctl, and starts the roles
 * of lab_roles.h in nodes. The test's main must begin with `if (argc > 1) return role_main(argc,
 * argv);` and list its tests with LAB_TEST. */
#ifndef SEVER_TESTS_INTEGRATION_LIB_LAB_FIXTURE_H
#define SEVER_TESTS_INTEGRATION_LIB_LAB_FIXTURE_H

#include <grp.h>

#include "tests/integration/lib/lab_roles.h"
#include "tests/integration/lib/severd.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

enum { NOBODY = 65534, PORT = 2379, ARGUMENTS_MAX = 32, WAIT_LIMIT_MS = 25000, SILENCE_MS = 1000 };

struct fixture {
    struct severd severd;
    bool as_nobody;
    char severctl[PATH_MAX], self[PATH_MAX], url_setting[128];
    const char *environment[3];
};

/* This runs between the fork and the exec of severd. */
void become_nobody(struct severd *severd);

void launch(struct fixture *fixture, void (*become)(struct severd *severd));
void start_severd(struct fixture *fixture);
int set_up(void **state);
int set_up_as_nobody(void **state);
int tear_down(void **state);

/* --- severctl --- */

/* A command line that runs severctl as the fixture's user. */
struct line {
    const char *words[ARGUMENTS_MAX];
    size_t count;
};

void add(struct line *line, const char *word);
void begin_line(struct line *line, const struct fixture *fixture);

/* Splits `words` at spaces, in place, and appends them. */
void add_words(struct line *line, char *words);

/* Runs severctl. Returns its exit code; output is replaced. */
int ctl(struct fixture *fixture, struct text *output, const char *command);

void must(struct fixture *fixture, const char *command);

/* Starts this program inside the node, in one of the roles of lab_roles.h. */
void start(struct fixture *fixture, struct child *child, const char *node, const char *role);

/* Reads a line that must begin with `wanted`, and returns the number that follows. */
uint64_t read_result(struct child *child, const char *wanted);

void start_server(struct fixture *fixture, struct child *child, const char *node);

/* Sends five pings, waits long enough for all replies, and returns their number. */
unsigned long ping(struct fixture *fixture, const char *node, const char *host);

/* Works like ping, with a shorter timeout because no reply is expected. */
unsigned long ping_briefly(struct fixture *fixture, const char *node, const char *host);

/* Runs a test as the current user and, if that is root, also as an ordinary user. The thread
 * sanitizer adds a thread to each child, which then cannot enter a user namespace. */
#ifdef __SANITIZE_THREAD__
#define LAB_TEST(name) {#name, name, set_up, tear_down, NULL}
#else
#define LAB_TEST(name)                                                                             \
    {#name, name, set_up, tear_down, NULL},                                                        \
    {                                                                                              \
        #name " as an ordinary user", name, set_up_as_nobody, tear_down, NULL                      \
    }
#endif

#endif
