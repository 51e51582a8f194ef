/* Turns the session of `sever wrap` into a test that repeats its faults.
 *
 * This test is complete, and gets no further rule, key or exception. It cannot know what the user's
 * requests mean, so its advice for anything more is `sever try --save`. */
#ifndef SEVER_CHAOS_DRAFT_RECORDED_H
#define SEVER_CHAOS_DRAFT_RECORDED_H

#include "chaos/draft/expectations.h"
#include "chaos/draft/stores.h"
#include "chaos/nemesis/observations.h"

struct recorded_session {
    const struct experiment *experiment; /* what the session has run */
    const struct experiment *written;    /* This has the requests and expectations for the test. */
    const struct observations *observed;
    bool has_load;           /* The session has --load. */
    bool has_own_file;       /* The user has written the experiment. */
    bool has_other_requests; /* The test has other requests than the session. */
};

struct recorded_probe {
    char name[RULESET_NAME_MAX];
    struct text keys; /* This YAML lacks the key `after_write`. */
    bool follows_write;
};

struct recorded_test { /* It begins zeroed. */
    /* The caller observes these. */
    bool has_write;   /* The user has sent an HTTP request that changes data. */
    node_set senders; /* These nodes kept sending to others without any request. */

    struct recorded_probe probes[EXPERIMENT_PROBES_MAX];
    size_t probe_count;
    node_set probed;
    bool has_http_probe, repeats_gets;
    struct text notes; /* These lines tell the user what the test sends. */

    /* recorded_append_test sets these. */
    struct text expectation_notes;
    char leader_line[32];   /* The test waits for this role instead of `leader`, unless it is "". */
    size_t omitted_steps;   /* A timeline cannot have these. */
    uint64_t open_fault_ns; /* A fault that was never ended has to last this long. */
};
void recorded_free(struct recorded_test *test);

/* ---- 1. The client (recorded_client.c) ------------------------------------------------------- */

struct session_end {
    const struct experiment_cluster *section;
    const struct recognition *found;
    node_set running;
    bool has_network_fault;
    bool has_load, is_chosen_load, has_write, has_check; /* See struct load_basis. */
    bool has_requests; /* The experiment has a workload or probes already. */
    bool has_login;    /* The store needs a login from the settings of its stack. */
    bool has_refused;  /* The survey has tried a write, which the store has not accepted. */
};

enum recorded_client {
    RECORDED_KEEPS_REQUESTS,
    RECORDED_STORE_REFUSES,
    RECORDED_GETS_SURVEYED,
};
enum recorded_client recorded_choose_client(const struct session_end *end);
/* Appends the experiment `text` with the surveyed sections, and without its faults. */
void recorded_append_surveyed(const char *text, json_t *sections, const struct load_basis *basis,
                              struct text *out);

/* ---- 2. The probes (recorded_gets.c and recorded_probes.c) ----------------------------------- */

struct recorded_get { /* The user has sent this request, and it has succeeded. */
    const char *path, *accept;
    const char *host; /* This header is "" if it has only named the server's address. */
    node_set owners;  /* These nodes have the server's address. */
    uint16_t port;
    uint64_t successes, latest_ns, fastest_ns;
    bool has_failed, follows_write;
};

struct recorded_gets {
    struct recorded_get *items;
    size_t count;
    bool has_more; /* The user has requested further URLs. */
    node_set running;
    node_set contacted;                         /* The user has sent something to these nodes. */
    const char *commands[EXPERIMENT_NODES_MAX]; /* These are set on localhost. */
    /* This sends a request to a server, so it is called only where nothing else can decide. */
    bool (*speaks_http)(void *context, size_t node, uint16_t port);
    void *context;
};

/* Returns the nodes for which the test has no requests yet. */
node_set recorded_find_unasked(const struct recorded_session *session);
/* Turns the GET requests that the user has sent to those nodes into probes. */
void recorded_add_gets(const struct recorded_session *session, const struct recorded_gets *gets,
                       struct recorded_test *test);
/* Returns the nodes that may get a generic probe if a fault would otherwise meet no traffic. */
node_set recorded_find_unprobed(const struct recorded_session *session,
                                const struct recorded_test *test);
/* `status` is that of `GET /`, or 0 if the port has another protocol than HTTP. */
void recorded_add_generic_probe(const struct recorded_session *session, unsigned port, int status,
                                node_set nodes, struct recorded_test *test);
/* Returns whether a probe has the key `after_write`. */
bool recorded_has_excused_probe(const struct recorded_test *test);
/* Returns whether two paths differ only in their digits or their query. */
bool recorded_paths_are_similar(const char *one, const char *other);

/* ---- 3. The file (recorded_expect.c and recorded.c) ------------------------------------------ */

/* Returns whether every minority of the session has shut down. */
bool recorded_shows_shutdown(const struct recorded_session *session);
/* Returns a shallow copy of the session's experiment with the clients of the test. The caller gives
 * it the played steps, as for any replay, and passes it to the next function. */
struct experiment recorded_begin_replay(const struct recorded_session *session);
/* Appends the whole test. `text` is the file from which `written` was read. */
[[nodiscard]]
int recorded_append_test(const struct recorded_session *session, struct recorded_test *test,
                         const struct text *text, struct experiment *replay, struct text *out,
                         struct error *error);

#endif
