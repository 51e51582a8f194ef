#include "chaos/wrap/secrets.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define SEPARATORS " \t;&|(){},?'\""
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-."

static void add(struct text *list, const char *item)
{
    struct text all = {0}, entry = {0};
    text_append(&all, ", %s,", text_get(list));
    text_append(&entry, ", %s,", item);
    if (!strstr(all.data, entry.data))
        text_append(list, "%s%s", list->length ? ", " : "", item);
    text_free(&all);
    text_free(&entry);
}

static bool suggests_secret(const char *name)
{
    static const char *const parts[] = {"pass", "pwd",    "secret",     "token",  "key",
                                        "auth", "cookie", "credential", "license"};
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        if (strcasestr(name, parts[i]))
            return true;
    return false;
}

/* A value that comes from a variable or from a command is not in the test. */
static bool is_literal(const char *value)
{
    value += *value == '"';
    return *value && !strchr("$`\" ;&|", *value);
}

static bool has_password_in_url(const char *line)
{
    for (const char *at = line; (at = strstr(at, "://"));) {
        at += strlen("://");
        size_t length = strcspn(at, "@/ ");
        const char *colon = memchr(at, ':', length);
        if (at[length] == '@' && is_literal(colon ? colon + 1 : at))
            return true;
    }
    return false;
}

/* These clients take a password after a short option. */
static void examine_clients(const char *line, struct wrap_secrets *found)
{
    static const struct {
        const char *program, *option, *place;
    } clients[] = {{"redis-cli", " -a", "redis-cli -a"}, {"valkey-cli", " -a", "valkey-cli -a"},
                   {"mysql", " -p", "mysql -p"},         {"mariadb", " -p", "mariadb -p"},
                   {"mongosh", " -p", "mongosh -p"},     {"curl", " -u", "curl -u"}};
    for (size_t i = 0; i < sizeof(clients) / sizeof(clients[0]); i++) {
        const char *option = strstr(strstr(line, clients[i].program) ?: "", clients[i].option);
        const char *value = option ? option + strlen(clients[i].option) : "";
        if (is_literal(value + strspn(value, " ")))
            add(&found->suspects, clients[i].place);
    }
}

/* The name may be a variable, an option, a header or a key of a configuration file. `rest` is what
 * follows it on its line. */
static void examine_name(const char *name, const char *rest, struct wrap_secrets *found)
{
    rest += *rest == '"' && rest[1] == ':';
    bool is_option = *name == '-';
    bool is_variable = *rest == '=' && !is_option;
    bool is_keyword = strcasecmp(name, "password") == 0 || strcmp(name, "requirepass") == 0;
    bool takes_next_word = *rest == ' ' && (is_option || is_keyword);
    if (*rest != '=' && *rest != ':' && !takes_next_word)
        return;
    const char *value = is_variable ? rest + 1 : rest + 1 + strspn(rest + 1, " ");
    if (!is_literal(value) || (takes_next_word && *value == '-'))
        return;
    if (suggests_secret(name))
        add(&found->suspects, name);
    else if (is_variable)
        add(&found->variables, name);
}

static void examine_line(const char *line, struct wrap_secrets *found)
{
    for (const char *at = line; *(at += strspn(at, SEPARATORS)); at += strcspn(at, SEPARATORS)) {
        char *name = memory_must(strndup(at, strspn(at, NAME_CHARACTERS)));
        if (*name)
            examine_name(name, at + strlen(name), found);
        free(name);
    }
    examine_clients(line, found);
    if (has_password_in_url(line))
        add(&found->suspects, "the credentials in a URL");
    if (strstr(line, "PRIVATE KEY-----"))
        add(&found->suspects, "a private key");
    /* Many shells keep such a line out of their history. Pasted lines are indented further. */
    if (line[0] == ' ' && isgraph((unsigned char)line[1]))
        add(&found->suspects, "a command that you began with a space");
}

void wrap_secrets_find(const char *commands, struct wrap_secrets *found)
{
    char *copy = memory_copy_text(commands), *rest = copy;
    for (const char *line; (line = strsep(&rest, "\n"));)
        examine_line(line, found);
    free(copy);
}

void wrap_secrets_free(struct wrap_secrets *found)
{
    text_free(&found->suspects);
    text_free(&found->variables);
}
