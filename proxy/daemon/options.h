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
    const char *listens[OPTIONS_LISTENS_MAX]; /* the default when none was given */
    size_t listen_count;
    /* The --host and --port of toxiproxy-server as an address; "": neither was given. */
    char host_port[OPTIONS_ADDRESS_MAX];
    const char *ruleset;    /* file; NULL: none */
    const char *config;     /* file of proxies, as toxiproxy-server reads it; NULL: none */
    const char *token_file; /* NULL: none */
    bool no_token;          /* nobody needs one, wherever the API listens */
    bool proxy_metrics, runtime_metrics;
    bool is_toxiproxy;         /* started under the name of toxiproxy-server */
    const char *run_directory; /* NULL: make one and remove it at the end */
    unsigned workers;
    uint64_t memory_bytes; /* for bytes in flight, each worker; 0: the default */
    bool stall_only;       /* no socket filters: a cut on a TCP route is a stall */
    bool cluster_member;
    const char *adopt_by; /* NULL: what works here */
    const char *node;     /* This is the argument of --kubernetes, or NULL. */
    uint64_t seed;
    bool seed_given;
    bool die_with_parent;
    pid_t parent; /* who that is; 0: not said */
    int ready_fd; /* This is 0 if --ready-fd was not given. */
    enum log_level log_level;
    bool log_level_given;
};

/* Strings point into argv. Long options may have one dash, as toxiproxy-server's do. cores: the
 * default of --workers. -EINVAL with the option as place. */
int options_parse(int argc, char **argv, unsigned cores, struct options *options,
                  struct error *error);
/* Takes a level in the form of toxiproxy-server's LOG_LEVEL ("panic" to "trace", "disabled"),
 * unless --log-level was given. `text` may be NULL. Returns false if it is not a valid level. */
bool options_take_log_level(struct options *options, const char *text);
void options_print_help(void); /* on standard output */
void options_print_version(const struct options *options);

#endif
