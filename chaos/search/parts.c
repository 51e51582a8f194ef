#include "chaos/search/parts.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/search/identity.h"
#include "proxy/base/monotonic.h"

struct reading {
    struct search_parts *parts;
    const struct run_context *context;
    json_t *identity;
    const struct search_part *first,
        *highest; /* These have the lowest and the highest seed so far. */
    uint64_t began_ns, progress_ns;
};

static int compare_parts(const void *left, const void *right)
{
    const struct search_part *a = left, *b = right;
    if (a->header.first_seed != b->header.first_seed)
        return a->header.first_seed < b->header.first_seed ? -1 : 1;
    return strcmp(a->directory, b->directory);
}

static void show_progress(struct reading *reading)
{
    uint64_t now_ns = monotonic_now_ns();
    char line[64];
    if (now_ns < reading->progress_ns)
        return;
    snprintf(line, sizeof(line), "read %" PRIu64 " seeds", reading->parts->totals.seeds.count);
    reading->progress_ns =
        now_ns + run_context_show_progress(reading->context, line, now_ns - reading->began_ns);
}

/* A seed counts once. But a real run may fail only the second time, which must not be lost. */
static void add_seed(struct reading *reading, struct search_part *part, struct run_result *result)
{
    struct totals *totals = &reading->parts->totals;
    if (!reading->highest || result->seed > reading->highest->last_seed)
        reading->highest = part;
    else if (verdict_of_run(result) != VERDICT_FAIL || totals->counts[VERDICT_FAIL])
        return;
    if (part->seeds++ == 0)
        part->first_counted = result->seed;
    part->last_seed = result->seed;
    reading->parts->duration_ns += result->duration_ns;
    totals_add(totals, result);
}

[[nodiscard]]
static int check_identity(struct reading *reading, struct search_part *part, json_t *identity,
                          struct error *error)
{
    if (!reading->first) {
        reading->first = part;
        reading->parts->totals.values =
            (struct values){.draws = part->header.draws, .count = part->header.draw_count};
    }
    const char *difference = identity_find_difference(reading->identity, identity);
    if (difference)
        return error_set(error, -EINVAL, "it was not counted, because it differs from %s in %s",
                         reading->first->directory, difference);
    json_object_update(reading->identity, identity);
    return 0;
}

/* The log is opened a second time, because there may be more parts than file descriptors. */
static void add_part(struct reading *reading, struct search_part *part)
{
    const struct search_part *earlier = reading->highest;
    struct seed_log log = {0};
    struct seed_log_header header = {0};
    struct run_result result = {0};
    int code = seed_log_open(&log, part->directory, &header, &part->problem);
    code = code ?: check_identity(reading, part, header.identity, &part->problem);
    while (code >= 0 && (code = seed_log_read(&log, &result, &part->problem)) > 0) {
        add_seed(reading, part, &result);
        run_result_free(&result);
        show_progress(reading);
    }
    if (code == 0 && earlier && header.first_seed <= earlier->last_seed)
        error_set(&part->problem, -EEXIST,
                  "it repeats seeds of %s: name each part once, and start the parts further apart",
                  earlier->directory);
    seed_log_header_free(&header);
    seed_log_close(&log);
}

/* Parts need not be adjacent, because nobody knows where a timed one will end. But if there is room
 * for another part at the usual distance, one is missing or is left from an earlier search. */
static void check_spacing(struct search_parts *parts)
{
    uint64_t usual = UINT64_MAX;
    for (size_t i = 0; i < parts->count; i++)
        if (parts->items[i].problem.code)
            return;
    for (size_t i = 1; i < parts->count; i++) {
        uint64_t distance =
            parts->items[i].header.first_seed - parts->items[i - 1].header.first_seed;
        usual = distance < usual ? distance : usual;
    }
    for (size_t i = 1; i < parts->count; i++) {
        const struct search_part *previous = &parts->items[i - 1];
        uint64_t first = parts->items[i].header.first_seed;
        if (first > previous->last_seed + 1 && (first - previous->header.first_seed) / 2 >= usual)
            error_set(
                &parts->items[i].problem, -ENOENT,
                "no part has the seeds %" PRIu64 " to %" PRIu64
                " before it, so one is missing or stale: parts must be adjacent or evenly spaced",
                previous->last_seed + 1, first - 1);
    }
}

void search_parts_read(struct search_parts *parts, char *const *directories, size_t count,
                       const struct run_context *context)
{
    struct reading reading = {.parts = parts,
                              .context = context,
                              .identity = json_object(),
                              .began_ns = monotonic_now_ns(),
                              .progress_ns = monotonic_now_ns() + RUN_PROGRESS_NS};
    parts->items = memory_allocate_zeroed(count, sizeof(*parts->items));
    parts->count = count;
    for (size_t i = 0; i < count; i++) {
        struct search_part *part = &parts->items[i];
        struct seed_log log = {0};
        part->directory = directories[i];
        (void)seed_log_open(&log, part->directory, &part->header, &part->problem);
        seed_log_close(&log);
    }
    qsort(parts->items, count, sizeof(*parts->items), compare_parts);
    for (size_t i = 0; i < count; i++)
        if (!parts->items[i].problem.code)
            add_part(&reading, &parts->items[i]);
    check_spacing(parts);
    run_context_show_progress(context, NULL, 0);
    json_decref(reading.identity);
}

const struct search_part *search_parts_find(const struct search_parts *parts, uint64_t seed)
{
    for (size_t i = parts->count; i-- > 0;) {
        const struct search_part *part = &parts->items[i];
        if (part->seeds && part->first_counted <= seed && seed <= part->last_seed)
            return part;
    }
    return NULL;
}

void search_parts_free(struct search_parts *parts)
{
    totals_free(&parts->totals);
    for (size_t i = 0; i < parts->count; i++)
        seed_log_header_free(&parts->items[i].header);
    free(parts->items);
}
