/* The archive has three strings for each topic, and an empty string at its end. */
#include "chaos/cli/topics.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/reader.h"

static const unsigned char topic_archive[] = {
#embed "topics.archive" suffix(, 0)
};

enum { NAMES_MAX = 256 };

struct topic {
    const char *kind, *name, *text;
};

/* Advances to the next topic, or from a zeroed one to the first. */
static bool next(struct topic *topic)
{
    topic->kind = topic->text ? strchr(topic->text, '\0') + 1 : (const char *)topic_archive;
    if (!*topic->kind)
        return false;
    topic->name = strchr(topic->kind, '\0') + 1;
    topic->text = strchr(topic->name, '\0') + 1;
    return true;
}

/* Returns how many letters of the name begin the query, or 0 if the query is about something else.
 * The part of a name from " ..." on may be missing. */
static size_t match(const struct topic *topic, const char *query)
{
    size_t length = strlen(topic->kind);
    if (strncmp(query, topic->kind, length) == 0 && query[length] == ' ')
        query += length + 1;
    const char *gap = strstr(topic->name, " ...");
    length = gap ? (size_t)(gap - topic->name) : strlen(topic->name);
    return strncmp(query, topic->name, length) == 0 && strchr(" :", query[length]) ? length : 0;
}

bool topics_print(const char *query)
{
    size_t best = 1, printed = 0;
    for (struct topic topic = {0}; next(&topic);)
        if (match(&topic, query) > best)
            best = match(&topic, query);
    for (struct topic topic = {0}; next(&topic);) {
        size_t length = strlen(topic.kind);
        if (match(&topic, query) == best)
            printf("%s%s", printed++ ? "\n" : "", topic.text);
        if (strncmp(query, topic.kind, length) == 0 && strcmp(query + length, "s") == 0) {
            puts(topic.name);
            printed++;
        }
    }
    return printed > 0;
}

bool topics_has_step(const char *name)
{
    for (struct topic topic = {0}; next(&topic);)
        if (strcmp(topic.kind, "step") == 0 && strcmp(topic.name, name) == 0)
            return true;
    return false;
}

const char *topics_nearest(const char *query, const char *const *commands, size_t count)
{
    const char *names[NAMES_MAX] = {"steps", "expectations"};
    assert(count + 2 <= NAMES_MAX);
    memcpy(names + 2, commands, count * sizeof(*names));
    count += 2;
    for (struct topic topic = {0}; count < NAMES_MAX && next(&topic);)
        names[count++] = topic.name;
    const char *nearest = reader_nearest(query, names, count);
    for (size_t i = 0; !nearest && i < count; i++)
        if (strstr(names[i], query))
            nearest = names[i];
    return nearest;
}
