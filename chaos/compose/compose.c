/* Theory of operation. Compose's output does not show which values came from variables, and Sever
 * must mask those. It therefore gives Compose one more file, with an extension field that refers to
 * every name in .env. The output then has their values, as Compose itself has parsed them. */
#include "chaos/compose/compose.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/compose/program.h"
#include "chaos/compose/secret_files.h"
#include "chaos/compose/translate/translate.h"
#include "chaos/draft/first.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/json_text.h"
#include "proxy/base/plain.h"
#include "proxy/base/text_file.h"

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

/* Compose accepts YAML that Sever does not, such as tags. Its keys then begin a line. */
static bool has_key(const struct document *document, const char *text, const char *key)
{
    if (document->root)
        return document_get(document->root, key) != NULL;
    for (const char *at = text; (at = strstr(at, key)); at++)
        if ((at == text || at[-1] == '\n') && at[strlen(key)] == ':')
            return true;
    return false;
}

bool compose_recognizes(const struct text *text)
{
    const char *all = text_get(text);
    struct document document;
    (void)document_parse(all, text->length, "", &document, &(struct error){0});
    bool found = (has_key(&document, all, "services") || has_key(&document, all, "include")) &&
                 !has_key(&document, all, "cluster");
    document_free(&document);
    return found;
}

/* `docker compose up` merges a file that has a default name with the override file beside it. */
static const char *find_override(const char *file)
{
    static const char *const names[][2] = {{"compose.yml", "compose.override.yml"},
                                           {"compose.yaml", "compose.override.yaml"},
                                           {"docker-compose.yml", "docker-compose.override.yml"},
                                           {"docker-compose.yaml", "docker-compose.override.yaml"}};
    const char *name = basename(file), *found = NULL;
    bool is_default = false;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct text path = {0};
        text_append(&path, "%.*s%s", (int)(name - file), file, names[i][1]);
        if (!found && access(text_get(&path), F_OK) == 0)
            found = names[i][1];
        is_default |= strcmp(name, names[i][0]) == 0;
        text_free(&path);
    }
    return is_default ? found : NULL;
}

static void append_files(const char *file, const char *path, struct text *out)
{
    const char *override = find_override(file);
    struct text second = {0};
    text_append(out, "%s", override ? "[" : "");
    step_append_quoted(out, path);
    if (!override)
        return;
    text_append(&second, "%.*s%s", (int)(basename(path) - path), path, override);
    text_append(out, ", ");
    step_append_quoted(out, text_get(&second));
    text_append(out, "]");
    text_free(&second);
}

void compose_append_key(const char *file, const char *path, json_t *side, struct text *out)
{
    const char *name, *separator = ", without: [";
    json_t *reason;
    text_append(out, "%s", json_object_size(side) ? "{files: " : "");
    append_files(file, path, out);
    if (!json_object_size(side))
        return;
    json_object_foreach(side, name, reason)
    {
        text_append(out, "%s", separator);
        step_append_quoted(out, name);
        separator = ", ";
    }
    text_append(out, "]}");
    const char *heading = "\n  # These services are left out, because they cannot run in a lab:";
    json_object_foreach(side, name, reason)
    {
        if (json_is_null(reason))
            continue;
        text_append(out, "%s\n  # - ", heading);
        heading = "";
        plain_append(out, json_text(reason), json_string_length(reason), PLAIN_LINE);
    }
}

void compose_replace_text(const char *file, struct text *text)
{
    if (!compose_recognizes(text))
        return;
    char *real = realpath(file, NULL);
    struct text key = {0};
    compose_append_key(real ?: file, basename(real ?: file), NULL, &key);
    text_clear(text);
    first_append_stack(text_get(&key), NULL, 0, text);
    text_free(&key);
    free(real);
}

