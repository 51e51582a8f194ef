/* Decides when the clients of a recognized store join the probes of a stack's load
 * (chaos/run/store_load.h). Sever does not write to an application's cache or database, so the
 * store has to be the whole stack. */
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/node_settings.h"
#include "chaos/cluster/services.h"
#include "chaos/draft/requests.h"
#include "chaos/driver/handshake.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/type.h"
#include "chaos/run/store_load.h"
#include "chaos/survey/survey.h"
#include "chaos/wrap/internal.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"

#define INTERVAL_NS (NS_PER_S / 4) /* The search for Sentinels reads the nodes' processes. */
#define ELECTION_NS (3 * NS_PER_S)
enum { SEARCHES_MAX = 8 };

[[nodiscard]]
static int parse_surveyed(const struct wrap *wrap, const struct cluster_facts *facts,
                          struct experiment *experiment, struct error *error)
{
    json_object_set_new(facts->sections, "duration", json_string("1h"));
    return draft_parse_sections(facts->sections, finding_type_of(FINDING_OUTAGE)->expectation,
                                &wrap->run.experiment, experiment, error);
}

/* ---- recognition ----------------------------------------------------------------------------- */

static void search_again(struct wrap *wrap)
{
    struct wrap_store *own = &wrap->store;
    recognizer_destroy(own->recognizer);
    own->recognizer = recognizer_create(wrap->cluster);
    own->searched_ns = monotonic_now_ns();
    own->searches++;
}

/* If the leader changes between two handshakes, one store looks like several. */
static bool may_have_changed_leader(const struct recognition *found)
{
    bool has_replicas = false;
    for (size_t i = 0; i < found->store_count; i++) {
        if (found->stores[i].system != found->stores[0].system)
            return false;
        has_replicas |= node_set_count(found->stores[i].nodes) > 1;
    }
    return found->store_count > 1 && has_replicas;
}

static bool needs_login(const struct recognition *found)
{
    const struct recognized_store *store = draft_choose_store(found, NULL);
    if (!store)
        return found->needs_login;
    /* The store may consist of replicas whose primary has refused the login. */
    return store->obstacle &&
           (found->needs_login || strcmp(store->obstacle, HANDSHAKE_NEEDS_LOGIN) == 0);
}

/* The store's image shows which of its settings have a login. Recognition then starts again. */
static void try_next_login(struct wrap *wrap)
{
    struct wrap_store *own = &wrap->store;
    struct experiment experiment = {0};
    struct error ignored = {0};
    struct cluster_facts facts = {0};
    int code = survey_session(&wrap->source, &(struct recognition){0}, &facts, &ignored);
    code = code ?: parse_surveyed(wrap, &facts, &experiment, &ignored);
    const char *directory = json_text_at(facts.absolute_paths, experiment_path_keys[PATHS_FILES]);
    if (code == 0 && node_settings_log_in(&experiment, directory, own->searches)) {
        /* A connection to the application's database would make DROP DATABASE fail. */
        driver_set_login(driver_user(), driver_password(), NULL);
        own->has_login = true;
        text_free(&own->found.problems);
        own->found = (struct recognition){0};
        search_again(wrap);
    } else {
        own->searches = SEARCHES_MAX;
    }
    experiment_free(&experiment);
    facts_free(&facts);
}

/* ---- clients --------------------------------------------------------------------------------- */

static bool is_whole_stack(const struct wrap *wrap, const struct recognized_store *store)
{
    node_set others = node_set_all(cluster_node_count(wrap->cluster)) &
                      ~(store->nodes | store->witnesses | services_find_finished(wrap->cluster));
    for (; others; others &= others - 1)
        if (!recognition_is_sentinel(wrap->cluster, node_set_first(others)))
            return false;
    return true;
}

enum tmpfs_use { TMPFS_NONE, TMPFS_MAY_HAVE_DATA, TMPFS_HAS_DATA };

