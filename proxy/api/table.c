/* Lists the API's paths, and looks up the handler for a request. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/api/internal.h"
#include "proxy/api/url.h"

enum { SEGMENTS_MAX = 6, COST_MISSING = 2, COST_CLOSE = 4 };

static const struct api_query query_link[] = {{"link", "n1->n2"}, {NULL, NULL}},
                              query_links[] = {{"node", "n1"}, {"only", "used"}, {NULL, NULL}},
                              query_summary[] = {{"only", "blocked"}, {NULL, NULL}},
                              query_since[] = {{"since", "12"}, {NULL, NULL}},
                              query_step[] = {{"wait", "end"}, {NULL, NULL}},
                              query_log[] = {{"from", "0"}, {NULL, NULL}},
                              query_capture[] = {{"node", "n1"},
                                                 {"link", "n1->n2"},
                                                 {"filter", "tcp%20port%2080"},
                                                 {"snaplen", "96"},
                                                 {NULL, NULL}};

static const struct api_need changing = {"changing a lab", API_SCOPE_LAB},
                             watching = {"inspecting a lab's traffic", API_SCOPE_PACKETS},
                             reading = {"listing recorded requests", API_SCOPE_LAB},
                             steering = {"controlling a wrapped cluster", API_SCOPE_LAB},
                             adopting = {"adopting containers", API_SCOPE_ADOPTED};

const struct api_path api_paths[] = {
    {"GET", "/v1/status", api_get_status, NULL, NULL},
    {"GET", "/v1/doctor", api_get_doctor, NULL, NULL},
    {"GET", "/v1/openapi.json", api_get_openapi, NULL, NULL},
    {"GET", "/v1/ruleset", api_get_ruleset, NULL, NULL},
    {"PUT", "/v1/ruleset", api_put_ruleset, NULL, NULL},
    {"GET", "/v1/nodes", api_list_nodes, NULL, NULL},
    {"POST", "/v1/nodes", api_add_node, NULL, NULL},
    {"GET", "/v1/nodes/{name}", api_get_node, NULL, NULL},
    {"DELETE", "/v1/nodes/{name}", api_remove_node, NULL, NULL},
    {"GET", "/v1/links", api_list_links, query_links, NULL},
    {"GET", "/v1/links/summary", api_summarize_links, query_summary, NULL},
    {"GET", "/v1/routes", api_list_routes, NULL, NULL},
    {"POST", "/v1/routes", api_add_route, NULL, NULL},
    {"GET", "/v1/routes/{name}", api_get_route, NULL, NULL},
    {"PATCH", "/v1/routes/{name}", api_patch_route, NULL, NULL},
    {"DELETE", "/v1/routes/{name}", api_remove_route, NULL, NULL},
    {"GET", "/v1/faults", api_list_faults, NULL, NULL},
    {"POST", "/v1/faults", api_add_fault, NULL, NULL},
    {"DELETE", "/v1/faults", api_remove_faults, query_link, NULL},
    {"GET", "/v1/faults/{name}", api_get_fault, NULL, NULL},
    {"PATCH", "/v1/faults/{name}", api_patch_fault, NULL, NULL},
    {"DELETE", "/v1/faults/{name}", api_remove_fault, NULL, NULL},
    {"GET", "/v1/faults/{name}/requests", api_list_requests, NULL, &reading},
    {"GET", "/v1/partitions", api_list_partitions, NULL, NULL},
    {"POST", "/v1/partitions", api_add_partition, NULL, NULL},
    {"DELETE", "/v1/partitions", api_remove_partitions, NULL, NULL},
    {"GET", "/v1/partitions/{name}", api_get_partition, NULL, NULL},
    {"DELETE", "/v1/partitions/{name}", api_remove_partition, NULL, NULL},
    {"GET", "/v1/clocks", api_list_clocks, NULL, NULL},
    {"PUT", "/v1/clocks/{name}", api_put_clock, NULL, NULL},
    {"DELETE", "/v1/clocks/{name}", api_remove_clock, NULL, NULL},
    {"GET", "/v1/tables", api_list_tables, NULL, NULL},
    {"POST", "/v1/tables", api_add_table, NULL, NULL},
    {"GET", "/v1/tables/{name}", api_get_table, NULL, NULL},
    {"DELETE", "/v1/tables/{name}", api_remove_table, NULL, NULL},
    {"GET", "/v1/lab", api_get_lab, NULL, NULL},
    {"PUT", "/v1/lab", api_put_lab, NULL, &changing},
    {"DELETE", "/v1/lab", api_remove_lab, NULL, &changing},
    {"POST", "/v1/lab/nodes", api_add_lab_node, NULL, &changing},
    {"DELETE", "/v1/lab/nodes/{name}", api_remove_lab_node, NULL, &changing},
    {"POST", "/v1/lab/nodes/{name}/address", api_move_lab_node, NULL, &changing},
    {"PUT", "/v1/lab/nodes/{name}/process", api_put_lab_process, NULL, &changing},
    {"POST", "/v1/lab/nodes/{name}/restart", api_restart_lab_process, NULL, &changing},
    {"POST", "/v1/lab/ports", api_add_lab_port, NULL, &changing},
    {"DELETE", "/v1/lab/ports/{name}", api_remove_lab_port, NULL, &changing},
    {"GET", "/v1/lab/connections", api_list_lab_connections, NULL, &watching},
    {"GET", "/v1/processes", api_list_processes, NULL, NULL},
    {"PUT", "/v1/processes/{name}", api_put_process, NULL, &changing},
    {"GET", "/v1/run", api_get_run, NULL, &steering},
    {"POST", "/v1/steps", api_play_step, query_step, &steering},
    {"DELETE", "/v1/steps", api_end_steps, NULL, &steering},
    {"POST", "/v1/wait", api_wait_for_cluster, NULL, &steering},
    {"GET", "/v1/disks", api_list_disks, NULL, &steering},
    {"GET", "/v1/logs/{name}", api_get_log, query_log, &steering},
    {"GET", "/v1/adopted", api_get_adopted, NULL, &adopting},
    {"POST", "/v1/adopted", api_adopt, NULL, &adopting},
    {"DELETE", "/v1/adopted", api_release, NULL, &adopting},
    {"DELETE", "/v1/adopted/{name}", api_release, NULL, &adopting},
    {"GET", "/v1/capture", api_get_capture, query_capture, &watching},
    {"GET", "/v1/events", api_get_events, query_since, NULL},
};
const size_t api_path_count = sizeof(api_paths) / sizeof(api_paths[0]);

struct segments {
    const char *start[SEGMENTS_MAX];
    size_t length[SEGMENTS_MAX];
    size_t count; /* SEGMENTS_MAX when there are that many or more */
};

