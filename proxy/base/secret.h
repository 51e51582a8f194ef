/* Keeps the user's secrets, and hides them in a text.
 *
 * Theory of operation. A process shares one list of secrets with all its forks, so a secret that a
 * run discovers is also hidden in what its parent prints. The list only grows, and any thread may
 * use it. Masking overwrites bytes with asterisks, and never changes a length.
 *
 * 1. A distinctive value is masked everywhere, also if it is escaped for JSON, HTML, Markdown, a
 *    URL or a shell. So is its beginning, where a quotation has cut it off.
 * 2. An ordinary value, such as "postgres" or "1", is masked only as the password of a URL, and
 *    after its cue or the word "password". A value that is part of a spared text is ordinary too.
 * 3. The keys, numbers and constants of JSON are never masked, and neither are the quotes, brackets
 *    and backslashes at the ends of a value. A file therefore keeps its syntax. */
#ifndef SEVER_BASE_SECRET_H
#define SEVER_BASE_SECRET_H

#include <stdbool.h>
#include <stddef.h>

enum {
    SECRETS_MAX = 16, /* the secrets that an experiment may name */
    SECRETS_MASKED_MAX = 512,
    SECRET_BYTES_MIN = 6, /* A shorter value is ordinary. */
};

/* Removes a variable from the environment, so that later child processes do not inherit it. It also
 * overwrites the value in memory, because the user's other processes can read /proc/PID/environ.
 * Call this before any thread starts. */
void secret_forget(const char *name);

/* Returns whether the value could be a word, a number, an address or a path. This is pure. */
bool secret_is_ordinary(const char *value);

/* Creates the list. Only later forks share it. The functions that add to it call this too. */
void secret_open_list(void);
/* Adds a copy of the value. The cue, such as "--password" or "admin:", may be empty. */
void secret_add(const char *value, const char *cue);
/* Declares a text that must stay readable, such as the name of a node. */
void secret_spare(const char *text);
/* Declares that a value is no secret, so that secret_add ignores it. */
void secret_publish(const char *value);
bool secret_is_published(const char *value);
/* Returns whether the value was added or published. */
bool secret_is_known(const char *value);
/* Returns whether something could not be added, because the list had no room. */
bool secret_list_is_full(void);

/* These keep the value of a variable that Sever has invented. No child process inherits it. The
 * last two return NULL if there is no such variable. */
void secret_define(const char *name, const char *value);
const char *secret_find_value(const char *name);
const char *secret_find_name(const char *value);

/* Masks a part of a stream. Returns how many bytes at the end could be the beginning of a value.
 * The caller must hold those back, and pass them again with what follows. This does not
 * allocate. */
size_t secret_mask(char *bytes, size_t length);
/* Returns a masked copy of a whole text, with a NUL at its end. The caller frees it. */
char *secret_copy_masked(const char *bytes, size_t length);

#endif
