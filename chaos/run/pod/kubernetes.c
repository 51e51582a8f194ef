/* This is the user's side of a run on Kubernetes. It runs one kubectl command at a time, each with
 * its arguments as separate words.
 *
 * A cleanup process is started before anything is created. It waits for the end of a pipe, which
 * comes however this process ends, and then deletes the Job. */
#include "chaos/run/pod/kubernetes.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/cluster.h"
#include "chaos/process/process.h"
#include "chaos/run/pod/transfer.h"
#include "chaos/run/request.h"
#include "chaos/terminal/signals.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/version.h"
#include "proxy/kubernetes/resource.h"
#include "proxy/kubernetes/service.h"

#define REQUEST_TIMEOUT_NS (60 * NS_PER_S)
#define START_TIMEOUT_NS (300 * NS_PER_S) /* The host may have to pull the image. */
#define REFUSED_MESSAGE                                                                            \
    "the pod of the run was refused, but cluster.kubernetes.template can adapt it: %s"
enum { WORDS_MAX = 16, POLL_MS = 200 };

struct kubectl {
    pid_t pid;
    FILE *input;
    int output, errors;
};

struct launch {
    struct run_context *context;
    const char *file_directory; /* the experiment's directory */
    int files;                  /* a descriptor of that directory */
    char *program, name[32];
    json_t *job, *pod;
    json_t *groups;  /* the Ruleset's spec.groups */
    json_t *slices;  /* This maps each Service among them to its EndpointSlices at the start. */
    bool is_refused; /* The Job certainly does not exist. */
    struct kubectl kubectl;
    FILE *stream; /* This reads kubectl's output until the deadline or an interruption. */
    uint64_t deadline_ns, heartbeat_ns; /* No heartbeat is sent while heartbeat_ns is 0. */
};

/* ---- kubectl --------------------------------------------------------------------------------- */

static _Noreturn void become_kubectl(const struct launch *launch, const char *const *words,
                                     bool cleans_up)
{
    const struct experiment_kubernetes *settings = &launch->context->experiment.cluster.kubernetes;
    const char *all[WORDS_MAX + 1] = {
        "/bin/sh", "-c", "read -r line; exec \"$0\" \"$@\" >/dev/null", launch->program};
    const char *const options[][2] = {{"--context", settings->context},
                                      {"--namespace", settings->namespace}};
    char *arguments[WORDS_MAX + 1] = {0};
    size_t count = 4, first = cleans_up ? 0 : 3;
    for (size_t i = 0; i < 2; i++) {
        struct text option = {0};
        text_append(&option, "%s=%s", options[i][0], options[i][1] ?: "");
        all[count] = option.data;
        count += options[i][1] != NULL;
    }
    while ((all[count] = *words++))
        count++;
    memcpy(arguments, all + first, (count - first) * sizeof(all[0]));
    setsid(); /* Ctrl-C reaches only sever. */
    prctl(PR_SET_PDEATHSIG, cleans_up ? 0 : SIGKILL);
    execv(arguments[0], arguments);
    _exit(127);
}

/* The errors of `attach` include those of the run, so they go straight to the user. */
[[nodiscard]]
static int spawn(const struct launch *launch, const char *const *words, struct kubectl *kubectl,
                 struct error *error)
{
    int input[2] = {-1, -1}, output[2] = {-1, -1}, errors = memfd_create("errors", MFD_CLOEXEC);
    pid_t pid =
        errors < 0 || pipe2(input, O_CLOEXEC) < 0 || pipe2(output, O_CLOEXEC) < 0 ? -1 : fork();
    if (pid == 0) {
        dup2(input[0], STDIN_FILENO);
        dup2(output[1], STDOUT_FILENO);
        dup2(strcmp(words[0], "attach") == 0 ? STDERR_FILENO : errors, STDERR_FILENO);
        become_kubectl(launch, words, kubectl != &launch->kubectl);
    }
    int code = pid < 0 ? error_set(error, -errno, "can't start kubectl: %s", strerror(errno)) : 0;
    *kubectl = (struct kubectl){pid, input[1] < 0 ? NULL : memory_must(fdopen(input[1], "w")),
                                output[0], errors};
    kernel_close(&input[0]);
    kernel_close(&output[1]);
    return code;
}

