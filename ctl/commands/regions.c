/* `severctl regions` reads a file and adds a latency fault for each pair of nodes, in one change.
 *
 * It reads the ruleset, replaces the faults named region/... with those of the file, and writes the
 * ruleset back on the condition that its version is unchanged. Otherwise it starts again. These
 * faults come before all others, so that replacing them moves no other fault. */
#include "ctl/command.h"
#include "ctl/format/format.h"
#include "ctl/input/regions_text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/text_file.h"

enum { ATTEMPTS = 8 };

[[nodiscard]]
static int read_regions(struct session *session, const char *path, struct regions *regions)
{
    struct text content = {0};
    int code = text_file_read(path, REGIONS_TEXT_BYTES_MAX, &content, &session->error);
    if (!code) {
        code = regions_parse(text_get(&content), content.length, regions, &session->error);
        if (code)
            text_file_name(&session->error, path);
    }
    text_free(&content);
    return code ? SESSION_USAGE : SESSION_DONE;
}

static bool has_node(json_t *ruleset, const char *name)
{
    json_t *nodes = json_object_get(ruleset, "nodes"), *node;
    size_t index;
    json_array_foreach(nodes, index,
                       node) if (strcmp(json_text_at(node, "name"), name) == 0) return true;
    return false;
}

/* Checks that the file's nodes exist. Unlike severd's error, this one can name the file's line. */
static int check_nodes(struct session *session, const char *path, const struct regions *regions,
                       json_t *ruleset)
{
    for (size_t i = 0; i < regions->node_count; i++) {
        const struct regions_node *node = &regions->nodes[i];
        if (has_node(ruleset, node->name))
            continue;
        error_set(&session->error, -EINVAL, "severd has no node '%s' (severctl nodes)", node->name);
        snprintf(session->error.place, sizeof(session->error.place), "%s: line %zu", path,
                 node->line);
        return SESSION_USAGE;
    }
    return SESSION_DONE;
}

static bool is_region_fault(json_t *fault)
{
    return strncmp(json_text_at(fault, "name"), REGIONS_PREFIX, strlen(REGIONS_PREFIX)) == 0;
}

/* Replaces the region faults with `faults`, which go first. Returns how many it removed. */
static size_t replace_faults(json_t *ruleset, json_t *faults)
{
    json_t *all = json_copy(faults), *fault;
    size_t index, removed = 0;
    json_array_foreach(json_object_get(ruleset, "faults"), index, fault)
    {
        if (is_region_fault(fault))
            removed++;
        else
            json_array_append(all, fault);
    }
    json_object_set_new(ruleset, "faults", all);
    return removed;
}

/* `regions` is NULL for `regions clear`. Sets *removed to the number of replaced faults. */
static int put_faults(struct session *session, const char *path, const struct regions *regions,
                      json_t *faults, size_t *removed)
{
    int code = SESSION_DONE;
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
        json_t *ruleset = NULL;
        code = session_request(session, "GET", "/v1/ruleset", NULL, &ruleset);
        if (!code && regions)
            code = check_nodes(session, path, regions, ruleset);
        if (!code) {
            *removed = replace_faults(ruleset, faults);
            code = session_request(session, "PUT", "/v1/ruleset", ruleset, NULL);
        }
        json_decref(ruleset);
        if (!code || session->error.code != -ESTALE)
            return code;
    }
    return code;
}

static void report(struct session *session, const char *path, const struct regions *regions,
                   json_t *faults, size_t removed)
{
    struct text *out = &session->out;
    if (session->json) {
        json_t *response =
            json_pack("{s:I, s:I, s:O, s:I}", "regions", (json_int_t)(regions ? regions->count : 0),
                      "nodes", (json_int_t)(regions ? regions->node_count : 0), "faults", faults,
                      "removed", (json_int_t)removed);
        session_print_json(session, response);
        json_decref(response);
        return;
    }
    if (regions) {
        text_append(out, "%s applied: ", path);
        format_count(out, (int64_t)regions->count, "region");
        text_append(out, ", ");
        format_count(out, (int64_t)regions->node_count, "node");
        text_append(out, ", ");
        format_count(out, (int64_t)json_array_size(faults), "delay");
    } else {
        format_count(out, (int64_t)removed, "delay");
        text_append(out, " between regions removed");
    }
    session_end_line(session);
}

int ctl_run_regions(struct session *session, const struct arguments *arguments)
{
    const char *path = arguments->words[1];
    bool clear = strcmp(path, "clear") == 0;
    struct regions *regions = clear ? NULL : memory_allocate_zeroed(1, sizeof(*regions));
    json_t *faults = NULL;
    size_t removed = 0;
    int code = clear ? SESSION_DONE : read_regions(session, path, regions);
    if (!code) {
        faults = clear ? json_array() : regions_make_faults(regions);
        code = put_faults(session, path, regions, faults, &removed);
    }
    if (!code)
        report(session, path, regions, faults, removed);
    json_decref(faults);
    free(regions);
    return code;
}
