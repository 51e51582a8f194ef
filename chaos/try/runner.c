/* Runs experiments until no row is pending. It makes no decision about their order: it turns what
 * the runs report (chaos/run/watch.h) into events for the scheduler, and carries out its actions.
 * outcome.c takes the results of the runs. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "chaos/draft/background.h"
#include "chaos/draft/map.h"
#include "chaos/draft/routes.h"
#include "chaos/run/pacing.h"
#include "chaos/search/children.h"
#include "chaos/search/single.h"
#include "chaos/terminal/signals.h"
#include "chaos/try/meter.h"
#include "chaos/try/output.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"

enum { RUN_NAME_MAX = 32 };

struct active_run {
    unsigned number; /* The rows of this run have this number. It is 0 if the place is free. */
    char name[RUN_NAME_MAX];
    int own_fd; /* This is the run's end of its socket. */
    bool has_own_disks;
    struct run_status status;
    struct run_order order; /* Its episodes are in their rows. */
};

struct runner {
    struct trial *trial;
    struct scheduler scheduler;
    struct meter meter;
    struct active_run runs[POOL_CLUSTERS_MAX]; /* The indexes are those of the scheduler. */
    int fds[POOL_CLUSTERS_MAX];                /* our ends of their sockets, or -1 */
    unsigned measured_run;                     /* This is 0 until a run has begun its faults. */
    unsigned prepared_runs, started_runs;
    unsigned guests; /* This is 0 unless the runs are in virtual time. */
};

void try_set_error(struct trial *trial, const struct error *error)
{
    char message[ERROR_MESSAGE_MAX + ERROR_PLACE_MAX];
    text_append(&trial->error, "%s", error_text(error, message, sizeof(message)));
}

static unsigned find_cluster(const struct runner *runner, uint64_t number)
{
    unsigned cluster = 0;
    while (runner->runs[cluster].number != number) {
        cluster++;
        assert(cluster < POOL_CLUSTERS_MAX);
    }
    return cluster;
}

static struct try_row *find_present_row(const struct runner *runner, unsigned cluster)
{
    return tasks_find_row(runner->trial, scheduler_find_present_row(&runner->scheduler, cluster));
}

/* In virtual time, the machine's speed must decide nothing, so the clock stands still. */
static struct scheduler_action step(struct runner *runner, struct scheduler_event event)
{
    if (!runner->guests)
        event.clock = meter_read_clock(&runner->meter);
    return scheduler_step(&runner->scheduler, &event);
}

/* ---- the size of the pool -------------------------------------------------------------------- */

/* A closed cluster on localhost reports whether it uses an allowed server during the load. */
static bool may_share_unnoticed(const struct cluster_facts *facts)
{
    const json_t *allowed = facts_find_key(facts, "cluster", "allow");
    const char *network = json_text(facts_find_key(facts, "cluster", "network"));
    return json_is_string(allowed) ||
           (json_array_size(allowed) && strcmp(network, "localhost") != 0);
}

/* Two clusters could disturb each other through a real server or directory. */
static void forbid_company(struct trial *trial)
{
    trial->needs_single_cluster = true;
    if (trial->options.jobs > 1)
        outcome_add_warnings(trial, "only one cluster ran at a time in spite of --jobs, because "
                                    "several would share a server or data outside the cluster\n");
}

static struct pool_size fit_jobs(struct runner *runner)
{
    unsigned jobs = meter_limit_jobs(&runner->meter, runner->trial->options.jobs);
    if (jobs < runner->trial->options.jobs)
        outcome_add_warnings(runner->trial,
                             "fewer clusters ran at a time than --jobs asks for, "
                             "because each keeps the files that it changes in memory\n");
    return (struct pool_size){.clusters = jobs, .starts = jobs};
}

static struct pool_size measure_size(struct runner *runner)
{
    struct trial *trial = runner->trial;
    unsigned jobs = trial->options.jobs;
    struct pool_size size = {.clusters = 1};
    if (!trial->needs_single_cluster && runner->measured_run)
        size = jobs ? fit_jobs(runner) : meter_choose_size(&runner->meter);
    trial->clusters = size.clusters - size.auditors;
    if (jobs)
        return size;
    return meter_limit_size(&runner->meter, size, scheduler_count_players(&runner->scheduler));
}

static void choose_size(struct runner *runner)
{
    struct pool_size size = {.clusters = runner->guests, .works_in_rounds = true};
    if (!runner->guests)
        size = measure_size(runner);
    step(runner, (struct scheduler_event){.kind = EVENT_RESIZED, .size = size});
}

