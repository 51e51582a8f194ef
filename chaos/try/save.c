/* Turns the rows into tests that expect what was seen. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "chaos/report/suite.h"
#include "chaos/run/directory.h"
#include "chaos/try/internal.h"
#include "proxy/base/minmax.h"

#define TEST(name) (1U << SAVED_##name)
constexpr unsigned MILD_TESTS = TEST(PARTITIONS) | TEST(DISTURBANCES);
constexpr unsigned KILL_TESTS = TEST(KILL_ONE) | TEST(KILL_ALL);

/* The type of a row names its test. Which node leads differs between runs, so a test can also show
 * the findings of similar ones. */
static const struct test {
    const char *name, *comment;
    unsigned similar; /* This has a bit for each of those. */
} tests[SAVED_TESTS] = {
    [SAVED_PARTITIONS] = {"partitions", "Some nodes are cut off from the others.", MILD_TESTS},
    [SAVED_DISTURBANCES] = {"disturbances", "The network and single nodes misbehave.", MILD_TESTS},
    [SAVED_SLOW_NODES] = {"slow-nodes", "The packets of one node after another are delayed.",
                          MILD_TESTS},
    [SAVED_KILL_ONE] = {"kill-one", "A single node is killed, and starts again.",
                        MILD_TESTS | KILL_TESTS},
    [SAVED_KILL_ALL] = {"kill-all", "All nodes are killed at once, and start again.", KILL_TESTS},
    [SAVED_POWER] = {"power-off",
                     "All nodes lose power, and with it the data that they have not synced.",
                     KILL_TESTS | TEST(POWER)},
    [SAVED_POWER_NODE] = {"power-off-one", "Single nodes lose power.",
                          MILD_TESTS | KILL_TESTS | TEST(POWER) | TEST(POWER_NODE)},
    [SAVED_SCRIPTS] = {"node-scripts",
                       "All nodes are killed at once, and their scripts start them again.",
                       KILL_TESTS},
    [SAVED_COMPOUND] =
        {"compound",
         "Each fault begins as the previous one ends, so the cluster cannot recover between them.",
         MILD_TESTS | TEST(KILL_ONE)},
    [SAVED_COMPOUND_POWER] =
        {"compound-power", "Nodes lose power while others are behind, or in the middle of a write.",
         MILD_TESTS | KILL_TESTS | TEST(SLOW_NODES) | TEST(POWER) | TEST(POWER_NODE) |
             TEST(SCRIPTS) | TEST(COMPOUND) | TEST(COMPOUND_POWER)},
    [SAVED_HALFWAY] =
        {"halfway", "The links first hold up some work, and a node then stops in the middle of it.",
         MILD_TESTS | KILL_TESTS},
    [SAVED_HALFWAY_POWER] = {"halfway-power",
                             "All nodes lose power while their messages are under way.",
                             KILL_TESTS | TEST(POWER)},
    [SAVED_HEAVY_LOSS] = {"heavy-loss",
                          "Many clients read while the links lose a quarter of their packets.",
                          MILD_TESTS},
};

static bool belongs_to(enum saved_test test, const struct try_row *row)
{
    bool has_verdict = row->state == TRY_PASS || row->state == TRY_FAIL;
    return has_verdict && plan_row_types[row->fault].test == test;
}

static bool is_similar(enum saved_test test, const struct try_row *row)
{
    return tests[test].similar >> plan_row_types[row->fault].test & 1;
}

static void note_known_failures(const struct trial *trial, enum saved_test test,
                                struct try_file *file)
{
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        /* A replica that serves its own data can be stale under any fault. */
        file->basis.is_known[FINDING_STALE_READ] |= row->findings[FINDING_STALE_READ].length > 0;
        if (row->fault != TRY_FINAL_AUDIT && plan_row_types[row->fault].test != test &&
            !is_similar(test, row))
            continue;
        for (enum finding_class k = 0; k < FINDING_CLASSES; k++) {
            file->basis.is_known[k] |= row->findings[k].length > 0;
            file->basis.is_known[k] |=
                row->is_forgetful_cache && finding_type_of(k)->may_be_forgetting;
        }
    }
}

static void raise_to(uint64_t *longest_ns, uint64_t time_ns)
{
    *longest_ns = max_uint64(*longest_ns, time_ns);
}

