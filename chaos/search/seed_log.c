#include "chaos/search/seed_log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "chaos/report/json_fields.h"
#include "chaos/report/upgrade.h"
#include "chaos/search/identity.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/array.h"
#include "proxy/base/crc32c.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/secret.h"

/* Raise this when the details of a result change their meaning, or seeds draw other values. */
enum { FORMAT = 1 };

void seed_log_close(struct seed_log *log)
{
    if (log->file)
        fclose(log->file);
    json_decref(log->expectations[0]);
    json_decref(log->expectations[1]);
    json_decref(log->violations);
    *log = (struct seed_log){0};
}

/* Removes the lists that repeat those of the previous line, or restores them if they are absent. */
static void toggle_repeats(struct seed_log *log, json_t *line)
{
    json_t *owners[] = {line, json_object_get(line, "details")};
    for (size_t i = 0; i < 2; i++) {
        json_t *list = json_object_get(owners[i], "expectations");
        if (!list) {
            json_object_set(owners[i], "expectations", log->expectations[i]);
        } else if (json_equal(list, log->expectations[i])) {
            json_object_del(owners[i], "expectations");
        } else {
            json_decref(log->expectations[i]);
            log->expectations[i] = json_incref(list);
        }
    }
}

/* ---- writing --------------------------------------------------------------------------------- */

static void give_up(struct seed_log *log)
{
    terminal_print_line(stderr,
                        "sever: warning: " SEED_LOG_FILE
                        " cannot be written, so this search cannot be merged with others: %s",
                        strerror(errno));
    seed_log_close(log);
}

/* Consumes the object. */
static void write_line(struct seed_log *log, json_t *object)
{
    char *json = memory_must(json_dumps(object, JSON_COMPACT));
    char *line = secret_copy_masked(json, strlen(json));
    free(json);
    log->checksum = crc32c(log->checksum, line, strlen(line));
    if (fprintf(log->file, "%s\n", line) < 0 || fflush(log->file) != 0)
        give_up(log);
    free(line);
    json_decref(object);
}

static json_t *encode_draws(const struct experiment *experiment)
{
    json_t *draws = json_object();
    for (size_t i = 0; i < experiment->draw_count; i++) {
        const struct experiment_draw *draw = &experiment->draws[i];
        json_t *values = json_array();
        for (size_t k = 0; k < draw->values.count; k++)
            json_array_append_new(values, json_string(draw->values.items[k]));
        json_object_set_new(draws, draw->name, values);
    }
    return draws;
}

struct seed_log seed_log_create(const struct run_context *context)
{
    struct seed_log log = {0};
    if (!context->directory)
        return log;
    int fd =
        openat(context->directory_fd, SEED_LOG_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd < 0) {
        give_up(&log);
        return log;
    }
    log.file = memory_must(fdopen(fd, "w"));
    write_line(&log,
               json_pack("{s:i, s:I, s:I, s:o, s:o}", "format", FORMAT, "first_seed",
                         (json_int_t)context->experiment.seed, "started_s",
                         (json_int_t)((uint64_t)wall_now_ns() / NS_PER_S), "identity",
                         identity_describe(context), "draws", encode_draws(&context->experiment)));
    return log;
}

static void drop_field(json_t *line, const char *key)
{
    const json_t *expectations = json_object_get(line, "expectations");
    json_object_del(line, key);
    json_object_del(json_object_get(line, "details"), key);
    for (size_t i = 0; i < json_array_size(expectations); i++)
        json_object_del(json_array_get(expectations, i), key);
}

/* Drops the large fields that no total needs. A simulated search tries millions of seeds, so those
 * that pass lose their summaries too. */
