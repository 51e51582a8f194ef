/* Scripts search the messages of these commands, so they have Toxiproxy's wording. */
#include "ctl/toxiproxy/commands.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ctl/lib/table.h"
#include "ctl/toxiproxy/values.h"
#include "proxy/base/json_text.h"
#include "proxy/base/plain.h"

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})

static int __attribute__((format(printf, 1, 2))) fail(const char *format, ...)
{
    struct text message = {0};
    va_list args;
    va_start(args, format);
    text_append_va(&message, format, args);
    va_end(args);
    char *plain = plain_copy(text_get(&message), PLAIN_LINE);
    fprintf(stderr, "%s\n", plain);
    free(plain);
    text_free(&message);
    return EXIT_FAILURE;
}

static int fail_without(const char *option)
{
    fail("Required argument '%s' was empty.", option);
    return CLI_INCOMPLETE;
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Returns the keys, followed by NULL. The caller frees the array. */
static const char **sort_keys(json_t *object)
{
    size_t count = 0;
    const char **keys = memory_allocate_zeroed(json_object_size(object) + 1, sizeof(*keys));
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at))
        keys[count++] = json_object_iter_key(at);
    qsort(keys, count, sizeof(*keys), compare_keys);
    return keys;
}

static const char *state_of(const json_t *proxy)
{
    return json_is_true(json_object_get(proxy, "enabled")) ? "enabled" : "disabled";
}

/* A terminal gets no control characters from the server. */
static void print(const struct cli_settings *settings, struct text *text)
{
    struct text plain = {0};
    if (settings->is_terminal)
        table_plain(&plain, text_get(text));
    fputs(text_get(settings->is_terminal ? &plain : text), stdout);
    text_free(&plain);
    text_free(text);
}

static void append_proxies(const struct cli_settings *settings, json_t *proxies, struct text *text)
{
    static const char *const fields[] = {"name", "listen", "upstream"};
    const char **names = sort_keys(proxies);
    struct table table;
    if (settings->is_terminal)
        table_begin(&table, LIST("Name", "Listen", "Upstream", "Enabled", "Toxics"));
    for (const char **name = names; *name; name++) {
        const json_t *proxy = json_object_get(proxies, *name);
        size_t toxics = json_array_size(json_object_get(proxy, "toxics"));
        for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
            if (settings->is_terminal)
                table_add(&table, TABLE_PLAIN, "%s", json_text_at(proxy, fields[i]));
            else
                text_append(text, "%s\t", json_text_at(proxy, fields[i]));
        }
        if (settings->is_terminal) {
            table_add(&table, TABLE_PLAIN, "%s", state_of(proxy));
            table_add(&table, TABLE_PLAIN, "%zu", toxics);
        } else {
            text_append(text, "%s\t%zu\n", state_of(proxy), toxics);
        }
    }
    if (settings->is_terminal)
        table_end(&table, false, text);
    free(names);
}

int cli_list(const struct cli_settings *settings)
{
    struct error error;
    struct text text = {0};
    json_t *proxies;
    if (cli_request(&settings->server, "GET", LIST(NULL), NULL, &proxies, &error))
        return fail("Failed to retrieve proxies: %s", error.message);
    append_proxies(settings, proxies, &text);
    if (settings->is_terminal && json_object_size(proxies) == 0)
        text_append(&text, "no proxies\n");
    print(settings, &text);
    json_decref(proxies);
    return EXIT_SUCCESS;
}

/* Returns a new reference, or prints an error and returns NULL. */
static json_t *get_proxy(const struct cli_settings *settings)
{
    struct error error;
    json_t *proxy = NULL;
    if (cli_request(&settings->server, "GET", LIST(settings->proxy), NULL, &proxy, &error))
        fail("Failed to retrieve proxy %s: %s", settings->proxy, error.message);
    return proxy;
}

