#include "chaos/debug/recording.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/layout.h"
#include "chaos/run/directory.h"
#include "chaos/run/guest/virtual.h"
#include "chaos/run/images.h"
#include "chaos/terminal/terminal.h"
#include "chaos/virtual/record.h"
#include "proxy/base/kernel.h"
#include "proxy/base/platform.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/text_file.h"

[[nodiscard]]
static int read_journal(struct recording *recording, const char *directory, struct error *error)
{
    struct run_context *context = &recording->context;
    int fd = safe_path_find_directory(directory, error);
    int code = fd < 0 ? fd : report_read_journal(fd, directory, &context->journal, error);
    if (fd >= 0)
        close(fd);
    if (code == -ENOTDIR)
        return error_set_at(error, code, directory,
                            "expected the directory of a run: run this file with sever run first");
    if (code == -ENOENT && fd >= 0)
        return error_set_at(error, code, directory,
                            "there is no journal.json here: name the directory of one run, such "
                            "as seed-N of a search");
    if (code < 0)
        return code;
    context->result = run_result_decode(json_object_get(context->journal, "verdict"));
    if (!context->result.is_virtual)
        return error_set_at(error, -EINVAL, directory,
                            "only a run in virtual time can be replayed exactly: find the failure "
                            "with sever run --virtual%s, or inspect a real cluster with --hold",
                            PLATFORM_HAS_VIRTUAL_TIME ? "" : " on an x86-64 machine");
    if (context->result.variations.failures)
        return error_set_at(error, -EINVAL, directory,
                            "only a variation of this run has failed: debug %s instead",
                            text_get(&context->result.variations.directory));
    if (!context->result.record || access(text_get(&recording->file), F_OK) < 0)
        return error_set_at(error, -ENOENT, directory,
                            "there is no history to replay, because the run did not start or did "
                            "not finish: see its report.txt and the nodes' logs");
    return 0;
}

/* The path need not exist yet. */
static bool is_within(const char *path, const char *directory)
{
    char *copy = memory_copy_text(path), *top = realpath(directory, NULL), *real;
    for (char *at = copy; !(real = realpath(at, NULL)) && strcmp(at, ".") != 0;)
        at = dirname(at);
    bool result = top && real && strncmp(real, top, strlen(top)) == 0 &&
                  (!real[strlen(top)] || real[strlen(top)] == '/');
    free(copy);
    free(top);
    free(real);
    return result;
}

[[nodiscard]]
static int make_directory(struct recording *recording, const struct debug_options *options,
                          struct error *error)
{
    struct run_context *context = &recording->context;
    bool captures_inside = options->capture && strcmp(options->capture, "-") != 0 &&
                           is_within(options->capture, options->directory);
    if (captures_inside ||
        is_within(options->out ?: directory_choose_results().path, options->directory))
        return error_set(error, -EINVAL,
                         "the recorded run must stay unchanged: give %s a path outside %s",
                         captures_inside      ? "--capture"
                         : options->export_to ? "--export"
                                              : "--out",
                         options->directory);
    recording->keeps_directory = options->out && access(options->out, F_OK) == 0;
    context->directory_fd =
        directory_make(options->out, "debug", &context->directory, &context->absolute, error);
    return context->directory_fd < 0 ? context->directory_fd : 0;
}

int recording_open(struct recording *recording, const struct debug_options *options,
                   struct error *error)
{
    struct run_context *context = &recording->context;
    text_append(&recording->file, "%s/replay.yaml", options->directory);
    run_context_open(context, &(struct run_options){.file = text_get(&recording->file),
                                                    .quiet = options->quiet || options->json});
    event_log_free(&context->event_log); /* Standard output belongs to the user's command. */
    event_log_init(&context->event_log, context->options.quiet ? NULL : stderr);
    int code = read_journal(recording, options->directory, error);
    if (code == 0)
        code = run_context_read(context, error);
    if (code == 0)
        code = run_context_check(context, NULL, error);
    if (code == 0)
        code = run_virtual_check(&context->experiment, &context->options, error);
    if (code == 0)
        code = run_images_fetch_recorded(&context->experiment, context->options.file, error);
    return code < 0 ? code : make_directory(recording, options, error);
}

bool recording_read_checkpoints(const char *directory, struct checkpoints *checkpoints)
{
    struct text contents = {0};
    struct error error = {0};
    int fd = safe_path_find_directory(directory, &error);
    if (fd >= 0 && text_file_read_beneath(fd, directory, CHECKPOINTS_FILE, REPORT_FILE_MAX,
                                          &contents, &error) == 0)
        checkpoints_decode(&contents, checkpoints);
    kernel_close(&fd);
    text_free(&contents);
    if (checkpoints->end_data.length != sizeof(struct cluster_layout))
        checkpoints_free(checkpoints);
    return checkpoints->end.calls > 0;
}

int recording_compare(const struct recording *recording, json_t *record, struct error *error)
{
    json_t *recorded = recording->context.result.record;
    struct text changes = {0}, file = {0};
    if (json_equal(json_object_get(recorded, RECORD_HISTORY),
                   json_object_get(record, RECORD_HISTORY)))
        return 0;
    json_decref(record_compare(recorded, record, &changes));
    report_append_shell_word(&file, text_get(&recording->file));
    error_set(error, -ESTALE,
              "the history differs from the recorded run; %.250s. Restore the inputs, or record a "
              "new run with: sever run %s",
              text_get(&changes), text_get(&file));
    text_free(&changes);
    text_free(&file);
    return -ESTALE;
}

static bool is_empty(const char *path)
{
    DIR *listing = opendir(path);
    const struct dirent *entry;
    if (!listing)
        return false;
    do
        entry = readdir(listing);
    while (entry && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
    bool result = !entry;
    closedir(listing);
    return result;
}

void recording_close(struct recording *recording)
{
    struct run_context *context = &recording->context;
    if (context->directory_fd > 0 && is_empty(context->absolute))
        directory_discard(context->directory_fd, context->absolute, recording->keeps_directory);
    else if (context->directory_fd > 0 && !context->options.quiet)
        terminal_print_line(stderr, "files: %s", context->directory);
    run_context_free(context);
    text_free(&recording->file);
}
