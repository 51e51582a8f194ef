/* Chooses the faults of a try, and writes their steps. */
#include <errno.h>

#include "chaos/try/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/units.h"

#define REST_MAX_NS (30 * NS_PER_S)
#define SHORT_PARTITION_NS (2 * NS_PER_S)
#define USUAL_RECOVERY_NS (1500 * NS_PER_MS)
#define USUAL_WRITE_NS (25 * NS_PER_MS)

enum { STEPS_MAX = 2, SCHEDULE_ATTEMPTS = 4 };

/* In a name or a step, @ stands for the row's target. Without one, a step hits all nodes. */
static const struct {
    const char *word, *name, *steps[STEPS_MAX];
    unsigned seconds;
    bool is_partition;
} faults[TRY_FAULTS] = {
    [TRY_ISOLATE] = {"isolate", "isolate @", {"isolate: \"@\""}, 5, true},
    [TRY_SPLIT] = {"split", "split @ / rest", {"split: \"@ / rest\""}, 5, true},
    [TRY_ONE_WAY] = {"one-way-cut", "cut @->rest", {"cut: \"@->rest\""}, 5, true},
    [TRY_SLOW_NETWORK] = {"delay-and-loss",
                          "delay and loss",
                          {"delay: {link: all->all, by: 30ms}", "loss: {link: all->all, by: 3%}"},
                          3,
                          false},
    [TRY_SLOW_NODE] = {"slow", "slow @", {"delay: {link: \"@->rest\", by: 300ms}"}, 3, false},
    /* A server that measures timeouts on the wall clock pauses when the offset ends. */
    [TRY_CLOCK] = {"clock", "clock @ +5s", {"clock: {node: \"@\", offset: +5s}"}, 2, false},
    [TRY_PAUSE] = {"pause", "pause @", {"pause: \"@\""}, 4, false},
    [TRY_KILL] = {"kill", "kill @", {"kill: \"@\""}, 4, false},
    [TRY_KILL_ALL] = {"kill-all", "kill all", {"kill: @"}, 1, false},
    [TRY_POWER] = {"power-off", "power-off all", {"power-off: @"}, 1, false},
    [TRY_SCRIPTS] = {"node-scripts", "restart by script", {"kill: @"}, 1, false},
    [TRY_COMPOUND] = {"compound", "compound", {NULL}, 0, true},
    [TRY_FINAL_AUDIT] = {"final-audit", "final audit", {NULL}, 0, false},
    [TRY_NO_FAULT] = {"no-fault", "no fault", {NULL}, 0, false},
    [TRY_SEARCH] = {"search", "search", {NULL}, 0, false},
};

const char *plan_fault_name(enum try_fault fault)
{
    const struct compound_schedule *schedule = compound_rows_schedule(fault);
    return schedule ? schedule->file_name : faults[fault].word;
}

bool plan_leaves_minority(enum try_fault fault)
{
    return fault == TRY_ISOLATE || fault == TRY_SPLIT;
}

bool plan_loses_power(enum try_fault fault)
{
    return fault == TRY_POWER || compound_rows_need(fault, NEMESIS_POWER_OFF);
}

bool plan_restarts_nodes(enum try_fault fault)
{
    if (plan_loses_power(fault) || compound_rows_need(fault, NEMESIS_KILL))
        return true;
    return fault == TRY_KILL || fault == TRY_KILL_ALL || fault == TRY_SCRIPTS;
}

bool plan_hits_all_nodes(enum try_fault fault)
{
    return fault == TRY_KILL_ALL || fault == TRY_POWER || fault == TRY_SCRIPTS;
}

bool plan_are_alike(enum try_fault one, enum try_fault other)
{
    if (compound_rows_schedule(one) || compound_rows_schedule(other))
        return compound_rows_schedule(one) && compound_rows_schedule(other);
    if (faults[one].is_partition)
        return faults[other].is_partition;
    return plan_restarts_nodes(one) ? plan_restarts_nodes(other) : one == other;
}

bool plan_checks_writes(const struct trial *trial)
{
    return subject_of(&trial->facts)->expectation != NULL;
}

static bool has_roles(const struct trial *trial)
{
    return facts_find_key(&trial->facts, "cluster", "leader") != NULL;
}

/* Replicas differ only in their ports, in other numbers, and in their options. */
static bool run_same_program(const char *one, const char *other)
{
    static const char ignored[] = ": 0123456789";
    for (;; one++, other++) {
        one += strspn(one, ignored);
        other += strspn(other, ignored);
        if (*one != *other || !*one || strncmp(one, "--", 2) == 0)
            return *one == *other;
    }
}

