#include "chaos/draft/map.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/experiment/type.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define NAME_CHARACTERS LETTERS "0123456789_-"

enum { STEM_MAX = 256, GROUP_STEM_MAX = 24, NAMES_MIN = 3 };

/* These words tell replicas apart, and not programs. */
static const char *const replica_words[] = {
    "primary",   "secondary", "master", "slave", "leader", "follower",  "replica",  "standby",
    "backup",    "seed",      "node",   "peer",  "member", "bootstrap", "instance", "shard",
    "localhost", "true",      "false",  "join",  "init",   NULL};
/* An option or a variable whose name ends in one of these states a purpose. */
static const char *const purpose_words[] = {"role",      "mode",   "type", "service",
                                            "component", "target", NULL};

struct traits { /* Each text is a stem. */
    char image[STEM_MAX], program[STEM_MAX], purpose[STEM_MAX], name[STEM_MAX];
    const char *purpose_word; /* as it is written, or NULL */
};

struct drawing {
    const struct map_input *input;
    struct node_facts *nodes;
    struct traits *traits;
    node_set left; /* These have no group yet. */
};

/* ---- words ----------------------------------------------------------------------------------- */

static bool is_listed(const char *const *words, const char *word, size_t length)
{
    for (; *words; words++)
        if (strlen(*words) == length && strncasecmp(*words, word, length) == 0)
            return true;
    return false;
}

/* Keeps the parts of a text that replicas have in common, so that "db2" and "db_a" become "db".
 * `ignored` may be NULL. */
static void find_stem(const char *text, size_t length, const char *const *ignored,
                      char stem[STEM_MAX])
{
    size_t used = 0;
    *stem = '\0';
    for (size_t at = 0, size; at < length && used < STEM_MAX; at += size ?: 1) {
        size = strspn(text + at, LETTERS);
        if (size > 1 && !(ignored && is_listed(ignored, text + at, size)))
            used += (size_t)snprintf(stem + used, STEM_MAX - used, "%s%.*s", used ? "-" : "",
                                     (int)size, text + at);
    }
}

static bool is_assignment(const char *word)
{
    return isalpha((unsigned char)*word) && word[strspn(word, LETTERS "0123456789_")] == '=';
}

char **map_split_command(const char *line)
{
    static const char *const prefixes[] = {"exec", "env", "sh", "bash", "-c", "-ec", NULL};
    static const char blanks[] = " \t\n\"'\\";
    char **words = NULL;
    bool has_ended = false;
    for (size_t length; *(line += strspn(line, blanks)); line += length) {
        length = strcspn(line, blanks);
        if (has_ended) {
            placeholders_free_words(words);
            words = NULL;
        }
        has_ended = line[length - 1] == ';' || strncmp(line, "&&", 2) == 0;
        if (words || !(is_assignment(line) || is_listed(prefixes, line, length)))
            placeholders_add_word(&words, memory_must(strndup(line, length)));
    }
    return words;
}

/* ---- the traits of a node -------------------------------------------------------------------- */

static bool states_purpose(const char *name, size_t length)
{
    size_t start = length;
    while (start > 0 && isalpha((unsigned char)name[start - 1]))
        start--;
    return is_listed(purpose_words, name + start, length - start);
}

/* This is a subcommand such as "worker", or an application such as "shop.wsgi:app". */
static bool may_be_purpose(const char *word)
{
    const char *colon = strchr(word, ':');
    if (!isalpha((unsigned char)*word))
        return false;
    if (colon && isalpha((unsigned char)colon[1]))
        return !word[strspn(word, NAME_CHARACTERS ".:()")];
    return !word[strspn(word, NAME_CHARACTERS)];
}

static const char *find_setting(const struct map_node *node)
{
    for (size_t i = node->program; node->words && node->words[i]; i++) {
        const char *word = node->words[i];
        size_t length = strcspn(word, "=");
        if (*word == '-' && states_purpose(word, length))
            return word[length] ? word + length + 1 : node->words[i + 1];
    }
    for (size_t i = 0; i < node->variable_count; i++)
        if (states_purpose(node->variables[i].key, strlen(node->variables[i].key)))
            return node->variables[i].value;
    return NULL;
}

