/* The parts of the translation share this state. They go on after a refusal, and all are
 * reported. jansson treats a missing value as empty, so they need no checks for optional keys. */
#ifndef SEVER_CHAOS_COMPOSE_TRANSLATE_INTERNAL_H
#define SEVER_CHAOS_COMPOSE_TRANSLATE_INTERNAL_H

#include <stdbool.h>

#include "chaos/compose/translate/translate.h"
#include "chaos/experiment/health.h"

struct translation {
    const struct compose_input *input;
    char *model_text;
    json_t *model; /* This copy lacks the services that are left out, and what only they use. */
    json_t *services;
    json_t *refusals; /* Each is a {place, reason, advice, services}. */
    json_t *external; /* Its keys name the external volumes. */
    json_t *cluster, *guessed, *stores, *published; /* These become parts of the stack. */
    json_t *ignored;                                /* Its keys are listed in the warning. */
    json_t *unmasked;   /* Its keys name the secrets that are too long to mask. */
    struct text passed; /* This has every text that reaches a program, one on each line. */
    struct startup_limit startup;
    struct error error;
};

struct service {
    struct translation *all;
    const char *name;
    json_t *keys;
};

/* ---- refusals.c ------------------------------------------------------------------------------ */

/* `advice` says how to change the file. `kind` and `name` are the first two parts of the place, as
 * in "volumes" and "data". They may be NULL. */
void compose_refuse_at(struct translation *all, const char *kind, const char *name,
                       const char *place, const char *reason, const char *advice);
/* Refuses a key of the service. The format is that of the reason. */
void compose_refuse(const struct service *service, const char *key, const char *advice,
                    const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Appends the lines and sets the error, as compose_translate describes. */
[[nodiscard]]
int compose_report_refusals(struct translation *all, struct text *lines, struct error *error);

/* ---- selection.c ----------------------------------------------------------------------------- */

/* Sets `model` and `services`. */
void compose_select_services(struct translation *all);
/* Returns the list of the services that use an entry of a top-level section, or are that entry. */
json_t *compose_find_users(const struct translation *all, const char *kind, const char *name);
bool compose_is_store(const json_t *keys);
/* Returns what compose_find_side_services does, once all services are translated. */
json_t *compose_choose_side_services(struct translation *all);

/* ---- values.c -------------------------------------------------------------------------------- */

void compose_ignore(struct translation *all, const char *key);
/* Returns whether `word` is among the words of the list, which are separated by spaces. */
bool compose_is_among(const char *word, const char *list);
/* Returns a new string without Compose's escapes, or NULL if the value is not a string. */
json_t *compose_unescape(const json_t *value);
/* These also note that the text reaches a program. In a template, braces are escaped. The last two
 * return NULL unless the value is a list or a map. */
json_t *compose_pass_text(struct translation *all, const json_t *value, bool is_template);
json_t *compose_pass_command(struct translation *all, const json_t *list);
json_t *compose_pass_map(struct translation *all, json_t *map, bool is_template);
/* Takes the value, and sets the key unless the value is NULL or empty. */
void compose_set(json_t *map, const char *key, json_t *value);
/* Takes the value, and appends it unless it is NULL or the list already has it. */
void compose_add_unique(json_t *list, json_t *value);

/* ---- the parts ------------------------------------------------------------------------------- */

void compose_check_keys(struct translation *all);
/* Returns how the service's image is built, or NULL. */
const json_t *compose_find_build(const struct service *service);
json_t *compose_make_image(const struct service *service);
/* Returns the map of the service's extra_hosts, which resolve even while their owner is down. */
json_t *compose_make_hosts(const struct service *service);
/* Returns the list of the service's node names. */
json_t *compose_name_nodes(const char *name, const json_t *keys);
/* Adds the names, address and ports of one replica to its node. The first replica is 0. */
void compose_connect(const struct service *service, size_t replica, const char *name, json_t *node);
/* Completes the subnet, once all nodes are connected. */
void compose_choose_families(struct translation *all);
/* Returns the value of a variable of the environment or of .env as a new string, or NULL. */
json_t *compose_find_variable(const struct compose_input *input, const char *name);
/* Returns a map whose keys must be masked, once all services are translated. */
json_t *compose_find_secrets(struct translation *all);

#endif
