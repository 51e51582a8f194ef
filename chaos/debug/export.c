#include "chaos/debug/export.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/debug/recording.h"
#include "chaos/experiment/image.h"
#include "chaos/image/results.h"
#include "chaos/report/json_fields.h"
#include "chaos/report/power_losses.h"
#include "chaos/terminal/terminal.h"
#include "chaos/virtual/layout.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/safe_path.h"

/* The reports round the time of a power loss, and the event log may print it a little earlier. */
#define ROUNDING_NS (10 * NS_PER_MS)

struct exporter {
    const struct debug_options *options;
    struct error *error;
    int abort_fd;
    struct recording recording;
    json_t *losses;
    const json_t *loss;
    const json_t *failure; /* This expectation was violated after the loss, unless it is NULL. */
    size_t node;
};

static int64_t time_of(const json_t *loss, const char *key)
{
    return (int64_t)number_of(loss, key);
}

static double seconds_of(const json_t *loss)
{
    return (double)time_of(loss, "time_ns") / (double)NS_PER_S;
}

[[nodiscard]]
static int read_losses(struct exporter *self)
{
    int fd = safe_path_find_directory(self->options->directory, self->error);
    if (fd < 0)
        return fd;
    self->losses =
        power_losses_read(fd, number_of(self->recording.context.journal, "history_origin_ns"));
    close(fd);
    if (json_array_size(self->losses) == 0)
        return error_set_at(self->error, -ENOENT, "--export",
                            "this run has recorded no power loss: copy a node's files into "
                            "$SEVER_OUT in a session instead");
    return 0;
}

[[nodiscard]]
static int refuse_choice(const struct exporter *self)
{
    enum { LISTED_MAX = 8 };
    size_t count = json_array_size(self->losses);
    error_set_at(self->error, -ENOENT, "--export", "%s; choose one with --node and --at:",
                 self->options->node || self->options->has_at
                     ? "there is no such power loss"
                     : "no failure of this run follows a power loss of its node");
    for (size_t i = 0; i < count && i < LISTED_MAX; i++) {
        const json_t *loss = json_array_get(self->losses, i);
        error_append_details(self->error, "%s %s at %.3fs", i ? "," : "", string_of(loss, "node"),
                             seconds_of(loss));
    }
    if (count > LISTED_MAX)
        error_append_details(self->error, ", or one of the %zu others", count - LISTED_MAX);
    return -ENOENT;
}

[[nodiscard]]
static int choose_loss(struct exporter *self)
{
    const struct debug_options *options = self->options;
    const struct run_context *context = &self->recording.context;
    const json_t *guilty =
        power_losses_find_guilty(self->losses, json_object_get(context->journal, "verdict"),
                                 json_object_get(context->journal, "lost_write"), &self->failure);
    int64_t until_ns =
        guilty ? time_of(json_object_get(self->failure, "violation"), "time_ns") : INT64_MAX;
    if (options->has_at)
        until_ns = options->at_ns < INT64_MAX - ROUNDING_NS
                       ? (int64_t)(options->at_ns + ROUNDING_NS)
                       : INT64_MAX;
    self->loss = options->node || options->has_at
                     ? power_losses_find(self->losses, options->node ?: "", until_ns)
                     : guilty;
    self->failure = self->loss == guilty ? self->failure : NULL;
    node_set nodes =
        experiment_find_nodes(&context->experiment.cluster, string_of(self->loss, "node"));
    if (!self->loss || !nodes)
        return refuse_choice(self);
    self->node = node_set_first(nodes);
    return 0;
}

static bool has_image(const struct exporter *self)
{
    return experiment_image_of(&self->recording.context.experiment.cluster, self->node) != NULL;
}

[[nodiscard]]
static int move_removals(const struct exporter *self, const char *name)
{
    int fd = self->recording.context.directory_fd;
    char from[32], to[32];
    snprintf(from, sizeof(from), "%s/" EXPORT_REMOVED, name);
    snprintf(to, sizeof(to), "%s-removed.txt", name);
    if (renameat(fd, from, fd, to) < 0)
        return error_set(self->error, -errno, "cannot create %s: %s", to, strerror(errno));
    return 0;
}

[[nodiscard]]
static int copy_files(struct exporter *self, const char *name, const char *moment)
{
    const struct run_context *context = &self->recording.context;
    char layered[] = "layered", plain[] = "plain";
    char *words[] = {(char[]){GUEST_BIN "/sever"}, (char[]){EXPORT_COMMAND}, (char[]){"{dir}"},
                     has_image(self) ? layered : plain};
    struct text out = {0};
    text_append(&out, "%s/%s", context->directory, name);
    mkdirat(context->directory_fd, name, 0755); /* It stays even if the node has no files. */
    struct debug_options session = {.directory = self->options->directory,
                                    .node = string_of(self->loss, "node"),
                                    .out = text_get(&out),
                                    .command = {words, sizeof(words) / sizeof(words[0])},
                                    .at_ns = (uint64_t)time_of(self->loss, moment),
                                    .has_at = true,
                                    .quiet = true};
    if (!context->options.quiet)
        terminal_print_wrapped("", "Replaying the run up to just %s that.", name);
    int code = debug_run(&session, self->abort_fd, self->error);
    text_free(&out);
    if (code > 0)
        return error_set(self->error, -EIO, "the files were not exported");
    return code == 0 && has_image(self) ? move_removals(self, name) : code;
}

