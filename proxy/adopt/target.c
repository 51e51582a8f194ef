#include "proxy/adopt/target.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "proxy/base/address.h"
#include "proxy/base/json_text.h"
#include "proxy/fault/ruleset_text.h"

#define DIGITS "0123456789"
#define NAME_CHARACTERS DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_.-"
#define NAMED_SPACES "/run/netns/"

enum { PID_DIGITS = 7, PID_MAX = 1 << 22, SHORT_ID = 12 };

static bool is_made_of(const char *text, const char *characters)
{
    return text[0] && !text[strspn(text, characters)];
}

[[nodiscard]]
static int add(struct targets *targets, const char *node, enum target_kind kind, const char *what,
               const char *runtime, struct error *error)
{
    if (targets->count == TARGETS_MAX)
        return error_set(error, -E2BIG, "at most %d nodes can be adopted", TARGETS_MAX);
    if (!ruleset_text_is_node_name(node, strlen(node)))
        return error_set(error, -EINVAL,
                         "'%s' is not a valid node name (1 to 63 of the characters A-Z a-z 0-9 _ . "
                         "-): choose one with NAME=%s",
                         node, what);
    struct target *target = &targets->list[targets->count++];
    *target = (struct target){.kind = kind};
    snprintf(target->node, sizeof(target->node), "%s", node);
    snprintf(target->what, sizeof(target->what), "%s", what);
    snprintf(target->runtime, sizeof(target->runtime), "%s", runtime);
    return 0;
}

/* --- responses of container runtimes --- */

static const char *without_slash(json_t *name)
{
    return json_text(name) + (json_text(name)[0] == '/');
}

/* Returns the container's own name. Docker also lists link aliases such as "/web/db". */
static const char *name_of(json_t *container)
{
    json_t *names = json_object_get(container, "Names");
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = without_slash(json_array_get(names, i));
        if (is_made_of(name, NAME_CHARACTERS) && strlen(name) < TARGET_TEXT_MAX)
            return name;
    }
    return "";
}

static const char *label_of(json_t *container, const char *label)
{
    char key[64];
    snprintf(key, sizeof(key), "com.docker.compose.%s", label);
    return json_text(json_object_get(json_object_get(container, "Labels"), key));
}

/* The meanings of a name are tried in this order. */
enum meaning { CONTAINER, SERVICE, PROJECT, MEANINGS };

static bool means_project(const char *project, const char *what)
{
    size_t prefix_length = strlen(project);
    return prefix_length > 0 && strncmp(what, project, prefix_length) == 0 &&
           (!what[prefix_length] || strcmp(what + prefix_length, "/") == 0);
}

static bool means_service(const char *project, const char *service, const char *what)
{
    size_t prefix_length = strlen(project);
    bool qualified = strncmp(what, project, prefix_length) == 0 && what[prefix_length] == '/';
    return service[0] && strcmp(service, qualified ? what + prefix_length + 1 : what) == 0;
}

bool target_matches(const struct target *target, const char *what)
{
    return strcmp(target->what, what) == 0 || means_project(target->project, what) ||
           means_service(target->project, target->service, what);
}

static bool means(json_t *container, enum meaning meaning, const char *what)
{
    const char *project = label_of(container, "project"), *service = label_of(container, "service");
    size_t length = strlen(what);
    if (!name_of(container)[0])
        return false;
    if (meaning == CONTAINER)
        return strcmp(name_of(container), what) == 0 ||
               (length >= SHORT_ID &&
                strncmp(json_text(json_object_get(container, "Id")), what, length) == 0);
    /* Skip the one-off containers of `compose run`. */
    if (strcasecmp(label_of(container, "oneoff"), "true") == 0)
        return false;
    return meaning == PROJECT ? means_project(project, what)
                              : means_service(project, service, what);
}

static json_t *select_by(json_t *containers, enum meaning meaning, const char *what)
{
    json_t *chosen = memory_must(json_array());
    for (size_t i = 0; i < json_array_size(containers); i++)
        if (means(json_array_get(containers, i), meaning, what))
            json_array_append(chosen, json_array_get(containers, i));
    return chosen;
}

/* Appends the node's name, which defaults to the service's. Replicas also get their number. */
static void name_node(struct text *name, json_t *chosen, json_t *container, const char *node)
{
    const char *service = label_of(container, "service");
    json_t *replicas = select_by(chosen, SERVICE, service);
    text_append(name, "%s", node[0] ? node : service);
    if (json_array_size(replicas) > 1)
        text_append(name, "-%s", label_of(container, "container-number"));
    json_decref(replicas);
}

[[nodiscard]]
static int check_same(json_t *first, json_t *container, const char *node, struct error *error)
{
    const char *project = label_of(first, "project"), *service = label_of(first, "service");
    if (strcmp(project, label_of(container, "project")) != 0)
        return error_set(error, -EINVAL,
                         "the projects %s and %s both have this service: write %s/%s", project,
                         label_of(container, "project"), project, service);
    if (node[0] && strcmp(service, label_of(container, "service")) != 0)
        return error_set(error, -EINVAL, "several services cannot be one node: write %s=%s/%s",
                         node, project, service);
    return 0;
}

