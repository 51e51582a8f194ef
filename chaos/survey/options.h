/* Describes a cluster as the command line of `sever wrap`, `sever init` or `sever try` gives it. */
#ifndef SEVER_CHAOS_SURVEY_OPTIONS_H
#define SEVER_CHAOS_SURVEY_OPTIONS_H

#include <jansson.h>

#include "chaos/experiment/allow.h"
#include "chaos/experiment/experiment.h"
#include "chaos/try/checks/options.h"

enum { WRAP_CLIENTS_MAX = 64, WRAP_PRIVATE_MAX = 16, WRAP_EXITS_MAX = 32 };

struct cluster_options {                     /* points into argv */
    const char *file;                        /* NULL if the command line describes the cluster */
    const char *nodes;                       /* "3" or "a,b,c"; NULL means 3 */
    const char *ports[EXPERIMENT_PORTS_MAX]; /* "2379" or "client=2379" */
    size_t port_count;
    const char *files[EXPERIMENT_FILES_MAX];
    size_t file_count;
    const char *private_directories[WRAP_PRIVATE_MAX];
    size_t private_count;
    const char *peers, *subnet, *user, *out; /* NULL if not given */
    const char *once;                        /* a shell command, or NULL */
    const char *role;                        /* a URL or a shell command, or NULL */
    const char *setup, *check;               /* shell commands, or NULL */
    struct check_options checks; /* Only `sever try` has others than --write and --read. */
    const char *store;           /* a system, a node or the path of a system file, or NULL */
    const char *assignments[WRAP_EXITS_MAX]; /* "NAME=VALUE" */
    size_t assignment_count;
    const char *minority_exits[WRAP_EXITS_MAX];
    size_t minority_exit_count;
    const char *non_voters[EXPERIMENT_NODES_MAX];
    size_t non_voter_count;
    const char *allowed[ALLOW_SERVERS_MAX];
    size_t allowed_count;
    bool allows_real_data;
    bool privileged, one_by_one, json, disks, load;
    bool localhost, terminal, until_exit;
    const char *restarts; /* "script", "server" or NULL */
    const char *procfile; /* It implies `localhost`, and leaves `file` NULL. */
    const char *node[EXPERIMENT_NODES_MAX], *data[EXPERIMENT_NODES_MAX]; /* "NAME=VALUE" */
    size_t node_count, data_count;
    unsigned clients;
    unsigned page_port;                        /* the web UI's port, or 0 */
    const char *client;                        /* --client of `sever init` */
    const char *without[EXPERIMENT_NODES_MAX]; /* --without of `sever init` */
    size_t without_count;
    /* the words after "--": the command, or extra arguments for the file's command */
    char **command;
    size_t command_count;
};

/* Returns whether the user has given --check, --write or another operation. */
bool options_have_requests(const struct cluster_options *options);
/* Returns whether the name ends in .yaml, .yml or .json. */
bool options_name_experiment(const char *name);
/* Returns -EINVAL, with the advice to write -- before `command`. */
[[nodiscard]]
int options_refuse_missing_dashes(const char *command, struct error *error);

/* Returns whether the value of --role is a URL, and not a shell command. */
bool options_is_url(const char *request);
/* Returns a new reference to the `client` that --role stands for. */
json_t *options_encode_client(const char *role);
/* Returns a new reference to the value of `allow` that the options stand for, or NULL. The test
 * that a wrap records does not inherit --allow-real-data. */
json_t *options_encode_allowed(const struct cluster_options *options);
/* Returns a new reference to the options, encoded as an experiment's `cluster` section. */
json_t *options_encode_cluster(const struct cluster_options *options);
/* Builds the cluster for a command line without a file. An unnamed port is named after its number.
 * Returns 0 or -EINVAL. Free the result with experiment_free. */
[[nodiscard]]
int options_make_cluster(const struct cluster_options *options, struct experiment *experiment,
                         struct error *error);

#endif