static void end_input(struct kubectl *kubectl)
{
    if (kubectl->input)
        fclose(kubectl->input);
    kubectl->input = NULL;
}

/* Sends the signal unless it is 0, and waits. Returns -EIO if kubectl has failed with a message. */
[[nodiscard]]
static int finish(struct kubectl *kubectl, int signal, struct error *error)
{
    char message[ERROR_MESSAGE_MAX];
    int status = 0;
    if (kubectl->pid > 0 && kill(kubectl->pid, signal) == 0) {
        end_input(kubectl);
        waitpid(kubectl->pid, &status, 0);
    }
    ssize_t length = pread(kubectl->errors, message, sizeof(message), 0);
    end_input(kubectl);
    kernel_close(&kubectl->output);
    kernel_close(&kubectl->errors);
    if (length <= 0 || !WIFEXITED(status) || WEXITSTATUS(status) == 0)
        return 0;
    return error_set_at(error, -EIO, "kubectl", "%.*s",
                        (int)(length - (message[length - 1] == '\n')), message);
}

/* The first signal during the run is passed on to the pod, and the second one ends the wait. */
static ssize_t read_output(void *argument, char *buffer, size_t size)
{
    struct launch *launch = argument;
    while (monotonic_now_ns() < launch->deadline_ns &&
           signals_count() <= (launch->heartbeat_ns != 0)) {
        if (launch->heartbeat_ns && monotonic_now_ns() >= launch->heartbeat_ns) {
            fputc(signals_count() ? KUBERNETES_INTERRUPT : KUBERNETES_HEARTBEAT,
                  launch->kubectl.input);
            fflush(launch->kubectl.input);
            launch->heartbeat_ns = monotonic_now_ns() + NS_PER_S / 2;
        }
        if (poll(&(struct pollfd){.fd = launch->kubectl.output, .events = POLLIN}, 1, POLL_MS) == 1)
            return read(launch->kubectl.output, buffer, size);
    }
    return -1;
}

[[nodiscard]]
static int start(struct launch *launch, const char *const *words, struct error *error)
{
    launch->stream =
        memory_must(fopencookie(launch, "r", (cookie_io_functions_t){.read = read_output}));
    launch->deadline_ns = monotonic_now_ns() + REQUEST_TIMEOUT_NS;
    return spawn(launch, words, &launch->kubectl, error);
}

/* Ends the command. If `code` is an error, kubectl's own message replaces it. */
[[nodiscard]]
static int stop(struct launch *launch, int code, struct error *error)
{
    int failure = finish(&launch->kubectl,
                         feof(launch->stream) && !launch->heartbeat_ns ? 0 : SIGKILL, error);
    fclose(launch->stream);
    return code < 0 && signals_count() ? error_set(error, -ECANCELED, "interrupted") : failure ?: code;
}

/* Runs a command to its end, and takes the reference to its input, which may be NULL. *output gets
 * the first object that kubectl prints, even if it then fails. */
[[nodiscard]]
static int exchange(struct launch *launch, const char *const *words, json_t *input, json_t **output,
                    struct error *error)
{
    int code = start(launch, words, error);
    *output = NULL;
    if (code == 0) {
        if (input)
            json_dumpf(input, launch->kubectl.input, JSON_COMPACT);
        end_input(&launch->kubectl);
        *output = json_loadf(launch->stream, JSON_DISABLE_EOF_CHECK, NULL);
        while (fgetc(launch->stream) != EOF)
            continue;
        if (!*output || !feof(launch->stream))
            code = error_set(error, -ETIMEDOUT, "kubectl %s did not return a result", words[0]);
    }
    json_decref(input);
    return stop(launch, code, error);
}

