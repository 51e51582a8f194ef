/* Theory of operation. The strongest evidence of data_places.h gives each node a *place*. A place
 * lies below a *base*, which is the launcher's directory, the home directory or a temporary one.
 *
 * The chosen directory lies as close to the base as its size allows. It then also has the files
 * that appear later, and the launcher can remove and create the servers' own directories in it. The
 * home and temporary directories differ between machines, so they are chosen only if necessary.
 *
 * A power loss of only some nodes needs a second choice, in which each node has a directory that
 * contains the places of no other. The launcher may stumble over those mount points, so the first
 * choice remains the one for a power loss of all nodes.
 *
 * A wrong guess cannot make a store lose data, because a file beside the disk loses nothing. The
 * run checks that the nodes have read their data back from the disk. */
#include "chaos/cluster/local/data_survey.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/local/data_places.h"
#include "chaos/cluster/local/disk_exclusions.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/localhost/launcher.h"
#include "chaos/process/private_view.h"
#include "proxy/base/file_tree.h"
#include "proxy/wire/lab_disk.h"

enum { FILES_MAX = 10000, MEBIBYTES_MAX = 512 };
#define ADVICE ": name its data directory with --data NODE=DIRECTORY"
/* Such a launcher would stumble over a mount point, or uses another directory each time. */
#define MANAGES_DIRECTORIES                                                                        \
    "rm +-[a-z]*[rR]|rmtree|rmSync|mkd?temp|TemporaryDirectory|mkdir +[^- ]|(\\[|!|test) -[de] "
#define INVENTS_NAMES "mkd?temp|TemporaryDirectory|[a-z/][._-]?\\$(\\$|\\(date|RANDOM)"

struct findings {
    const struct real_cluster *cluster;
    struct experiment_words places[EXPERIMENT_NODES_MAX][DATA_EVIDENCE_KINDS];
    struct experiment_words changed; /* See data_places_of_view. */
    struct experiment_words common;  /* See data_places_list_common. */
    bool manages_directories;
    struct text refusal;
};

/* ---- choosing a directory -------------------------------------------------------------------- */

/* Shortens the directory until it contains the path. The root becomes "". */
static void widen(char *directory, const char *path)
{
    while (directory[0] && !file_tree_is_within(path, directory))
        *strrchr(directory, '/') = '\0';
}

static const struct experiment_words *strongest_evidence(const struct findings *findings,
                                                         size_t node)
{
    const struct experiment_words *places = findings->places[node];
    if (places[DATA_IS_OPEN].count)
        return &places[DATA_IS_OPEN];
    if (places[DATA_IS_NAMED].count)
        return &places[DATA_IS_NAMED];
    return findings->changed.count ? &findings->changed : &places[DATA_IS_WORKING_DIRECTORY];
}

/* Returns false and sets the refusal if no directory in the private view has all of the data. */
static bool find_place(struct findings *findings, size_t node, char place[PATH_MAX])
{
    const struct experiment_words *evidence = strongest_evidence(findings, node);
    const char *name = cluster_node_name(findings->cluster, node);
    const char *first =
        evidence->count ? evidence->items[0] : localhost_of(findings->cluster)->directory;
    const char *root = private_view_find_root(first);
    if (!root) {
        text_append(&findings->refusal, "%s keeps data in %s, outside the private view", name,
                    first);
        return false;
    }
    snprintf(place, PATH_MAX, "%s", first);
    for (size_t i = 1; i < evidence->count; i++) {
        if (private_view_find_root(evidence->items[i]) != root) {
            text_append(&findings->refusal, "%s may keep data in both %s and %s" ADVICE, name,
                        first, evidence->items[i]);
            return false;
        }
        widen(place, evidence->items[i]);
    }
    return true;
}

/* A disk copies the older files of its directory into memory. */
static bool can_cover(const struct real_cluster *cluster, const char *directory, const char *place)
{
    const struct disk_exclusions_search search = {directory, cluster->directory,
                                                  localhost_of(cluster)->began_ns, FILES_MAX};
    struct disk_exclusions found;
    bool can = disk_exclusions_find(&search, &found) && found.imported_bytes >> 20 < MEBIBYTES_MAX;
    for (size_t i = 0; can && i < found.paths.count; i++)
        can = !file_tree_is_within(place + strlen(directory), found.paths.items[i] + strlen("."));
    experiment_free_words(&found.paths);
    return can;
}

/* Moves the directory one level towards the place. Returns false if it is there already. */
static bool descend(char directory[PATH_MAX], const char *place)
{
    size_t length = strlen(directory);
    if (!place[length])
        return false;
    length += 1 + strcspn(place + length + 1, "/");
    snprintf(directory, PATH_MAX, "%.*s", (int)length, place);
    return true;
}

