/* Guesses where a command has a password or a token, from its text alone. */
#ifndef SEVER_CHAOS_DRAFT_SECRET_SUSPECTS_H
#define SEVER_CHAOS_DRAFT_SECRET_SUSPECTS_H

#include <stdbool.h>
#include <stddef.h>

struct suspect {
    size_t offset;    /* The value begins here. */
    char *label;      /* such as "--password"; it never contains the value */
    bool is_ordinary; /* The command only assigns a variable whose name suggests no secret. */
};

struct suspects {
    struct suspect *items;
    size_t count;
};

struct suspects suspects_find(const char *commands);
void suspects_free(struct suspects *suspects);
/* Overwrites each suspected value with asterisks, for a text that is only shown. */
void suspects_mask(char *commands);

/* Both take the name of a variable, an option or a header. Most names are neither. */
bool suspects_name_is_secret(const char *name);
bool suspects_name_is_public(const char *name);

#endif
