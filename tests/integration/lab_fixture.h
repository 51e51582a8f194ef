/* Labs as a person has them: severd as root or as an ordinary user, severctl's command lines, this
 * program in a node in one of lab_roles.h's roles. For tests whose main begins with
 * `if (argc > 1) return role_main(argc, argv);` and lists them by LAB_TEST. */
#ifndef SEVER_TESTS_INTEGRATION_LAB_FIXTURE_H
#define SEVER_TESTS_INTEGRATION_LAB_FIXTURE_H

#include <grp.h>

#include "tests/integration/lab_roles.h"
#include "tests/integration/severd.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

enum { NOBODY = 65534, PORT = 2379, ARGUMENTS_MAX = 32, PATIENCE_MS = 25000, SILENCE_MS = 1000 };

struct fixture {
    struct severd severd;
    bool as_nobody;
    char severctl[PATH_MAX], self[PATH_MAX], url_setting[128];
    const char *environment[3];
};

/* Between fork and exec of severd. */
void become_nobody(struct severd *severd);

void launch(struct fixture *fixture, void (*become)(struct severd *severd));
void start_severd(struct fixture *fixture);
int set_up(void **state);
int set_up_as_nobody(void **state);
int tear_down(void **state);

/* --- severctl --- */

/* severctl's command line as the fixture's user. */
struct line {
    const char *words[ARGUMENTS_MAX];
    size_t count;
};

void add(struct line *line, const char *word);
void begin_line(struct line *line, const struct fixture *fixture);

/* Words of a command, by blanks; cut up in place. */
void add_words(struct line *line, char *words);

/* Runs severctl. Returns its exit code; output is replaced. */
int ctl(struct fixture *fixture, struct text *output, const char *command);

void must(struct fixture *fixture, const char *command);

/* Starts this program in a role in the node. */
void start(struct fixture *fixture, struct child *child, const char *node, const char *role);

/* The next line of a role: its first word must be `wanted`; the number behind it. */
uint64_t hear(struct child *child, const char *wanted);

void start_server(struct fixture *fixture, struct child *child, const char *node);

/* Five times. How many are answered: all are to be, whenever. */
unsigned long ping(struct fixture *fixture, const char *node, const char *host);

/* The same where none is to be answered: that is not waited for as long. */
unsigned long ping_in_vain(struct fixture *fixture, const char *node, const char *host);

/* Each test as root, and as an ordinary user, where the test itself is root; as who it is
 * otherwise. The thread sanitizer gives each child a thread of its own, and a process with two
 * can't go into a user namespace. */
#ifdef __SANITIZE_THREAD__
#define LAB_TEST(name)                                                                             \
    {                                                                                              \
#name, name, set_up, tear_down, NULL                                                       \
    }
#else
#define LAB_TEST(name)                                                                             \
    {#name, name, set_up, tear_down, NULL},                                                        \
    {                                                                                              \
#name " as an ordinary user", name, set_up_as_nobody, tear_down, NULL                      \
    }
#endif

#endif
