/* Questions about one step of the timeline, and how a step is written as YAML. */
#ifndef SEVER_CHAOS_EXPERIMENT_STEP_H
#define SEVER_CHAOS_EXPERIMENT_STEP_H

#include "chaos/experiment/experiment.h"
#include "proxy/base/text.h"

/* Returns the action's key in the timeline. All link faults have the key "fault". */
const char *step_action_name(enum experiment_action action);
/* Returns true for split, isolate and cut. */
bool step_is_partition(enum experiment_action action);
/* Returns true for add, remove, transfer and snapshot. */
bool step_sends_request(enum experiment_action action);
/* Returns true for heal, clear, resume, restart, and a step that restores a clock or a disk. */
bool step_ends_fault(const struct experiment_step *step);
/* Returns true if the step begins a fault that a later step can end. */
bool step_lasts(const struct experiment_step *step);
/* Returns true if words such as `leader` mean the nodes that they meant in an earlier step. */
bool step_recalls_nodes(const struct experiment_step *step);
/* Returns true for the actions that set a node's clock or disk. A later step with the same action
 * replaces such a fault, and `clear: all` ends it. */
bool step_is_setting(enum experiment_action action);
/* Returns true for partitions, link faults, heal and clear. */
bool step_changes_network(enum experiment_action action);
/* Returns the action that ends a fault with this action. */
enum experiment_action step_end_action(enum experiment_action action);
/* Returns true if `end`, which is a heal or a clear, ends the fault that `step` begins. */
bool step_is_ended_by(const struct experiment_step *step, const struct experiment_step *end);
/* Returns the kind that a word such as "leader" stands for, or else EXPERIMENT_NODE_NAMED. */
enum experiment_selector_kind step_selector_kind(const char *word);
/* Returns the node's name, or a word such as "leader". It returns "" for +K. */
const char *step_selector_word(const struct experiment_selector *selector);
/* Returns "halves", "bridge" or "ring". */
const char *step_shape_name(enum experiment_shape shape);
/* Returns true if one of the step's groups has a member of this kind. */
bool step_uses(const struct experiment_step *step, enum experiment_selector_kind kind);

/* Returns true if the template contains this variable, such as "{name}", outside of any escape. */
bool step_mentions(const char *template, const char *variable);
/* Returns true if the step's command has {leader} or {address.leader}. */
bool step_mentions_leader(const struct experiment_step *step);
/* Returns a copy of the template in which {leader} is replaced with the name `leader`, and
 * {address.leader} with that node's variable. The caller frees it. */
char *step_name_leader(const char *template, const char *leader);

/* Appends the step as a YAML map on one line, such as {at: 2s, kill: "n1,n2"}. Reading that line in
 * the same place of the same experiment gives the same step. */
void step_format(const struct experiment_step *step, struct text *out);
/* Appends only the action and its value, such as kill: "n1,n2". */
void step_format_action(const struct experiment_step *step, struct text *out);
/* Appends a string in double quotes, and escapes whatever YAML would fold or refuse. */
void step_append_quoted(struct text *out, const char *string);
/* Returns true if the two steps do the same at the same time, however they were written. */
bool step_equal(const struct experiment_step *a, const struct experiment_step *b);

#endif