static bool have_same_job(const struct trial *trial, const struct node_facts *node,
                          const struct node_facts *other)
{
    bool is_in_same_store = plan_checks_writes(trial) && node->votes && other->votes;
    return is_in_same_store || (node->gets_requests && other->gets_requests);
}

static bool are_replicas(const struct trial *trial, const struct node_facts *node,
                         const struct node_facts *other)
{
    return have_same_job(trial, node, other) ||
           run_same_program(node->description, other->description);
}

bool plan_has_replica(const struct trial *trial, const struct node_facts *node)
{
    for (size_t i = 0; i < trial->facts.node_count; i++)
        if (&trial->facts.nodes[i] != node && are_replicas(trial, node, &trial->facts.nodes[i]))
            return true;
    return false;
}

bool plan_is_application(const struct trial *trial)
{
    const struct cluster_facts *facts = &trial->facts;
    bool differs = false;
    for (size_t i = 1; i < facts->node_count; i++)
        differs |= !are_replicas(trial, facts->nodes, &facts->nodes[i]);
    return differs && !subject_of(facts)->has_clients;
}

static const struct node_facts *find_node(const struct trial *trial, const char *name)
{
    for (size_t i = 0; i < trial->facts.node_count; i++)
        if (strcmp(trial->facts.nodes[i].name, name) == 0)
            return &trial->facts.nodes[i];
    return NULL;
}

static bool shares_job(const struct trial *trial, const struct node_facts *node)
{
    for (size_t i = 0; i < trial->facts.node_count; i++)
        if (&trial->facts.nodes[i] != node && have_same_job(trial, node, &trial->facts.nodes[i]))
            return true;
    return false;
}

/* A selector means the nodes that get the requests. The same program may well serve two purposes,
 * so that alone does not make a failover likely. */
enum failover_chance plan_estimate_failover(const struct trial *trial, const char *target)
{
    const struct node_facts *node = find_node(trial, target);
    for (size_t i = 0; !node && i < trial->facts.node_count; i++)
        if (trial->facts.nodes[i].gets_requests)
            node = &trial->facts.nodes[i];
    if (!node || trial->options.partition_ns)
        return FAILOVER_LIKELY;
    bool is_replica = node->failover == FAILOVER_UNKNOWN && shares_job(trial, node);
    return is_replica ? FAILOVER_LIKELY : node->failover;
}

bool plan_expects_failover(const struct trial *trial, enum try_fault fault, const char *target)
{
    if (!faults[fault].is_partition && fault != TRY_PAUSE && fault != TRY_KILL)
        return false;
    const struct node_facts *node = find_node(trial, target);
    return !node || plan_has_replica(trial, node);
}

static void append_pattern(const char *pattern, const char *target, struct text *out)
{
    const char *mark = strchr(pattern, '@');
    if (mark)
        text_append(out, "%.*s%s%s", (int)(mark - pattern), pattern, target, mark + 1);
    else
        text_append(out, "%s", pattern);
}

/* ---- the rows -------------------------------------------------------------------------------- */

struct try_row *plan_insert_row(struct trial *trial, size_t index, enum try_fault fault,
                                const char *target)
{
    struct try_row row = {.fault = fault};
    text_append(&row.target, "%s", target);
    const struct compound_schedule *schedule = compound_rows_schedule(fault);
    append_pattern(schedule ? schedule->name : faults[fault].name, target, &row.name);
    ARRAY_APPEND(trial->rows, trial->row_count, row);
    memmove(&trial->rows[index + 1], &trial->rows[index],
            (trial->row_count - 1 - index) * sizeof(row));
    trial->rows[index] = row;
    return &trial->rows[index];
}

static void add_row(struct trial *trial, enum try_fault fault, const char *target,
                    const char *obstacle)
{
    struct try_row *row = plan_insert_row(trial, trial->row_count, fault, target);
    if (!*obstacle)
        return;
    row->state = TRY_SKIPPED;
    text_append(&row->reason, "%s", obstacle);
}

/* Returns why the node cannot get the fault, or "". */
static const char *find_obstacle(const struct node_facts *node, enum try_fault fault)
{
    if (plan_restarts_nodes(fault))
        return node->cannot_restart;
    return fault == TRY_CLOCK ? node->cannot_shift_clock : "";
}

static const char *find_any_obstacle(const struct trial *trial, enum try_fault fault)
{
    for (size_t i = 0; i < trial->facts.node_count; i++)
        if (*find_obstacle(&trial->facts.nodes[i], fault))
            return find_obstacle(&trial->facts.nodes[i], fault);
    return "";
}

/* The fault hits the leader. Without roles, each kind of fault prefers another node. That choice is
 * part of the row's name, so the numbers of the released kinds must not change. */
