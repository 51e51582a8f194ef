/* The files of the experiment reader share these functions for typed values and error reports.
 *
 * A reader_* function that can fail returns 0, or -EINVAL after filling the reader's error. The
 * place is the value's "file:line:column", and the message says what to write instead. */
#ifndef SEVER_CHAOS_EXPERIMENT_READER_H
#define SEVER_CHAOS_EXPERIMENT_READER_H

#include "chaos/experiment/document.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/text.h"

struct reader {
    const char *file;
    struct error *error;
    struct experiment *experiment;
    const struct experiment_adoption *adoption; /* NULL unless nodes have been adopted */
    const struct document_node *workload;       /* the section of that name, or NULL */
};

int reader_refuse(const struct reader *reader, const struct document_node *node, const char *format,
                  ...) __attribute__((format(printf, 3, 4)));
/* Reports another parser's error, such as an invalid unit, at the position of `node`. */
[[nodiscard]]
int reader_refuse_as(const struct reader *reader, const struct document_node *node,
                     const struct error *cause);

/* Returns the word closest to `text`, or NULL if none is close enough to suggest a typo. */
const char *reader_nearest(const char *text, const char *const *words, size_t count);

/* Checks that a map has only `known` keys, including the first `required` of them. `what` names the
 * map in messages, as in "the cluster". */
[[nodiscard]]
int reader_check_map(const struct reader *reader, const struct document_node *node,
                     const char *what, const char *const *known, size_t count, size_t required);
[[nodiscard]]
int reader_check_list(const struct reader *reader, const struct document_node *node,
                      const char *what, size_t minimum, size_t maximum);
/* Reads a non-empty, single-line string of at most `maximum` bytes. The document owns the
 * result. */
[[nodiscard]]
int reader_line(const struct reader *reader, const struct document_node *node, const char *what,
                size_t maximum, const char **text);
[[nodiscard]]
int reader_duration(const struct reader *reader, const struct document_node *node, const char *what,
                    uint64_t minimum_ns, uint64_t maximum_ns, uint64_t *duration_ns);
[[nodiscard]]
int reader_integer(const struct reader *reader, const struct document_node *node, const char *what,
                   int64_t minimum, int64_t maximum, int64_t *value);
/* Sets *index to the value's position in words[]. `what` names the value in error messages. */
[[nodiscard]]
int reader_one_of(const struct reader *reader, const struct document_node *node, const char *what,
                  const char *const *words, size_t count, unsigned *index);
/* Reads true or false. A node that is NULL gives false. */
[[nodiscard]]
int reader_flag(const struct reader *reader, const struct document_node *node, const char *what,
                bool *flag);
/* Appends "a, b or c"; returns the text. */
const char *reader_append_choice(struct text *out, const char *const *words, size_t count);

bool reader_adopts(const struct reader *reader);
/* Returns true before adoption, when any node name and any number of nodes are accepted. */
bool reader_awaits_nodes(const struct reader *reader);
/* Returns true for host, peers and world in an adopted cluster. */
bool reader_is_outside(const struct reader *reader, const char *name);
/* Returns whether the word is reserved and therefore cannot name a node. */
bool reader_is_reserved(const char *name);
/* Checks that the name is valid for a new node. */
[[nodiscard]]
int reader_check_node_name(const struct reader *reader, const struct document_node *node,
                           const char *name);
bool reader_is_node(const struct reader *reader, const char *name);
/* Works like ruleset_group_name_length, but returns 0 unless the cluster is on Kubernetes. */
size_t reader_group_length(const struct reader *reader, const char *text);
bool reader_is_group(const struct reader *reader, const char *name);
/* Reads the key `groups` of a cluster on Kubernetes. */
[[nodiscard]]
int experiment_read_groups(const struct reader *reader, const struct document_node *map);
/* Records a group. Unless `nodes` is NULL, the group must have nodes, which are added to it. */
[[nodiscard]]
int reader_add_group(const struct reader *reader, const struct document_node *node,
                     const char *name, node_set *nodes);
/* Reads the name of one node of the cluster into `out`, which has RULESET_NAME_MAX bytes. */
[[nodiscard]]
int reader_node_name(const struct reader *reader, const struct document_node *node, const char *key,
                     char *out);
/* Reads a node's name, and adds that node to a set. */
[[nodiscard]]
int reader_add_node(const struct reader *reader, const struct document_node *node, const char *key,
                    node_set *nodes);
/* Formats the node names as "n1, n2, n3", truncated to fit, and returns `buffer`. */
enum { READER_LIST_MAX = 160 };
const char *reader_node_list(const struct reader *reader, char *buffer);

/* Each of these functions reads one section into reader->experiment, which the caller frees. */
[[nodiscard]]
int experiment_read_cluster(const struct reader *reader, const struct document_node *node);
/* The first function reads `adopt`, and the nodes if they are known. The second checks, after the
 * workload is read, that the client will not touch the cluster's existing data. */
[[nodiscard]]
int experiment_read_adopt(const struct reader *reader, const struct document_node *cluster);
[[nodiscard]]
int experiment_check_own_keys(const struct reader *reader, const struct document_node *cluster);
/* Reads `command`, `init`, `files`, `also` and `overrides`, after the nodes and ports. */
enum { READER_ARGUMENT_MAX = 4096 };
[[nodiscard]]
int experiment_read_launches(const struct reader *reader, const struct document_node *cluster);
/* Returns the key of the override with this name, or NULL. */
const struct document_node *experiment_find_override(const struct document_node *cluster,
                                                     const char *name, const char *key);
