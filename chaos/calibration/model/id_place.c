#include "chaos/calibration/model/id_place.h"

#include <stdio.h>
#include <string.h>

#define DIGITS "0123456789"
#define WORD "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-_" DIGITS

struct scan {
    const char *rest;
    char label[ID_BYTES_MAX], word[ID_BYTES_MAX];
};

static bool advance(struct scan *scan)
{
    scan->rest += strcspn(scan->rest, WORD);
    size_t length = strspn(scan->rest, WORD ".");
    while (length && scan->rest[length - 1] == '.')
        length--;
    memcpy(scan->label, scan->word, ID_BYTES_MAX);
    if (strpbrk(scan->label, DIGITS))
        scan->label[0] = '\0';
    snprintf(scan->word, ID_BYTES_MAX, "%.*s", (int)length, scan->rest);
    scan->rest += length;
    return length > 0;
}

bool id_place_of(const char *text, size_t index, struct id_place *place)
{
    struct scan scan = {.rest = text}, earlier = {.rest = text};
    for (size_t i = 0; i <= index; i++)
        if (!advance(&scan))
            return false;
    memcpy(place->label, scan.label, ID_BYTES_MAX);
    place->skipped = 0;
    for (size_t i = 0; i < index && advance(&earlier); i++)
        place->skipped += strcmp(earlier.label, place->label) == 0;
    return true;
}

bool id_place_extract(const struct id_place *place, const char *text, char id[ID_BYTES_MAX])
{
    struct scan scan = {.rest = text};
    for (size_t left = place->skipped; advance(&scan);) {
        if (strcmp(scan.label, place->label) == 0 && left-- == 0) {
            memcpy(id, scan.word, ID_BYTES_MAX);
            return true;
        }
    }
    return false;
}