/* ---- starting a run -------------------------------------------------------------------------- */

/* A partition may be short if the run knows how the cluster has reacted to each isolation. */
static bool follows_isolations(const struct runner *runner, unsigned cluster)
{
    const struct trial *trial = runner->trial;
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row->fault == TRY_ISOLATE && row->state == TRY_PENDING &&
            !scheduler_has_row(&runner->scheduler, cluster, row->task - 1))
            return false;
    return trial->options.only_count == 0;
}

[[nodiscard]]
static int write_experiment(struct runner *runner, unsigned cluster, struct error *error)
{
    const struct trial *trial = runner->trial;
    struct try_file file = {.name = runner->runs[cluster].name,
                            .comment = "sever try has run this experiment.",
                            .timeline.follows_isolations = follows_isolations(runner, cluster)};
    for (size_t i = 0; i < runner->scheduler.row_count; i++)
        if (scheduler_has_row(&runner->scheduler, cluster, i))
            table_add_step(trial, tasks_find_row(trial, i), &file.timeline);
    runner->runs[cluster].has_own_disks = file.timeline.has_own_disks;
    return try_file_write(trial, &file, trial->directory_fd, trial->directory, NULL, error);
}

[[nodiscard]]
static int prepare_run(struct runner *runner, unsigned cluster, struct error *error)
{
    unsigned number = runner->prepared_runs + 1;
    struct active_run *run = &runner->runs[cluster];
    int ends[2];
    *run = (struct active_run){.status.activity = "starting the cluster"};
    snprintf(run->name, sizeof(run->name), "run-%u", number);
    int code = write_experiment(runner, cluster, error);
    if (code < 0)
        return code;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return error_set(error, -errno, "cannot create a socket for a run: %s", strerror(errno));
    run->number = runner->prepared_runs = number;
    runner->fds[cluster] = ends[0];
    run->own_fd = ends[1];
    return 0;
}

static void use_room(struct runner *runner)
{
    struct error error = {};
    choose_size(runner);
    while (!runner->trial->error.length) {
        struct scheduler_action action = step(runner, (struct scheduler_event){.kind = EVENT_ROOM});
        if (action.kind != ACTION_START)
            return;
        tasks_update(runner->trial, &runner->scheduler);
        if (prepare_run(runner, action.cluster, &error) < 0)
            try_set_error(runner->trial, &error);
    }
}

/* A guest may have to wait for a place after it has got its rows. */
static uint64_t next_run(void *context, uint64_t index, size_t running)
{
    struct runner *runner = context;
    (void)running;
    use_room(runner);
    if (runner->trial->error.length || index == runner->prepared_runs)
        return 0;
    runner->started_runs++;
    return CHILDREN_NO_LIMIT; /* The child has time limits of its own. */
}

/* The child is a fork, and so has its own copy of the lessons. */
static struct run_result do_run(void *context, uint64_t index)
{
    struct runner *runner = context;
    const struct active_run *run = &runner->runs[find_cluster(runner, index + 1)];
    struct text file = {0}, out = {0};
    struct run_watch watch;
    watch_open(&watch, run->own_fd);
    text_append(&out, "%s/%s", runner->trial->directory, run->name);
    text_append(&file, "%s.yaml", text_get(&out));
    single_run_as_child(&(struct run_options){.file = text_get(&file),
                                              .out = text_get(&out),
                                              .results = runner->trial->absolute,
                                              .lessons = &runner->trial->lessons,
                                              .watch = &watch,
                                              .ends_at_lag = true,
                                              .protects_files = true},
                        NULL);
}

/* ---- following the runs ---------------------------------------------------------------------- */

/* The first rehearsal shows the calls that need a request, and the nodes that serve none. */
static void complete_map(struct trial *trial)
{
    struct cluster_facts *facts = &trial->facts;
    node_set idle = map_from_experiment(facts, trial->lessons.calibration.clientless);
    map_add_calls(facts, trial->lessons.calls);
    for (size_t i = 0; i < facts->node_count; i++)
        facts->nodes[i].gets_requests &= !node_set_has(idle, i);
    background_choose(facts, trial->lessons.has_background);
    output_print_map(trial);
}