static int by_node(const void *a, const void *b)
{
    return strverscmp(((const struct target *)a)->node, ((const struct target *)b)->node);
}

static bool is_idle(json_t *container)
{
    const char *state = json_text(json_object_get(container, "State"));
    return state[0] && strcmp(state, "running") != 0 && strcmp(state, "paused") != 0;
}

static void leave_out_idle(struct targets *targets, json_t *chosen)
{
    for (size_t i = json_array_size(chosen); i-- > 0;) {
        size_t used = strlen(targets->idle);
        if (!is_idle(json_array_get(chosen, i)))
            continue;
        snprintf(targets->idle + used, sizeof(targets->idle) - used, "%s%s", used ? ", " : "",
                 name_of(json_array_get(chosen, i)));
        json_array_remove(chosen, i);
    }
}

[[nodiscard]]
static int add_chosen(struct targets *targets, const char *runtime, json_t *chosen,
                      enum meaning meaning, const char *node, struct error *error)
{
    for (size_t i = 0; i < json_array_size(chosen); i++) {
        struct text name = {0};
        json_t *container = json_array_get(chosen, i);
        name_node(&name, chosen, container,
                  meaning == CONTAINER && !node[0] ? name_of(container) : node);
        int result = check_same(json_array_get(chosen, 0), container, node, error);
        if (!result)
            result =
                add(targets, text_get(&name), TARGET_CONTAINER, name_of(container), runtime, error);
        text_free(&name);
        if (result)
            return result;
        struct target *target = &targets->list[targets->count - 1];
        snprintf(target->project, sizeof(target->project), "%s", label_of(container, "project"));
        snprintf(target->service, sizeof(target->service), "%s", label_of(container, "service"));
        target->implied = meaning == PROJECT;
        target->replica = meaning == SERVICE && json_array_size(chosen) > 1;
    }
    return 0;
}

int targets_choose(struct targets *targets, const char *runtime, json_t *containers,
                   const char *node, const char *what, struct error *error)
{
    int result = 0;
    size_t before = targets->count;
    for (enum meaning meaning = 0; meaning < MEANINGS && !result && targets->count == before;
         meaning++) {
        json_t *chosen = select_by(containers, meaning, what);
        leave_out_idle(targets, chosen);
        result = add_chosen(targets, runtime, chosen, meaning, node, error);
        json_decref(chosen);
    }
    qsort(targets->list + before, targets->count - before, sizeof(targets->list[0]), by_node);
    return result;
}

static json_t *inspected(json_t *response)
{
    return json_is_array(response) ? json_array_get(response, 0) : response;
}

static json_t *setting_of(json_t *response, const char *key)
{
    return json_object_get(json_object_get(inspected(response), "HostConfig"), key);
}

const char *target_network_mode(json_t *response)
{
    return json_text(setting_of(response, "NetworkMode"));
}

bool target_publishes(json_t *response)
{
    return json_object_size(setting_of(response, "PortBindings")) > 0;
}

/* Docker lists a port once for 0.0.0.0 and once for ::, which give the same entry. */
static void add_port(struct target_ports *ports, json_t *binding, uint16_t protocol)
{
    struct address address;
    unsigned long port = strtoul(json_text(json_object_get(binding, "HostPort")), NULL, 10);
    struct packet_published published = {.port = (uint16_t)port, .protocol = protocol};
    if (port == 0 || port > UINT16_MAX)
        return;
    if (address_parse_host(json_text(json_object_get(binding, "HostIp")), &address, NULL) == 0 &&
        !address_is_any(&address))
        address_get_ipv6(&address, published.address.bytes);
    if (ports->count && memcmp(&ports->list[ports->count - 1], &published, sizeof(published)) == 0)
        return;
    if (ports->count < TARGET_PORTS_MAX)
        ports->list[ports->count++] = published;
    else
        ports->omitted++;
}

void target_read_ports(json_t *response, struct target_ports *ports)
{
    const char *name;
    json_t *bindings, *settings = json_object_get(inspected(response), "NetworkSettings");
    json_t *all = json_object_get(settings, "Ports");
    memset(ports, 0, sizeof(*ports));
    json_object_foreach(all, name, bindings)
    {
        uint16_t protocol = strstr(name, "/udp") ? IPPROTO_UDP : IPPROTO_TCP;
        for (size_t i = 0; i < json_array_size(bindings) && !strstr(name, "/sctp"); i++)
            add_port(ports, json_array_get(bindings, i), protocol);
    }
}

[[nodiscard]]
static int read_id(json_t *container, char id[TARGET_ID_MAX])
{
    const char *reported = json_text(json_object_get(container, "Id"));
    if (strlen(reported) != TARGET_ID_MAX - 1 || !is_made_of(reported, DIGITS "abcdef"))
        return -ENOENT;
    memcpy(id, reported, TARGET_ID_MAX);
    return 0;
}