/* Only a template can have misspelled fields. */
[[nodiscard]]
static int create(struct launch *launch, json_t *manifest, json_t **created, struct error *error)
{
    const char *validation = launch->context->experiment.cluster.kubernetes.template
                                 ? "--validate=strict"
                                 : "--validate=false";
    return exchange(launch,
                    (const char *[]){"create", "--filename=-", "--output=json", validation, NULL},
                    manifest, created, error);
}

/* *items gets a new array, or NULL. `selector` is an option of kubectl, or NULL. */
[[nodiscard]]
static int list(struct launch *launch, const char *kinds, const char *selector, json_t **items,
                struct error *error)
{
    json_t *found;
    int code = exchange(launch, (const char *[]){"get", kinds, "--output=json", selector, NULL},
                        NULL, &found, error);
    *items = json_incref(kube_at(found, "items"));
    json_decref(found);
    return code;
}

/* ---- the pod --------------------------------------------------------------------------------- */

[[nodiscard]]
static int apply_template(struct launch *launch, const char *file, json_t **pod,
                          struct error *error)
{
    struct text option = {0};
    text_append(&option, "--patch-file=%s/%s", *file == '/' ? "" : launch->file_directory,
                file + (*file == '/'));
    int code = exchange(launch,
                        (const char *[]){"patch", "--local", "--filename=-", "--output=json",
                                         text_get(&option), NULL},
                        *pod, pod, error);
    text_free(&option);
    if (code == 0 && strcmp(kube_text(*pod, "spec.serviceAccountName"), launch->name) != 0)
        code = error_set(error, -EINVAL,
                         "the run needs its own service account: remove 'serviceAccountName'");
    if (code == 0 && json_is_false(kube_at(*pod, "spec.automountServiceAccountToken")))
        code = error_set(
            error, -EINVAL,
            "the run needs its service account's token: remove 'automountServiceAccountToken'");
    const char *key;
    json_t *unused;
    json_object_foreach(*pod, key, unused)
    {
        if (strcmp(key, "metadata") != 0 && strcmp(key, "spec") != 0 &&
            strcmp(key, "apiVersion") != 0 && strcmp(key, "kind") != 0)
            code = error_set(error, -EINVAL,
                             "a pod has no field '%.60s': put it under 'metadata' or 'spec'", key);
    }
    if (code < 0 && code != -ECANCELED)
        snprintf(error->place, sizeof(error->place), "cluster.kubernetes.template");
    return code;
}

/* The pod gets defaults in place of whatever the user is not allowed to list. */
[[nodiscard]]
static int create_job(struct launch *launch, uint64_t limit_ns, struct error *error)
{
    const struct experiment_kubernetes *settings = &launch->context->experiment.cluster.kubernetes;
    json_t *surroundings;
    int code =
        list(launch, "serviceaccounts,pods,limitranges,resourcequotas", NULL, &surroundings, error);
    json_t *pod = run_kubernetes_pod(launch->name, settings->image, surroundings);
    if (code == 0 || code == -EIO)
        code = settings->template ? apply_template(launch, settings->template, &pod, error) : 0;
    launch->is_refused = true;
    if (code == 0) {
        code = create(launch, run_kubernetes_job(launch->name, pod, limit_ns), &launch->job, error);
        launch->is_refused = code == -EIO;
    }
    json_decref(surroundings);
    json_decref(pod);
    return code;
}

[[nodiscard]]
static int refuse_image(const struct launch *launch, const char *reason, const char *message,
                        struct error *error)
{
    if (launch->context->experiment.cluster.kubernetes.template)
        return error_set_at(
            error, -ECHILD, "cluster.kubernetes",
            "the pod of the run can't start, so check its image and its template: %s %s", reason,
            message);
    return error_set_at(error, -ECHILD, "cluster.kubernetes.image",
                        "the pod of the run needs Sever " SEVER_VERSION
                        " in the image '%.100s', but it can't start: %s %s",
                        launch->context->experiment.cluster.kubernetes.image, reason, message);
}