/* The reactions of a run count only once the scheduler has accepted their row. */
static void take_lessons(struct runner *runner, struct active_run *run)
{
    struct trial *trial = runner->trial;
    struct run_lessons *learned = memory_allocate(sizeof(*learned));
    struct run_status status;
    if (watch_take_lessons(trial->directory_fd, run->name, learned, &status)) {
        learned->reactions = trial->lessons.reactions;
        learned->shows_leader |= trial->lessons.shows_leader;
        bool is_first = learned->is_complete && !trial->lessons.is_complete;
        trial->lessons = *learned;
        if (is_first)
            complete_map(trial);
        if (trial->options.virtual.is_requested)
            run->status = status;
    }
    free(learned);
}

/* The first run's steps were written before the rehearsal had completed the map, which may now rule
 * out a failover. Its wait is then the shortest, because 0 would leave the step's own limit. */
static uint64_t find_wait_ns(const struct trial *trial, const struct try_row *row)
{
    if (trial->options.partition_ns || plan_find_schedule(row->fault))
        return 0;
    return plan_find_wait_ns(&trial->facts, text_get(&row->target)) ?: 1;
}

static void send_orders(struct runner *runner, unsigned asking)
{
    runner->runs[asking].order.wait_ns =
        find_wait_ns(runner->trial, find_present_row(runner, asking));
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++) {
        struct run_order *order = &runner->runs[i].order;
        order->has_background = background_is_expected(&runner->trial->facts);
        bool has_news = steady_merge(&runner->trial->lessons.reactions, &order->reactions);
        if (runner->runs[i].number && (i == asking || has_news))
            watch_send_order(runner->fds[i], order);
    }
}

static void take_episode(struct runner *runner, unsigned cluster, struct episode_record episode)
{
    struct trial *trial = runner->trial;
    struct active_run *run = &runner->runs[cluster];
    struct try_row *row = find_present_row(runner, cluster);
    row->run = run->number;
    row_take_episode(row, episode);
    blame_take_episode(trial, row);
    choose_size(runner);
    struct scheduler_action action =
        step(runner, (struct scheduler_event){.kind = EVENT_ROW_ENDED,
                                              .cluster = cluster,
                                              .result = standing_judge(trial, row, NULL),
                                              .has_trouble = !episode.has_ended_well});
    if (!action.is_doubted)
        steady_merge(&run->status.reactions, &trial->lessons.reactions);
    run->order.episodes++;
    run->order.stops = action.kind == ACTION_STOP;
    send_orders(runner, cluster);
    tasks_update(trial, &runner->scheduler);
}

/* A run waits for its order, so an entry that cannot be used must stop it. */
static void take_episodes(struct runner *runner, unsigned cluster)
{
    struct active_run *run = &runner->runs[cluster];
    json_t *entries = try_read_json(runner->trial, run->name, PACING_FILE);
    while (!run->order.stops && run->order.episodes < run->status.episodes) {
        struct episode_record episode;
        if (episode_record_decode(json_array_get(entries, run->order.episodes), &episode)) {
            take_episode(runner, cluster, episode);
            continue;
        }
        if (!runner->trial->error.length)
            text_append(&runner->trial->error, "%s/%s/" PACING_FILE " is missing or damaged",
                        runner->trial->directory, run->name);
        run->order = (struct run_order){.episodes = run->status.episodes, .stops = true};
        watch_send_order(runner->fds[cluster], &run->order);
    }
    json_decref(entries);
}

/* In virtual time, the rows must not depend on the size of the machine. */
static void add_remaining_rows(struct runner *runner)
{
    struct trial *trial = runner->trial;
    choose_size(runner);
    table_plan_again(trial, (struct try_pace){.clusters = runner->guests ? 1 : trial->clusters,
                                              .start_ns = runner->scheduler.start_ns});
    tasks_update(trial, &runner->scheduler);
}

static void take_status(struct runner *runner, unsigned cluster)
{
    struct active_run *run = &runner->runs[cluster];
    const struct scheduler_cluster *scheduled = &runner->scheduler.clusters[cluster];
    if (run->status.has_reached_outside && !runner->trial->needs_single_cluster)
        forbid_company(runner->trial);
    meter_note_files(&runner->meter, &run->status);
    if (!runner->measured_run || runner->measured_run == run->number)
        meter_follow_run(&runner->meter, &run->status, scheduled->began_ns);
    bool has_begun = run->status.stage == RUN_PLAYS || run->status.episodes;
    if (scheduled->phase == CLUSTER_STARTING && has_begun) {
        take_lessons(runner, run);
        runner->measured_run = runner->measured_run ?: run->number;
        step(runner, (struct scheduler_event){.kind = EVENT_READY, .cluster = cluster});
        if (runner->measured_run == run->number)
            add_remaining_rows(runner);
        send_orders(runner, cluster);
    }
    if (!run->order.stops && run->order.episodes < run->status.episodes)
        take_episodes(runner, cluster);
}

