/* A network as an engine would make it, within network and mount namespaces of the test's own. Each
 * place is a namespace in /run/netns. On network N it has ethN, with 10.N.0.P and fd0N::P
 * for P its number. The host has a bridge for each, and routes. The test visits them to make
 * sockets and to start programs. */
#ifndef SEVER_TESTS_INTEGRATION_ADOPT_NETWORK_H
#define SEVER_TESTS_INTEGRATION_ADOPT_NETWORK_H

#include "tests/lib/test.h"

#include <fcntl.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/address.h"
#include "tests/lib/child.h"

#define MOCK_ENGINE "/run/engine.sock"

enum place { HOME, HOST, A, B, C, D, PEERS, WORLD, PLACES };
static const char *const names[PLACES] = {"home", "host", "a", "b", "c", "d", "peers", "world"};

struct network_state {
    bool root;     /* the test is the machine's root, not only of a user namespace */
    bool rootless; /* places belong to an ordinary user */
};
extern struct network_state network;

/* Valid until 16 more have been made. */
__attribute__((format(printf, 1, 2))) const char *words(const char *format, ...);

void write_file(const char *path, const char *text);
void begin_script(struct child *child, const char *script);

extern struct text said; /* by the last script */

int try_script(const char *script);
void expect_script(const char *script, int code, const char *part);
void must(const char *script);

/* --- places --- */

void visit(enum place place);
void name_place(enum place place, pid_t pid);
void delete_place(enum place place);

/* lines: commands of ip. */
void ip(enum place place, const char *lines);

/* A process that waits, behind this command. */
void begin_idler(struct child *child, const char *command);

void make_place(enum place place);

/* --- devices --- */

const char *address_of(enum place place, int net, int version);
void bring_up(enum place place, int net, const char *more);
void add_bridge(int net);

/* The kernel takes up to a second to see the carrier of a veth whose ends have the same index. */
const char *veth(const char *name, enum place to, int net);

void plug(enum place place, int net);
void add_place(enum place place, int net);

/* First in main. From here on no engine and no network of the machine is within reach. */
void network_begin(const char *program);

#endif