/* Returns 0 if the pod runs, and -EAGAIN while it still may. Otherwise the error says why not. */
[[nodiscard]]
static int check_pod(const struct launch *launch, struct error *error)
{
    const char *phase = kube_text(launch->pod, "status.phase");
    json_t *state =
        kube_at(kube_named(kube_at(launch->pod, "status.containerStatuses"), "sever"), "state");
    json_t *why = kube_at(state, "waiting") ?: kube_at(state, "terminated");
    const char *reason = kube_text(why, "reason");
    if (kube_at(state, "running"))
        return 0;
    if (*kube_text(launch->pod, "status.reason")) /* The kubelet has rejected or evicted it. */
        return error_set(error, -ECHILD, REFUSED_MESSAGE, kube_text(launch->pod, "status.message"));
    if (strcmp(phase, "Pending") == 0 && !strstr(reason, "Err") && !strstr(reason, "Image"))
        return -EAGAIN;
    return refuse_image(launch, *reason ? reason : phase, kube_text(why, "message"), error);
}

/* A quota may be freed, and a cluster may grow. Any other refusal of the pod is final. */
static bool is_final(json_t *event)
{
    const char *message = kube_text(event, "message"), *reason = kube_text(event, "reason");
    if (strncmp(reason, "OutOf", strlen("OutOf")) == 0 || strcmp(reason, "Evicted") == 0)
        return true;
    return strcmp(reason, "FailedCreate") == 0 &&
           (strstr(message, "is forbidden") || strstr(message, "is invalid") ||
            strstr(message, "denied")) &&
           !strstr(message, "exceeded quota") && !strstr(message, "status unknown for quota");
}

/* Prints the first warning of each kind about the Job or its pod, and adds it to `seen`. The Job
 * is created before its service account, so a warning about that is normal. */
[[nodiscard]]
static int check_events(struct launch *launch, json_t *seen, struct error *error)
{
    json_t *events, *event;
    size_t i;
    int code = -EAGAIN;
    (void)list(launch, "events", "--field-selector=type=Warning", &events, NULL);
    json_array_foreach(events, i, event)
    {
        const char *reason = kube_text(event, "reason"), *message = kube_text(event, "message");
        if (!strstr(kube_text(event, "involvedObject.name"), launch->name) ||
            strstr(message, "error looking up service account"))
            continue;
        if (strcmp(reason, "Failed") == 0 || strcmp(reason, "BackoffLimitExceeded") == 0)
            code = code == -EAGAIN ? refuse_image(launch, reason, message, error) : code;
        else if (is_final(event))
            code = error_set(error, -ECHILD, REFUSED_MESSAGE, message);
        else if (!json_object_get(seen, reason))
            terminal_print_line(stderr, "sever: warning: the pod of the run is waiting: %s: %s",
                                reason, message);
        json_object_set_new(seen, reason, json_true());
    }
    json_decref(events);
    return code;
}

[[nodiscard]]
static int await_pod(struct launch *launch, struct error *error)
{
    char selector[64];
    json_t *seen = json_object(), *pods;
    uint64_t began_ns = monotonic_now_ns();
    int code = -EAGAIN;
    snprintf(selector, sizeof(selector), "--selector=job-name=%s", launch->name);
    for (int round = 0; code == -EAGAIN; round++) {
        poll(NULL, 0, MIN(round, 10) * POLL_MS);
        code = list(launch, "pods", selector, &pods, error);
        json_decref(launch->pod);
        launch->pod = json_incref(json_array_get(pods, 0));
        json_decref(pods);
        if (code == 0)
            code = launch->pod ? check_pod(launch, error) : -EAGAIN;
        if (code == -EAGAIN)
            code = check_events(launch, seen, error);
        if (code == -EAGAIN &&
            monotonic_now_ns() - began_ns > (launch->pod ? START_TIMEOUT_NS : REQUEST_TIMEOUT_NS))
            code =
                error_set(error, -ETIMEDOUT,
                          "the pod of the run has not started: look for %s in kubectl get events",
                          launch->name);
    }
    json_decref(seen);
    return code;
}