static void follow_run(struct runner *runner, unsigned cluster)
{
    do
        take_status(runner, cluster);
    while (watch_receive_status(runner->fds[cluster], &runner->runs[cluster].status));
}

static void follow_suspicion(struct runner *runner, unsigned cluster)
{
    struct active_run *run = &runner->runs[cluster];
    bool gives_up = suspicions_follow(runner->trial, find_present_row(runner, cluster),
                                      &run->status, monotonic_now_ns());
    if (gives_up == run->order.gives_up)
        return;
    run->order.gives_up = gives_up;
    watch_send_order(runner->fds[cluster], &run->order);
}

static void follow_runs(void *context)
{
    struct runner *runner = context;
    struct progress_run runs[POOL_CLUSTERS_MAX];
    size_t count = 0;
    meter_read_clock(&runner->meter);
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++) {
        if (!runner->runs[i].number)
            continue;
        follow_run(runner, i);
        follow_suspicion(runner, i);
    }
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++)
        if (runner->runs[i].number && runner->runs[i].number <= runner->started_runs)
            runs[count++] =
                (struct progress_run){find_present_row(runner, i), &runner->runs[i].status};
    output_print_rows(runner->trial);
    progress_show(runner->trial, runs, count);
}

/* ---- the end of a run ------------------------------------------------------------------------ */

static void take_new_routes(struct trial *trial)
{
    const struct calibrate_memory *learned = &trial->lessons.calibration;
    const struct check_lessons *check = &trial->lessons.check;
    facts_avoid_ports(&trial->facts, learned->avoided_ports, learned->avoided_count);
    if (*learned->primary)
        facts_use_primary(&trial->facts, learned->primary);
    if (learned->front)
        routes_move_clients(&trial->facts, learned->front, learned->behind);
    if (check->moved)
        routes_move_check(&trial->facts, check->moved, check->ports);
}

/* A launcher may be unable to remove or create a directory that is a mount point. If the cluster
 * has failed to start with a disk for each node, the next one therefore gets one for all. */
static void give_up_own_disks(struct trial *trial, const struct active_run *run)
{
    struct text warning = {0};
    text_append(&warning,
                "the cluster did not start with a disk for each node (see %s), so all nodes share "
                "one: let the launcher accept empty data directories that exist already\n",
                run->name);
    if (trial->facts.own_data)
        outcome_add_warnings(trial, warning.data);
    text_free(&warning);
    json_decref(trial->facts.own_data);
    trial->facts.own_data = NULL;
}

static void end_with_error(struct trial *trial, const struct run_result *result)
{
    if (!trial->error.length)
        text_append(&trial->error, "%s", run_result_describe_error(result));
}

static void take_verdict(struct runner *runner, unsigned cluster, const struct run_result *result)
{
    struct trial *trial = runner->trial;
    const struct active_run *run = &runner->runs[cluster];
    struct try_row *row = find_present_row(runner, cluster);
    bool is_ready = runner->scheduler.clusters[cluster].phase != CLUSTER_STARTING;
    bool has_new_routes = trial->lessons.wants_new_start;
    struct scheduler_action action =
        step(runner, (struct scheduler_event){
                         .kind = EVENT_CLUSTER_ENDED,
                         .cluster = cluster,
                         .result = is_ready ? standing_judge(trial, row, result) : RESULT_NO_START,
                         .has_played = run->order.episodes > 0 || result->is_complete,
                         .wants_new_start = has_new_routes || (run->has_own_disks && !is_ready)});
    trial->lessons.wants_new_start = false;
    if (action.is_doubted) {
        doubts_take_run(trial, row, run->number, result);
        return;
    }
    outcome_take_totals(trial, row, run->number, result);
    if (action.kind == ACTION_START_AGAIN && has_new_routes)
        take_new_routes(trial);
    else if (action.kind == ACTION_START_AGAIN)
        give_up_own_disks(trial, run);
    else if (action.kind == ACTION_GIVE_UP)
        end_with_error(trial, result);
    else
        outcome_take_verdict(trial, row, run->number, result);
}

static void take_unconfirmed(struct runner *runner, unsigned cluster,
                             const struct run_result *result)
{
    struct try_row *row = find_present_row(runner, cluster);
    step(runner, (struct scheduler_event){.kind = EVENT_CLUSTER_ENDED,
                                          .cluster = cluster,
                                          .result = RESULT_CERTAIN,
                                          .has_played = true});
    outcome_take_totals(runner->trial, row, runner->runs[cluster].number, result);
    suspicions_leave_unconfirmed(runner->trial, row);
}

