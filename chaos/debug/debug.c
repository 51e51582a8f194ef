#include "chaos/debug/debug.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/debug/command.h"
#include "chaos/debug/moment.h"
#include "chaos/debug/packets.h"
#include "chaos/debug/recording.h"
#include "chaos/experiment/image.h"
#include "chaos/image/cache.h"
#include "chaos/process/process.h"
#include "chaos/report/loss_interval.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

#define LEAD_NS (10 * NS_PER_MS) /* The default moment precedes a violation by this much. */
enum { DIVERGED = -ESTALE };

struct debugger {
    const struct debug_options *options;
    struct error *error;
    int abort_fd;
    struct recording recording;
    struct moment_failure failure;
    size_t node;
    struct checkpoints checkpoints; /* They come from the run's directory, or from the survey. */
    bool is_confirmed;              /* A replay has been seen to have the recorded history. */
    size_t checkpoints_passed;      /* These two count the reports of the current replay. */
    uint32_t exit_count;
    /* If the moment's `calls` is 0, it is the first position from `now_ns` on. */
    struct sever_position moment;
    struct moment_crash crash;
    struct cluster_layout layout;
    struct packets packets;

    struct text reason; /* why the moment was chosen */
    json_t *summary;
    int status;
};

#define SAY(self, ...)                                                                             \
    ((self)->recording.context.options.quiet ? (void)0 : terminal_print_wrapped("", __VA_ARGS__))

static double seconds_at(const struct debugger *self, const struct sever_position *position)
{
    return ((double)position->now_ns - (double)self->failure.origin_ns) / (double)NS_PER_S;
}

static const char *node_name(const struct debugger *self)
{
    return self->recording.context.experiment.cluster.nodes[self->node];
}

static void summarize(struct debugger *self, const char *key, const char *text)
{
    char *plain = plain_copy(text, PLAIN_LINE);
    json_object_set_new(self->summary, key, json_string(plain));
    free(plain);
}

[[nodiscard]]
static int play(struct debugger *self, struct replay *replay)
{
    replay->context = &self->recording.context;
    replay->argument = self;
    replay->origin_ns = self->failure.origin_ns;
    replay->error = self->error;
    return replay_run(replay);
}

/* ---- the survey ------------------------------------------------------------------------------ */

static int on_survey(struct replay *replay, const struct replay_message *message)
{
    struct debugger *self = replay->argument;
    const struct sever_report *report = &message->report;
    bool is_packet = report->kind == SEVER_REPORT_SENT || report->kind == SEVER_REPORT_RECEIVED ||
                     report->kind == SEVER_REPORT_LOOPBACK;
    if (!is_packet)
        checkpoints_add(&self->checkpoints, report, message->data);
    else if (!self->options->node || strcmp(self->options->node, report->host_name) == 0)
        packets_add(&self->packets, message);
    return 0;
}

[[nodiscard]]
static int survey(struct debugger *self)
{
    struct replay replay = {.request.wants_packets = self->options->capture != NULL,
                            .on_message = on_survey,
                            .purpose = "checking that the run repeats"};
    checkpoints_free(&self->checkpoints);
    int code = play(self, &replay);
    if (code == 0)
        code = recording_compare(&self->recording, replay.result.record, self->error);
    run_virtual_replay_free(&replay.result);
    if (code == 0 && self->checkpoints.end_data.length != sizeof(self->layout))
        code = error_set(self->error, -ENOTSUP,
                         "the guest's kernel is too old for this command: run 'make virtual'");
    if (code == 0)
        SAY(self, "The replay has the recorded history.");
    self->is_confirmed = code == 0;
    return code;
}

[[nodiscard]]
static int save_capture(struct debugger *self)
{
    int code = packets_save(&self->packets, self->options->capture, self->error);
    if (code < 0)
        return code;
    SAY(self, "capture: %s (%zu packets)", self->options->capture, self->packets.count);
    summarize(self, "capture", self->options->capture);
    json_object_set_new(self->summary, "packets", json_integer((json_int_t)self->packets.count));
    return 0;
}

/* ---- the moment ------------------------------------------------------------------------------ */

