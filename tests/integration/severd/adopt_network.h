/* Builds a network like a container runtime's, inside private network and mount namespaces. Each
 * place is a namespace in /run/netns. On network N, place P has the device ethN with 10.N.0.P and
 * fd0N::P. The host has a bridge for each network and routes between them. The test enters the
 * namespaces to create sockets and start programs. */
#ifndef SEVER_TESTS_INTEGRATION_SEVERD_ADOPT_NETWORK_H
#define SEVER_TESTS_INTEGRATION_SEVERD_ADOPT_NETWORK_H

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
    bool root;     /* The test is real root, not just root of a user namespace. */
    bool rootless; /* An ordinary user owns the namespaces. */
};
extern struct network_state network;

/* Formats a string, which stays valid until 16 more have been formatted. */
__attribute__((format(printf, 1, 2))) const char *words(const char *format, ...);

void write_file(const char *path, const char *text);
void begin_script(struct child *child, const char *script);

extern struct text printed; /* the output of the last script */

int try_script(const char *script);
void expect_script(const char *script, int code, const char *part);
void must(const char *script);

/* --- places --- */

void visit(enum place place);
void name_place(enum place place, pid_t pid);
void delete_place(enum place place);

/* Runs each line as a command of ip(8). */
void ip(enum place place, const char *lines);

/* Starts an idle process, with `command` as the prefix of its command line. */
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

/* Call this first in main. It hides the machine's network and container runtimes. */
void network_begin(const char *program);

#endif