/* Splits "/v1/nodes" into "v1" and "nodes". A trailing slash adds an empty segment. */
static struct segments split(const char *path)
{
    struct segments segments = {0};
    while (*path == '/' && segments.count < SEGMENTS_MAX) {
        size_t length = strcspn(path + 1, "/");
        segments.start[segments.count] = path + 1;
        segments.length[segments.count] = length;
        segments.count++;
        path += 1 + length;
    }
    return segments;
}

static bool is_name(const struct segments *pattern, size_t i)
{
    return pattern->start[i][0] == '{';
}

static bool matches(const struct segments *path, const struct segments *pattern,
                    char name[API_SEGMENT_MAX])
{
    char decoded[API_SEGMENT_MAX];
    if (path->count != pattern->count)
        return false;
    for (size_t i = 0; i < path->count; i++) {
        if (!api_decode_segment(path->start[i], path->length[i], decoded, sizeof(decoded)) ||
            decoded[0] == '\0')
            return false;
        if (is_name(pattern, i))
            memcpy(name, decoded, sizeof(decoded));
        else if (strlen(decoded) != pattern->length[i] ||
                 strncmp(decoded, pattern->start[i], pattern->length[i]) != 0)
            return false;
    }
    return true;
}

/* Returns whether a segment is longer than any valid name. */
static bool too_long(const struct segments *path)
{
    char decoded[API_SEGMENT_MAX];
    for (size_t i = 0; i < path->count; i++)
        if (path->length[i] >= API_SEGMENT_MAX ||
            (api_decode_segment(path->start[i], path->length[i], decoded, sizeof(decoded)) &&
             strlen(decoded) >= RULESET_FAULT_NAME_MAX))
            return true;
    return false;
}

/* Lists the methods that a path supports, in the form of the Allow header. */
static const char *methods_of(const struct api_path *path)
{
    bool endless = path->handler == api_get_events || path->handler == api_get_capture;
    bool head = strcmp(path->method, "GET") == 0 && !endless;
    return head ? "GET, HEAD" : path->method;
}

/* Returns the edit distance between a path and a pattern. */
static unsigned cost_of(const struct segments *path, const struct segments *pattern)
{
    size_t common = path->count < pattern->count ? path->count : pattern->count;
    size_t other = path->count + pattern->count - 2 * common;
    unsigned cost = (unsigned)other * COST_MISSING;
    for (size_t i = 0; i < common; i++)
        if (!is_name(pattern, i))
            cost += api_text_distance(path->start[i], path->length[i], pattern->start[i],
                                      pattern->length[i]);
    return cost;
}

static const char *closest_to(const char *path)
{
    char with_version[API_SEGMENT_MAX];
    const char *best = "/v1/status";
    unsigned best_cost = COST_CLOSE + 1;
    if (strncmp(path, "/v1", 3) != 0) {
        snprintf(with_version, sizeof(with_version), "/v1%s", path);
        path = with_version;
    }
    struct segments segments = split(path);
    if (segments.count == SEGMENTS_MAX) /* Ignore segments beyond the longest pattern. */
        segments.count--;
    for (size_t i = 0; i < api_path_count; i++) {
        struct segments pattern = split(api_paths[i].pattern);
        unsigned cost = cost_of(&segments, &pattern);
        if (cost < best_cost) {
            best_cost = cost;
            best = api_paths[i].pattern;
        }
    }
    return best;
}

const struct api_path *api_find_path(const char *method, const char *path,
                                     char name[API_SEGMENT_MAX], char *allow, size_t size,
                                     struct error *error)
{
    size_t length = 0;
    bool head = strcmp(method, "HEAD") == 0;
    struct segments segments = split(path);
    allow[0] = '\0';
    if (too_long(&segments)) {
        error_set(error, -EINVAL, "a name in a path can have at most %d bytes",
                  RULESET_FAULT_NAME_MAX - 1);
        return NULL;
    }
    for (size_t i = 0; i < api_path_count; i++) {
        const struct api_path *candidate = &api_paths[i];
        struct segments pattern = split(candidate->pattern);
        if (!matches(&segments, &pattern, name))
            continue;
        const char *methods = methods_of(candidate);
        if (strcmp(candidate->method, method) == 0 || (head && strstr(methods, "HEAD")))
            return candidate;
        length += (size_t)snprintf(allow + length, size - length, "%s%s", length > 0 ? ", " : "",
                                   methods);
    }
    if (length > 0)
        error_set(error, -EOPNOTSUPP, "%.32s is not allowed on %.200s; the allowed methods are %s",
                  method, path, allow);
    else
        error_set(error, -ENOENT, "there is no endpoint %.200s; the closest is %s", path,
                  closest_to(path));
    return NULL;
}