static void find_crash(struct debugger *self)
{
    self->crash = (struct moment_crash){0};
    for (uint32_t i = 0; i < self->checkpoints.exit_count; i++) {
        const struct checkpoints_exit *item = &self->checkpoints.exits[i];
        moment_consider_exit(&self->failure, item->host_name,
                             &(struct moment_crash){i + 1, item->position, item->exit},
                             &self->crash);
    }
}

static void describe_violation(struct debugger *self)
{
    const json_t *interval = json_object_get(self->recording.context.journal, "lost_write");
    int64_t at_ns = (int64_t)(self->failure.violation_ns - self->failure.origin_ns);
    if (!loss_interval_is_vague(interval, at_ns, at_ns)) {
        text_append(&self->reason, ", just before '%s' fails", self->failure.expectation);
        return;
    }
    text_append(&self->reason, ", just before a fault that is only one candidate for the cause. ");
    loss_interval_append(interval, &self->reason);
    text_append(&self->reason, " Use --at to look at another moment, and 'sever shrink' to learn "
                               "whether the failure needs a fault");
}

[[nodiscard]]
static int choose_moment(struct debugger *self)
{
    const struct moment_failure *failure = &self->failure;
    const struct sever_position *end = &self->checkpoints.end;
    text_clear(&self->reason);
    if (self->options->has_at) {
        self->moment = (struct sever_position){.now_ns = failure->origin_ns + self->options->at_ns};
        if (self->moment.now_ns > end->now_ns)
            return error_set_at(self->error, -ERANGE, "--at",
                                "the run stops its nodes at %.3f s: choose an earlier time",
                                seconds_at(self, end));
    } else if (self->crash.number && self->crash.position.calls <= end->calls &&
               (!failure->expectation || self->crash.position.now_ns <= failure->violation_ns)) {
        self->moment = self->crash.position;
        text_append(&self->reason, ", just before %s crashes", failure->crashed_node);
    } else if (failure->expectation && failure->violation_ns - LEAD_NS <= end->now_ns) {
        self->moment = (struct sever_position){.now_ns = failure->violation_ns - LEAD_NS};
        describe_violation(self);
    } else {
        self->moment = *end;
        text_append(&self->reason, ", the end of the run");
    }
    return 0;
}

/* ---- the partial replays --------------------------------------------------------------------- */

[[nodiscard]]
static int refuse_divergence(const struct debugger *self)
{
    return error_set(self->error, DIVERGED,
                     "two replays of this run have differed, so its state would not be the "
                     "recorded one: make sure that nothing changes the files that it reads");
}

[[nodiscard]]
static int follow_checkpoints(struct debugger *self, const struct sever_report *report)
{
    if (report->kind != SEVER_REPORT_CHECKPOINT)
        return 0;
    size_t index = self->checkpoints_passed++;
    return index < self->checkpoints.count &&
                   self->checkpoints.fingerprints[index] == report->position.fingerprint
               ? 0
               : refuse_divergence(self);
}

static void confirm(struct debugger *self, const struct sever_position *position)
{
    if (!self->is_confirmed)
        SAY(self, "The replay has the recorded history up to %.3f s.", seconds_at(self, position));
    self->is_confirmed = true;
}

/* The caller frees the replay's result. */
[[nodiscard]]
static int play_part(struct debugger *self, struct replay *replay)
{
    self->checkpoints_passed = self->exit_count = 0;
    int code = play(self, replay);
    return code == REPLAY_DONE ? 0 : code < 0 ? code : refuse_divergence(self);
}

[[nodiscard]]
static int on_core(struct replay *replay, const struct replay_message *message)
{
    struct debugger *self = replay->argument;
    if (message->report.kind == SEVER_REPORT_EXIT && ++self->exit_count == self->crash.number &&
        message->report.position.fingerprint != self->crash.position.fingerprint)
        return refuse_divergence(self);
    if (message->report.kind == SEVER_REPORT_CORE)
        return REPLAY_DONE;
    return follow_checkpoints(self, &message->report);
}