int target_find_id(json_t *containers, const char *name, char id[TARGET_ID_MAX])
{
    for (size_t i = 0; i < json_array_size(containers); i++)
        if (strcmp(name_of(json_array_get(containers, i)), name) == 0)
            return read_id(json_array_get(containers, i), id);
    return -ENOENT;
}

int target_read_state(json_t *response, const char *name, char id[TARGET_ID_MAX], pid_t *pid)
{
    json_t *container = inspected(response);
    double number = json_number_value(json_object_get(json_object_get(container, "State"), "Pid"));
    /* If no container is named "db", the runtime may return one whose ID begins with "db". */
    if (strcmp(without_slash(json_object_get(container, "Name")), name) != 0 ||
        read_id(container, id))
        return -ENOENT;
    *pid = number > 0 && number <= PID_MAX ? (pid_t)number : 0;
    return 0;
}

/* --- arguments --- */

struct lookup {
    struct runtimes runtimes;
    json_t *lists[RUNTIMES_MAX]; /* each runtime's containers, or NULL before the query */
    struct text summary;         /* each runtime's result, for the error message */
    int stop;
};

static json_t *list_of(struct lookup *lookup, size_t index)
{
    struct error error;
    const char *runtime = lookup->runtimes.names[index];
    json_t **list = &lookup->lists[index];
    if (*list)
        return *list;
    text_append(&lookup->summary, "%s%s", index ? "; " : "", runtime);
    if (runtime_query(runtime, NULL, lookup->stop, list, &error) == 0) {
        text_append(&lookup->summary, " lists %zu containers for user %u", json_array_size(*list),
                    geteuid());
    } else {
        text_append(&lookup->summary, ": %s", error.message);
        *list = json_null();
    }
    return *list;
}

[[nodiscard]]
static int resolve_name(struct targets *targets, struct lookup *lookup, const char *node,
                        const char *what, struct error *error)
{
    char path[TARGET_TEXT_MAX];
    size_t before = targets->count, idle = strlen(targets->idle);
    for (size_t i = 0; i < lookup->runtimes.count; i++) {
        int result = targets_choose(targets, lookup->runtimes.names[i], list_of(lookup, i), node,
                                    what, error);
        if (result || targets->count > before)
            return result;
    }
    snprintf(path, sizeof(path), NAMED_SPACES "%s", what);
    if (!strchr(what, '/') && access(path, F_OK) == 0)
        return add(targets, node[0] ? node : what, TARGET_PATH, path, "", error);
    if (targets->idle[idle])
        return error_set(error, -ENOENT, "it is not running: start it first");
    return error_set(
        error, -ENOENT,
        "no running container, compose service, compose project or namespace has this name (%s)%s",
        lookup->runtimes.count ? text_get(&lookup->summary)
                               : "severd found neither Docker's socket nor podman: start it with "
                                 "DOCKER_HOST=unix://PATH",
        geteuid() ? ""
                  : "; for a rootless container runtime, start severd as its user or give the PID");
}

[[nodiscard]]
static int resolve(struct targets *targets, struct lookup *lookup, const char *word,
                   struct error *error)
{
    char node[TARGET_TEXT_MAX], own[TARGET_TEXT_MAX];
    size_t prefix_length = strcspn(word, "=/");
    const char *what = word[prefix_length] == '=' ? word + prefix_length + 1 : word;
    if (!what[0] || word[0] == '=' || strlen(word) >= TARGET_TEXT_MAX ||
        !ruleset_text_is_printable(word, strlen(word)))
        return error_set(error, -EINVAL,
                         "expected a container, service, project, PID or path of at most %d bytes, "
                         "optionally preceded by NAME=",
                         TARGET_TEXT_MAX - 1);
    snprintf(node, sizeof(node), "%.*s", what == word ? 0 : (int)prefix_length, word);
    if (what[0] == '/')
        return add(targets, node[0] ? node : strrchr(what, '/') + 1, TARGET_PATH, what, "", error);
    if (!is_made_of(what, DIGITS) || strlen(what) > PID_DIGITS)
        return resolve_name(targets, lookup, node, what, error);
    snprintf(own, sizeof(own), "pid-%s", what);
    return add(targets, node[0] ? node : own, TARGET_PROCESS, what, "", error);
}

int targets_resolve(struct targets *targets, json_t *words, int stop, struct error *error)
{
    int result = 0;
    struct lookup lookup = {.runtimes = runtimes_find(), .stop = stop};
    for (size_t i = 0; i < json_array_size(words) && !result; i++) {
        const char *word = json_text(json_array_get(words, i));
        if ((result = resolve(targets, &lookup, word, error)))
            error_prefix_place(error, word);
    }
    for (size_t i = 0; i < lookup.runtimes.count; i++)
        json_decref(lookup.lists[i]);
    text_free(&lookup.summary);
    return result;
}
