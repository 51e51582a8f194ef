/* A severd beside the network of adopt_network.h, and what becomes of datagrams there. */
#ifndef SEVER_TESTS_INTEGRATION_ADOPT_FIXTURE_H
#define SEVER_TESTS_INTEGRATION_ADOPT_FIXTURE_H

#include <grp.h>

#include <linux/securebits.h>

#include "tests/integration/adopt_network.h"
#include "tests/integration/severd.h"

enum { NOBODY = 65534, PATIENCE_MS = 20000, EXCUSES_MAX = 5 };

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
static const bool sanitized = true;
#else
static const bool sanitized = false;
#endif

extern struct severd severd;
struct lapses_state {
    json_int_t seen;
    int excuses;
    uint64_t over_ns;
};
extern struct lapses_state lapses;

#define await(condition)                                                                           \
    for (uint64_t end_ns_ = monotonic_now_ns() + PATIENCE_MS * NS_PER_MS; !(condition);            \
         poll(NULL, 0, 2))                                                                         \
        if (monotonic_now_ns() > end_ns_)                                                          \
    fail_msg("in vain: %s", #condition)

void skip_because(const char *reason);

/* --- severd --- */

void start_severd(const char *const *options);
void stop_severd(void);
void kill_severd(void);
int end_all(void **state);

/* A member of the answer, until the next one. */
json_t *get(const char *path, const char *key);

bool has_text(json_t *object, const char *key, const char *text);
json_t *find(json_t *list, const char *key, const char *text);
json_t *node_of(enum place place);

/* With that many addresses on all its devices. */
bool is_adopted(enum place place, size_t addresses);

const char *link_of(enum place from, enum place to);
void cut(enum place from, enum place to);
void heal(void);
json_int_t count_cut(enum place from, enum place to);
json_int_t count_lapses(void);

/* A loaded machine may keep severd waiting until packets pass unjudged. What has gone wrong may be
 * tried again if severd admits to a new lapse; else the test fails. */
void excuse(const char *what);

/* --- sockets --- */

int socket_at(enum place place, int family, int type);
bool is_ready(int fd, short events, int wait_ms);

struct pair {
    int sender, receiver; /* of a stream: its listener */
};

struct pair open_pair_on(enum place from, enum place to, const char *host, int type, uint16_t port);

/* Each on a port of its own, where nothing of an earlier one arrives. */
struct pair open_pair(enum place from, enum place to, const char *host, int type);

/* By a reset: a connection that is still ending would keep its namespace. */
void close_pair(struct pair pair);

void send_byte(int fd, char byte);

/* How often one datagram arrives, before the next one does; -1: that never comes. */
int count_copies(struct pair pair);

void expect_copies_at(enum place from, enum place to, const char *address, int copies);

/* Silence is not waited for: severd counts what it has dropped. */
bool is_dropped(enum place from, enum place to, struct pair pair);

void expect_cut_at(enum place from, enum place to, const char *address);

/* By IPv4 and IPv6, to its addresses on that network. */
void expect_cut(enum place from, enum place to, int net);

void expect_copies(enum place from, enum place to, int net, int copies);
void expect_whole(enum place from, enum place to, int net);

#endif