static void append_toxic(struct text *text, const json_t *toxic, const char *gap)
{
    json_t *attributes = json_object_get(toxic, "attributes");
    const char **keys = sort_keys(attributes);
    float toxicity = (float)json_number_value(json_object_get(toxic, "toxicity"));
    text_append(text, "%s%stype=%s%sstream=%s%stoxicity=%.2f%sattributes=[",
                json_text_at(toxic, "name"), gap, json_text_at(toxic, "type"), gap,
                json_text_at(toxic, "stream"), gap, (double)toxicity, gap);
    for (const char **key = keys; *key; key++) {
        text_append(text, "%s%s=", gap, *key);
        cli_append_value(text, json_object_get(attributes, *key));
    }
    text_append(text, "%s]\n", gap);
    free(keys);
}

int cli_inspect(const struct cli_settings *settings)
{
    struct text text = {0};
    json_t *proxy = get_proxy(settings), *toxics = json_object_get(proxy, "toxics");
    if (!proxy)
        return EXIT_FAILURE;
    if (settings->is_terminal)
        text_append(&text, "Name: %s  Listen: %s  Upstream: %s\n%s", json_text_at(proxy, "name"),
                    json_text_at(proxy, "listen"), json_text_at(proxy, "upstream"),
                    json_array_size(toxics) ? "" : "Proxy has no toxics enabled.\n");
    for (size_t i = 0; i < json_array_size(toxics); i++)
        append_toxic(&text, json_array_get(toxics, i), settings->is_terminal ? "  " : "\t");
    print(settings, &text);
    json_decref(proxy);
    return EXIT_SUCCESS;
}

int cli_create(const struct cli_settings *settings)
{
    struct error error;
    if (!settings->listen[0] || !settings->upstream[0])
        return fail_without(settings->listen[0] ? "upstream" : "listen");
    json_t *body = json_pack("{s:s, s:s, s:s}", "name", settings->proxy, "listen", settings->listen,
                             "upstream", settings->upstream);
    if (cli_request(&settings->server, "POST", LIST(NULL), body, NULL, &error))
        return fail("Failed to create proxy: create: %s", error.message);
    printf("Created new proxy %s\n", settings->proxy);
    return EXIT_SUCCESS;
}

int cli_toggle(const struct cli_settings *settings)
{
    struct error error;
    json_t *proxy = get_proxy(settings);
    if (!proxy)
        return EXIT_FAILURE;
    json_t *body = json_pack("{s:b}", "enabled", !json_is_true(json_object_get(proxy, "enabled")));
    json_decref(proxy);
    if (cli_request(&settings->server, "POST", LIST(settings->proxy), body, &proxy, &error))
        return fail("Failed to toggle proxy %s: %s", settings->proxy, error.message);
    printf("Proxy %s is now %s\n", settings->proxy, state_of(proxy));
    json_decref(proxy);
    return EXIT_SUCCESS;
}

int cli_delete(const struct cli_settings *settings)
{
    struct error error;
    json_t *proxy = get_proxy(settings);
    if (!proxy)
        return EXIT_FAILURE;
    json_decref(proxy);
    if (cli_request(&settings->server, "DELETE", LIST(settings->proxy), NULL, NULL, &error))
        return fail("Failed to delete proxy: Delete: %s", error.message);
    printf("Deleted proxy %s\n", settings->proxy);
    return EXIT_SUCCESS;
}

/* --- toxics --- */

/* Returns the proxy, or prints an error and returns NULL. `verb` says what was to be done. */
static json_t *get_owner(const struct cli_settings *settings, const char *verb)
{
    struct error error;
    json_t *proxy = NULL;
    if (cli_request(&settings->server, "GET", LIST(settings->proxy), NULL, &proxy, &error))
        fail("Failed to %s toxic: failed to retrieve proxy with name `%s`: %s", verb,
             settings->proxy, error.message);
    return proxy;
}

