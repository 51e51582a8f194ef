/* Recognizes the names of groups, and keeps track of their members. */
#include <stdio.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/fault/ruleset.h"

#define DIGITS "0123456789"
#define WORD "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_.-" DIGITS

/* These are the spellings that kubectl accepts or prints. */
static const char *const prefixes[RULESET_GROUP_KINDS][4] = {
    [RULESET_GROUP_POD] = {"pod/", "pods/", "po/"},
    [RULESET_GROUP_DEPLOYMENT] = {"deployment/", "deployments/", "deploy/", "deployment.apps/"},
    [RULESET_GROUP_STATEFULSET] = {"statefulset/", "statefulsets/", "sts/", "statefulset.apps/"},
    [RULESET_GROUP_DAEMONSET] = {"daemonset/", "daemonsets/", "ds/", "daemonset.apps/"},
    [RULESET_GROUP_HOST] = {"host/", "node/"},
    [RULESET_GROUP_ZONE] = {"zone/"},
    [RULESET_GROUP_NAMED] = {"group/"},
    [RULESET_GROUP_SERVICE] = {"service/", "services/", "svc/"},
};

/* Returns the length of the word at the start of the text. An arrow is not part of it. */
static size_t word_length(const char *text, const char *characters)
{
    size_t length = strspn(text, characters);
    return length - (length && text[length - 1] == '-' && text[length] == '>');
}

/* Returns the length of a test such as " in (a, b)" or " notin (a)", or 0. */
static size_t set_length(const char *text)
{
    size_t at = strncmp(text, " in", 3) == 0 ? 3 : strncmp(text, " notin", 6) == 0 ? 6 : 0;
    at += at ? strspn(text + at, " ") : 0;
    if (!at || text[at] != '(')
        return 0;
    at += 1 + strspn(text + at + 1, WORD ", ");
    return text[at] == ')' ? at + 1 : 0;
}

/* Returns the length of a requirement such as app=db, app==db, app!=db or app in (a,b), or 0. */
static size_t requirement_length(const char *text)
{
    size_t key = strspn(text, WORD "/"), set = set_length(text + key);
    size_t at = key + (text[key] == '!' || strncmp(text + key, "==", 2) == 0);
    if (!key || text[0] == '-')
        return 0;
    return set ? key + set : text[at] == '=' ? at + 1 + word_length(text + at + 1, WORD) : 0;
}

/* This recognizes only the form of an address, so that a wrong one gets a precise error later. */
static size_t range_length(const char *text)
{
    size_t length = strspn(text, DIGITS "abcdefABCDEF:."), dots = 0, colons = 0;
    for (size_t i = 0; i < length; i++) {
        dots += text[i] == '.';
        colons += text[i] == ':';
    }
    if (colons < 2 && (dots != 3 || strspn(text, DIGITS ".") != length))
        return 0;
    return text[length] == '/' ? length + 1 + strspn(text + length + 1, DIGITS) : length;
}

static size_t scan(const char *text, enum ruleset_group_kind *kind)
{
    size_t length = requirement_length(text), more;
    while (length && text[length] == ',' && (more = requirement_length(text + length + 1)))
        length += 1 + more;
    *kind = length ? RULESET_GROUP_SELECTOR : RULESET_GROUP_RANGE;
    for (unsigned k = 0; !length && k < RULESET_GROUP_KINDS; k++)
        for (size_t i = 0; i < 4 && prefixes[k][i]; i++) {
            size_t prefix = strlen(prefixes[k][i]);
            if (strncmp(text, prefixes[k][i], prefix) != 0)
                continue;
            *kind = (enum ruleset_group_kind)k;
            more = word_length(text + prefix, WORD);
            return more ? prefix + more : 0;
        }
    return length ?: range_length(text);
}

size_t ruleset_group_name_length(const char *text)
{
    enum ruleset_group_kind kind;
    size_t length = scan(text, &kind);
    return word_length(text + length, WORD "/=") ? 0 : length;
}

enum ruleset_group_kind ruleset_group_kind_of(const char *name)
{
    enum ruleset_group_kind kind;
    size_t length = scan(name, &kind);
    return length && !name[length] ? kind : RULESET_GROUP_NONE;
}

const char *ruleset_name_separator(const char *next)
{
    return ruleset_group_kind_of(next) == RULESET_GROUP_SELECTOR ? ", " : ",";
}

struct ruleset_members *ruleset_find_group(const struct ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->group_count; i++)
        if (strcmp(ruleset->groups[i].name, name) == 0)
            return &ruleset->groups[i];
    return NULL;
}

struct ruleset_members *ruleset_add_group(struct ruleset *ruleset, const char *name)
{
    struct ruleset_members group = {0};
    struct ruleset_node node = {.kind = RULESET_NODE_CLIENT};
    snprintf(group.name, sizeof(group.name), "%s", name);
    memcpy(node.name, group.name, sizeof(node.name));
    if (!ruleset_find_node(ruleset, node.name))
        ruleset_add_node(ruleset, &node);
    if (!ruleset_find_group(ruleset, group.name))
        ARRAY_APPEND(ruleset->groups, ruleset->group_count, group);
    return ruleset_find_group(ruleset, group.name);
}

static bool has_word(const struct ruleset_words *words, const char *word)
{
    for (size_t i = 0; i < words->count; i++)
        if (strcmp(words->items[i].text, word) == 0)
            return true;
    return false;
}

void ruleset_words_add(struct ruleset_words *words, const char *text)
{
    struct ruleset_word word;
    snprintf(word.text, sizeof(word.text), "%s", text);
    if (!has_word(words, word.text))
        ARRAY_APPEND(words->items, words->count, word);
}

bool ruleset_end_covers(const struct ruleset *ruleset, const char *end, const char *node)
{
    const struct ruleset_members *group = ruleset_find_group(ruleset, end);
    return strcmp(end, node) == 0 || (group && has_word(&group->nodes, node));
}
