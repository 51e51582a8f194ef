#include "chaos/draft/secret_suspects.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/text.h"

#define SEPARATORS " \t;&|(){},?'\""
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"
#define NAME_CHARACTERS LOWER UPPER DIGITS "_-."

enum { TOKEN_BYTES_MIN = 20, KEY_BYTES_MIN = 12 };

struct search {
    const char *start;
    struct suspects found;
};

static void add(struct search *search, const char *value, const char *label, bool is_ordinary)
{
    struct suspect suspect = {(size_t)(value - search->start), memory_copy_text(label),
                              is_ordinary};
    ARRAY_APPEND(search->found.items, search->found.count, suspect);
}

/* ---- names ----------------------------------------------------------------------------------- */

bool suspects_name_is_public(const char *name)
{
    static const char *const endings[] = {"user",     "username", "logname",    "port",   "host",
                                          "hostname", "home",     "dir",        "file",   "path",
                                          "sock",     "oldpwd",   "xauthority", "askpass"};
    const char *last_word = name + strlen(name);
    while (last_word > name && isalnum((unsigned char)last_word[-1]))
        last_word--;
    for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++)
        if (strcasecmp(last_word, endings[i]) == 0)
            return true;
    return strcmp(name, "PWD") == 0;
}

bool suspects_name_is_secret(const char *name)
{
    static const char *const parts[] = {"pass", "pwd",    "secret",     "token",   "key",
                                        "auth", "cookie", "credential", "license", "jwt"};
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        if (strcasestr(name, parts[i]))
            return !suspects_name_is_public(name);
    return false;
}

/* ---- values ---------------------------------------------------------------------------------- */

/* Returns where the value begins, or NULL if it is empty or comes from a variable, a placeholder or
 * a command. */
static const char *find_literal(const char *value)
{
    static const char *const schemes[] = {"Bearer ", "Basic ", "Token ", "ApiKey "};
    if (value[0] == '\'' && value[1] == '$')
        return value + 1;
    value += *value == '\\';
    value += *value == '"' || *value == '\'';
    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++)
        if (strncasecmp(value, schemes[i], strlen(schemes[i])) == 0)
            value += strlen(schemes[i]);
    return strchr("$`\"' ;&|{", *value) ? NULL : value;
}

static void add_if_literal(struct search *search, const char *value, const char *label)
{
    const char *literal = find_literal(value);
    if (literal)
        add(search, literal, label, false);
}

static void examine_urls(struct search *search, const char *line)
{
    for (const char *at = line; (at = strstr(at, "://"));) {
        at += strlen("://");
        size_t length = strcspn(at, "@/ ");
        const char *colon = memchr(at, ':', length);
        if (at[length] == '@')
            add_if_literal(search, colon ? colon + 1 : at, "the credentials in a URL");
    }
}

/* These clients take a password after an option whose name does not show it. */
static void examine_clients(struct search *search, const char *line)
{
    static const struct client {
        const char *program, *option;
        char separator; /* A name and this character come before the password. */
    } clients[] = {{"redis-cli", " -a", 0},  {"valkey-cli", " -a", 0}, {"mysql", " -p", 0},
                   {"mariadb", " -p", 0},    {"mongosh", " -p", 0},    {"curl", " -u", ':'},
                   {"curl", " --user", ':'}, {"curl", " -b", '='},     {"etcdctl", " --user", ':'}};
    for (size_t i = 0; i < sizeof(clients) / sizeof(clients[0]); i++) {
        const struct client *client = &clients[i];
        struct text label = {0};
        text_append(&label, "%s%s", client->program, client->option);
        for (const char *at = strstr(line, client->program) ?: "";
             (at = strstr(at, client->option));) {
            at += strlen(client->option);
            at += strspn(at, " =");
            const char *separator = memchr(at, client->separator, strcspn(at, " "));
            bool has_password = separator && !strchr(" '\"", separator[1]);
            if (*at != '-')
                add_if_literal(search, has_password ? separator + 1 : at, label.data);
        }
        text_free(&label);
    }
}