static void add_node_row(struct trial *trial, enum try_fault fault)
{
    const char *obstacle = find_any_obstacle(trial, fault);
    if (has_roles(trial) && !*obstacle) {
        add_row(trial, fault, "leader", "");
        return;
    }
    for (size_t i = 0; i < trial->facts.node_count; i++) {
        const struct node_facts *node = &trial->facts.nodes[(fault + i) % trial->facts.node_count];
        if (node->votes && !*find_obstacle(node, fault)) {
            add_row(trial, fault, node->name, "");
            return;
        }
    }
    add_row(trial, fault, trial->facts.nodes[0].name, obstacle);
}

/* The services of an application differ, so no node can stand for the others. */
static void add_process_rows(struct trial *trial, enum try_fault fault)
{
    if (plan_checks_writes(trial)) {
        add_node_row(trial, fault);
        return;
    }
    for (size_t i = 0; i < trial->facts.node_count; i++)
        add_row(trial, fault, trial->facts.nodes[i].name,
                find_obstacle(&trial->facts.nodes[i], fault));
}

/* Appends the largest minority of the voters that begins with the voter `first`. Returns its size,
 * which is 0 if there is no such voter. */
static size_t append_minority(const struct trial *trial, size_t first, struct text *out)
{
    const char *voters[EXPERIMENT_NODES_MAX];
    size_t count = 0;
    for (size_t i = 0; i < trial->facts.node_count; i++)
        if (trial->facts.nodes[i].votes)
            voters[count++] = trial->facts.nodes[i].name;
    if (first >= count)
        return 0;
    size_t size = (count - 1) / 2;
    for (size_t i = 0; i < size; i++)
        text_append(out, "%s%s", i ? "," : "", voters[(first + i) % count]);
    return size;
}

bool plan_has_majority(const struct trial *trial)
{
    struct text minority = {0};
    size_t size = append_minority(trial, 0, &minority);
    text_free(&minority);
    return size > 0;
}

bool plan_splits_off_leader(const struct trial *trial)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].fault == TRY_SPLIT)
            return has_roles(trial) && plan_has_majority(trial);
    return false;
}

static void add_split_row(struct trial *trial)
{
    struct text minority = {0};
    size_t size = append_minority(trial, 0, &minority);
    if (size > 0 && has_roles(trial)) {
        text_clear(&minority);
        text_append(&minority, "leader");
        if (size > 1)
            text_append(&minority, ",+%zu", size - 1);
    }
    if (size > 0)
        add_row(trial, TRY_SPLIT, text_get(&minority), "");
    else
        add_row(trial, TRY_SPLIT, "minority",
                "this needs three servers, apart from workers and helpers");
    text_free(&minority);
}

/* A whole table begins with a crash, because a partition may wait long for a failover. Between two
 * isolations, it could move the leader to a node that has had its turn. */
static void add_all_rows(struct trial *trial)
{
    const char *no_restart = find_any_obstacle(trial, TRY_KILL_ALL);
    bool has_links = trial->facts.node_count > 1;
    bool is_whole = trial->options.only_count == 0;
    if (is_whole)
        add_row(trial, TRY_KILL_ALL, "", no_restart);
    for (size_t i = 0; i < trial->facts.node_count; i++)
        add_row(trial, TRY_ISOLATE, trial->facts.nodes[i].name,
                has_links ? "" : "network faults need a second node");
    if (plan_is_application(trial))
        add_process_rows(trial, TRY_SLOW_NODE);
    if (has_links) {
        add_split_row(trial);
        add_node_row(trial, TRY_ONE_WAY);
        add_row(trial, TRY_SLOW_NETWORK, "", "");
    }
    add_node_row(trial, TRY_CLOCK);
    add_process_rows(trial, TRY_PAUSE);
    if (has_links)
        add_process_rows(trial, TRY_KILL);
    if (!is_whole)
        add_row(trial, TRY_KILL_ALL, "", no_restart);
    add_row(trial, TRY_POWER, "", *no_restart ? no_restart : trial->facts.no_power);
    if (*trial->facts.skipped_script)
        add_row(trial, TRY_SCRIPTS, "", "");
    compound_rows_add(trial);
}

static bool has_shown_name(const struct try_row *row, const char *words)
{
    struct text name = {0};
    application_append_name(row, &name);
    bool matches = strcmp(text_get(&name), words) == 0;
    text_free(&name);
    return matches;
}

