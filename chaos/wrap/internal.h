/* Declares what the files of `sever wrap` share. */
#ifndef SEVER_CHAOS_WRAP_INTERNAL_H
#define SEVER_CHAOS_WRAP_INTERNAL_H

#include "chaos/cluster/cluster.h"
#include "chaos/cluster/local/recognition.h"
#include "chaos/draft/recorded.h"
#include "chaos/run/saved_secrets.h"
#include "chaos/run/wrap.h"
#include "chaos/survey/survey.h"
#include "chaos/wrap/files.h"
#include "chaos/wrap/terminal.h"
#include "chaos/wrap/wrap.h"
#include "proxy/wire/lab.h"
#include "proxy/wire/wrap_record.h"

/* The search for files that nodes share, and for their sockets. */
struct wrap_inspection {
    struct text warnings;
    uint64_t last_ns, pause_ns;
    node_set with_sockets;
    bool has_judged_cut;
};

struct wrap_localhost {
    struct wrap_files files;
    struct wrap_terminal *terminal;
    struct text lines[EXPERIMENT_NODES_MAX]; /* what has been printed about each node */
    size_t node_count;
    bool has_explained_helpers, has_launcher_ended, has_seen_fault;
    bool has_answers;       /* The user has answered a prompt of a script. */
    bool has_node_script;   /* A script of the project has started only one node. */
    bool script_has_called; /* A script has used severctl or a fixture. */
    int exit_status;        /* the launcher's, as a shell would report it */
};

/* The store that a wrap without clients recognizes while it runs. */
struct wrap_store {
    struct recognizer *recognizer; /* This is NULL if the wrap looks for none. */
    struct recognition found;
    node_set nodes;      /* These nodes run the chosen store. */
    struct text news;    /* This sentence is printed once the leader is known. */
    uint64_t changed_ns; /* when the search began, or last found other nodes */
    bool has_warned;
    size_t logins;    /* The load of a stack has tried this many logins from its settings. */
    bool lacks_login; /* There is no further one. */
};

/* The requests that Sever chooses for a cluster whose experiment has none. */
struct wrap_requests {
    bool has_only_probes; /* The load is that of a stack, and Sever has chosen nothing. */
    bool was_refused;     /* The survey has started that stack, and has found no use for clients. */
    struct text without_clients; /* The test gets this text if no file can have the clients. */
    bool differ_in_test;         /* The test has other requests than the session. */
    struct experiment test;      /* It has those, and the run's text is then its text. */
};

struct wrap {
    struct cluster_options options;
    struct run_context run;
    struct run_wrap hooks;
    struct real_cluster *cluster;
    struct survey_source source;
    struct http_tap *tap;
    struct recorded_test test;
    struct draft_secrets secrets; /* These were found in the test. */
    struct text write, read;      /* These commands imitate the user's requests, or are empty. */
    int output_fd; /* With --json or --until-exit, this is the original standard output. */
    struct wrap_record record;
    int cleaner_fd; /* This is -1 unless the wrap may enter a private view (cleaner.h). */
    struct wrap_inspection inspection;
    struct wrap_localhost localhost;
    struct wrap_store store;
    struct wrap_requests requests;
    uint64_t began_ns, started_ns; /* The start of the cluster lies between these times. */
    uint64_t partitioned_ns;       /* when the first partition began, or 0 */
    uint64_t reaped_ns;            /* when exited helpers were last reaped */
    bool has_network_fault;        /* One was active at the last tick. */
    bool has_lab;                  /* Otherwise the cluster runs on routes. */
    bool has_failed_commands;      /* All nodes have exited, and one of them with an error. */
};

#define WRAP_TEST_FILE "replay.yaml"

node_set wrap_find_running(const struct wrap *wrap);
struct recorded_session wrap_describe_session(const struct wrap *wrap);
/* Collects the facts for the test's probes. Call it after the faults, while the nodes still run. */
void wrap_test_examine(struct wrap *wrap);
/* Writes the test into the run's directory. */
[[nodiscard]]
int wrap_test_write(struct wrap *wrap, const char *name, struct error *error);
/* Publishes the results, prints what the test does, and returns the outcome. */
enum verdict_outcome wrap_conclude(struct wrap *wrap, const char *file);

/* Returns the nodes that keep sending to others without any request. */
node_set wrap_traffic_find_senders(const struct run_context *context, struct real_cluster *cluster);
/* Returns the nodes to which the user has sent something. */
node_set wrap_traffic_find_contacted(const struct experiment_cluster *section,
                                     struct real_cluster *cluster);
/* Returns whether some network fault would meet no traffic without requests. */
bool wrap_traffic_needs_requests(const struct run_context *context, struct real_cluster *cluster);

/* Call this once the directory exists. With --load, it gives the experiment requests if that has
 * none, or fails. A stack with probes may get clients too. The survey may start the cluster. */
[[nodiscard]]
int wrap_requests_prepare(struct wrap *wrap, struct error *error);
/* Call this once the cluster exists, and before its nodes start. */
void wrap_requests_begin(struct wrap *wrap);
/* Prints what the load sends. */
void wrap_requests_print(const struct wrap *wrap);
/* Chooses the requests of the recorded test. Without a load, the nodes must still run. */
void wrap_requests_choose_test(struct wrap *wrap);
void wrap_requests_free(struct wrap *wrap);

/* Call these when the nodes have started, at each tick, and before the cluster is destroyed. None
 * of them waits for a node. */
void wrap_store_begin(struct wrap *wrap);
void wrap_store_follow(struct wrap *wrap);
void wrap_store_end(struct wrap *wrap);
/* Prints the store that has been found, once its leader is known or overdue. */
void wrap_store_print_news(struct wrap *wrap);

/* Forwards the nodes' ports from this host. */
[[nodiscard]]
int wrap_publish_ports(struct wrap *wrap, struct error *error);
/* Prints the nodes and how to use them, and the line of JSON. */
[[nodiscard]]
int wrap_print_lab(struct wrap *wrap, struct error *error);
/* Prints a warning about nodes that share a file or seem to run outside the lab, when it is due. */
void wrap_inspect(struct wrap *wrap);
/* Asks the nodes and the launcher to exit, and waits for them for a limited time. */
void wrap_stop(struct wrap *wrap);
void wrap_print_warnings(const char *lines);
/* Prints the label and a line on standard output, and wraps them if that is a terminal. */
void wrap_print_line(const char *label, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* These are only for a cluster on localhost, except for the last one, which frees its state. */
void wrap_localhost_prepare(struct wrap *wrap);
void wrap_localhost_describe(const struct wrap *wrap, struct wire_lab *made);
/* Prints the nodes that are new or have changed. */
void wrap_localhost_print_nodes(struct wrap *wrap);
/* Call this at each tick. It returns true once the shell or the test suite has ended. */
bool wrap_localhost_follow(struct wrap *wrap, const struct nemesis *nemesis, bool is_partitioned);
void wrap_localhost_finish(void *context);

/* On localhost, call these before and after the cluster starts. */
[[nodiscard]]
int wrap_launcher_prepare(struct wrap *wrap, struct error *error);
[[nodiscard]]
int wrap_launcher_start(struct wrap *wrap, struct error *error);
/* The next two ignore other clusters. This one stops the launcher and its nodes. */
void wrap_launcher_end(void *context);
/* Prints what the user must know about the recorded launcher. Returns whether it consists of
 * typed commands. */
bool wrap_launcher_warn_of_test(const struct wrap *wrap);

#endif