static void describe_directories(const struct exporter *self, struct text *out)
{
    const struct experiment_cluster *cluster = &self->recording.context.experiment.cluster;
    const struct experiment_words *command = &cluster->launches[self->node].command;
    text_append(out, "before/  has the files just before the power failed, with the unsynced "
                     "writes that a sync\n         could still have made durable.\n"
                     "after/   has what the power loss left of them.\n\n");
    if (power_loss_append_failed_sync(self->loss, "", out))
        text_append(out, "The dropped data is therefore missing from before/ too, although the "
                         "running server could\nstill read it. The two directories may be "
                         "identical.\n\n");
    if (has_image(self))
        plain_append_line(out,
                          "The node ran the image %s. Both directories have only the files that "
                          "it had\ncreated, changed or moved, under their paths in the container. "
                          "To rebuild the server's\ndata directory, start with what the image or a "
                          "mount had provided there, delete the paths\nin before-removed.txt or "
                          "after-removed.txt, and copy the exported files over the rest.\nThen "
                          "mount the result into a container of that image.",
                          experiment_image_of(cluster, self->node)->name);
    else
        text_append(out, "Start the server in a copy of either directory, because it may change "
                         "the files.\n");
    if (!command->count)
        return;
    text_append(out, "The test started it like this, where {dir} is its data directory:\n\n   ");
    for (size_t i = 0; i < command->count; i++) {
        text_append(out, " ");
        report_append_shell_word(out, command->items[i]);
    }
    text_append(out, "\n");
}

static int write_description(const struct exporter *self)
{
    const struct run_context *context = &self->recording.context;
    struct text text = {0};
    plain_append_line(&text, "In the test '%s' with the seed %" PRIu64 ", %s lost power at %.3f s.",
                      context->experiment.name, context->result.seed, string_of(self->loss, "node"),
                      seconds_of(self->loss));
    const char *message = string_of(json_object_get(self->failure, "violation"), "message");
    if (self->failure)
        plain_append_line(&text, "The check '%s' then failed: %s",
                          string_of(self->failure, "expectation"),
                          string_of(self->failure, "summary"));
    if (!strstr(string_of(self->failure, "summary"), message))
        plain_append_line(&text, "The message was: %s", message);
    const json_t *interval = json_object_get(context->journal, "lost_write");
    if (self->failure &&
        power_loss_is_candidate(self->loss, interval,
                                time_of(json_object_get(self->failure, "violation"), "time_ns")))
        power_loss_append_doubt(self->loss, interval, "", &text);
    text_append(&text, "\n");
    describe_directories(self, &text);
    text_append(&text,
                "\nThe power loss was simulated by Sever. It keeps all that was synced, and may "
                "keep any\n512-byte sector of the rest. Below are the last disk operations. A "
                "durable one was safe\nalready, a kept one has survived without a sync, and a torn "
                "one has survived in part.\nA dropped one was discarded, wholly or in part, by a "
                "sync that failed.\n\n");
    power_loss_append_all(self->loss, &text);
    struct report place = {.directory = context->directory, .directory_fd = context->directory_fd};
    int code =
        report_write_file(&place, "README.txt", &text, self->error)
            ?: report_write_file(&place, IMAGE_RESULTS_MARKER, &(struct text){0}, self->error);
    text_free(&text);
    return code;
}

[[nodiscard]]
static int save(struct exporter *self)
{
    const struct run_context *context = &self->recording.context;
    if (!context->options.quiet)
        terminal_print_wrapped("", "At %.3f s, %s.", seconds_of(self->loss),
                               string_of(self->loss, "summary"));
    int code = copy_files(self, "before", "before_ns");
    code = code ?: copy_files(self, "after", "after_ns");
    code = code ?: write_description(self);
    if (code < 0) /* Incomplete files would look like lost data. */
        (void)file_tree_empty(context->directory_fd, ".");
    return code;
}

int export_run(const struct debug_options *options, int abort_fd, struct error *error)
{
    struct exporter self = {.options = options, .error = error, .abort_fd = abort_fd};
    struct debug_options own = *options;
    own.out = options->export_to;
    int code = recording_open(&self.recording, &own, error);
    code = code ?: read_losses(&self);
    code = code ?: choose_loss(&self);
    code = code ?: save(&self);
    json_decref(self.losses);
    recording_close(&self.recording);
    return code;
}