static bool begins_with_words(const struct try_row *row, const char *words)
{
    const char *name = text_get(&row->name);
    size_t length = strlen(words);
    if (compound_rows_schedule(row->fault) && strcmp(words, faults[TRY_COMPOUND].name) == 0)
        return true;
    if (has_shown_name(row, words))
        return true;
    return strncmp(name, words, length) == 0 && (name[length] == '\0' || name[length] == ' ');
}

static bool selects_any(const struct trial *trial, const char *words)
{
    for (size_t i = 0; i < trial->row_count; i++)
        if (begins_with_words(&trial->rows[i], words))
            return true;
    return false;
}

/* A row hits the leader once Sever knows the store's roles, and a job that names a node instead
 * must keep working. This adds the first such row that the words select. */
static bool add_named_row(struct trial *trial, size_t index, const char *words)
{
    enum try_fault fault = trial->rows[index].fault;
    if (strcmp(text_get(&trial->rows[index].target), "leader") != 0)
        return false;
    for (size_t i = 0; i < trial->facts.node_count; i++) {
        struct try_row row = {.fault = fault};
        append_pattern(faults[fault].name, trial->facts.nodes[i].name, &row.name);
        bool is_selected = begins_with_words(&row, words);
        plan_free_row(&row);
        if (is_selected) {
            plan_insert_row(trial, index + 1, fault, trial->facts.nodes[i].name);
            return true;
        }
    }
    return false;
}

static int resolve_selection(struct trial *trial, const char *words, struct error *error)
{
    struct text names = {0};
    if (selects_any(trial, words))
        return 0;
    for (size_t i = 0; i < trial->row_count; i++)
        if (add_named_row(trial, i, words))
            return 0;
    for (size_t i = 0; i < trial->row_count; i++) {
        text_append(&names, "%s'", i ? ", " : "");
        words_append_name(trial, &trial->rows[i], &names);
        text_append(&names, "'");
    }
    error_set_at(error, -EINVAL, "--only", "no row begins with '%s'; the rows are %s", words,
                 text_get(&names));
    text_free(&names);
    return -EINVAL;
}

void plan_free_row(struct try_row *row)
{
    text_free(&row->target);
    text_free(&row->name);
    text_free(&row->reason);
    text_free(&row->again);
    text_free(&row->shrinking);
    for (size_t i = 0; i < FINDING_CLASSES; i++)
        text_free(&row->findings[i]);
    episode_record_free(&row->episode);
    json_decref(row->story);
}

void plan_reset_row(struct try_row *row)
{
    const struct try_row fresh = {.fault = row->fault,
                                  .target = row->target,
                                  .name = row->name,
                                  .task = row->task,
                                  .doubted_run = row->doubted_run};
    row->target = row->name = (struct text){0};
    plan_free_row(row);
    *row = fresh;
}

int try_plan(struct trial *trial, struct error *error)
{
    const struct try_options *options = &trial->options;
    size_t kept = 0;
    int code = 0;
    add_all_rows(trial);
    for (size_t i = 0; code == 0 && i < options->only_count; i++)
        code = resolve_selection(trial, options->only[i], error);
    for (size_t i = 0; i < trial->row_count; i++) {
        bool is_selected = options->only_count == 0;
        for (size_t k = 0; k < options->only_count; k++)
            is_selected |= begins_with_words(&trial->rows[i], options->only[k]);
        if (is_selected)
            trial->rows[kept++] = trial->rows[i];
        else
            plan_free_row(&trial->rows[i]);
    }
    trial->row_count = kept;
    return code;
}

void try_free(struct trial *trial)
{
    for (size_t i = 0; i < trial->row_count; i++)
        plan_free_row(&trial->rows[i]);
    free(trial->rows);
    try_free_search(&trial->search);
    free(trial->directory);
    free(trial->absolute);
    facts_free(&trial->facts);
    json_decref(trial->warnings);
    text_free(&trial->error);
    text_free(&trial->command);
}

/* ---- the steps ------------------------------------------------------------------------------- */

static uint64_t choose_length_ns(const struct trial *trial, enum try_fault fault,
                                 const struct try_timeline *timeline)
{
    if (faults[fault].is_partition && trial->options.partition_ns)
        return trial->options.partition_ns;
    if (faults[fault].is_partition && fault != TRY_ISOLATE && timeline->follows_isolations)
        return SHORT_PARTITION_NS;
    return faults[fault].seconds * NS_PER_S;
}

uint64_t plan_estimate_ns(const struct trial *trial, enum try_fault fault)
{
    const struct compound_schedule *schedule = compound_rows_schedule(fault);
    if (!schedule)
        return choose_length_ns(trial, fault, &(struct try_timeline){0}) + USUAL_RECOVERY_NS;
    return (schedule->elections + schedule->restarts) * USUAL_RECOVERY_NS +
           compound_count_writes(schedule) * USUAL_WRITE_NS;
}

