/* An entry is four strings in a row, and its number is the offset of the first plus 1. */
#include "chaos/history/transcript.h"

#include <string.h>

static void add_string(struct transcript *transcript, const char *string)
{
    text_append_bytes(&transcript->entries, string, strlen(string) + 1);
}

uint32_t transcript_add(struct transcript *transcript, struct transcript_entry entry)
{
    size_t offset = transcript->entries.length;
    if (offset >= TRANSCRIPT_BYTES_MAX)
        return 0;
    add_string(transcript, entry.request);
    add_string(transcript, entry.response);
    add_string(transcript, entry.key);
    add_string(transcript, entry.value);
    return (uint32_t)offset + 1;
}

static const char *skip_string(const char *string)
{
    return string + strlen(string) + 1;
}

struct transcript_entry transcript_get(const struct transcript *transcript, uint32_t number)
{
    if (number == 0 || number > transcript->entries.length)
        return (struct transcript_entry){"", "", "", ""};
    struct transcript_entry entry = {.request = transcript->entries.data + number - 1};
    entry.response = skip_string(entry.request);
    entry.key = skip_string(entry.response);
    entry.value = skip_string(entry.key);
    return entry;
}

void transcript_free(struct transcript *transcript)
{
    text_free(&transcript->entries);
}