static struct table_basis observe(const struct trial *trial, enum saved_test test)
{
    struct table_basis observed = {.is_measured = true,
                                   .has_majority = plan_has_majority(&trial->facts),
                                   .minority = rows_count_minority(trial)};
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        if (is_similar(test, row))
            observed.may_diverge |= row->episode.lacking.count > 0;
        if (!belongs_to(test, row))
            continue;
        observed.leaves_minority |= plan_leaves_minority(row->fault);
        /* The times of a schedule vary widely. */
        observed.is_measured &= !plan_find_schedule(row->fault) && !plan_find_halfway(row->fault);
        raise_to(&observed.failover_ns, row->episode.others.after_ns);
        raise_to(&observed.failover_ns, row_find_accepting_ns(row));
        raise_to(&observed.exit_ns, row_find_exit(row) ? row_find_exit(row)->after_ns : 0);
        raise_to(&observed.recovery_ns, row->episode.back_after_ns);
        raise_to(&observed.length_ns, row->episode.length_ns);
        observed.has_unmeasured_recovery |= !row->episode.is_back;
        observed.may_diverge |= !row->episode.has_converged;
        enum effect_state others = row->episode.others.service;
        if (others == EFFECT_SERVES)
            continue;
        observed.has_unserved_majority |= others != EFFECT_NO_REQUESTS;
        observed.has_total_outage |= row->episode.affected.service != EFFECT_SERVES;
    }
    if (plan_is_application(
            &trial->facts)) { /* It has no quorum, and may always learn to serve more. */
        observed.leaves_minority &= !observed.has_total_outage;
        observed.has_majority = false;
        observed.minority = (struct minority_counts){0};
    }
    return observed;
}

[[nodiscard]]
static int save_test(struct trial *trial, enum saved_test test, struct draft_secrets *secrets,
                     struct error *error)
{
    struct try_file file = {
        .name = tests[test].name, .comment = tests[test].comment, .is_portable = true};
    file.basis = observe(trial, test);
    note_known_failures(trial, test, &file);
    file.timeline.reactions = &trial->lessons.reactions;
    file.timeline.partition_ns = expectations_partition_ns(&file.basis);
    for (size_t i = 0; i < trial->row_count; i++)
        if (belongs_to(test, &trial->rows[i]))
            table_add_step(trial, &trial->rows[i], &file.timeline);
    trial->has_saved |= file.timeline.steps.length > 0;
    if (file.timeline.steps.length)
        return try_file_write(trial, &file, trial->save_fd, trial->options.save, secrets, error);
    return 0;
}

int try_save(struct trial *trial, struct error *error)
{
    struct draft_secrets secrets = {0};
    int code = 0;
    for (enum saved_test test = SAVED_NOWHERE + 1; code == 0 && test < SAVED_TESTS; test++)
        code = save_test(trial, test, &secrets, error);
    code = code ?: random_save(trial, &secrets, error);
    saved_secrets_print(&secrets, "the saved tests");
    draft_secrets_free(&secrets);
    return code;
}

/* Returns a descriptor or a negative errno. */
[[nodiscard]]
static int open_with_parents(const char *directory)
{
    char *path = memory_copy_text(directory);
    for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        mkdir(path, 0777); /* A failure shows in the last call. */
    }
    free(path);
    if (mkdir(directory, 0777) < 0 && errno != EEXIST)
        return -errno;
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

constexpr size_t FILES = SAVED_TESTS + 1;
constexpr size_t FILE_NAME_MAX = 32;

static void name_file(size_t index, char name[static FILE_NAME_MAX])
{
    static const char *const others[] = {TRY_RANDOM_NAME, TRY_FOUND_NAME};
    size_t test = SAVED_NOWHERE + 1 + index;
    snprintf(name, FILE_NAME_MAX, "%s.yaml",
             test < SAVED_TESTS ? tests[test].name : others[test - SAVED_TESTS]);
}

/* None of these files existed before the try. */
json_t *save_list_files(const struct trial *trial)
{
    json_t *paths = json_array();
    for (size_t i = 0; trial->save_fd >= 0 && i < FILES; i++) {
        char name[FILE_NAME_MAX];
        [[gnu::cleanup(text_free)]] struct text path = {};
        name_file(i, name);
        text_append(&path, "%s/%s", trial->options.save, name);
        if (directory_holds(trial->options.save, name))
            json_array_append_new(paths, suite_encode_text(text_get(&path)));
    }
    return paths;
}

int try_open_tests(const char *directory, struct error *error)
{
    for (size_t i = 0; i < FILES; i++) {
        char name[FILE_NAME_MAX];
        name_file(i, name);
        if (directory_holds(directory, name))
            return error_set_at(
                error, -EEXIST, "--save",
                "%s/%s exists already: remove the old tests, or choose another directory",
                directory, name);
    }
    /* Unlike results, the tests may go into a directory that a group shares. */
    int fd = open_with_parents(directory);
    if (fd < 0)
        return error_set_at(error, fd, "--save", "cannot create the directory %s: %s", directory,
                            strerror(-fd));
    return fd;
}