/* A word that is not really a variable's name does no harm, because it gets an empty value. */
static void add_references(const char *directory, const char *file, json_t *references)
{
    struct text path = {0}, text = {0};
    text_append(&path, "%s/%.*s", file[0] == '/' ? "" : directory, (int)strcspn(file, ","), file);
    (void)text_file_read(text_get(&path), EXPERIMENT_TEXT_MAX, &text, &(struct error){0});
    for (const char *at = text_get(&text); *at;) {
        size_t length = strspn(at, NAME_CHARACTERS);
        char next = at[length + strspn(at + length, " \t")];
        if (length && !isdigit((unsigned char)*at) && (next == '=' || next == ':'))
            json_object_setn_new(references, at, length, json_sprintf("${%.*s-}", (int)length, at));
        at += length ?: 1;
    }
    text_free(&path);
    text_free(&text);
}

static char *make_extra_file(const char *directory)
{
    json_t *references = json_object(), *file = json_pack("{s:o}", COMPOSE_VARIABLES, references);
    add_references(directory, ".env", references);
    for (const char *at = getenv("COMPOSE_ENV_FILES"); at && *at; at += strspn(at, ",")) {
        add_references(directory, at, references);
        at += strcspn(at, ",");
    }
    char *text = memory_must(json_dumps(file, 0));
    json_decref(file);
    return text;
}

/* Makes the paths absolute, and joins the files' texts. */
[[nodiscard]]
static int read_files(const struct experiment_words *files, const char *directory,
                      struct experiment_words *paths, struct text *source, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < files->count; i++) {
        struct text path = {0}, text = {0};
        if (files->items[i][0] != '/')
            text_append(&path, "%s/", directory);
        text_append(&path, "%s", files->items[i]);
        experiment_add_unique_word(paths, text_get(&path));
        code = text_file_read(text_get(&path), EXPERIMENT_TEXT_MAX, &text, error);
        text_append(source, "%s\n", text_get(&text));
        text_free(&path);
        text_free(&text);
    }
    return code;
}

/* Sets the input's model and source. The caller frees them, even after a failure. */
[[nodiscard]]
static int read_model(const struct experiment_stack *request, struct compose_input *input,
                      struct text *source, struct text *warnings, struct error *error)
{
    struct experiment_stack absolute = {.profiles = request->profiles};
    int code = read_files(&request->files, input->directory, &absolute.files, source, error);
    input->source = text_get(source);
    if (code == 0) {
        assert(absolute.files.count > 0);
        char *home = memory_copy_text(absolute.files.items[0]);
        strrchr(home, '/')[1] = '\0';
        char *extra = make_extra_file(home);
        code = compose_run_config(&absolute, home, extra, &input->model, warnings, error);
        if (code < 0)
            text_file_name(error, request->files.items[0]);
        free(extra);
        free(home);
    }
    experiment_free_words(&absolute.files);
    return code;
}

int compose_load(const struct experiment_stack *request, const char *directory, const char *project,
                 char **stack, struct text *warnings, struct error *error)
{
    struct text source = {0};
    struct compose_input input = {.environment = environ,
                                  .directory = directory,
                                  .project = project,
                                  .without = &request->without};
    int code = read_model(request, &input, &source, warnings, error);
    compose_read_secret_files(input.model);
    if (code == 0 && (code = compose_translate(&input, stack, warnings, error)) < 0)
        text_file_name(error, request->files.items[0]);
    json_decref(input.model);
    text_free(&source);
    return code;
}

json_t *compose_load_side_services(const char *file, const struct experiment_words *without)
{
    struct experiment_stack request = {0};
    struct text source = {0}, warnings = {0};
    char *directory = realpath(file, NULL);
    json_t *side = NULL;
    if (!directory)
        return NULL;
    experiment_add_unique_word(&request.files, directory);
    if (find_override(directory))
        experiment_add_unique_word(&request.files, find_override(directory));
    *strrchr(directory, '/') = '\0';
    struct compose_input input = {
        .environment = environ, .directory = directory, .project = directory, .without = without};
    if (read_model(&request, &input, &source, &warnings, &(struct error){0}) == 0)
        side = compose_find_side_services(&input);
    json_decref(input.model);
    experiment_free_words(&request.files);
    text_free(&source);
    text_free(&warnings);
    free(directory);
    return side;
}