static json_t *describe_run(const struct launch *launch)
{
    json_t *request =
        json_pack("{s:s, s:s, s:s}", "version", KUBERNETES_VERSION, "ruleset", launch->name,
                  "namespace", kube_text(launch->job, "metadata.namespace"));
    if (json_object_update_new(request, request_encode_run(launch->context)) == 0 &&
        json_object_update_new(request, request_encode_output(launch->context)) == 0)
        return request;
    json_decref(request);
    return NULL;
}

[[nodiscard]]
static int send_files(const struct launch *launch, FILE *out, struct error *error)
{
    const struct experiment_words *files = &launch->context->experiment.cluster.kubernetes.files;
    int code = 0;
    for (size_t i = 0; code == 0 && i < files->count; i++)
        code = transfer_send_files(out, launch->files, files->items[i], error);
    return code;
}

static void relay_output(struct launch *launch)
{
    struct text line = {0};
    for (int byte; (byte = fgetc(launch->stream)) != EOF;) {
        if (byte == TRANSFER_MARK && ungetc(byte, launch->stream) != EOF)
            break;
        if (byte == '\n') {
            event_log_relay(&launch->context->event_log, text_get(&line));
            text_clear(&line);
        } else {
            text_append_bytes(&line, &(char){(char)byte}, 1);
        }
    }
    text_free(&line);
}

/* Returns the outcome of the run, or a negative errno. */
[[nodiscard]]
static int attach_to_pod(struct launch *launch, uint64_t limit_ns, struct error *error)
{
    const char *name = kube_text(launch->pod, "metadata.name");
    char ending[64];
    json_t *result = NULL, *request = describe_run(launch);
    if (!request)
        return error_set(error, -EILSEQ, REQUEST_ENCODING_MESSAGE);
    int code = start(
        launch, (const char *[]){"attach", name, "--container=sever", "--stdin", "--quiet", NULL},
        error);
    code = code < 0 ? code : send_files(launch, launch->kubectl.input, error);
    launch->heartbeat_ns = monotonic_now_ns();
    launch->deadline_ns = launch->heartbeat_ns + limit_ns;
    if (code == 0 &&
        (code = transfer_send_message(launch->kubectl.input, json_incref(request))) == 0) {
        relay_output(launch);
        code = transfer_receive(launch->stream, launch->context->directory_fd, &result, error);
    }
    int status = (int)kube_number(result, "status");
    if (code == -EPIPE || (code == 0 && !kube_at(result, "status")))
        code = error_set(error, -EPIPE, "the connection to pod %s ended before the run did", name);
    else if (code == 0 && WIFEXITED(status) && WEXITSTATUS(status) <= VERDICT_UNKNOWN)
        code = WEXITSTATUS(status);
    else if (code == 0 && WIFSIGNALED(status) && WTERMSIG(status) == SIGINT && signals_count())
        code = VERDICT_CANNOT_RUN;
    else if (code == 0 && status == W_EXITCODE(KUBERNETES_REFUSED, 0))
        code = error_set_at(error, -ECHILD, "cluster.kubernetes.image",
                            "the sever in the image '%.100s' could not do the run: check that it "
                            "has the same version as this one, which is " KUBERNETES_VERSION,
                            launch->context->experiment.cluster.kubernetes.image);
    else if (code == 0)
        code = error_set(error, -ECHILD, "the run in pod %s has ended without a verdict, %s", name,
                         process_describe_status(status, ending, sizeof(ending)));
    json_decref(request);
    json_decref(result);
    return stop(launch, code, error);
}