static void take_result(struct runner *runner, unsigned cluster, const struct child_result *child)
{
    struct trial *trial = runner->trial;
    const struct active_run *run = &runner->runs[cluster];
    const struct run_status *status = &run->status;
    const struct run_result *result = &child->run;
    struct try_row *row = find_present_row(runner, cluster);
    bool is_hopeless =
        status->has_unread_output || (status->reads_one_page && !result->is_complete);
    if (status->has_given_up && row->episode.was_played) {
        take_unconfirmed(runner, cluster, result);
        return;
    }
    if (!child->cancelled && !is_hopeless && !status->loses_without_fault) {
        take_verdict(runner, cluster, result);
        return;
    }
    /* An interrupted row whose own check was clean keeps its result. */
    bool keeps_row = child->cancelled && row->episode.has_ended_well;
    step(runner, (struct scheduler_event){.kind = EVENT_CLUSTER_ENDED,
                                          .cluster = cluster,
                                          .result = keeps_row ? standing_judge(trial, row, NULL)
                                                              : RESULT_VOID});
    outcome_take_totals(trial, row, run->number, result);
    if (child->cancelled)
        outcome_take_interruption(trial, row);
    else if (is_hopeless)
        end_with_error(trial, result);
    else
        outcome_take_loss_without_fault(trial, run->number, result);
}

static void release_run(struct runner *runner, unsigned cluster)
{
    runner->runs[cluster].number = 0;
    kernel_close(&runner->runs[cluster].own_fd);
    kernel_close(&runner->fds[cluster]);
}

static bool take_run(void *context, struct child_result *child)
{
    struct runner *runner = context;
    unsigned cluster = find_cluster(runner, child->number + 1);
    struct active_run *run = &runner->runs[cluster];
    follow_run(runner, cluster);
    take_lessons(runner, run);
    take_status(runner, cluster); /* The status of a guest comes with its lessons. */
    take_result(runner, cluster, child);
    release_run(runner, cluster);
    tasks_update(runner->trial, &runner->scheduler);
    output_print_rows(runner->trial);
    return !run->status.loses_without_fault && !runner->trial->error.length;
}

/* The first run needs the map to find out where the requests belong. */
static void begin_lessons(struct trial *trial)
{
    const struct cluster_facts *facts = &trial->facts;
    struct run_lessons *lessons = &trial->lessons;
    for (size_t i = 0; i < facts->node_count; i++) {
        node_set group = map_find_peers(facts->nodes, facts->node_count, node_set_of(i));
        size_t place = node_set_first(map_to_experiment(facts, node_set_of(i)));
        lessons->calibration.groups[place] = map_to_experiment(facts, group);
    }
    lessons->calibration.seeks_front = facts->routes.seeks_front;
    lessons->calibration.spread_from = facts->routes.spread_from;
    snprintf(lessons->check.command, sizeof(lessons->check.command), "%s", facts->routes.check);
}

void try_run(struct trial *trial)
{
    struct runner *runner = memory_allocate_zeroed(1, sizeof(*runner));
    runner->trial = trial;
    for (size_t i = 0; i < POOL_CLUSTERS_MAX; i++)
        runner->fds[i] = -1;
    if (may_share_unnoticed(&trial->facts))
        forbid_company(trial);
    runner->guests = trial->options.virtual.is_requested ? virtual_count_guests(trial) : 0;
    begin_lessons(trial);
    meter_begin(&runner->meter);
    tasks_update(trial, &runner->scheduler);
    children_run(&(struct planner){.context = runner,
                                   .next = next_run,
                                   .work = do_run,
                                   .take = take_run,
                                   .show_progress = follow_runs,
                                   .wake_fds = runner->fds,
                                   .wake_count = POOL_CLUSTERS_MAX,
                                   .takes_any_order = !runner->guests,
                                   .jobs = runner->guests ?: POOL_CLUSTERS_MAX});
    for (unsigned i = 0; i < POOL_CLUSTERS_MAX; i++)
        if (runner->runs[i].number) /* The try has ended before this run could begin. */
            release_run(runner, i);
    choose_size(runner);
    free(runner);
    trial->is_interrupted = signals_count() && !trial->error.length;
    if (trial->is_interrupted)
        text_append(&trial->error, "interrupted");
    doubts_conclude(trial);
    output_print_last_rows(trial);
}