/* Appends the arguments with which gdb finds the crashed program and its libraries on the host. */
static void append_program(const struct debugger *self, const struct virtual_replay *paths,
                           struct text *gdb)
{
    const struct experiment_cluster *cluster = &self->recording.context.experiment.cluster;
    size_t node = node_set_first(experiment_find_nodes(cluster, self->failure.crashed_node));
    const struct experiment_image *image = experiment_image_of(cluster, node);
    if (image) {
        struct image_path root = image_path_join(image_cache_unpacked(image->digest).text, "root");
        struct text setting = {0};
        text_append(&setting, "set sysroot %s", root.text);
        text_append(gdb, "-iex ");
        report_append_shell_word(gdb, setting.data);
        text_append(gdb, " ");
        report_append_shell_word(gdb, image_path_join(root.text, self->crash.exit.program).text);
        text_free(&setting);
        return;
    }
    const struct guest_view view = {paths->project, paths->work, self->options->directory, ""};
    char *name = view_to_host(&view, self->crash.exit.program);
    char *program = process_find_program(name, NULL);
    report_append_shell_word(gdb, program ?: name);
    free(program);
    free(name);
}

static void describe_core(struct debugger *self, const struct virtual_replay *paths)
{
    char ending[64];
    struct text core = {0}, gdb = {0};
    text_append(&core, "%s/core", self->recording.context.directory);
    text_append(&gdb, "gdb ");
    append_program(self, paths, &gdb);
    text_append(&gdb, " ");
    report_append_shell_word(&gdb, text_get(&core));
    SAY(self,
        "%s crashes at %.3f s (%s). To examine its core file, run:", self->failure.crashed_node,
        seconds_at(self, &self->crash.position),
        process_describe_status((int)self->crash.exit.status, ending, sizeof(ending)));
    if (!self->recording.context.options.quiet) /* A wrapped command could not be copied. */
        terminal_print_line(stderr, "  %s", text_get(&gdb));
    summarize(self, "core", text_get(&core));
    summarize(self, "gdb", text_get(&gdb));
    text_free(&core);
    text_free(&gdb);
}

[[nodiscard]]
static int write_core(struct debugger *self)
{
    if (!self->crash.number) {
        SAY(self, "There is no core file, because no process of %s was found to end with an error.",
            self->failure.crashed_node);
        return 0;
    }
    struct replay replay = {.request.core_exit = self->crash.number,
                            .on_message = on_core,
                            .purpose = "replaying up to the crash"};
    int code = play_part(self, &replay);
    if (code == 0) {
        confirm(self, &self->crash.position);
        describe_core(self, &replay.result);
    } else {
        unlinkat(self->recording.context.directory_fd, "core", 0);
    }
    run_virtual_replay_free(&replay.result);
    return code;
}

static void describe_session(const struct debugger *self)
{
    SAY(self, "This is %s at %.3f s%s. %s", node_name(self), seconds_at(self, &self->moment),
        text_get(&self->reason),
        self->options->keeps_running ? "The run continues, and may now differ from the recording."
                                     : "Nodes, clients and faults are frozen.");
    if (!self->options->command.count && session_has_terminal())
        SAY(self, "Files in $SEVER_OUT are kept in %s. Leave with exit, or with Ctrl-].",
            self->recording.context.directory);
}

[[nodiscard]]
static int on_session(struct replay *replay, const struct replay_message *message)
{
    struct debugger *self = replay->argument;
    struct session_command command = {0};
    if (message->report.kind != SEVER_REPORT_STOP)
        return follow_checkpoints(self, &message->report);
    if (self->moment.calls && message->report.position.fingerprint != self->moment.fingerprint)
        return refuse_divergence(self);
    self->moment = message->report.position;
    confirm(self, &self->moment);
    if (self->options->json)
        return REPLAY_DONE;
    describe_session(self);
    int code = debug_command_make(replay->context, &self->layout, self->node,
                                  &self->options->command, &command, self->error);
    if (code == 0)
        code = self->status = session_run(replay, &command, self->abort_fd);
    debug_command_free(&command);
    if (code == -EPIPE)
        return 0; /* The launcher reports why the kernel has ended. */
    return code < 0 ? code : REPLAY_DONE;
}

[[nodiscard]]
static int stop_at_moment(struct debugger *self)
{
    struct replay replay = {.request.stop_calls = self->moment.calls,
                            .request.stop_ns = self->moment.calls ? 0 : self->moment.now_ns,
                            .request.keeps_running = self->options->keeps_running,
                            .on_message = on_session,
                            .purpose = "replaying up to the moment"};
    int code = play_part(self, &replay);
    run_virtual_replay_free(&replay.result);
    return code;
}