/* A word after an option may be its value. In `npm run web`, the last word counts. */
static const char *find_subcommand(const struct map_node *node)
{
    static const char *const verbs[] = {"run", "exec", NULL};
    for (size_t i = node->program + 1; node->words && node->words[i]; i++) {
        const char *word = node->words[i], *previous = node->words[i - 1];
        bool may_be_value = *previous == '-' && !strchr(previous, '=');
        if (!may_be_value && may_be_purpose(word) && !is_listed(verbs, word, strlen(word)))
            return word;
    }
    return NULL;
}

/* The tag of an image may differ between replicas. */
static size_t measure_repository(const char *image)
{
    const char *last = strrchr(image, '/') ?: image;
    return (size_t)(last - image) + strcspn(last, ":@");
}

static void find_traits(const struct map_node *node, struct traits *traits)
{
    const char *program = node->words ? node->words[node->program] : "";
    const char *setting = find_setting(node), *subcommand = find_subcommand(node);
    struct text purpose = {0};
    text_append(&purpose, "%s %s", subcommand ?: "", setting ?: "");
    traits->purpose_word = setting ?: subcommand;
    if (node->image)
        find_stem(node->image, measure_repository(node->image), replica_words, traits->image);
    find_stem(program, strlen(program), NULL, traits->program);
    find_stem(purpose.data, purpose.length, replica_words, traits->purpose);
    find_stem(node->name, strlen(node->name), replica_words, traits->name);
    text_free(&purpose);
}

/* Returns those of the nodes that share a trait, which is given by its offset, with the first. */
static node_set select_alike(const struct drawing *self, node_set nodes, size_t offset)
{
    const char *first = (const char *)&self->traits[node_set_first(nodes)] + offset;
    for (size_t i = 0; i < self->input->node_count; i++)
        if (strcmp((const char *)&self->traits[i] + offset, first) != 0)
            node_set_put(&nodes, i, false);
    return nodes;
}

static bool do_all_differ(const struct drawing *self, node_set nodes, size_t offset)
{
    for (; nodes; nodes &= nodes - 1)
        if (node_set_count(select_alike(self, nodes, offset)) > 1)
            return false;
    return true;
}

/* ---- the names of groups --------------------------------------------------------------------- */

/* Options take the name of a node or of a group, so only a member may share its group's name. */
static bool is_taken(const struct drawing *self, node_set members, const char *name)
{
    for (size_t i = 0; i < self->input->node_count; i++)
        if (strcmp(self->nodes[i].group, name) == 0 ||
            (!node_set_has(members, i) && strcmp(self->input->nodes[i].name, name) == 0))
            return true;
    return false;
}

static void set_group(struct drawing *self, node_set nodes, const char *name)
{
    for (node_set rest = nodes; rest; rest &= rest - 1)
        snprintf(self->nodes[node_set_first(rest)].group, RULESET_NAME_MAX, "%s", name);
    self->left &= ~nodes;
}

/* The group gets the beginning of the word, and a number if that is in use. */
static void add_group(struct drawing *self, node_set nodes, const char *word)
{
    char name[RULESET_NAME_MAX];
    size_t length = strspn(word, NAME_CHARACTERS);
    int width = length < GROUP_STEM_MAX ? (int)length : GROUP_STEM_MAX;
    if (!length)
        width = (int)strlen(word = "nodes");
    snprintf(name, sizeof(name), "%.*s", width, word);
    for (unsigned number = 2; is_taken(self, nodes, name); number++)
        snprintf(name, sizeof(name), "%.*s-%u", width, word, number);
    set_group(self, nodes & self->left, name);
}

