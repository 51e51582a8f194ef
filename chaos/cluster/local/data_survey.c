/* Theory of operation. The strongest evidence of data_places.h gives each node a *place*. A place
 * lies below a *base*, which is the launcher's directory, the home directory or a temporary one.
 *
 * The chosen directory lies as close to the base as its size allows. It then also has the files
 * that appear later, and the launcher can remove and create the servers' own directories in it. The
 * home and temporary directories differ between machines, so they are chosen only if necessary.
 *
 * A wrong guess cannot make a store lose data, because a file beside the disk loses nothing. The
 * run checks that the nodes have read their data back from the disk. */
#include "chaos/cluster/local/data_survey.h"

#include <errno.h>
#include <fcntl.h>
#include <regex.h>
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
#include "proxy/base/text_file.h"
#include "proxy/wire/lab_disk.h"

enum { FILES_MAX = 10000, MEBIBYTES_MAX = 512, SCRIPT_BYTES_MAX = 256 << 10 };
#define ADVICE ": name its data directory with --data NODE=DIRECTORY"

struct findings {
    const struct real_cluster *cluster;
    struct experiment_words places[EXPERIMENT_NODES_MAX][DATA_EVIDENCE_KINDS];
    struct experiment_words changed; /* See data_places_of_view. */
    bool manages_directories;
    struct text refusal;
};

/* ---- the launcher ---------------------------------------------------------------------------- */

/* Appends a command, and the scripts that it names. */
static void append_scripts(const char *directory, const char *command, struct text *out)
{
    char *words = memory_copy_text(command);
    text_append(out, "%s\n", command);
    for (char *rest = words; rest;) {
        const char *word = strsep(&rest, " \n;&");
        struct text path = {0}, script = {0};
        struct stat status;
        text_append(&path, "%s/%s", word[0] == '/' ? "" : directory,
                    strcmp(word, "make") == 0 ? "Makefile" : word);
        if (stat(path.data, &status) == 0 && S_ISREG(status.st_mode))
            text_file_read(path.data, SCRIPT_BYTES_MAX, &script, NULL);
        text_append(out, "%s\n", text_get(&script));
        text_free(&script);
        text_free(&path);
    }
    free(words);
}

/* Such a launcher would stumble over a mount point, or uses another directory each time. */
static bool manages_directories(const struct localhost *self)
{
    static const char pattern[] = "rm +-[a-z]*[rR]|rmtree|rmSync|mkd?temp|TemporaryDirectory|mkdir "
                                  "+[^- ]|(\\[|!|test) -[de] ";
    const struct experiment_words *launcher = &self->section->localhost->launcher;
    struct text scripts = {0};
    regex_t compiled;
    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB) != 0)
        return true;
    for (size_t i = 0; i < launcher->count; i++)
        append_scripts(self->directory, launcher->items[i], &scripts);
    for (size_t i = 0; i < self->procfile.count; i++)
        append_scripts(self->directory, self->procfile.lines[i].value, &scripts);
    bool manages = regexec(&compiled, text_get(&scripts), 0, NULL, 0) == 0;
    regfree(&compiled);
    text_free(&scripts);
    return manages;
}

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
    text_free(&findings->refusal);
}

void data_survey(const struct real_cluster *cluster, bool needs_fuse, struct cluster_facts *facts)
{
    struct findings findings = {.cluster = cluster,
                                .manages_directories = manages_directories(localhost_of(cluster))};
    json_t *outside = examine_processes(&findings);
    data_places_of_view(&findings.changed);
    add_outside(cluster, &findings.changed, outside);
    facts_set_text(facts->outside, json_string_value(json_array_get(outside, 0)));
    json_decref(outside);
    if (needs_fuse)
        check_fuse(&findings.refusal);
    json_t *data = choose_directories(&findings);
    if (findings.refusal.length)
        facts_set_text(facts->no_power, findings.refusal.data);
    else
        facts->data = json_incref(data);
    json_decref(data);
    free_findings(&findings);
}

char *data_survey_find_unprotected(const struct real_cluster *cluster, const char *project)
{
    struct findings findings = {.cluster = cluster};
    json_t *places = examine_processes(&findings);
    char *found = NULL;
    for (size_t i = 0; !found && i < json_array_size(places); i++) {
        const char *place = json_string_value(json_array_get(places, i));
        if (*place != '/' || !private_view_would_cover(project, place))
            found = memory_copy_text(place);
    }
    json_decref(places);
    free_findings(&findings);
    return found;
}