/* Returns the longest time that the step may last, or 0 if its length is fixed. */
static uint64_t choose_limit_ns(const struct trial *trial, enum try_fault kind, const char *target,
                                const struct try_timeline *timeline)
{
    /* The health checks of common load balancers react within about 10 s. */
    static const uint64_t limits_ns[] = {[FAILOVER_UNKNOWN] = 12 * NS_PER_S,
                                         [FAILOVER_LIKELY] = TRY_FAILOVER_LIMIT_NS,
                                         [FAILOVER_UNLIKELY] = 30 * NS_PER_S,
                                         [FAILOVER_IMPOSSIBLE] = 0};
    uint64_t usual_ns = limits_ns[plan_estimate_failover(trial, target)];
    const struct steady_fault fault = {.limit_ns = trial->options.partition_ns ?: usual_ns};
    if (!plan_expects_failover(trial, kind, target) || !fault.limit_ns)
        return 0;
    if (!timeline->reactions)
        return fault.limit_ns;
    return steady_find_wait_ns(&fault, timeline->reactions) / NS_PER_S * NS_PER_S;
}

/* A step that also selects a finished job would count as one without an effect. */
static void append_all_nodes(const struct trial *trial, struct text *out)
{
    if (!json_array_size(facts_find_key(&trial->facts, "cluster", "jobs"))) {
        text_append(out, "all");
        return;
    }
    for (size_t i = 0; i < trial->facts.node_count; i++)
        text_append(out, "%s%s", i ? "," : "\"", trial->facts.nodes[i].name);
    text_append(out, "\"");
}

static void add_step(const struct trial *trial, enum try_fault fault, const char *target,
                     struct try_timeline *timeline)
{
    struct text *out = &timeline->steps, all = {0};
    char duration[UNITS_TEXT_MAX];
    uint64_t at_ns = (timeline->next_ns ?: TRY_BASELINE_NS) + timeline->rest_ns;
    uint64_t for_ns = choose_length_ns(trial, fault, timeline);
    uint64_t limit_ns = choose_limit_ns(trial, fault, target, timeline);
    bool is_extended = faults[fault].is_partition && timeline->partition_ns > for_ns;
    uint64_t extension_ns = is_extended ? timeline->partition_ns - for_ns : 0;
    for_ns += extension_ns;
    timeline->rest_ns = extension_ns < REST_MAX_NS ? extension_ns : REST_MAX_NS;
    append_all_nodes(trial, &all);
    for (size_t i = 0; i < STEPS_MAX && faults[fault].steps[i]; i++) {
        text_append(out, "  - {at: %s, ", units_format_duration(at_ns, duration));
        append_pattern(faults[fault].steps[i], *target ? target : all.data, out);
        text_append(out, ", for: %s", units_format_duration(for_ns, duration));
        if (for_ns < limit_ns)
            text_append(out, ", until: steady, limit: %s",
                        units_format_duration(limit_ns, duration));
        text_append(out, "}\n");
    }
    text_free(&all);
    timeline->next_ns = at_ns + for_ns + TRY_GAP_NS;
    timeline->loses_power |= fault == TRY_POWER;
    timeline->runs_scripts |= fault == TRY_SCRIPTS;
}

void plan_add_step(const struct trial *trial, const struct try_row *row,
                   struct try_timeline *timeline)
{
    if (compound_rows_schedule(row->fault))
        compound_rows_add_steps(trial, row->fault, timeline);
    else
        add_step(trial, row->fault, text_get(&row->target), timeline);
}

void plan_add_steps_for_any_leader(const struct trial *trial, const struct try_row *row,
                                   struct try_timeline *timeline)
{
    bool follows_role = has_roles(trial) && row->fault != TRY_ISOLATE;
    /* The outcome of an election is a matter of chance, so a schedule gets several attempts. */
    for (unsigned i = 1; compound_rows_schedule(row->fault) && i < SCHEDULE_ATTEMPTS; i++)
        plan_add_step(trial, row, timeline);
    if (row->target.length == 0 || follows_role) {
        plan_add_step(trial, row, timeline);
        return;
    }
    for (size_t i = 0; i < trial->facts.node_count; i++) {
        struct text target = {0};
        if (row->fault == TRY_SPLIT)
            append_minority(trial, i, &target);
        else if (!*find_obstacle(&trial->facts.nodes[i], row->fault))
            text_append(&target, "%s", trial->facts.nodes[i].name);
        if (target.length)
            add_step(trial, row->fault, text_get(&target), timeline);
        text_free(&target);
    }
}
