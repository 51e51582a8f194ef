/* Guesses where a command has a password or a token, from its text alone. */
#ifndef SEVER_CHAOS_DRAFT_SECRET_SUSPECTS_H
#define SEVER_CHAOS_DRAFT_SECRET_SUSPECTS_H

#include <stdbool.h>
#include <stddef.h>

struct suspect {
    size_t offset;    /* The value begins here. */
    size_t length;    /* This is 0 if the text does not show where the value ends. */
    char *label;      /* such as "--password"; it never contains the value */
    bool is_ordinary; /* The command only assigns a variable whose name suggests no secret. */
};

struct suspects {
    struct suspect *items;
    size_t count;
};

struct suspects suspects_find(const char *commands);
/* Declares that no shell reads these bytes of the commands, which are one argument. The value of an
 * option then ends only with that argument. */
void suspects_note_argument(struct suspects *suspects, const char *commands, size_t offset,
                            size_t length);
void suspects_free(struct suspects *suspects);

/* These take the name of a variable, an option or a header. The first accepts a name that merely
 * suggests a secret, such as SIGNING_KEY, and the second only one such as DB_PASSWORD. */
bool suspects_name_is_secret(const char *name);
bool suspects_name_is_password(const char *name);
bool suspects_name_is_public(const char *name);

#endif
