/* Reads the values of --port and of the fault options. This file handles only a fault's target and
 * time. severctl's parser reads the other words, so that the two programs accept the same. */
#include "chaos/with/plan.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "chaos/experiment/nemesis.h"
#include "ctl/lib/fault_words.h"
#include "ctl/lib/table_file.h"
#include "proxy/base/clock_words.h"
#include "proxy/base/units.h"

enum { WORDS_MAX = 32, NAME_LENGTH_MAX = 32 };

/* ---- services -------------------------------------------------------------------------------- */

static const struct with_service *find_service(const struct with_plan *plan, const char *name)
{
    for (size_t i = 0; i < plan->service_count; i++)
        if (strcmp(plan->services[i].name, name) == 0)
            return &plan->services[i];
    return NULL;
}

/* A name becomes a host name, and part of the name of an environment variable. */
[[nodiscard]]
static int read_name(const char *name, struct with_service *service, struct error *error)
{
    size_t length = strlen(name);
    if (length > NAME_LENGTH_MAX || name[0] < 'a' || name[0] > 'z' || name[length - 1] == '-' ||
        name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-")])
        return error_set(error, -EINVAL,
                         "'%.64s' is not a valid name: write up to %d lowercase letters, digits "
                         "and hyphens, such as db or cache-2",
                         name, NAME_LENGTH_MAX);
    if (strcmp(name, WITH_APP) == 0 || strcmp(name, WITH_DNS) == 0 ||
        strcmp(name, "gateway") == 0 || strcmp(name, "localhost") == 0)
        return error_set(error, -EINVAL, "the name '%s' is reserved: choose another one", name);
    snprintf(service->name, sizeof(service->name), "%s", name);
    return 0;
}

[[nodiscard]]
static int read_upstream(const char *text, struct with_service *service, struct error *error)
{
    struct address address;
    const char *colon = strrchr(text, ':');
    int code = address_parse_named(text, &address, service->host, sizeof(service->host),
                                   &service->upstream_port, error);
    if (code < 0 || !colon || service->upstream_port == 0)
        return error_set(error, -EINVAL,
                         "'%.100s' is not a host and a port: write, for example, "
                         "5432:db.example:5432",
                         text);
    snprintf(service->host, sizeof(service->host), "%.*s", (int)(colon - text), text);
    return 0;
}

/* Removes the suffix /tcp or /udp, and returns whether it was the latter. */
static bool take_protocol(char *text)
{
    char *slash = strrchr(text, '/');
    bool is_udp = slash && strcmp(slash, "/udp") == 0;
    if (is_udp || (slash && strcmp(slash, "/tcp") == 0))
        *slash = '\0';
    return is_udp;
}

[[nodiscard]]
static int read_service(char *text, struct with_service *service, struct error *error)
{
    *service = (struct with_service){.host = "localhost", .is_udp = take_protocol(text)};
    if (text[0] >= 'a' && text[0] <= 'z' && !strpbrk(text, "=:"))
        return read_name(text, service, error);
    char *name = strchr(text, '=') ? strsep(&text, "=") : NULL;
    int64_t port = 0;
    int code = units_parse_integer(strsep(&text, ":"), 1, UINT16_MAX, "port", &port, error);
    service->port = service->upstream_port = (uint16_t)port;
    snprintf(service->name, sizeof(service->name), "%s-%u", service->is_udp ? "udp" : "port",
             service->port);
    if (code == 0 && name)
        code = read_name(name, service, error);
    return code == 0 && text ? read_upstream(text, service, error) : code;
}

/* Services on different machines can be told apart by their addresses. */
static bool conflict(const struct with_service *one, const struct with_service *other)
{
    return one->port && one->port == other->port && one->is_udp == other->is_udp &&
           (one->port != one->upstream_port || other->port != other->upstream_port ||
            strcasecmp(one->host, other->host) == 0);
}

int with_plan_add_service(struct with_plan *plan, const char *text, struct error *error)
{
    struct with_service service;
    if (plan->service_count == WITH_SERVICES_MAX)
        return error_set(error, -EINVAL, "there can be at most %d ports", WITH_SERVICES_MAX);
    char *copy = memory_copy_text(text);
    int code = read_service(copy, &service, error);
    free(copy);
    for (size_t i = 0; code == 0 && i < plan->service_count; i++)
        if (conflict(&service, &plan->services[i]))
            code = error_set(error, -EINVAL, "port %u was given twice", service.port);
    if (code == 0 && find_service(plan, service.name))
        code = error_set(error, -EINVAL,
                         "the name '%s' was given twice: give each service its own, as in "
                         "pay=443:pay.example:443",
                         service.name);
    if (code == 0)
        plan->services[plan->service_count++] = service;
    return code;
}

/* ---- faults ---------------------------------------------------------------------------------- */

/* Returns 1 if the word is a target, 0 if it is not, or -EINVAL for an invalid link. */
[[nodiscard]]
static int read_target(const struct with_plan *plan, const char *word, struct with_fault *fault,
                       struct error *error)
{
    char from[2 * RULESET_NAME_MAX];
    const char *arrow = strstr(word, "->"), *name = word;
    if (arrow) {
        bool both_ways = arrow > word && arrow[-1] == '<';
        snprintf(from, sizeof(from), "%.*s", (int)(arrow - word) - both_ways, word);
        bool leaves_app = strcmp(from, WITH_APP) == 0;
        name = leaves_app ? arrow + 2 : strcmp(arrow + 2, WITH_APP) == 0 ? from : "";
        fault->direction = both_ways    ? RULESET_BOTH
                           : leaves_app ? RULESET_UPSTREAM
                                        : RULESET_DOWNSTREAM;
    }
    bool is_target = find_service(plan, name) || strcmp(name, WITH_DNS) == 0;
    if (is_target)
        snprintf(fault->service, sizeof(fault->service), "%.*s", NAME_LENGTH_MAX, name);
    else if (arrow)
        return error_set(error, -EINVAL,
                         "'%.100s' is not a link between the command and a service: write, for "
                         "example, '" WITH_APP "->db'",
                         word);
    return is_target;
}

/* Reads FOR@AT, @AT or FOR. */
[[nodiscard]]
static int read_time(char *word, struct with_fault *fault, struct error *error)
{
    const char *length = strsep(&word, "@");
    int code = word ? units_parse_duration(word, &fault->at_ns, error) : 0;
    bool is_endless = word && !length[0];
    if (code == 0 && !is_endless)
        code = units_parse_duration(length, &fault->for_ns, error);
    if (code == 0 && !is_endless && fault->for_ns == 0)
        return error_set(error, -EINVAL, "a fault must last longer than 0s");
    if (code == 0 && (fault->at_ns > RULESET_SPAN_NS_MAX || fault->for_ns > RULESET_SPAN_NS_MAX))
        return error_set(error, -EINVAL, "a time can be at most 8760h");
    return code;
}

/* `words` has room for a link in front of the values. */
[[nodiscard]]
static int read_values(const struct with_plan *plan, const char *verb, char **words, size_t count,
                       struct with_fault *fault, struct error *error)
{
    struct arguments options = {0};
    enum ruleset_fault_type type;
    char link[RULESET_LINK_TEXT_MAX], place[FAULT_PLACE_MAX], usage[128], name[RULESET_NAME_MAX];
    const char *file = NULL;
    if (!fault_words_find(verb, &type))
        return error_set(error, -EINVAL, "there is no such fault");
    snprintf(link, sizeof(link), WITH_APP "<->%s",
             fault->service[0] ? fault->service : plan->services[0].name);
    snprintf(usage, sizeof(usage), "--%s [SERVICE,]VALUE,...[,FOR@AT] (see sever with --help)",
             verb);
    words[0] = link;
    size_t kept = 1;
    for (size_t i = 1; i <= count; i++) /* A delay's table=FILE stands for severctl's --table. */
        if (type == RULESET_LATENCY && !options.table && strncmp(words[i], "table=", 6) == 0)
            options.table = words[i] + 6;
        else
            words[kept++] = words[i];
    fault->body = json_pack("{s:s}", "type", ruleset_fault_type_name(type));
    int code = fault_words_read(type, (const char *const *)words, kept, &options, usage,
                                fault->body, place, &file, error);
    if (code < 0 || !file)
        return code;
    snprintf(name, sizeof(name), "table-%zu", plan->fault_count);
    json_object_set_new(fault->body, "table", json_string(name));
    fault->table = table_file_read(options.table ? TABLE_TEXT_DISTRIBUTION : TABLE_TEXT_TRACE, file,
                                   name, error);
    return fault->table ? 0 : -EINVAL;
}

static bool begins_before_end(const struct with_fault *one, const struct with_fault *other)
{
    return !other->for_ns || one->at_ns < other->at_ns + other->for_ns;
}

/* severctl writes the parts of a rule as KEY VALUE, so this splits each KEY=VALUE in place. */
[[nodiscard]]
static int read_clock(const struct with_plan *plan, char **words, size_t count,
                      struct with_fault *fault, struct error *error)
{
    const char *parts[2 * WORDS_MAX];
    struct experiment_programs *except = &fault->except;
    size_t part_count = 0;
    if (fault->service[0])
        return error_set(error, -EINVAL,
                         "only the command's clock can be shifted, because '%s' is already "
                         "running: remove the target, or start the server with sever wrap",
                         fault->service);
    for (size_t i = 0; i < count; i++) {
        char *value = words[i], *key = strsep(&value, "=");
        if (!value || strcmp(key, "except") != 0) {
            parts[part_count++] = key;
            if (value)
                parts[part_count++] = value;
        } else if (except->count == EXPERIMENT_PROGRAMS_MAX) {
            return error_set(error, -EINVAL, "at most %d programs can be exempted",
                             EXPERIMENT_PROGRAMS_MAX);
        } else {
            snprintf(except->names[except->count++], sizeof(except->names[0]), "%s", value);
        }
    }
    if (clock_rule_parse(parts, part_count, &fault->clock, error) < 0)
        return -EINVAL;
    if (clock_rule_same(&fault->clock, &(struct clock_rule){.slew_ppb = fault->clock.slew_ppb}))
        return error_set(error, -EINVAL,
                         "this does not change the clock: write, for example, +1h, "
                         "2038-01-19T03:14:00Z or drift=10x");
    for (const struct with_fault *other = plan->faults; other < fault; other++)
        if (other->is_clock && begins_before_end(fault, other) && begins_before_end(other, fault))
            return error_set(error, -EINVAL,
                             "it overlaps %.100s, but the command has only one clock: combine "
                             "them, or give them separate times",
                             other->text);
    fault->is_clock = true;
    return 0;
}

[[nodiscard]]
static int read_fault(const struct with_plan *plan, const char *verb, char *text,
                      struct with_fault *fault, struct error *error)
{
    char *words[1 + WORDS_MAX];
    bool is_cut = strcmp(verb, "cut") == 0;
    size_t count = 0;
    int code = 0;
    if (!text[0])
        return error_set(error, -EINVAL,
                         "the value is empty: write @0s for a fault without values");
    for (bool is_first = true; text && code >= 0; is_first = false) {
        char *word = strsep(&text, ",");
        if (is_first && (code = read_target(plan, word, fault, error)) != 0)
            continue;
        if (!text && (is_cut || (strchr(word, '@') && !strchr(word, '='))))
            code = read_time(word, fault, error);
        else if (is_cut)
            code = error_set(error, -EINVAL,
                             "'%.64s' is not a service: write --cut [SERVICE,]FOR@AT", word);
        else if (count == WORDS_MAX)
            code = error_set(error, -EINVAL, "a fault can have at most %d values", WORDS_MAX);
        else
            words[++count] = word;
    }
    if (code < 0)
        return code;
    if (strcmp(verb, "clock") == 0)
        return read_clock(plan, words + 1, count, fault, error);
    if (!fault->service[0] && strcmp(verb, WITH_DNS) == 0)
        snprintf(fault->service, sizeof(fault->service), WITH_DNS);
    if (!fault->service[0] && plan->service_count == 0)
        return error_set(error, -EINVAL, "name at least one service, as in --port 6379");
    return is_cut ? 0 : read_values(plan, verb, words, count, fault, error);
}

int with_plan_add_fault(struct with_plan *plan, const char *verb, const char *text,
                        struct error *error)
{
    struct text option = {0};
    if (strcmp(verb, "clock") == 0 && strcmp(text, "manual") == 0) {
        plan->has_clock = true;
        return 0;
    }
    if (plan->fault_count == WITH_FAULTS_MAX)
        return error_set(error, -EINVAL, "there can be at most %d faults", WITH_FAULTS_MAX);
    text_append(&option, "--%s %s", verb, text);
    struct with_fault *fault = &plan->faults[plan->fault_count++];
    *fault = (struct with_fault){.text = option.data, .direction = RULESET_BOTH};
    char *copy = memory_copy_text(text);
    int code = read_fault(plan, verb, copy, fault, error);
    free(copy);
    plan->has_clock |= fault->is_clock;
    plan->has_dns |= strcmp(fault->service, WITH_DNS) == 0;
    if (code < 0)
        snprintf(error->place, sizeof(error->place), "%s", fault->text);
    return code;
}

int with_plan_set_nemesis(struct with_plan *plan, const char *text, struct error *error)
{
    unsigned all = experiment_nemesis_network_kinds();
    plan->is_random = true;
    plan->random_kinds = strcmp(text, "all") == 0 ? all
                         : strcmp(text, "random") == 0
                             ? experiment_nemesis_kinds_needing(NEMESIS_NEEDS_LINKS)
                             : 0;
    plan->needs_every_kind = plan->random_kinds == 0;
    for (bool has_more = plan->needs_every_kind; has_more;) {
        size_t length = strcspn(text, ",");
        unsigned kind = 1U << experiment_nemesis_find_kind(text, length);
        if (!(all & kind))
            return error_set(error, -EINVAL,
                             "'%.*s' is not a kind of network fault: write all, random, or some of "
                             "partition,delay,loss,reset,lost-reply,silence",
                             length < NAME_LENGTH_MAX ? (int)length : NAME_LENGTH_MAX, text);
        plan->random_kinds |= kind;
        has_more = text[length] != '\0';
        text += length + 1;
    }
    return 0;
}

void with_plan_free(struct with_plan *plan)
{
    for (size_t i = 0; i < plan->fault_count; i++) {
        free(plan->faults[i].text);
        json_decref(plan->faults[i].body);
        json_decref(plan->faults[i].table);
    }
    plan->fault_count = 0;
}
