/* Reaches the API server through `kubectl proxy`, which handles the kubeconfig and credentials. */
#include "ctl/kubernetes.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "ctl/lab/loopback.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/units.h"
#include "proxy/kubernetes/client.h"

enum { NOT_FOUND = 127 };

static int finish(pid_t pid)
{
    int status = -1;
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* Starts a kubectl that dies with this process, and reads the first line of its output. */
static pid_t start_kubectl(const struct arguments *arguments, const char *const command[],
                           char *line, int size)
{
    const char *words[10] = {"kubectl"};
    size_t count = 1;
    int output[2];
    pid_t parent = getpid();
    while (*command)
        words[count++] = *command++;
    for (int i = 0; i < 2; i++) {
        words[count + 1] = i ? arguments->context : arguments->kubeconfig;
        words[count] = !words[count + 1] ? NULL : i ? "--context" : "--kubeconfig";
        count += words[count] ? 2 : 0;
    }
    line[0] = '\0';
    if (pipe2(output, O_CLOEXEC))
        return -1;
    pid_t pid = fork();
    if (pid == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent &&
            dup2(output[1], STDOUT_FILENO) >= 0)
            execvp(words[0], (char *const *)(uintptr_t)words);
        _exit(NOT_FOUND);
    }
    close(output[1]);
    FILE *stream = memory_must(fdopen(output[0], "r"));
    if (fgets(line, size, stream))
        line[strcspn(line, "\n")] = '\0';
    fclose(stream);
    return pid;
}

/* A second child removes the socket's directory when its pipe closes. That happens as soon as
 * kubectl is listening and we hold the socket, or when this process is killed before that. */
[[nodiscard]]
static int start_proxy(struct kubernetes *kubernetes, const struct arguments *arguments,
                       struct error *error)
{
    char directory[GATEWAY_PATH_MAX], socket[GATEWAY_PATH_MAX], line[256];
    int alive[2];
    if (pipe2(alive, O_CLOEXEC))
        return error_set(error, -errno, "cannot create a pipe: %s", strerror(errno));
    int code = gateway_make_directory(directory, socket, error);
    pid_t cleaner = code ? -1 : fork();
    if (cleaner == 0) {
        setsid();
        close(alive[1]);
        while (read(alive[0], line, 1) < 0 && errno == EINTR)
            continue;
        for (int i = 0; i < 3 && rmdir(directory) != 0; i++)
            unlink(socket);
        _exit(0);
    }
    if (!code) {
        const char *const command[] = {"proxy", "--unix-socket", socket, "--append-server-path",
                                       NULL};
        kubernetes->kubectl = start_kubectl(arguments, command, line, sizeof(line));
        kubernetes->socket_fd = gateway_hold_socket(socket, kubernetes->socket);
    }
    close(alive[0]);
    close(alive[1]);
    finish(cleaner);
    if (!code && kubernetes->socket_fd < 0)
        code = error_set(error, -EIO, "kubectl proxy did not start: check that kubectl works");
    return code;
}

/* In a pod, this falls back to the service account if kubectl is missing or has no context. */
[[nodiscard]]
static int find_cluster(struct kubernetes *kubernetes, const struct arguments *arguments,
                        struct error *error)
{
    static const char *const view[] = {"config", "view", "--minify",
                                       "--output=jsonpath={..namespace}", NULL};
    char path[PATH_MAX], *namespace = kubernetes->namespace;
    bool named = arguments->context || arguments->kubeconfig;
    if (!named && getenv("SEVER_KUBERNETES_SOCKET"))
        return 0;
    int status = finish(start_kubectl(arguments, view, namespace, sizeof(kubernetes->namespace)));
    if (status == 0)
        return start_proxy(kubernetes, arguments, error);
    if (named || !getenv("KUBERNETES_SERVICE_HOST"))
        return error_set(
            error, -ENOENT,
            status == NOT_FOUND
                ? "--kube needs kubectl, which is not in PATH: install it"
                : "kubectl has no usable context: choose one with --context or --kubeconfig");
    snprintf(path, sizeof(path), "%s/namespace", kube_account_directory());
    kernel_file_read(path, namespace, sizeof(kubernetes->namespace));
    return 0;
}

static int read_adoption(struct session *session, const struct arguments *arguments,
                         struct gateway_options *options)
{
    struct lab_loopback parsed = {0};
    if (lab_loopback_parse(session, arguments->host_ports, &parsed))
        return SESSION_USAGE;
    if (parsed.port_count > RULESET_PORTS_MAX)
        return session_usage(session, "--host-port: write at most %d ports", RULESET_PORTS_MAX);
    memcpy(options->host_ports.list, parsed.ports, sizeof(options->host_ports.list));
    options->host_ports.count = parsed.port_count;
    if (!arguments->name)
        return SESSION_DONE;
    int length = snprintf(options->group, sizeof(options->group), "group/%s", arguments->name);
    if (length >= RULESET_NAME_MAX ||
        ruleset_group_kind_of(options->group) != RULESET_GROUP_NAMED ||
        arguments->word_count != 2 ||
        !ruleset_group_kind_has_pods(ruleset_group_kind_of(arguments->words[1])))
        return session_usage(session, "--name needs a short word and one target, as in adopt "
                                      "app=db,role=primary --name primary");
    return SESSION_DONE;
}

