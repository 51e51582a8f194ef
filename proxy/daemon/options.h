/* Parses the command line of severd. */
#ifndef SEVER_DAEMON_OPTIONS_H
#define SEVER_DAEMON_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/base/error.h"
#include "proxy/base/log.h"

enum { OPTIONS_LISTENS_MAX = 8, OPTIONS_ADDRESS_MAX = 272 };

enum options_action { OPTIONS_RUN, OPTIONS_HELP, OPTIONS_VERSION, OPTIONS_HEALTHCHECK };

struct options {
    enum options_action action;
    unsigned workers;
    const char *listens[OPTIONS_LISTENS_MAX]; /* the given addresses, or the default address */
    size_t listen_count;
    bool listen_given; /* --listen was used, which Toxiproxy lacks. */
    /* This joins toxiproxy-server's --host and --port. It is empty if neither was given. */
    char host_port[OPTIONS_ADDRESS_MAX];
    const char *ruleset;    /* the path of the ruleset file, or NULL */
    const char *config;     /* the path of a toxiproxy-server configuration, or NULL */
    const char *token_file; /* the path of the token file, or NULL */
    const char *only_clock;
    bool no_token;       /* No token is required on any address. */
    bool optional_token; /* The same applies unless the user has set a token. */
    bool trust_user;
    bool tcp_read_only;
    bool proxy_metrics, runtime_metrics;
    bool is_toxiproxy; /* started under the name of toxiproxy-server */
    /* severd stands in for Toxiproxy, by that name or with --optional-token. It then starts despite
     * errors in --config, and despite these arguments that are no options. */
    bool is_lenient;
    char **ignored;
    size_t ignored_count;
    const char *run_directory; /* NULL for a temporary directory */
    uint64_t memory_bytes;     /* each worker's limit for data in flight, or 0 for the default */
    bool stall_only;           /* Socket filters are off, so a cut only stalls a TCP route. */
    bool cluster_member;
    const char *adopt_by; /* the adoption method, or NULL to choose automatically */
    const char *node;     /* This is the argument of --kubernetes, or NULL. */
    uint64_t seed;
    bool seed_given;
    bool die_with_parent;
    pid_t parent; /* the argument of --die-with-parent, or 0 */
    int ready_fd; /* This is 0 if --ready-fd was not given. */
    int change_fd, supervisor_fd;
    enum log_level log_level;
    bool has_change_fd, has_supervisor_fd;
    bool log_level_given;
};

/* Parses the arguments. The resulting strings point into argv. Long options may have one dash, as
 * in toxiproxy-server. `cores` is the default for --workers. Returns 0, or -EINVAL with the option
 * as the error's location. */
[[nodiscard]]
int options_parse(int argc, char **argv, unsigned cores, struct options *options,
                  struct error *error);
/* Takes a level in the form of toxiproxy-server's LOG_LEVEL ("panic" to "trace", "disabled"),
 * unless --log-level was given. `text` may be NULL. Returns false if it is not a valid level. */
bool options_take_log_level(struct options *options, const char *text);
/* Returns whether the path has one of the names under which severd is installed. */
bool options_name_this_program(const char *path);
void options_print_help(void);
void options_print_version(const struct options *options);

#endif
