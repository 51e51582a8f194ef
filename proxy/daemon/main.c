/* Starts severd in this order, and stops it in reverse: options, limits, run directory, ruleset,
 * control sockets, workers, API. SIGINT, SIGTERM and SIGHUP are blocked before any thread starts,
 * and the control thread reads them. The same program also runs as a lab's supervisor
 * (lab_supervisor_main). */
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <unistd.h>

#include <jansson.h>

#include "proxy/base/kernel.h"
#include "proxy/base/log.h"
#include "proxy/base/text.h"
#include "proxy/base/text_file.h"
#include "proxy/base/version.h"
#include "proxy/clock/clock_program.h"
#include "proxy/daemon/backend.h"
#include "proxy/daemon/control.h"
#include "proxy/daemon/directory.h"
#include "proxy/daemon/health.h"
#include "proxy/daemon/options.h"
#include "proxy/daemon/parent.h"
#include "proxy/daemon/ready.h"
#include "proxy/daemon/token.h"
#include "proxy/datagram/datagram.h"
#include "proxy/io/filter.h"
#include "proxy/kubernetes/agent/agent.h"
#include "proxy/lab/lab.h"

enum { EXIT_BAD_USAGE = 2 };

struct daemon {
    struct options options;
    struct directory directory;
    char clock_library[PATH_MAX];
    struct ruleset ruleset;
    size_t file_routes; /* the number of routes from --ruleset, which precede those of --config */
    json_t *originals;  /* what --config says, where the ruleset has something else */
    bool announces;     /* A set-up of Toxiproxy may wait for its line. */
    char token[WIRE_TOKEN_MAX];
    int fds[OPTIONS_LISTENS_MAX];
    struct address bound[OPTIONS_LISTENS_MAX];
    struct socket_file files[OPTIONS_LISTENS_MAX];
    struct backend *backend;
    struct applied_mechanisms mechanisms;
};

static unsigned count_cores(void)
{
    cpu_set_t set;
    if (sched_getaffinity(0, sizeof(set), &set))
        return 1;
    int count = CPU_COUNT(&set);
    return count > 0 ? (unsigned)count : 1;
}

/* Every connection takes two descriptors. */
static void raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