static bool choose_directory(struct findings *findings, size_t node, char directory[PATH_MAX])
{
    const char *work = localhost_of(findings->cluster)->directory;
    char place[PATH_MAX];
    if (!find_place(findings, node, place))
        return false;
    const char *root = private_view_find_root(place);
    if (realpath(work, directory) && private_view_find_root(directory) == root) {
        widen(directory, place);
    } else {
        snprintf(directory, PATH_MAX, "%s", root);
        if (!findings->manages_directories)
            descend(directory, place);
    }
    while (!can_cover(findings->cluster, directory, place)) {
        if (!findings->manages_directories && descend(directory, place))
            continue;
        text_append(&findings->refusal,
                    "%s keeps its data in %s, among more than %d other files or %d MiB" ADVICE,
                    cluster_node_name(findings->cluster, node), directory, FILES_MAX,
                    MEBIBYTES_MAX);
        return false;
    }
    return true;
}

/* Prefers a path that is also valid in another checkout, and for another user. */
static json_t *encode_portably(const struct real_cluster *cluster, const char *directory)
{
    char base[PATH_MAX];
    struct text path = {0};
    if (private_view_covers(directory) && realpath(cluster->file_directory, base)) {
        for (; base[0] && !file_tree_is_within(directory, base); *strrchr(base, '/') = '\0')
            text_append(&path, "/..");
        text_append(&path, "%s", directory + strlen(base));
        json_t *relative = json_string(path.length ? path.data + 1 : ".");
        text_free(&path);
        return relative;
    }
    if (realpath(getenv("HOME") ?: "", base) && base[1] && file_tree_is_within(directory, base))
        return json_sprintf("~%s", strcmp(directory, base) == 0 ? "/" : directory + strlen(base));
    return json_string(directory);
}

static json_t *choose_directories(struct findings *findings)
{
    const struct real_cluster *cluster = findings->cluster;
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    json_t *data = json_object();
    for (size_t i = 0; i < cluster->node_count && !findings->refusal.length; i++) {
        const char *name = cluster_node_name(cluster, i);
        char directory[PATH_MAX];
        if (section->localhost->data[i])
            json_object_set_new(data, name, json_string(section->localhost->data[i]));
        else if (!section->mentions_directory && choose_directory(findings, i, directory))
            json_object_set_new(data, name, encode_portably(cluster, directory));
    }
    return data;
}

/* ---- a disk for each node -------------------------------------------------------------------- */

static bool contains_any(const char *directory, const struct experiment_words *paths)
{
    for (size_t i = 0; i < paths->count; i++)
        if (file_tree_is_within(paths->items[i], directory))
            return true;
    return false;
}

/* Returns whether the directory has nothing of another node, and is not the project or the like. */
static bool is_exclusive(const struct findings *findings, size_t node, const char *directory)
{
    if (!directory[0] || contains_any(directory, &findings->common) ||
        file_tree_is_within(findings->cluster->directory, directory))
        return false;
    for (size_t i = 0; i < findings->cluster->node_count; i++)
        for (size_t kind = 0; i != node && kind < DATA_EVIDENCE_KINDS; kind++)
            if (contains_any(directory, &findings->places[i][kind]))
                return false;
    return true;
}

static void include(char directory[PATH_MAX], bool *is_set, const char *path)
{
    if (!*is_set)
        snprintf(directory, PATH_MAX, "%s", path);
    widen(directory, path);
    *is_set = true;
}

/* Finds the directory around the files that the node itself shows, and returns false if it shows
 * none. A directory that several nodes name has programs or settings. */
static bool find_own_place(const struct findings *findings, size_t node, char place[PATH_MAX])
{
    const struct experiment_words *places = findings->places[node];
    bool is_set = false;
    for (size_t kind = 0; kind < DATA_EVIDENCE_KINDS; kind++) {
        if (is_set && kind == DATA_IS_WORKING_DIRECTORY)
            break;
        for (size_t i = 0; i < places[kind].count; i++)
            if (kind == DATA_IS_OPEN || is_exclusive(findings, node, places[kind].items[i]))
                include(place, &is_set, places[kind].items[i]);
    }
    return is_set;
}

/* Only a disk that covers a common directory leaves entries out. */
static bool can_cover_whole(const struct real_cluster *cluster, const char *directory)
{
    const struct disk_exclusions_search search = {directory, cluster->directory,
                                                  localhost_of(cluster)->began_ns, FILES_MAX};
    struct disk_exclusions found;
    if (!private_view_find_root(directory))
        return false;
    bool can = disk_exclusions_find(&search, &found) && !found.paths.count &&
               found.imported_bytes >> 20 < MEBIBYTES_MAX;
    experiment_free_words(&found.paths);
    return can;
}