static void drop_details(json_t *line, const struct run_result *result)
{
    static const char *const keys[] = {"again",       "audit",     "baseline",    "client_output",
                                       "digests",     "directory", "environment", "evidence",
                                       "explanation", "log",       "name",        "overview",
                                       "real",        "record"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        drop_field(line, keys[i]);
    if (result->is_model && verdict_of_run(result) == VERDICT_PASS)
        drop_field(line, "summary");
}

void seed_log_add(struct seed_log *log, const struct run_result *result, bool may_be_shown)
{
    if (!log->file)
        return;
    json_t *line = run_result_encode(result);
    if (!may_be_shown)
        drop_details(line, result);
    toggle_repeats(log, line);
    write_line(log, line);
}

void seed_log_finish(struct seed_log *log, const char *stopped)
{
    if (log->file)
        write_line(log, json_pack("{s:I, s:s?}", "checksum", (json_int_t)log->checksum, "stopped",
                                  stopped));
    seed_log_close(log);
}

/* ---- reading --------------------------------------------------------------------------------- */

[[nodiscard]]
static int refuse_damage(const struct seed_log *log, struct error *error)
{
    return error_set(error, -EINVAL,
                     SEED_LOG_FILE " is damaged at or before line %" PRIu64 ": copy it again",
                     log->lines);
}

[[nodiscard]]
static int read_line(struct seed_log *log, json_t **object, struct error *error)
{
    char *line = NULL;
    size_t size = 0;
    ssize_t length = getline(&line, &size, log->file);
    bool is_whole = length > 0 && line[length - 1] == '\n';
    log->lines++;
    if (is_whole) {
        log->checksum = crc32c(log->checksum, line, (size_t)length - 1);
        *object = json_loadb(line, (size_t)length, 0, NULL);
    }
    free(line);
    if (!is_whole)
        return error_set(error, -ENODATA,
                         "the search is unfinished: it was killed, is still running, or was copied "
                         "incompletely");
    return *object ? 0 : refuse_damage(log, error);
}

static bool decode_header(const json_t *line, struct seed_log_header *header)
{
    const char *name;
    const json_t *values;
    header->first_seed = number_of(line, "first_seed");
    header->started_s = (uint32_t)number_of(line, "started_s");
    header->identity = json_incref(json_object_get(line, "identity"));
    json_object_foreach(json_object_get(line, "draws"), name, values)
    {
        struct experiment_draw draw = {0};
        snprintf(draw.name, sizeof(draw.name), "%s", name);
        for (size_t i = 0; i < json_array_size(values); i++)
            ARRAY_APPEND(draw.values.items, draw.values.count,
                         memory_copy_text(json_text(json_array_get(values, i))));
        if (!draw.values.count)
            return false;
        ARRAY_APPEND(header->draws, header->draw_count, draw);
    }
    return json_is_object(header->identity);
}

void seed_log_header_free(struct seed_log_header *header)
{
    for (size_t i = 0; i < header->draw_count; i++)
        experiment_free_words(&header->draws[i].values);
    free(header->draws);
    json_decref(header->identity);
}

int seed_log_open(struct seed_log *log, const char *directory, struct seed_log_header *header,
                  struct error *error)
{
    json_t *line = NULL;
    int parent = safe_path_find_directory(directory, error);
    if (parent < 0)
        return parent;
    int fd = safe_path_open_beneath(parent, directory, SEED_LOG_FILE, error);
    close(parent);
    if (fd == -ENOENT)
        return error_set(error, fd,
                         "it has no " SEED_LOG_FILE
                         ": name the --out directory of a search that has started");
    if (fd < 0)
        return fd;
    log->file = memory_must(fdopen(fd, "r"));
    log->violations = json_object();
    int code = read_line(log, &line, error);
    if (code == 0 && number_of(line, "format") && number_of(line, "format") != FORMAT)
        code = error_set(error, -EINVAL,
                         SEED_LOG_FILE
                         " has another format: merge it with the version of Sever that wrote it");
    if (code == 0 && !decode_header(line, header))
        code = refuse_damage(log, error);
    json_decref(line);
    return code;
}

[[nodiscard]]
static int check_trailer(struct seed_log *log, const json_t *line, uint32_t checksum,
                         struct error *error)
{
    const json_t *stopped = json_object_get(line, "stopped");
    if (!stopped || number_of(line, "checksum") != checksum || fgetc(log->file) != EOF)
        return refuse_damage(log, error);
    return json_is_null(stopped) ? 0 : error_set(error, -ECANCELED, "%s", json_text(stopped));
}

int seed_log_read(struct seed_log *log, struct run_result *result, struct error *error)
{
    json_t *line = NULL;
    uint32_t checksum = log->checksum;
    int code = read_line(log, &line, error);
    if (code == 0 && json_object_get(line, "seed")) {
        toggle_repeats(log, line);
        upgrade_seed(line, log->violations);
        *result = run_result_decode(line);
        code = 1;
    } else if (code == 0) {
        code = check_trailer(log, line, checksum, error);
    }
    json_decref(line);
    return code;
}