[[nodiscard]]
static int get_object(void *context, const char *path, json_t **object, struct error *error)
{
    struct launch *launch = context;
    launch->heartbeat_ns = 0;
    return exchange(launch, (const char *[]){"get", "--raw", path, NULL}, NULL, object, error);
}

static json_t *get_events(void *context, const char *path)
{
    struct launch *launch = context;
    json_t *events = json_array(), *event;
    int code = start(launch, (const char *[]){"get", "--raw", path, NULL}, NULL);
    while (code == 0 && (event = json_loadf(launch->stream, JSON_DISABLE_EOF_CHECK, NULL)))
        json_array_append_new(events, event);
    if (stop(launch, feof(launch->stream) ? code : -EIO, NULL) == 0)
        return events;
    json_decref(events);
    return NULL;
}

/* Declares the experiment's groups in the Ruleset. Services are looked up here, because the run's
 * pod has no permissions in other namespaces. */
[[nodiscard]]
static int declare_groups(struct launch *launch, json_t *objects, struct error *error)
{
    const struct experiment_named_groups *groups = &launch->context->experiment.cluster.groups;
    const struct kube_lookup lookup = {get_object, get_events, launch,
                                       kube_text(launch->job, "metadata.namespace")};
    int code = 0;
    launch->groups = json_array();
    launch->slices = json_object();
    for (size_t i = 0; code == 0 && i < groups->count; i++) {
        json_t *definition = NULL, *slices = NULL;
        const char *selector =
            experiment_find_selector(&launch->context->experiment.cluster, groups->names[i]);
        if (ruleset_group_kind_of(groups->names[i]) == RULESET_GROUP_SERVICE)
            code = kube_service_resolve(&lookup, groups->names[i], &definition, &slices, error);
        json_object_set_new(launch->slices, groups->names[i], slices);
        json_array_append_new(
            launch->groups,
            definition ?: json_pack("{s:s, s:s*}", "name", groups->names[i], "selector", selector));
    }
    for (size_t i = 0; groups->count && i < json_array_size(objects); i++)
        if (strcmp(kube_text(json_array_get(objects, i), "kind"), "Ruleset") == 0)
            json_object_set(kube_at(json_array_get(objects, i), "spec"), "groups", launch->groups);
    return code;
}

[[nodiscard]]
static int check_services(struct launch *launch, struct error *error)
{
    const struct kube_lookup lookup = {get_object, get_events, launch,
                                       kube_text(launch->job, "metadata.namespace")};
    int fd = openat(launch->context->directory_fd, CLUSTER_PODS_FILE, O_RDONLY | O_CLOEXEC);
    json_t *reports = json_loadfd(fd, 0, NULL);
    int code = 0;
    kernel_close(&fd);
    if (!reports)
        return error_set(error, -ENOENT, "the run has not written a valid " CLUSTER_PODS_FILE);
    /* The run's own pod is a contact of the nodes, but it is no endpoint of a Service. */
    json_array_append_new(kube_at(reports, "nodes"), kube_pod_summary(launch->pod, true));
    for (size_t i = 0; code == 0 && i < json_array_size(launch->groups); i++) {
        json_t *group = json_array_get(launch->groups, i);
        json_t *slices = json_object_get(launch->slices, kube_text(group, "name"));
        if (slices)
            code = kube_service_verify(&lookup, group, reports, slices, error);
    }
    code = code ?: kube_check_detours(&lookup, launch->groups, reports, error);
    json_decref(reports);
    return code;
}

