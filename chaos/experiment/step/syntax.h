/* The families of steps share these functions for reading and writing their values. */
#ifndef SEVER_CHAOS_EXPERIMENT_STEP_SYNTAX_H
#define SEVER_CHAOS_EXPERIMENT_STEP_SYNTAX_H

#include "chaos/experiment/reader.h"
#include "proxy/fault/ruleset_parameters.h"

/* Reads one list of nodes, as a string or a YAML list. */
step_read_fn selector_read_nodes;
/* Reads "GROUP / GROUP", "GROUP->GROUP", "GROUP<->GROUP" or a shape, as the operand allows. */
step_read_fn selector_read_groups;
/* Reads "GROUP->GROUP" or "GROUP<->GROUP". */
step_read_fn selector_read_link;
/* Reads the nodes from a map with the given keys, or from the value itself if it is not a map. */
[[nodiscard]]
int selector_read_map(const struct reader *reader, const struct document_node *value,
                      const char *const *keys, size_t count, struct experiment_step *step);
/* Reads the optional key `within`. */
[[nodiscard]]
int timeline_read_within(const struct reader *reader, const struct document_node *value,
                         uint64_t default_ns, struct experiment_step *step);

/* Refuses `value` if the clocks of the nodes cannot be shifted. */
[[nodiscard]]
int step_require_clocks(const struct reader *reader, const struct document_node *value);

/* Reads the optional keys `during`, `class`, `skip` and `within`. */
step_read_fn step_read_aim;
/* Appends the nodes of a kill or a power loss, in a map if it has other keys. */
step_format_fn step_format_crash;

/* Reads `when` from the map of a step whose action has been read, and checks `writer`. */
step_read_fn trigger_read;
/* Appends "when: ..., " if the step has a trigger. */
step_format_fn trigger_format;

/* Appends the step's groups or shape as one string. */
step_format_fn step_format_groups;
/* Appends the name of what the step ends, or "all". */
step_format_fn step_format_name;
/* Appends a map of the nodes, `command`, `within` and `wipe`, or the nodes alone if that is all. */
step_format_fn step_format_options;
void step_format_number(struct text *out, enum ruleset_parameter_kind kind, uint64_t value);

/* Reads the name of a `run` step. */
step_read_fn step_read_command_name;
/* Checks an argument of a command on a node, which may also use {leader} and {address.leader}. */
[[nodiscard]]
int step_check_node_argument(const struct reader *reader, const struct document_node *argument);

#endif
