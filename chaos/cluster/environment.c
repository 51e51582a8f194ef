#include "chaos/cluster/environment.h"

#include <pwd.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/placeholders.h"
#include "proxy/base/text.h"

extern char **environ;

static char **find(char **words, const char *variable)
{
    size_t length = strcspn(variable, "=");
    for (; words && *words; words++) {
        if (strncmp(*words, variable, length) == 0 && (*words)[length] == '=')
            return words;
    }
    return NULL;
}

bool environment_has(char **words, const char *variable)
{
    return find(words, variable) != NULL;
}

void environment_put_first(const char *variable, const char *value, char ***words)
{
    char **place = find(*words, variable);
    const char *others = place ? strchr(*place, '=') + 1 : getenv(variable);
    struct text word = {0};
    text_append(&word, "%s=%s%s%s", variable, value, others && *others ? ":" : "",
                others ? others : "");
    if (place) {
        free(*place);
        *place = memory_copy_text(text_get(&word));
    } else {
        placeholders_add_word(words, memory_copy_text(text_get(&word)));
    }
    text_free(&word);
}

static void add(char ***words, const char *word)
{
    if (!environment_has(*words, word))
        placeholders_add_word(words, memory_copy_text(word));
}

void environment_add_all(char *const *more, char ***words)
{
    for (; more && *more; more++)
        add(words, *more);
}

void environment_add_value(char ***words, const char *key, const char *value)
{
    struct text word = {0};
    text_append(&word, "%s=%s", key, value);
    add(words, text_get(&word));
    text_free(&word);
}

/* The search path, terminal, time zone and locale are safe to pass on to any user. */
static bool is_public(const char *word)
{
    static const char *const names[] = {"PATH=", "TERM=", "TZ=", "LANG=", "LANGUAGE=", "LC_"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strncmp(word, names[i], strlen(names[i])) == 0)
            return true;
    }
    return false;
}

static void add_login(const char *user, char ***words)
{
    struct passwd entry, *found = NULL;
    char buffer[4096];
    if (getpwnam_r(user, &entry, buffer, sizeof(buffer), &found) || !found)
        return;
    environment_add_value(words, "HOME", found->pw_dir);
    environment_add_value(words, "SHELL", found->pw_shell[0] ? found->pw_shell : "/bin/sh");
    environment_add_value(words, "USER", found->pw_name);
    environment_add_value(words, "LOGNAME", found->pw_name);
}

void environment_inherit(const char *user, char ***words)
{
    for (char **at = environ; *at; at++) {
        if (!user || is_public(*at))
            add(words, *at);
    }
    if (user)
        add_login(user, words);
}