/* An update has no --type, so it has that of the proxy's toxic. */
static const char *find_type(const struct cli_settings *settings, const json_t *proxy)
{
    const json_t *toxics = json_object_get(proxy, "toxics");
    for (size_t i = 0; !settings->type[0] && i < json_array_size(toxics); i++)
        if (strcmp(json_text_at(json_array_get(toxics, i), "name"), settings->toxic) == 0)
            return json_text_at(json_array_get(toxics, i), "type");
    return settings->type;
}

/* Prints an error if the proxy is missing, or if the toxic lacks one of the attributes. */
static bool check_toxic(const struct cli_settings *settings, const char *verb)
{
    struct text why = {0};
    json_t *proxy = get_owner(settings, verb);
    if (!proxy)
        return false;
    bool is_valid = cli_check_attributes(find_type(settings, proxy), settings->attributes, &why);
    if (!is_valid)
        fail("Failed to %s toxic: %s", verb, text_get(&why));
    text_free(&why);
    json_decref(proxy);
    return is_valid;
}

/* Returns the toxicity and the attributes, or prints an error and returns NULL. */
static json_t *begin_toxic(const struct cli_settings *settings, const char *verb)
{
    double toxicity = 1;
    if (settings->toxicity[0] &&
        (!cli_read_number(settings->toxicity, &toxicity) || toxicity < 0 || toxicity > 1)) {
        fail("toxicity should be a float between 0 and 1.");
        return NULL;
    }
    if (!check_toxic(settings, verb))
        return NULL;
    return json_pack("{s:f, s:O}", "toxicity", toxicity, "attributes", settings->attributes);
}

int cli_add_toxic(const struct cli_settings *settings)
{
    struct error error;
    if (!settings->type[0])
        return fail_without("type");
    if (settings->is_upstream && settings->is_downstream)
        return fail("Only one should be specified: upstream or downstream.");
    json_t *toxic, *body = begin_toxic(settings, "add");
    if (!body)
        return EXIT_FAILURE;
    json_object_set_new(body, "name", json_string(settings->toxic));
    json_object_set_new(body, "type", json_string(settings->type));
    json_object_set_new(body, "stream",
                        json_string(settings->is_upstream ? "upstream" : "downstream"));
    if (cli_request(&settings->server, "POST", LIST(settings->proxy, "toxics"), body, &toxic,
                    &error))
        return fail("Failed to add toxic: failed to add toxic to proxy %s: AddToxic: %s",
                    settings->proxy, error.message);
    printf("Added %s %s toxic '%s' on proxy '%s'\n", json_text_at(toxic, "stream"),
           json_text_at(toxic, "type"), json_text_at(toxic, "name"), settings->proxy);
    json_decref(toxic);
    return EXIT_SUCCESS;
}

int cli_update_toxic(const struct cli_settings *settings)
{
    struct error error;
    json_t *body = begin_toxic(settings, "update");
    if (!body)
        return EXIT_FAILURE;
    if (cli_request(&settings->server, "PATCH", LIST(settings->proxy, "toxics", settings->toxic),
                    body, NULL, &error))
        return fail("Failed to update toxic: failed to update toxic '%s' of proxy '%s': %s",
                    settings->toxic, settings->proxy, error.message);
    printf("Updated toxic '%s' on proxy '%s'\n", settings->toxic, settings->proxy);
    return EXIT_SUCCESS;
}

int cli_remove_toxic(const struct cli_settings *settings)
{
    struct error error;
    if (!check_toxic(settings, "remove"))
        return EXIT_FAILURE;
    if (cli_request(&settings->server, "DELETE", LIST(settings->proxy, "toxics", settings->toxic),
                    NULL, NULL, &error))
        return fail("Failed to remove toxic: failed to remove toxic '%s' from proxy '%s': %s",
                    settings->toxic, settings->proxy, error.message);
    printf("Removed toxic '%s' on proxy '%s'\n", settings->toxic, settings->proxy);
    return EXIT_SUCCESS;
}