static const char *skip_directories(const char *path)
{
    return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

/* The user's own names come first. `is_split` says that the program has other purposes too. */
static const char *choose_name(const struct drawing *self, node_set nodes, bool is_split)
{
    const struct map_node *node = &self->input->nodes[node_set_first(nodes)];
    const struct traits *traits = &self->traits[node_set_first(nodes)];
    bool is_numbered = *node->name == 'n' && isdigit((unsigned char)node->name[1]);
    if (node_set_count(nodes) == 1 && !is_numbered)
        return node->name;
    if (*traits->name && select_alike(self, nodes, offsetof(struct traits, name)) == nodes &&
        node_set_count(nodes) > 1)
        return traits->name;
    if (is_split && traits->purpose_word)
        return traits->purpose_word;
    return skip_directories(node->image ?: node->words ? node->words[node->program] : "");
}

/* ---- the rules ------------------------------------------------------------------------------- */

static size_t find_node(const struct drawing *self, const char *name, size_t length)
{
    size_t i = 0;
    while (i < self->input->node_count && (strlen(self->input->nodes[i].name) != length ||
                                           strncmp(self->input->nodes[i].name, name, length) != 0))
        i++;
    return i;
}

[[nodiscard]]
static int refuse_node(const struct drawing *self, const char *name, size_t length,
                       struct error *error)
{
    struct text names = {0};
    for (size_t i = 0; i < self->input->node_count; i++)
        if (!node_set_has(self->input->jobs, i))
            text_append(&names, "%s%s", names.length ? ", " : "", self->input->nodes[i].name);
    error_set_at(error, -EINVAL, "--group", "no node is called '%.*s': choose among %s",
                 (int)length, name, text_get(&names));
    text_free(&names);
    return -EINVAL;
}

[[nodiscard]]
static int add_stated_group(struct drawing *self, const char *option, struct error *error)
{
    char name[RULESET_NAME_MAX];
    size_t length = strspn(option, NAME_CHARACTERS);
    if (!length || length >= sizeof(name) || option[length] != '=')
        return error_set_at(error, -EINVAL, "--group",
                            "'%s' is not a name and its nodes, such as web=n1,n2", option);
    snprintf(name, sizeof(name), "%.*s", (int)length, option);
    for (const char *at = option + length; *at++; at += length) {
        length = strcspn(at, ",");
        size_t node = find_node(self, at, length);
        if (node == self->input->node_count || node_set_has(self->input->jobs, node))
            return refuse_node(self, at, length, error);
        if (!node_set_has(self->left, node))
            return error_set_at(error, -EINVAL, "--group",
                                "%.*s is in the group %s already: name each node only once",
                                (int)length, at, self->nodes[node].group);
        set_group(self, node_set_of(node), name);
    }
    return 0;
}

static void add_store(struct drawing *self, const struct recognized_store *store)
{
    bool has_sentinels = system_type_of(draft_find_driver(store->system))->has_sentinels;
    add_group(self, store->nodes, skip_directories(store->system));
    add_group(self, store->witnesses, has_sentinels ? "sentinel" : "witness");
    add_group(self, store->non_voters & ~store->nodes, "learner");
}

static bool mentions(const struct map_node *node, const char *word)
{
    for (size_t i = node->program + 1; word && node->words && node->words[i]; i++)
        if (strstr(node->words[i], word))
            return true;
    return false;
}

static bool knows(const struct drawing *self, size_t node, size_t other)
{
    const struct map_node *own = &self->input->nodes[node];
    return node_set_has(own->calls, other) || mentions(own, self->traits[other].purpose_word);
}

/* Peers with names such as alpha, beta and gamma all know each other, and services rarely do. */
static bool are_named_peers(const struct drawing *self, node_set nodes)
{
    if (node_set_count(nodes) < NAMES_MIN ||
        !do_all_differ(self, nodes, offsetof(struct traits, purpose)))
        return false;
    for (; nodes; nodes &= nodes - 1)
        for (node_set others = nodes & (nodes - 1); others; others &= others - 1)
            if (!knows(self, node_set_first(nodes), node_set_first(others)) &&
                !knows(self, node_set_first(others), node_set_first(nodes)))
                return false;
    return true;
}

static node_set select_same_program(const struct drawing *self, node_set nodes)
{
    bool has_port = self->input->nodes[node_set_first(nodes)].has_port;
    node_set namesakes = select_alike(self, nodes, offsetof(struct traits, name));
    nodes = select_alike(self, nodes, offsetof(struct traits, image));
    nodes = select_alike(self, nodes, offsetof(struct traits, program));
    for (size_t i = 0; i < self->input->node_count; i++)
        if (self->input->nodes[i].has_port != has_port && !node_set_has(namesakes, i))
            node_set_put(&nodes, i, false);
    return nodes;
}

static bool has_other_purposes(const struct drawing *self, node_set nodes)
{
    const struct traits *own = &self->traits[node_set_first(nodes)];
    for (size_t i = 0; i < self->input->node_count; i++)
        if (!node_set_has(nodes, i) && strcmp(self->traits[i].program, own->program) == 0 &&
            strcmp(self->traits[i].image, own->image) == 0 &&
            strcmp(self->traits[i].purpose, own->purpose) != 0)
            return true;
    return false;
}

static void add_groups_by_name(struct drawing *self, node_set nodes)
{
    const size_t offset = offsetof(struct traits, name);
    bool uses_names = !do_all_differ(self, nodes, offset);
    for (node_set group; nodes; nodes &= ~group) {
        group = uses_names ? select_alike(self, nodes, offset) : nodes;
        add_group(self, group, choose_name(self, group, has_other_purposes(self, group)));
    }
}

static void add_groups_by_purpose(struct drawing *self, node_set nodes)
{
    bool are_peers = are_named_peers(self, nodes);
    for (node_set alike; nodes; nodes &= ~alike) {
        alike = are_peers ? nodes : select_alike(self, nodes, offsetof(struct traits, purpose));
        add_groups_by_name(self, alike);
    }
}

int map_draw(const struct map_input *input, struct node_facts *nodes, struct error *error)
{
    struct drawing self = {.input = input,
                           .nodes = nodes,
                           .traits =
                               memory_allocate_zeroed(input->node_count + 1, sizeof(struct traits)),
                           .left = node_set_all(input->node_count) & ~input->jobs};
    int code = 0;
    for (size_t i = 0; i < input->node_count; i++) {
        find_traits(&input->nodes[i], &self.traits[i]);
        nodes[i].calls = input->nodes[i].calls;
        nodes[i].has_port = input->nodes[i].has_port;
    }
    for (size_t i = 0; code == 0 && i < input->stated_count; i++)
        code = add_stated_group(&self, input->stated[i], error);
    for (size_t i = 0; i < input->recognition->store_count; i++)
        add_store(&self, &input->recognition->stores[i]);
    while (self.left)
        add_groups_by_purpose(&self, select_same_program(&self, self.left));
    free(self.traits);
    return code;
}

/* ---- using the map --------------------------------------------------------------------------- */

node_set map_find_peers(const struct node_facts *nodes, size_t count, node_set members)
{
    node_set peers = members;
    for (node_set rest = members; rest; rest &= rest - 1) {
        const char *group = nodes[node_set_first(rest)].group;
        for (size_t i = 0; *group && i < count; i++)
            if (strcmp(nodes[i].group, group) == 0)
                peers |= node_set_of(i);
    }
    return peers;
}

node_set map_find_callees(const struct node_facts *nodes, size_t count, node_set callers)
{
    node_set callees = 0;
    for (size_t i = 0; i < count; i++)
        if (node_set_has(callers, i))
            callees |= nodes[i].calls;
    return callees;
}

node_set map_from_experiment(const struct cluster_facts *facts, node_set nodes)
{
    node_set converted = 0;
    for (nodes &= ~facts->jobs; nodes; nodes &= nodes - 1)
        converted |= node_set_of(node_set_rank(~facts->jobs, node_set_first(nodes)));
    return converted;
}

node_set map_to_experiment(const struct cluster_facts *facts, node_set nodes)
{
    node_set converted = 0;
    for (; nodes; nodes &= nodes - 1)
        converted |= node_set_of(node_set_cycle(~facts->jobs, node_set_first(nodes)));
    return converted;
}

void map_add_calls(struct cluster_facts *facts, const node_set *calls)
{
    for (size_t i = 0; i < facts->node_count; i++) {
        size_t place = node_set_first(map_to_experiment(facts, node_set_of(i)));
        facts->nodes[i].calls |= map_from_experiment(facts, calls[place]);
    }
}