int ctl_kubernetes_connect(struct kubernetes *kubernetes, struct session *session,
                           const struct arguments *arguments)
{
    struct gateway_options options = {.name = arguments->ruleset ?: "severctl"};
    struct error *error = &session->error;
    if (arguments->url)
        return session_usage(session, "--url and --kube cannot be combined");
    if (arguments->host_timeout &&
        (units_parse_duration(arguments->host_timeout, &options.timeout_ns, NULL) ||
         !options.timeout_ns || options.timeout_ns > 120 * NS_PER_S))
        return session_usage(session, "--host-timeout must be a duration of up to 2m, such as 20s");
    if (strcmp(arguments->words[0], "adopt") == 0 && read_adoption(session, arguments, &options))
        return SESSION_USAGE;
    if (find_cluster(kubernetes, arguments, error))
        return SESSION_UNREACHABLE;
    options.socket = kubernetes->socket[0] ? kubernetes->socket : NULL;
    options.namespace = arguments->namespace
                            ?: kubernetes->namespace[0] ? kubernetes->namespace
                                                        : "default";
    int code = gateway_start(&options, &kubernetes->gateway, error);
    if (code)
        return code == -EINVAL   ? SESSION_USAGE
               : code == -EACCES ? SESSION_REFUSED
                                 : SESSION_UNREACHABLE;
    if (wire_client_create(gateway_url(kubernetes->gateway), "severctl", &session->client, error))
        return SESSION_UNREACHABLE;
    wire_client_set_timeout(session->client, options.timeout_ns + 60 * NS_PER_S);
    session->kubernetes = true;
    return SESSION_DONE;
}

/* A read-only user cannot request new reports from the hosts, so `watch` only warns about that. */
static void downgrade_to_warning(struct error *refresh_error, const struct command *command)
{
    if (refresh_error->code != -EACCES && !(refresh_error->code && command->run == ctl_run_watch))
        return;
    char *plain = plain_copy(refresh_error->message, PLAIN_LINE);
    fprintf(stderr, "severctl: warning: the hosts' reports may be out of date: %s\n", plain);
    free(plain);
    refresh_error->code = 0;
}

static bool has_long_group(const struct arguments *arguments)
{
    for (size_t i = 1; i < arguments->word_count; i++)
        for (const char *word = arguments->words[i], *at = word; *at; at++)
            if ((at == word || strchr(" ,>", at[-1])) &&
                ruleset_group_name_length(at) >= RULESET_NAME_MAX)
                return true;
    return false;
}

/* A command that finds nothing to change, such as a repeated `heal`, has only seen old reports. It
 * asks for new ones, because a host may have died since. */
int ctl_kubernetes_run(struct kubernetes *kubernetes, struct session *session,
                       const struct command *command, const struct arguments *arguments)
{
    struct error refresh_error = {0};
    bool lists = (command->run == ctl_run_faults || command->run == ctl_run_adopt) &&
                 arguments->word_count == 1;
    bool shows = lists || command->run == ctl_run_status || command->run == ctl_run_links ||
                 command->run == ctl_run_watch;
    if (command->options & OPTION_FOR && has_long_group(arguments)) /* It sets a rule. */
        return session_usage(session,
                             "a group can have at most %d characters here: name its pods with "
                             "severctl --kube adopt TARGET --name NAME, and write group/NAME",
                             RULESET_NAME_MAX - 1);
    if (shows)
        (void)gateway_refresh(kubernetes->gateway, &refresh_error);
    downgrade_to_warning(&refresh_error, command);
    int code = command->run(session, arguments);
    if (!code && !shows && command->run != ctl_run_save && command->run != ctl_run_release)
        (void)gateway_confirm(kubernetes->gateway, &refresh_error);
    downgrade_to_warning(&refresh_error, command);
    if (code || !refresh_error.code || (code = session_write(session)))
        return code;
    session->error = refresh_error;
    return SESSION_REFUSED;
}

/* kubectl ends first, because it would complain about the watches that the gateway cancels. */
void ctl_kubernetes_close(struct kubernetes *kubernetes)
{
    if (kubernetes->kubectl > 0)
        kill(kubernetes->kubectl, SIGKILL);
    gateway_stop(kubernetes->gateway);
    finish(kubernetes->kubectl);
    kernel_close(&kubernetes->socket_fd);
}
