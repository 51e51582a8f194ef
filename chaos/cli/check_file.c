/* `sever check` on one file or directory: reads it, and combines the findings of its parts. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cli/check_finding.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/text_file.h"

/* A key that was not tested proves nothing, but it does not spoil what the other keys prove. The
 * exception is a set or queue with acknowledged elements that nobody looked for at the end. */
static int rank_of(const struct check_finding *finding, const struct history_file *file,
                   const struct history *history)
{
    static const char untested[] = "not tested";
    static const int ranks[] = {
        [REPORT_PASS] = 1, [REPORT_UNKNOWN] = 2, [REPORT_FAIL] = 3, [REPORT_CANNOT_RUN] = 4};
    bool neutral = finding->outcome == REPORT_UNKNOWN &&
                   strncmp(text_get(&finding->reason), untested, strlen(untested)) == 0;
    bool unread = file->kind & (HISTORY_KIND_SET | HISTORY_KIND_QUEUE) && !history->final.read;
    for (size_t i = 0; unread && i < history->count; i++)
        neutral &= history->operations[i].outcome != HISTORY_OK;
    return neutral ? 0 : ranks[finding->outcome];
}

static void name_the_key(struct check_finding *finding, const char *key, size_t keys,
                         size_t untested)
{
    struct text summary = {0};
    if (finding->outcome == REPORT_PASS && keys > 1) {
        text_append(&summary, "%zu %s on %zu keys, %s", finding->count, finding->counted, keys,
                    finding->model);
        if (untested > 0)
            text_append(&summary, "; %zu of the keys were not tested", untested);
    } else {
        text_append(&summary, "key %s: %s", key, text_get(&finding->summary));
    }
    if (finding->outcome != REPORT_PASS)
        snprintf(finding->key, sizeof(finding->key), "%s", key);
    text_free(&finding->summary);
    finding->summary = summary;
}

/* The finding of a file is that of its worst part. */
static void check_parts(const struct check_job *job, struct history_file *file,
                        struct check_finding *worst)
{
    const char *key = NULL;
    int worst_rank = -1;
    size_t parts = 0, untested = 0, count = 0;
    while (history_file_has_part(file) && worst->outcome != REPORT_CANNOT_RUN) {
        struct history_part part;
        struct check_finding finding = {0};
        file->source.error = &finding.error;
        if (history_file_next_part(file, &part) < 0)
            finding.outcome = REPORT_CANNOT_RUN;
        else
            check_part(job, file, &part, &finding);
        file->source.error = NULL;
        count += finding.count;
        parts++;
        int rank = rank_of(&finding, file, &part.history);
        untested += rank == 0;
        if (rank > worst_rank) {
            worst_rank = rank;
            check_finding_free(worst);
            *worst = finding;
            key = part.key;
        } else {
            check_finding_free(&finding);
        }
        history_part_free(&part);
    }
    worst->count = count;
    worst->counts = file->counts;
    if (key && worst->outcome != REPORT_CANNOT_RUN)
        name_the_key(worst, key, parts, untested);
    if (file->counts.after_last_read > 0)
        text_append(&worst->summary,
                    "; %zu operations began after the last read and were not "
                    "checked",
                    file->counts.after_last_read);
}

/* The :time values contradict the order of the events, so the verdict must hold for both. */
static void check_by_time(const struct check_job *job, struct history_file *file,
                          struct check_finding *finding)
{
    struct check_finding other = {0};
    history_file_restart_by_time(file);
    check_parts(job, file, &other);
    if (other.outcome == REPORT_UNKNOWN && finding->outcome == REPORT_PASS) {
        check_finding_free(finding);
        *finding = other;
        return;
    }
    if (other.outcome != REPORT_UNKNOWN && other.outcome != finding->outcome) {
        file->source.error = &finding->error;
        event_set_error(&file->source, file->calls.conflict_line,
                        "the :time contradicts the order of the events, and the verdict depends on "
                        "it (%s by order, %s by :time); sort the events by :time, or use "
                        "--ignore-field time",
                        report_outcome_name(finding->outcome), report_outcome_name(other.outcome));
        finding->outcome = REPORT_CANNOT_RUN;
    }
    check_finding_free(&other);
}

static int read_cobra(int folder, const char *directory, struct history_file *file,
                      struct error *error)
{
    struct txn_history txns = {0};
    int code = check_read_cobra(folder, directory, &txns, error);
    history_file_adopt(file, &txns);
    file->defines_initial = true;
    return code;
}

/* Reads the history file that the argument names or contains into *content, and sets *path to its
 * path. A directory without one is read as Cobra's logs into *file, and *path stays empty. */
static int read_input(const char *argument, struct text *path, struct text *content,
                      struct history_file *file, struct error *error)
{
    static const char *const names[] = {"history.jsonl", "history.edn", "history.txt"};
    struct stat status;
    if (strcmp(argument, "-") == 0 || stat(argument, &status) < 0 || !S_ISDIR(status.st_mode)) {
        text_append(path, "%s", argument);
        return text_file_read(argument, CHECK_HISTORY_MAX, content, error);
    }
    int folder = safe_path_find_directory(argument, error), code = -ENOENT;
    if (folder < 0)
        return folder;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && code == -ENOENT; i++) {
        code =
            text_file_read_beneath(folder, argument, names[i], CHECK_HISTORY_MAX, content, error);
        if (code == 0)
            text_append(path, "%s%s%s", argument, argument[strlen(argument) - 1] == '/' ? "" : "/",
                        names[i]);
    }
    if (code == -ENOENT)
        code = read_cobra(folder, argument, file, error);
    close(folder);
    return code;
}

/* A line of history.txt that was cut inside its last number is still a valid line. */
static bool may_be_truncated(const struct history_file *file)
{
    return file->calls.lines && isdigit((unsigned char)file->source.text[file->source.length - 1]);
}

void check_file(const struct check_job *given, struct check_finding *finding)
{
    struct check_options options = *given->options;
    struct check_job own = *given, *job = &own;
    own.options = &options;
    bool has_value = options.initial_value.type != EDN_ABSENT;
    struct history_file file = {0};
    struct text path = {0}, content = {0};
    int code = read_input(job->path, &path, &content, &file, &finding->error);
    struct event_source source = {.name = text_get(&path),
                                  .text = text_get(&content),
                                  .length = content.length,
                                  .ignored_fields = job->options->ignored_fields,
                                  .ignored_count = job->options->ignored_count,
                                  .error = &finding->error};
    if (code == 0 && path.length > 0)
        code = history_file_read(
            &source, HISTORY_KIND_ANY & ~(has_value ? (unsigned)HISTORY_KIND_STRINGS : 0), &file);
    if (has_value)
        options.initial = names_number(&file.values, options.initial_value);
    if (code == 0 && file.calls.count == 0) /* Only calls refer to the text. */
        text_free(&content);
    if (code < 0)
        finding->outcome = REPORT_CANNOT_RUN;
    else
        check_parts(job, &file, finding);
    if (file.calls.conflict_line &&
        (finding->outcome == REPORT_PASS || finding->outcome == REPORT_FAIL))
        check_by_time(job, &file, finding);
    if (finding->outcome == REPORT_FAIL && may_be_truncated(&file))
        text_append(&finding->why, "  The last line has no newline. If the file was truncated, its "
                                   "last number may be incomplete.\n");
    names_restore(&file.values, &finding->summary);
    names_restore(&file.values, &finding->reason);
    names_restore(&file.values, &finding->why);
    history_file_free(&file);
    text_free(&content);
    text_free(&path);
}