static void set_signals(void)
{
    struct sigaction ignore = {.sa_handler = SIG_IGN}, hangup;
    sigset_t signals;
    sigaction(SIGPIPE, &ignore, NULL);
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    /* A hangup causes a clean shutdown, so that no clock stays skewed. Under nohup, the signal
     * remains ignored. */
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
        sigaddset(&signals, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
}

/* Toxiproxy starts despite errors in its configuration, and set-ups may rely on that. */
static void log_bad_config(struct error *error)
{
    char text[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    log_error("%s; the rest of the file is ignored", error_text(error, text, sizeof(text)));
    *error = (struct error){0};
}

[[nodiscard]]
static int load_ruleset(struct daemon *daemon, struct error *error)
{
    bool has_seed = false;
    if (daemon->options.ruleset) {
        int result =
            control_read_ruleset(daemon->options.ruleset, &daemon->ruleset, &has_seed, error);
        if (result)
            return result;
    }
    daemon->file_routes = daemon->ruleset.route_count;
    if (daemon->options.config) {
        int result = control_read_config(daemon->options.config, daemon->mechanisms.segment_filters,
                                         &daemon->ruleset, daemon->originals, error);
        if (result && !daemon->options.is_lenient)
            return result;
        if (result)
            log_bad_config(error);
    }
    if (daemon->options.seed_given)
        daemon->ruleset.seed = daemon->options.seed;
    else if (!has_seed && getrandom(&daemon->ruleset.seed, sizeof(daemon->ruleset.seed), 0) > 0)
        daemon->ruleset.seed &= 0x7fffffff; /* Keep the seed short enough to type. */
    return 0;
}

/* Adds the name of the responsible file to the location of an error in the combined ruleset. */
static void name_source_file(const struct daemon *daemon, struct error *error)
{
    const struct options *options = &daemon->options;
    bool proxy = error->route_number > daemon->file_routes;
    if (options->config && (proxy || !options->ruleset)) {
        if (proxy)
            snprintf(error->place, sizeof(error->place), "proxy %zu",
                     error->route_number - daemon->file_routes);
        text_file_name(error, options->config);
    } else if (options->ruleset) {
        text_file_name(error, options->ruleset);
    }
}

[[nodiscard]]
static int create_backend(struct daemon *daemon, const struct backend_options *options,
                          struct error *error)
{
    int result;
    while ((result = backend_create(options, &daemon->ruleset, &daemon->backend, error))) {
        size_t number = error->route_number;
        name_source_file(daemon, error);
        if (!daemon->options.is_lenient || number <= daemon->file_routes)
            break;
        log_bad_config(error);
        control_drop_routes(&daemon->ruleset, number - 1);
    }
    return result;
}

/* Chooses the API token. By default, an API that other machines can reach requires one. */
[[nodiscard]]
static int choose_token(struct daemon *daemon, struct error *error)
{
    const struct options *options = &daemon->options;
    /* Who can use the API matters at every log level. */
    enum log_level level =
        options->log_level < LOG_LEVEL_WARN ? options->log_level : LOG_LEVEL_WARN;
    const char *variable = wire_token_find_variable();
    bool made = false;
    bool needed =
        !options->optional_token && !control_is_private(daemon->bound, options->listen_count);
    int result = options->no_token
                     ? 0
                     : token_choose(options->token_file, needed, daemon->token, &made, error);
    if (options->no_token && variable)
        log_write(level,
                  "%s is set, but --no-token lets the control API serve requests without it: "
                  "remove that option to require the token",
                  variable);
    else if (!result && made)
        log_write(level,
                  "the control API is reachable from other machines, so it requires a token; the "
                  "one of this run: %s (set your own with --token-file or SEVER_TOKEN, or turn it "
                  "off with --no-token)",
                  daemon->token);
    else if (!result && wire_token_overrides_toxiproxy(daemon->token))
        log_warn("the control API requires the token from %s, and not the different one in "
                 "TOXIPROXY_AUTH_TOKEN",
                 options->token_file ? "--token-file" : variable);
    /* The lab's processes must not inherit the token, because nodes can read their environment. */
    wire_token_forget_any();
    return result;
}

static struct api_options api_options_of(const struct daemon *daemon)
{
    const struct options *options = &daemon->options;
    bool open_to_all = options->no_token || (options->optional_token && !daemon->token[0]);
    bool open = open_to_all && !control_is_private(daemon->bound, options->listen_count);
    return (struct api_options){.token = daemon->token,
                                .any_host = daemon->token[0] || open,
                                .open_to_all = open_to_all,
                                .trust_user = options->trust_user,
                                .originals = daemon->originals,
                                .tcp_read_only = options->tcp_read_only,
                                .proxy_metrics = options->proxy_metrics,
                                .runtime_metrics = options->runtime_metrics,
                                .supervisor_fd =
                                    options->has_supervisor_fd ? &options->supervisor_fd : NULL};
}

static void log_ready(const struct daemon *daemon)
{
    struct text line = {0};
    char address[ADDRESS_TEXT_MAX];
    for (size_t i = 0; i < daemon->options.listen_count; i++) {
        bool is_unix = daemon->bound[i].storage.ss_family == AF_UNIX;
        text_append(&line, "%s%s%s", i ? " and " : "", is_unix ? "" : "http://",
                    address_format(&daemon->bound[i], address));
    }
    unsigned workers = daemon->options.workers;
    log_info("severd %s ready: control %s, %u worker%s, seed %llu, cut on TCP routes: %s",
             SEVER_VERSION, text_get(&line), workers, workers == 1 ? "" : "s",
             (unsigned long long)daemon->ruleset.seed,
             daemon->mechanisms.segment_filters ? "filter" : "stall");
    text_free(&line);
}

[[nodiscard]]
static int serve(struct daemon *daemon, struct error *error)
{
    struct api_backend api = backend_api(daemon->backend);
    struct api_options options = api_options_of(daemon);
    struct control *control;
    int result =
        control_create(&api, &options, daemon->fds, daemon->options.listen_count, &control, error);
    if (result)
        return result;
    if (daemon->announces)
        ready_announce(&daemon->bound[0]);
    log_ready(daemon);
    if (daemon->options.ready_fd)
        result = ready_report(daemon->options.ready_fd, daemon->bound, daemon->options.listen_count,
                              &daemon->ruleset, &api, error);
    if (!result)
        result = control_serve(control, error);
    control_destroy(control);
    return result;
}

[[nodiscard]]
static int run(struct daemon *daemon, struct error *error)
{
    const struct options *options = &daemon->options;
    set_signals();
    daemon->mechanisms.segment_filters = !options->stall_only && filter_allowed() == 0;
    int result = options->die_with_parent ? parent_follow(options->parent, error) : 0;
    if (!result)
        result = directory_open(&daemon->directory, options->run_directory, error);
    if (!result && options->node)
        return agent_run(options->node, daemon->directory.path, options->adopt_by, error);
    if (result || (result = load_ruleset(daemon, error)))
        return result;
    result = control_listen(options->listens, options->listen_count, daemon->fds, daemon->bound,
                            daemon->files, error);
    if (result)
        return result;
    daemon->mechanisms.icmp_unreachable = datagram_can_refuse();
    struct backend_options backend = {.workers = options->workers,
                                      .pool_bytes = options->memory_bytes,
                                      .mechanisms = daemon->mechanisms,
                                      .adopt_by = options->adopt_by,
                                      .cluster_member = options->cluster_member,
                                      .directory = daemon->directory.path,
                                      .keep_pages = !daemon->directory.made,
                                      .only_clock = options->only_clock,
                                      .change_fd =
                                          options->has_change_fd ? &options->change_fd : NULL,
                                      .clock_library = daemon->clock_library};
    result = choose_token(daemon, error);
    if (!result)
        result = create_backend(daemon, &backend, error);
    if (result) {
        for (size_t i = 0; i < options->listen_count; i++)
            close(daemon->fds[i]);
    } else {
        result = serve(daemon, error);
    }
    backend_destroy(daemon->backend);
    control_unlink(daemon->bound, daemon->files, options->listen_count);
    return result;
}

int main(int argc, char **argv)
{
    struct daemon daemon = {.directory.lock_fd = -1};
    struct error error = {0};
    char text[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    lab_supervisor_main(argc, argv);
    int result = options_parse(argc, argv, count_cores(), &daemon.options, &error);
    if (!result && daemon.options.ready_fd)
        result = ready_check("--ready-fd", daemon.options.ready_fd, &error);
    if (!result && daemon.options.has_change_fd)
        result = ready_check("--change-fd", daemon.options.change_fd, &error);
    if (!result && daemon.options.has_supervisor_fd)
        result = ready_check("--supervisor-fd", daemon.options.supervisor_fd, &error);
    if (result) {
        fprintf(stderr, "severd: %s\n", error_text(&error, text, sizeof(text)));
        return EXIT_BAD_USAGE;
    }
    if (daemon.options.action == OPTIONS_HELP) {
        options_print_help();
        return EXIT_SUCCESS;
    }
    if (daemon.options.action == OPTIONS_VERSION) {
        options_print_version(&daemon.options);
        return EXIT_SUCCESS;
    }
    if (daemon.options.action == OPTIONS_HEALTHCHECK) {
        result = health_check(&daemon.options, &error);
        if (result)
            fprintf(stderr, "severd: %s\n", error_text(&error, text, sizeof(text)));
        return result ? EXIT_FAILURE : EXIT_SUCCESS;
    }
    bool known_level = options_take_log_level(&daemon.options, getenv("LOG_LEVEL"));
    log_set_level(daemon.options.log_level);
    if (!known_level)
        log_error("LOG_LEVEL is '%.32s', but must be one of panic, fatal, error, warn, info, "
                  "debug, trace, disabled",
                  getenv("LOG_LEVEL"));
    /* This allocator aborts on failure, so a response is never left incomplete. */
    json_set_alloc_funcs(memory_allocate, free);
    for (size_t i = 0; i < daemon.options.ignored_count; i++)
        log_warn("ignoring the argument '%.64s', which is no option", daemon.options.ignored[i]);
    daemon.announces = (daemon.options.is_lenient || !daemon.options.listen_given) &&
                       ready_can_announce(daemon.options.ready_fd);
    daemon.originals = json_object();
    raise_file_limit();
    kernel_let_libc_fall_back();
    clock_program_find_library(daemon.clock_library, sizeof(daemon.clock_library));
    result = run(&daemon, &error);
    if (result)
        log_error("%s", error_text(&error, text, sizeof(text)));
    directory_close(&daemon.directory);
    ruleset_free(&daemon.ruleset);
    json_decref(daemon.originals);
    return result ? EXIT_FAILURE : EXIT_SUCCESS;
}
