/* These functions identify the owner of an address and shorten a text for display. */
#include "chaos/maelstrom/world.h"

const char *maelstrom_name(const struct maelstrom *test, size_t address,
                           char buffer[RULESET_NAME_MAX])
{
    if (address < test->node_count)
        return maelstrom_node_name(test, address);
    if (address < maelstrom_first_client(test))
        return maelstrom_service_names[address - test->node_count];
    snprintf(buffer, RULESET_NAME_MAX, "c%zu", address - maelstrom_first_client(test));
    return buffer;
}

struct maelstrom_client *maelstrom_client_at(const struct maelstrom *test, size_t address)
{
    size_t first = maelstrom_first_client(test) + test->node_count;
    return address < first ? NULL : &test->clients[(address - first) % test->options->concurrency];
}

const char *maelstrom_excerpt(struct raw text, char buffer[MAELSTROM_EXCERPT_BYTES])
{
    size_t length = text.length < MAELSTROM_EXCERPT_BYTES ? text.length
                                                          : MAELSTROM_EXCERPT_BYTES - sizeof("...");
    memcpy(buffer, text.at, length);
    buffer[length] = '\0';
    if (length < text.length)
        memcpy(buffer + length, "...", sizeof("..."));
    return buffer;
}
