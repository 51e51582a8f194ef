/* Recognizes a store among the servers of a running wrap, and asks it for their roles. */
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/node_settings.h"
#include "chaos/driver/handshake.h"
#include "chaos/experiment/type.h"
#include "chaos/run/roles.h"
#include "chaos/survey/survey.h"
#include "chaos/wrap/internal.h"
#include "proxy/base/monotonic.h"

#define ELECTION_NS (3 * NS_PER_S) /* The news waits this long for a leader. */
#define WARNING_NS (10 * NS_PER_S) /* A server may need this long before it responds. */

/* A single server has no leader, and a sharded store has several. */
static bool has_one_leader(const struct recognized_store *store)
{
    return node_set_count(store->nodes) != 1 && !store->is_sharded;
}

/* A store without nodes is a guess. It lets a step wait for the leader instead of being refused. */
static void ask_for_roles(struct wrap *wrap, const struct recognized_store *store)
{
    const struct experiment_cluster *section = &wrap->run.experiment.cluster;
    enum experiment_system system = draft_find_driver(store->system);
    bool is_mongodb = strcmp(store->system, "mongodb") == 0;
    const char *usual_line = is_mongodb ? "role:leader" : system_type_of(system)->leader_line;
    const char *leader_line = has_one_leader(store) ? usual_line : NULL;
    struct store_roles roles = {.driver = is_mongodb ? &handshake_mongodb_roles : driver_of(system),
                                .nodes = leader_line || store->is_sharded ? store->nodes : 0};
    struct error error = {0};
    char *user = NULL;
    if (!roles.nodes && !leader_line && !section->leader_line)
        return;
    for (size_t i = 0; i < section->node_count; i++) {
        roles.targets[i] = *cluster_private_address(wrap->cluster, i);
        address_set_port(&roles.targets[i], wrap->store.found.ports[i]);
    }
    if (store->user) {
        const struct node_settings settings = {section, node_set_first(store->nodes),
                                               .directory = wrap->localhost.files.directory ?: "."};
        user = node_settings_find(&settings, store->user);
    }
    if (run_use_store_roles(&wrap->run, &roles, leader_line, user, &error) < 0)
        wrap_print_line("warning: ", "the nodes have no roles: %s", error.message);
    free(user);
}

/* A test suite may count its servers' connections or commands, so they get none from Sever. */
void wrap_store_begin(struct wrap *wrap)
{
    const struct experiment_cluster *section = &wrap->run.experiment.cluster;
    struct wrap_store *own = &wrap->store;
    own->changed_ns = monotonic_now_ns();
    bool is_supported = section->localhost || (wrap->has_lab && !wrap->source.has_own_file);
    if (!is_supported || section->has_system || section->leader_line)
        return;
    if ((wrap->options.load && !wrap->requests.has_only_probes) || wrap->options.until_exit)
        return;
    own->recognizer = recognizer_create(wrap->cluster);
    recognizer_poll(own->recognizer, &own->found);
    const struct recognized_store guess = {.system = recognizer_guess(own->recognizer)};
    if (guess.system && section->localhost)
        ask_for_roles(wrap, &guess);
}

static void take_result(struct wrap *wrap)
{
    struct wrap_store *own = &wrap->store;
    const struct recognized_store *store = draft_choose_store(&own->found, NULL);
    if (!store)
        return;
    ask_for_roles(wrap, store);
    if (store->nodes == own->nodes)
        return;
    own->nodes = store->nodes;
    own->changed_ns = monotonic_now_ns();
    text_clear(&own->news);
    draft_describe_store(&wrap->run.experiment.cluster, store, &own->news);
}

void wrap_store_print_news(struct wrap *wrap)
{
    struct wrap_store *own = &wrap->store;
    if (!own->news.length)
        return;
    const char *leader = run_find_leader(&wrap->run);
    bool lacks_leader = wrap->run.experiment.cluster.leader_line && !leader;
    bool is_incomplete = lacks_leader || own->found.problems.length;
    if (is_incomplete && monotonic_now_ns() < own->changed_ns + ELECTION_NS)
        return;
    if (leader)
        text_append(&own->news, " %s is the leader.", leader);
    wrap_print_line("", "%s", text_get(&own->news));
    text_clear(&own->news);
}

/* Recognition starts again with each login. */
static void try_next_login(struct wrap *wrap)
{
    struct wrap_store *own = &wrap->store;
    if (own->lacks_login || !own->recognizer)
        return;
    own->lacks_login = !survey_log_in(&wrap->source, own->logins);
    if (own->lacks_login)
        return;
    own->logins++;
    text_free(&own->found.problems);
    own->found = (struct recognition){};
    recognizer_destroy(own->recognizer);
    own->recognizer = recognizer_create(wrap->cluster);
}

void wrap_store_follow(struct wrap *wrap)
{
    struct wrap_store *own = &wrap->store;
    if (own->recognizer && recognizer_poll(own->recognizer, &own->found))
        take_result(wrap);
    wrap_store_print_news(wrap);
    if (wrap->requests.has_only_probes && wrap->source.stack && survey_needs_login(&own->found))
        try_next_login(wrap);
    if (wrap->source.stack) /* The stores of most stacks have passwords. */
        return;
    const char *problem = text_get(&own->found.problems);
    bool may_be_starting =
        !own->found.needs_login && monotonic_now_ns() < own->changed_ns + WARNING_NS;
    if (!*problem || own->has_warned || may_be_starting)
        return;
    own->has_warned = true;
    wrap_print_line("", "%.*s. Faults work all the same.", (int)strcspn(problem, "\n"), problem);
}

void wrap_store_end(struct wrap *wrap)
{
    recognizer_destroy(wrap->store.recognizer);
    wrap->store.recognizer = NULL;
    text_free(&wrap->store.found.problems);
    text_free(&wrap->store.news);
}