/* Stores call the key of their data `key`, and some APIs their secret. */
static bool is_key_of_data(const char *name, const char *value)
{
    return strcmp(name + strspn(name, "-"), "key") == 0 &&
           strspn(value, NAME_CHARACTERS) < KEY_BYTES_MIN;
}

/* The name may be a variable, an option, a header or a key of a configuration file. `rest` is what
 * follows it on its line. */
static void examine_name(struct search *search, const char *name, const char *rest)
{
    size_t quotes = strspn(rest, "\\\"'");
    rest += rest[quotes] == ':' ? quotes : 0;
    bool is_option = *name == '-';
    bool is_variable = *rest == '=' && !is_option;
    bool is_keyword = strcasecmp(name, "password") == 0 || strcmp(name, "requirepass") == 0;
    bool takes_next_word = *rest == ' ' && (is_option || is_keyword);
    if (*rest != '=' && *rest != ':' && !takes_next_word)
        return;
    const char *value = find_literal(is_variable ? rest + 1 : rest + 1 + strspn(rest + 1, " "));
    if (!value || (takes_next_word && *value == '-'))
        return;
    size_t length = strspn(value, NAME_CHARACTERS);
    if (strcasestr(name, "cookie") && value[length] == '=')
        add_if_literal(search, value + length + 1, name);
    else if (suspects_name_is_secret(name) && !is_key_of_data(name, value))
        add(search, value, name, false);
    else if (is_variable)
        add(search, value, name, true);
}

/* A hash or an ID rarely has both cases. */
static void examine_random_words(struct search *search, const char *line)
{
    for (const char *at = line; *at;) {
        size_t length = strspn(at, LOWER UPPER DIGITS);
        if (length >= TOKEN_BYTES_MIN) {
            bool has_both_cases = strcspn(at, LOWER) < length && strcspn(at, UPPER) < length;
            if (has_both_cases && strcspn(at, DIGITS) < length)
                add(search, at, "a word that looks like a token", false);
        }
        at += length ?: 1;
    }
}

static void examine_line(struct search *search, const char *line)
{
    for (const char *at = line; *(at += strspn(at, SEPARATORS));) {
        char *name = memory_must(strndup(at, strspn(at, NAME_CHARACTERS)));
        if (*name)
            examine_name(search, name, at + strlen(name));
        /* The value of an option may have a name too, as in --data=token=a. */
        bool has_value = *name == '-' && at[strlen(name)] == '=';
        at += has_value ? strlen(name) + 1 : strcspn(at, SEPARATORS);
        free(name);
    }
    examine_clients(search, line);
    examine_urls(search, line);
    examine_random_words(search, line);
    const char *key = strstr(line, "PRIVATE KEY-----");
    if (key)
        add(search, key, "a private key", false);
    /* Many shells keep such a line out of their history. Pasted lines are indented further. */
    if (line[0] == ' ' && isgraph((unsigned char)line[1]))
        add(search, line, "a command that you began with a space", false);
}

struct suspects suspects_find(const char *commands)
{
    char *copy = memory_copy_text(commands), *rest = copy;
    struct search search = {.start = copy};
    for (const char *line; (line = strsep(&rest, "\n"));)
        examine_line(&search, line);
    free(copy);
    return search.found;
}

void suspects_free(struct suspects *suspects)
{
    for (size_t i = 0; i < suspects->count; i++)
        free(suspects->items[i].label);
    free(suspects->items);
}

void suspects_mask(char *commands)
{
    struct suspects suspects = suspects_find(commands);
    for (size_t i = 0; i < suspects.count; i++) {
        char *value = commands + suspects.items[i].offset;
        if (!suspects.items[i].is_ordinary)
            memset(value, '*', strcspn(value, " \t\n'\""));
    }
    suspects_free(&suspects);
}