/* Returns the name of the override that describes a node or a job. */
const char *experiment_override_name(const struct reader *reader, size_t index);
/* Moves the jobs behind the nodes. This must directly follow the reading of `nodes`. */
[[nodiscard]]
int experiment_read_jobs(const struct reader *reader, const struct document_node *cluster);
/* Finds the index of the node or job that `name` refers to. */
[[nodiscard]]
int experiment_read_launch_name(const struct reader *reader, const struct document_node *name,
                                size_t *index);
/* Reads `ports` of the cluster and of its overrides, before any template. */
[[nodiscard]]
int experiment_read_localhost(const struct reader *reader, const struct document_node *map);
[[nodiscard]]
int experiment_read_ports(const struct reader *reader, const struct document_node *cluster);
/* Reads the environments and the other struct experiment_settings, after `ready`. */
[[nodiscard]]
int experiment_read_settings(const struct reader *reader, const struct document_node *cluster);
void experiment_free_settings(struct experiment_settings *settings);
/* Reads `after`, `first` and `start`, after the rest of the cluster. */
[[nodiscard]]
int experiment_read_order(const struct reader *reader, const struct document_node *cluster);
/* Returns whether the cluster has health checks, images, or nodes with ports of their own. Such a
 * stack of services needs no system, no common port and no workload. */
bool experiment_is_stack(const struct document_node *cluster);
/* Makes a probe of the nodes' health checks, if there are any. */
void experiment_set_health_probe(struct experiment *experiment);
/* Reads the `client` section, after the rest of the cluster. Once the workload is read,
 * experiment_check_client checks that the client supports it. */
[[nodiscard]]
int experiment_read_client(const struct reader *reader, const struct document_node *cluster);
[[nodiscard]]
int experiment_check_regex(const struct reader *reader, const struct document_node *node,
                           const char *text);
[[nodiscard]]
int experiment_check_client(const struct reader *reader, const struct document_node *workload);
void experiment_free_client(struct experiment_client *client);
/* Reads a shell command, or an HTTP request whose map the caller has checked for unknown keys. */
[[nodiscard]]
int experiment_read_request(const struct reader *reader, const struct document_node *node,
                            struct experiment_request *request);
/* Reads the optional key `on_node` of a client or a probe. */
[[nodiscard]]
int experiment_read_on_node(const struct reader *reader, const struct document_node *map,
                            struct experiment_client *client);
/* Returns whether the workload, which may be NULL, is a command or a service. */
bool experiment_runs_command(const struct document_node *workload);
/* Returns whether the file's load is only a command or probes. */
bool experiment_lacks_clients(const struct document_node *root);
[[nodiscard]]
int experiment_read_workload(const struct reader *reader, const struct document_node *node);
/* Reads the workload of a file that lacks clients. The file need not have the section. */
[[nodiscard]]
int experiment_read_other_load(const struct reader *reader, const struct document_node *root);
[[nodiscard]]
int experiment_read_virtual(const struct reader *reader, const struct document_node *map);
/* Reads the key `steps` of `virtual`, after the rest of the file. */
[[nodiscard]]
int experiment_read_recording(const struct reader *reader, const struct document_node *map);
[[nodiscard]]
int experiment_read_probes(const struct reader *reader, const struct document_node *node);

[[nodiscard]]
int experiment_read_retry(const struct reader *reader, const struct document_node *node,
                          struct experiment_retry *retry);
[[nodiscard]]
int experiment_read_timeline(const struct reader *reader, const struct document_node *node);
/* Checks a regular expression for the lines of a log. */
[[nodiscard]]
int experiment_check_log_pattern(const struct reader *reader, const struct document_node *node,
                                 const char *pattern);
/* Reads the regular expression of a trigger. */
[[nodiscard]]
int experiment_read_trigger_pattern(const struct reader *reader, const struct document_node *node,
                                    char pattern[EXPERIMENT_LOG_PATTERN_MAX]);
[[nodiscard]]
int experiment_read_expectations(const struct reader *reader, const struct document_node *node);
/* Checks a template against the variables of a node's command. `peers` allows {peers}. */
[[nodiscard]]
int experiment_check_template(const struct reader *reader, const struct document_node *node,
                              const char *template, bool peers);
/* Checks a client's template. `more` is a NULL-terminated list of extra variables, or NULL. */
[[nodiscard]]
int experiment_check_template_with(const struct reader *reader, const struct document_node *node,
                                   const char *template, const char *const *more);
/* Returns whether the template uses this variable. Set `script` if a shell runs the result. */
bool experiment_template_uses(const struct reader *reader, const char *template, bool script,
                              const char *const *more, const char *name);

/* Reads a command, given as a list or as one string. `check` checks each argument's variables. */
typedef int reader_check_fn(const struct reader *reader, const struct document_node *argument);
[[nodiscard]]
int experiment_read_command(const struct reader *reader, const struct document_node *node,
                            const char *what, reader_check_fn *check,
                            struct experiment_words *words);
/* Checks the variables in an argument of a node's command. */
[[nodiscard]]
int experiment_check_argument(const struct reader *reader, const struct document_node *argument);
/* Reads the cluster's key `membership`, after the nodes' commands and the system. */
[[nodiscard]]
int experiment_read_membership(const struct reader *reader, const struct document_node *map);
/* Reads the cluster's key `disk`. */
[[nodiscard]]
int experiment_read_disk_options(const struct reader *reader, const struct document_node *map);
/* Notes that the nodes need disks that can fail, or refuses `node` if they can't have any. */
[[nodiscard]]
int experiment_require_disks(const struct reader *reader, const struct document_node *node);

#endif
