/* Parses the options that raftkv and apkv share, together with those of one program. */
#ifndef COMMON_OPTIONS_H
#define COMMON_OPTIONS_H

#include "examples/common/nodes.h"
#include "proxy/base/log.h"
#include "proxy/base/option.h"

struct server_program {
    const char *name, *description;
    const char *exit_statuses;     /* The help text lists these after the usual three. */
    const struct option_row *rows; /* Their structure begins with struct common_options. */
};

struct common_options {
    const struct server_program *program;
    char id[NODE_NAME_MAX + 1];
    const char *data_directory;
    struct address client_address;       /* --bind and --port */
    struct address peer_address;         /* --bind and --peer-port */
    struct node_option nodes[NODES_MAX]; /* --peers, which may include this node */
    uint8_t node_count;
    int64_t client_port, peer_port; /* peer_port is -1 if it was not given. */
    enum log_level log_level;
    bool showed; /* An option has printed its output, so the server does not start. */
};

enum options_action { OPTIONS_RUN, OPTIONS_SHOWED }; /* SHOWED follows --help or --version. */

/* Parses argv, which must outlive *common. Returns 0 or -EINVAL. */
[[nodiscard]]
int common_options_parse(const struct server_program *program, int argc, char **argv,
                         struct common_options *common, enum options_action *action,
                         struct error *error);
/* Ends the parsing. A reader that has printed something returns the result of this function. */
[[nodiscard]]
int common_options_stop(const struct option_value *value);
/* Prints the error to standard error, and returns exit_code. */
int common_options_complain(const char *program, const struct error *error, int exit_code);

#endif