/* The largest directory also has the files that appear later. */
static bool choose_own_directory(const struct findings *findings, size_t node, const char *place,
                                 char directory[PATH_MAX])
{
    directory[0] = '\0';
    while (descend(directory, place))
        if (is_exclusive(findings, node, directory) &&
            can_cover_whole(findings->cluster, directory))
            return true;
    return false;
}

/* Returns NULL if the user has named directories, or if their names differ in each run. */
static json_t *choose_own_directories(const struct findings *findings)
{
    const struct real_cluster *cluster = findings->cluster;
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    if (section->mentions_directory || launcher_mentions(cluster, INVENTS_NAMES))
        return NULL;
    for (size_t i = 0; i < cluster->node_count; i++)
        if (section->localhost->data[i])
            return NULL;
    json_t *data = json_object();
    for (size_t i = 0; i < cluster->node_count; i++) {
        char place[PATH_MAX], directory[PATH_MAX];
        if (find_own_place(findings, i, place) &&
            choose_own_directory(findings, i, place, directory))
            json_object_set_new(data, cluster_node_name(cluster, i),
                                encode_portably(cluster, directory));
    }
    return data;
}

static void describe_data(const struct findings *findings, size_t node, char text[FACT_TEXT_MAX])
{
    const char *stated = findings->cluster->experiment->cluster.localhost->data[node];
    char place[PATH_MAX];
    facts_set_text(text, stated);
    if (stated || !find_own_place(findings, node, place))
        return;
    json_t *path = place[0] ? encode_portably(findings->cluster, place) : NULL;
    facts_set_text(text, json_string_value(path) ?: "several directories");
    json_decref(path);
}

/* ---- the survey ------------------------------------------------------------------------------ */

static void add_outside(const struct real_cluster *cluster, const struct experiment_words *places,
                        json_t *outside)
{
    for (size_t i = 0; i < places->count; i++) {
        const char *place = places->items[i];
        bool is_new =
            !private_view_find_root(place) && !file_tree_is_within(place, cluster->directory);
        for (size_t k = 0; is_new && k < json_array_size(outside); k++)
            is_new = !file_tree_is_within(place, json_string_value(json_array_get(outside, k)));
        if (is_new)
            json_array_append_new(outside, json_string(place) ?: json_string("?"));
    }
}

/* A server that is not a node may have data outside the view too. */
static json_t *examine_processes(struct findings *findings)
{
    struct experiment_words others[DATA_EVIDENCE_KINDS] = {0};
    struct census_process *processes;
    json_t *outside = json_array();
    size_t count = census_list_processes(localhost_of(findings->cluster)->census, &processes);
    for (size_t i = 0; i < count; i++) {
        struct experiment_words *places =
            processes[i].node < 0 ? others : findings->places[processes[i].node];
        data_places_of_process(processes[i].stat.pid, places);
        for (size_t kind = DATA_EVIDENCE_KINDS; kind-- > 0;)
            add_outside(findings->cluster, &places[kind], outside);
    }
    for (size_t kind = 0; kind < DATA_EVIDENCE_KINDS; kind++)
        experiment_free_words(&others[kind]);
    free(processes);
    return outside;
}

static void check_fuse(struct text *refusal)
{
    int device = open(LAB_DISK_DEVICE, O_RDWR | O_CLOEXEC);
    if (device >= 0)
        close(device);
    else
        text_append(refusal, LAB_DISK_DEVICE " cannot be opened (%s): see sever doctor",
                    strerror(errno));
}

static void free_findings(struct findings *findings)
{
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        for (size_t kind = 0; kind < DATA_EVIDENCE_KINDS; kind++)
            experiment_free_words(&findings->places[i][kind]);
    experiment_free_words(&findings->changed);
    experiment_free_words(&findings->common);
    text_free(&findings->refusal);
}

void data_survey(const struct real_cluster *cluster, bool needs_fuse, struct cluster_facts *facts)
{
    struct findings findings = {
        .cluster = cluster, .manages_directories = launcher_mentions(cluster, MANAGES_DIRECTORIES)};
    json_t *outside = examine_processes(&findings);
    data_places_of_view(&findings.changed);
    data_places_list_common(localhost_of(cluster)->directory, &findings.common);
    for (size_t i = 0; i < cluster->node_count; i++)
        describe_data(&findings, i, facts->nodes[i].data);
    add_outside(cluster, &findings.changed, outside);
    facts_set_text(facts->outside, json_string_value(json_array_get(outside, 0)));
    json_decref(outside);
    if (needs_fuse)
        check_fuse(&findings.refusal);
    json_t *data = choose_directories(&findings);
    if (findings.refusal.length) {
        facts_set_text(facts->no_power, findings.refusal.data);
    } else {
        facts->data = json_incref(data);
        facts->own_data = choose_own_directories(&findings);
    }
    json_decref(data);
    free_findings(&findings);
}