[[nodiscard]]
static int examine(struct debugger *self)
{
    const struct debug_options *options = self->options;
    cluster_copy_layout(&self->layout, self->checkpoints.end_data.data);
    find_crash(self);
    int code = choose_moment(self);
    if (code == 0 && self->failure.crashed_node && !options->has_at)
        code = write_core(self);
    if (code == 0 && !(options->json && self->is_confirmed && self->moment.calls))
        code = stop_at_moment(self);
    summarize(self, "node", node_name(self));
    json_object_set_new(self->summary, "time_ns",
                        json_integer((json_int_t)(self->moment.now_ns - self->failure.origin_ns)));
    return code;
}

[[nodiscard]]
static int examine_with_any_checkpoints(struct debugger *self)
{
    if (recording_read_checkpoints(self->options->directory, &self->checkpoints)) {
        int code = examine(self);
        if (code != DIVERGED || self->is_confirmed)
            return code;
        *self->error = (struct error){0};
        SAY(self, "The checkpoints of the run do not match, so its whole history is compared.");
    }
    return survey(self) ?: examine(self);
}

/* ---- the command ----------------------------------------------------------------------------- */

static const char *find_default_node(const struct debugger *self)
{
    const struct experiment_cluster *cluster = &self->recording.context.experiment.cluster;
    for (size_t i = 0; self->failure.node && i < cluster->node_count; i++)
        if (strcmp(cluster->nodes[i], self->failure.node) == 0)
            return cluster->nodes[i];
    return self->failure.crashed_node ?: cluster->nodes[0];
}

[[nodiscard]]
static int choose_node(struct debugger *self)
{
    const struct experiment_cluster *cluster = &self->recording.context.experiment.cluster;
    const char *name = self->options->node ?: find_default_node(self);
    if (self->options->node && self->options->capture &&
        !cluster_type_of(cluster->network)->creates_namespaces)
        return error_set_at(self->error, -EINVAL, "--node",
                            "the nodes of this run share one network device: capture all packets, "
                            "and filter them by address");
    for (self->node = 0; self->node < cluster->node_count; self->node++)
        if (strcmp(node_name(self), name) == 0)
            return 0;
    error_set_at(self->error, -ENOENT, "--node", "there is no node %s; the nodes are", name);
    for (size_t i = 0; i < cluster->node_count; i++)
        error_append_details(self->error, "%s %s", i ? "," : "", cluster->nodes[i]);
    return -ENOENT;
}

/* The command is expanded here too, so that a mistake in it does not cost a replay. */
[[nodiscard]]
static int prepare(struct debugger *self)
{
    const struct debug_options *options = self->options;
    struct session_command command = {0};
    int code = recording_open(&self->recording, options, self->error);
    self->failure =
        moment_find_failure(&self->recording.context.result, self->recording.context.journal);
    if (code == 0)
        code = choose_node(self);
    if (code == 0)
        code = debug_command_make(&self->recording.context, &self->layout, self->node,
                                  &options->command, &command, self->error);
    debug_command_free(&command);
    if (code == 0 && options->capture)
        code = packets_open(&self->packets, self->recording.context.directory_fd, options->capture,
                            self->error);
    return code;
}

int debug_run(const struct debug_options *options, int abort_fd, struct error *error)
{
    struct debugger self = {.options = options,
                            .error = error,
                            .abort_fd = abort_fd,
                            .summary = json_pack("{s:b}", "as_recorded", true)};
    int code = prepare(&self);
    if (code == 0 && options->capture)
        code = survey(&self) ?: save_capture(&self);
    else if (code == 0)
        code = examine_with_any_checkpoints(&self);
    if (code == 0 && options->json && json_dumpf(self.summary, stdout, JSON_INDENT(2)) == 0)
        printf("\n");
    packets_free(&self.packets);
    recording_close(&self.recording);
    checkpoints_free(&self.checkpoints);
    json_decref(self.summary);
    text_free(&self.reason);
    return code < 0 ? code : self.status;
}