static bool is_temporary_directory(const char *path)
{
    static const char *const prefixes[] = {"/tmp", "/run", "/var/tmp", "/var/run", "/dev/shm"};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
        if (strncmp(path, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return false;
}

static enum tmpfs_use find_tmpfs_use(const struct wrap *wrap)
{
    const struct recognized_store *store = draft_choose_store(&wrap->store.found, NULL);
    enum tmpfs_use use = TMPFS_NONE;
    for (node_set rest = store ? store->nodes : 0; rest; rest &= rest - 1) {
        const struct experiment_image *image =
            experiment_image_of(&wrap->run.experiment.cluster, node_set_first(rest));
        for (size_t i = 0; image && i < image->volume_count; i++) {
            if (!image->volumes[i].is_tmpfs)
                continue;
            if (!is_temporary_directory(image->volumes[i].path))
                return TMPFS_HAS_DATA;
            use = TMPFS_MAY_HAVE_DATA;
        }
    }
    return use;
}

unsigned wrap_find_loss_facts(const struct wrap *wrap, const struct cluster_facts *facts)
{
    const struct recognized_store *store = draft_choose_store(&wrap->store.found, NULL);
    enum tmpfs_use tmpfs = wrap->source.stack ? find_tmpfs_use(wrap) : TMPFS_NONE;
    unsigned flags = loss_facts_of(facts);
    if (wrap->source.stack && !wrap->options.checks.write)
        flags |= LOSS_STACK_CLIENT;
    if (tmpfs != TMPFS_NONE || (store && store->delays_commits))
        flags |= LOSS_VOLATILE;
    if (tmpfs == TMPFS_HAS_DATA)
        flags |= LOSS_TMPFS_DATA;
    if (wrap->options.disks && !wrap->run.experiment.cluster.localhost)
        flags |= LOSS_LAB_DISKS;
    return flags;
}

/* Every node of a stack runs in an image, whose writes never reach the user's files. */
static void start_clients(struct wrap *wrap, const struct recognized_store *store)
{
    struct wrap_store *own = &wrap->store;
    struct store_plan plan = {.may_evict = store->may_evict,
                              .loss_window_ns = store->loss_window_ns};
    struct error error = {0};
    struct cluster_facts facts = {0};
    int code = survey_session(&wrap->source, &own->found, &facts, &error);
    code = code ?: parse_surveyed(wrap, &facts, &plan.experiment, &error);
    if (code == 0) {
        memcpy(plan.ports, own->found.ports, sizeof(plan.ports));
        plan.loss = loss_decide(LOSS_IN_JOINED_LOAD, wrap_find_loss_facts(wrap, &facts));
        own->load = store_load_start(&wrap->run, &plan, &error);
    }
    if (!own->load)
        wrap_print_line("warning: ", "the store gets no writes: %s", error.message);
    own->clients = own->load ? WRAP_CLIENTS_STARTING : WRAP_CLIENTS_SETTLED;
    facts_free(&facts);
}

/* A restart would remove the clients' table, so that a healthy node would refuse all requests. */
static bool would_lose_table(const struct wrap *wrap, const struct recognized_store *store)
{
    return driver_of(draft_find_driver(store->system)) == &driver_postgres &&
           find_tmpfs_use(wrap) == TMPFS_HAS_DATA;
}

static void examine_store(struct wrap *wrap)
{
    struct wrap_store *own = &wrap->store;
    const struct recognized_store *store = draft_choose_store(&own->found, NULL);
    bool accepts_writes = store && draft_has_driver(store) && !store->obstacle;
    own->examined_ns = monotonic_now_ns();
    bool may_search = own->searches < SEARCHES_MAX;
    bool has_waited = own->examined_ns >= own->searched_ns + own->searches * ELECTION_NS;
    if (may_search && needs_login(&own->found))
        try_next_login(wrap);
    else if (accepts_writes && !would_lose_table(wrap, store) && is_whole_stack(wrap, store))
        start_clients(wrap, store);
    else if (may_search && has_waited && may_have_changed_leader(&own->found))
        search_again(wrap);
}

void wrap_clients_follow(struct wrap *wrap)
{
    struct wrap_store *own = &wrap->store;
    bool has_result = own->found.store_count || own->found.needs_login;
    bool is_due = has_result && monotonic_now_ns() >= own->examined_ns + INTERVAL_NS;
    if (own->clients == WRAP_CLIENTS_WAITING && is_due)
        examine_store(wrap);
    const char *prefix = store_load_prefix(own->load);
    if (own->clients == WRAP_CLIENTS_STARTING && prefix && !own->news.length) {
        int length = (int)strcspn(prefix, ".");
        wrap_print_line("", "--load now also reads and writes %s %.*s.",
                        prefix[length] ? "a table in the schema" : "keys that begin with", length,
                        prefix);
        own->clients = WRAP_CLIENTS_SETTLED;
    }
}