[[nodiscard]]
static int run_in_pod(struct launch *launch, struct error *error)
{
    struct run_context *context = launch->context;
    /* This limit is the last resort, so it allows for the kubelet's backoff after each step. */
    uint64_t limit_ns =
        run_timeout_ns(&context->experiment, &(struct run_options){0}) + 12 * START_TIMEOUT_NS;
    json_t *created = NULL;
    int code = create_job(launch, limit_ns, error);
    if (code < 0)
        return code;
    event_log_print(&context->event_log, 0, EVENT_LOG_PLAIN,
                    "starting the job %s in the namespace %s", launch->name,
                    kube_text(launch->job, "metadata.namespace"));
    json_t *dependents = run_kubernetes_dependents(launch->job, &context->experiment);
    code = declare_groups(launch, kube_at(dependents, "items"), error);
    code = code ?: create(launch, json_incref(dependents), &created, error);
    json_decref(dependents);
    json_decref(created);
    if (code == -EIO && strstr(error->message, "no matches for kind"))
        error_set(error, code,
                  "Sever is not installed in this cluster: apply examples/kubernetes/sever.yaml");
    code = code < 0 ? code : await_pod(launch, error);
    return code < 0 ? code : attach_to_pod(launch, limit_ns, error);
}

/* Reads the files once, so that a missing one is reported before anything is created. */
[[nodiscard]]
static int prepare(struct launch *launch, struct error *error)
{
    uint32_t bits = 0;
    FILE *nowhere = memory_must(fopen("/dev/null", "we"));
    int code = send_files(launch, nowhere, error);
    fclose(nowhere);
    if (code == 0 && getrandom(&bits, sizeof(bits), 0) != sizeof(bits))
        code = error_set(error, -EIO, "can't get random bytes: %s", strerror(errno));
    snprintf(launch->name, sizeof(launch->name), "sever-run-%08x", bits);
    return code < 0 || (launch->program = process_find_program("kubectl", error)) ? code : -ENOENT;
}

/* A run that has ended early may not have deleted its Ruleset. The garbage collector will, but that
 * can take half a minute, during which the next run could not have the pods. */
static void delete_ruleset(const struct launch *launch)
{
    struct kubectl kubectl;
    struct error ignored = {0};
    (void)spawn(launch,
                (const char *[]){"delete", "rulesets.sever.internal", launch->name, "--wait=false",
                                 "--request-timeout=5s", NULL},
                &kubectl, &ignored);
    (void)finish(&kubectl, 0, &ignored);
}

[[nodiscard]]
static int receive_result(struct launch *launch, struct error *error)
{
    struct run_result *result = &launch->context->result;
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    int code = run_context_receive(launch->context, error);
    enum verdict_outcome outcome = verdict_of_run(result);
    if (outcome == VERDICT_PASS && check_services(launch, error) < 0)
        run_result_set_error(result, error_text(error, message, sizeof(message)));
    if (outcome == VERDICT_FAIL && check_services(launch, error) == -EREMOTE)
        text_append(&result->warnings, "%s\n", error->message);
    return code;
}

int run_on_kubernetes(struct run_context *context, const char *file_directory, struct error *error)
{
    struct launch launch = {.context = context,
                            .file_directory = file_directory,
                            .files = open(file_directory, O_PATH | O_CLOEXEC)};
    struct kubectl cleanup = {.output = -1, .errors = -1};
    struct error remains = {0};
    int code = prepare(&launch, error);
    if (code == 0)
        code = spawn(&launch,
                     (const char *[]){"delete", "job", launch.name, "--ignore-not-found",
                                      "--cascade=foreground", "--timeout=30s", NULL},
                     &cleanup, error);
    if (code == 0)
        code = run_in_pod(&launch, error);
    if (code >= 0)
        code = receive_result(&launch, error);
    if (launch.job && verdict_of_run(&context->result) != VERDICT_PASS)
        delete_ruleset(&launch);
    if (finish(&cleanup, launch.is_refused ? SIGKILL : 0, &remains) < 0)
        terminal_print_line(stderr, "sever: warning: the job %s may still exist: %s", launch.name,
                            remains.message);
    kernel_close(&launch.files);
    json_decref(launch.job);
    json_decref(launch.groups);
    json_decref(launch.slices);
    json_decref(launch.pod);
    free(launch.program);
    return code;
}
