#include "chaos/cluster/node_settings.h"

#include <ctype.h>
#include <dirent.h>
#include <glob.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/driver/driver.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/image.h"
#include "chaos/image/image.h"
#include "chaos/process/proc.h"
#include "proxy/base/json_text.h"
#include "proxy/base/text_file.h"

#define BLANKS " \t\r\n"
enum { FILE_BYTES_MAX = 1 << 20, INCLUDE_DEPTH_MAX = 4 };

static const struct experiment_launch *launch_of(const struct node_settings *node)
{
    static const struct experiment_launch adopted;
    return node->cluster->launches ? &node->cluster->launches[node->node] : &adopted;
}

/* A text with variables such as {address} stays as it is. */
static char *expand(const struct node_settings *node, const char *template)
{
    char *text = NULL;
    (void)experiment_expand(template, node->cluster->secrets, node->cluster->secret_count, &text,
                            &(struct error){0});
    return text ?: memory_copy_text(template);
}

static char *join(const char *directory, const char *path, const char *rest)
{
    struct text joined = {0};
    text_append(&joined, "%s/%s%s", path[0] == '/' ? "" : directory, path + (path[0] == '/'), rest);
    return joined.data;
}

/* Returns NULL for anything but a small regular file. Reading a pipe could block. */
static char *read_file(const char *path)
{
    struct text text = {0};
    struct stat status;
    if (stat(path, &status) == 0 && S_ISREG(status.st_mode))
        (void)text_file_read(path, FILE_BYTES_MAX, &text, &(struct error){0});
    return text.data;
}

/* ---- running servers ------------------------------------------------------------------------- */

/* In these texts, a NUL follows each word. */
static struct running_server {
    struct text arguments, environment;
    struct text command;       /* A server may overwrite its arguments with a title. */
    struct text configuration; /* the lines of the files that this command names */
    pid_t pid;                 /* This is one of its processes, or 0. */
} running[EXPERIMENT_NODES_MAX];

static void append_process_file(pid_t pid, const char *name, struct text *out)
{
    char path[64];
    struct text content = {0};
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    (void)text_file_read(path, FILE_BYTES_MAX, &content, NULL);
    text_append_bytes(out, text_get(&content), content.length + 1);
    text_free(&content);
}

void node_settings_note_server(size_t node, const struct process *process)
{
    struct proc_tree tree = {0};
    text_clear(&running[node].arguments);
    text_clear(&running[node].environment);
    if (process->running)
        process_read_tree(process, &tree);
    running[node].pid = tree.count ? tree.items[0].stat.pid : 0;
    for (size_t i = 0; i < tree.count; i++) {
        append_process_file(tree.items[i].stat.pid, "cmdline", &running[node].arguments);
        append_process_file(tree.items[i].stat.pid, "environ", &running[node].environment);
    }
    proc_tree_free(&tree);
}

/* The value follows the name after '=', or as the next word. */
static char *find_in_running(const struct text *words, const char *name)
{
    size_t length = strlen(name);
    for (size_t at = 0; at + length + 1 < words->length; at += strlen(words->data + at) + 1) {
        const char *word = words->data + at;
        if (strncmp(word, name, length) == 0 && strchr("=", word[length]) && word[length + 1])
            return memory_copy_text(word + length + 1);
    }
    return NULL;
}

/* ---- variables ------------------------------------------------------------------------------- */

static char *find_in_pairs(const struct node_settings *node, const struct experiment_pair *pairs,
                           size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(pairs[i].key, name) == 0 && *pairs[i].value)
            return expand(node, pairs[i].value);
    return NULL;
}

/* The image is known only once it has been fetched. */
static char *find_in_image(const struct experiment_image *image, const char *name)
{
    json_t *configuration =
        image && *image->digest ? image_load_configuration(image->digest) : NULL;
    const json_t *variables = json_object_get(configuration, "Env");
    size_t length = strlen(name);
    char *value = NULL;
    for (size_t i = 0; !value && i < json_array_size(variables); i++) {
        const char *entry = json_text(json_array_get(variables, i));
        if (strncmp(entry, name, length) == 0 && entry[length] == '=' && entry[length + 1])
            value = memory_copy_text(entry + length + 1);
    }
    json_decref(configuration);
    return value;
}

/* The servers on localhost inherit our environment. CI jobs often lack the variable USER. */
static char *find_inherited(const char *name)
{
    const char *value = getenv(name);
    const struct passwd *user = !value && strcmp(name, "USER") == 0 ? getpwuid(getuid()) : NULL;
    if (user)
        value = user->pw_name;
    return value && *value ? memory_copy_text(value) : NULL;
}

static char *find_in_environment(const struct node_settings *node, const char *name)
{
    const struct experiment_cluster *cluster = node->cluster;
    const struct experiment_settings *own = &launch_of(node)->settings;
    char *value =
        find_in_pairs(node, own->environment, own->environment_count, name)
            ?: find_in_pairs(node, cluster->environment, cluster->environment_count, name);
    if (value)
        return value;
    if (cluster->localhost)
        return find_in_running(&running[node->node].environment, name) ?: find_inherited(name);
    return find_in_image(launch_of(node)->image, name);
}

static char *read_mounted_file(const struct node_settings *node, const char *path)
{
    const struct experiment_image *image = launch_of(node)->image;
    char *text = NULL;
    for (size_t i = 0; image && !text && i < image->volume_count; i++) {
        const struct experiment_volume *volume = &image->volumes[i];
        size_t length = strlen(volume->path);
        if (strncmp(path, volume->path, length) != 0 || (path[length] && path[length] != '/'))
            continue;
        char *own = volume->copy ? join(node->directory, volume->copy, path + length) : NULL;
        text = own ? read_file(own) : volume->content ? memory_copy_text(volume->content) : NULL;
        free(own);
    }
    return text;
}

static char *read_secret(const struct node_settings *node, const char *path)
{
    char *value = path ? read_mounted_file(node, path) : NULL;
    for (size_t length = value ? strlen(value) : 0; length && value[length - 1] == '\n';)
        value[--length] = '\0';
    return value;
}

/* The official images accept NAME_FILE for a secret, and drop the line breaks at its end. MinIO's
 * image sets such variables to the plain names of secrets. */
static char *find_variable(const struct node_settings *node, const char *name)
{
    char *value = find_in_environment(node, name);
    if (value)
        return value;
    struct text other = {0};
    text_append(&other, "%s_FILE", name);
    char *file = find_in_environment(node, text_get(&other));
    char *path = file ? join("/run/secrets", file, "") : NULL;
    value = read_secret(node, path);
    free(path);
    free(file);
    text_free(&other);
    return value;
}

/* A copy of an image may have any name, but keeps its directories. */
static bool has_image_of(const struct node_settings *node, const char *maker)
{
    const struct experiment_image *image = launch_of(node)->image;
    bool found = image && (strstr(image->name ?: "", maker) || strstr(node->base ?: "", maker));
    for (size_t i = 0; image && i < image->volume_count; i++)
        found |= strstr(image->volumes[i].path, maker) != NULL;
    return found;
}

static bool is_mentioned(const struct node_settings *node, const char *name)
{
    const struct experiment_words *command = &launch_of(node)->command;
    char *script = node_settings_read_script(node);
    bool found = script && strstr(script, name);
    for (size_t i = 0; i < command->count; i++)
        found |= strstr(command->items[i], name) != NULL;
    free(script);
    return found;
}

/* Takes NAME, NAME@MAKER or NAME@MAKER=DEFAULT. A command of the user's replaces the script that
 * applies the default. */
static char *find_image_variable(const struct node_settings *node, const char *setting)
{
    char *copy = memory_copy_text(setting), *usual = copy, *value = NULL;
    const char *name = strsep(&usual, "@"), *maker = strsep(&usual, "=");
    if (!maker || has_image_of(node, maker) || is_mentioned(node, name))
        value = find_variable(node, name);
    if (!value && maker && usual && has_image_of(node, maker) && !launch_of(node)->command.count)
        value = memory_copy_text(usual);
    free(copy);
    return value;
}

/* ---- options --------------------------------------------------------------------------------- */

/* Returns what follows the name at the start of the text, or NULL. Servers take '-' for '_'. */
static const char *skip_name(const char *text, const char *name)
{
    for (; *name; name++, text++)
        if (tolower((unsigned char)*name) != tolower((unsigned char)*text) &&
            !(strchr("-_", *name) && *text && strchr("-_", *text)))
            return NULL;
    return !*text || strchr(BLANKS "=:", *text) ? text : NULL;
}

static char *take_value(const char *text)
{
    text += strspn(text, " \t=:");
    bool is_quoted = *text == '"' || *text == '\'';
    size_t length =
        is_quoted ? strcspn(text + 1, *text == '"' ? "\"\n" : "'\n") : strcspn(text, BLANKS ";");
    return memory_must(strndup(text + is_quoted, strncmp(text, "--", 2) == 0 ? 0 : length));
}

/* Returns what follows "$(cat" or one of its other spellings, or NULL. */
static const char *skip_cat(const char *text)
{
    static const char *const forms[] = {"$(cat ", "$(<", "`cat "};
    text += strspn(text, " \t=\"");
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
        if (strncmp(text, forms[i], strlen(forms[i])) == 0)
            return text + strlen(forms[i]);
    return NULL;
}

/* Evaluates the word at `at`. It may read a file, or a variable that the script has set before. */
static char *evaluate(const struct node_settings *node, const char *script, const char *at)
{
    const char *file = skip_cat(at);
    char *value = take_value(file ?: at);
    if (file)
        value[strcspn(value, ")`")] = '\0';
    if (value[0] == '$') {
        char *word = value, *name = word + 1 + (word[1] == '{');
        name[strcspn(name, ":-?}")] = '\0';
        const char *set = strstr(script, name);
        value = find_in_environment(node, name);
        if (!value && set && set + strlen(name) < at && set[strlen(name)] == '=')
            value = evaluate(node, script, set + strlen(name));
        free(word);
    }
    if (!file)
        return value;
    char *secret = read_secret(node, value);
    free(value);
    return secret;
}

/* Searches a shell script, or a variable that holds further arguments. */
static char *find_in_script(const struct node_settings *node, const char *template,
                            const char *option)
{
    char *script = expand(node, template), *value = NULL;
    for (const char *at = script; *at && !value; at += strspn(at, BLANKS)) {
        value = skip_name(at, option) ? evaluate(node, script, skip_name(at, option)) : NULL;
        at += strcspn(at, BLANKS);
    }
    free(script);
    return value;
}

static char *find_in_words(const struct node_settings *node, const struct experiment_words *words,
                           const char *option)
{
    char *value = NULL;
    for (size_t i = 0; i < words->count && !value; i++) {
        const char *rest = skip_name(words->items[i], option);
        if (!rest && i > 0 && strcmp(words->items[i - 1], "-c") == 0) /* as PostgreSQL takes it */
            rest = skip_name(words->items[i], option + strspn(option, "-"));
        const char *next = i + 1 < words->count ? words->items[i + 1] : "";
        if (rest && *rest == '=')
            value = expand(node, rest + 1);
        else if (rest && !*rest)
            value = expand(node, strncmp(next, "--", 2) == 0 ? "" : next);
        else
            value = find_in_script(node, words->items[i], option);
    }
    return value;
}

static bool is_configuration(const char *path)
{
    static const char *const suffixes[] = {".conf", ".cnf", ".cfg", ".ini", ".properties"};
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++)
        if (strcmp(strrchr(path, '.') ?: "", suffixes[i]) == 0)
            return true;
    return false;
}

/* A file that a launcher has written to a simulated disk exists only in the servers' view. */
static char *read_file_of_server(const struct running_server *server, const char *path)
{
    struct text seen = {0};
    text_append(&seen, "/proc/%d/root%s", (int)server->pid, path);
    char *text = read_file(text_get(&seen)) ?: read_file(path);
    text_free(&seen);
    return text;
}

/* Files are read either for a running server, or from the mounts of a node. */
struct file_source {
    const struct running_server *server;
    const struct node_settings *node;
    const char *directory; /* Relative paths begin here. */
};

static void append_configuration(const struct file_source *source, const char *text, unsigned depth,
                                 struct text *out);

static void append_included(const struct file_source *source, const char *name, unsigned depth,
                            struct text *out)
{
    char *pattern = join(source->directory, name, "");
    glob_t paths = {0};
    glob(pattern, GLOB_NOCHECK, NULL, &paths);
    for (size_t i = 0; i < paths.gl_pathc; i++) {
        char *text = source->server ? read_file_of_server(source->server, paths.gl_pathv[i])
                                    : read_mounted_file(source->node, paths.gl_pathv[i]);
        append_configuration(source, text ?: "", depth + 1, out);
        free(text);
    }
    globfree(&paths);
    free(pattern);
}

/* Appends the lines, with the files that they include in their places. */
static void append_configuration(const struct file_source *source, const char *text, unsigned depth,
                                 struct text *out)
{
    for (const char *at = text; *(at += strspn(at, BLANKS)); at += strcspn(at, "\n")) {
        const char *rest = skip_name(at, "include");
        text_append(out, "%.*s\n", (int)strcspn(at, "\n"), at);
        if (!rest || depth == INCLUDE_DEPTH_MAX || out->length > FILE_BYTES_MAX)
            continue;
        char *name = take_value(rest);
        append_included(source, name, depth, out);
        free(name);
    }
}

/* Does that for a mounted file, whose text it frees. The text may be NULL. */
static char *add_mounted_includes(const struct node_settings *node, char *text)
{
    struct text all = {0};
    append_configuration(&(struct file_source){.node = node, .directory = ""}, text ?: "", 0, &all);
    free(text);
    return all.data;
}

void node_settings_note_command(size_t node, char *const *arguments, const char *directory)
{
    struct running_server *server = &running[node];
    const struct file_source source = {.server = server, .directory = directory};
    text_clear(&server->command);
    text_clear(&server->configuration);
    for (; *arguments; arguments++) {
        const char *equals = **arguments == '-' ? strchr(*arguments, '=') : NULL;
        char *path = join(directory, equals ? equals + 1 : *arguments, "");
        char *lines = is_configuration(path) ? read_file_of_server(server, path) : NULL;
        text_append_bytes(&server->command, *arguments, strlen(*arguments) + 1);
        append_configuration(&source, lines ?: "", 0, &server->configuration);
        free(lines);
        free(path);
    }
}

/* The last line counts, as it does for the servers. This frees the text. */
static char *find_in_lines(char *text, const char *name)
{
    char *value = NULL;
    for (const char *at = text ?: ""; *(at += strspn(at, BLANKS)); at += strcspn(at, "\n")) {
        if (!skip_name(at, name))
            continue;
        free(value);
        value = take_value(skip_name(at, name));
    }
    free(text);
    return value;
}

static char *find_in_directory(const char *directory, const char *name)
{
    struct dirent **entries = NULL;
    char *value = NULL;
    for (int i = scandir(directory, &entries, NULL, alphasort); i-- > 0; free(entries[i])) {
        char *path = join(directory, entries[i]->d_name, "");
        if (!value && is_configuration(path))
            value = find_in_lines(read_file(path), name);
        free(path);
    }
    free(entries);
    return value;
}

/* Returns the text of the first mounted file that the words name, or NULL. */
static char *read_named_file(const struct node_settings *node, const struct experiment_words *words,
                             bool wants_configuration)
{
    char *text = NULL;
    for (size_t i = 0; i < words->count; i++)
        for (const char *at = words->items[i]; !text && (at = strchr(at, '/'));) {
            char *path = memory_must(strndup(at, strcspn(at, BLANKS ";\"'")));
            if (is_configuration(path) == wants_configuration)
                text = read_mounted_file(node, path);
            at += strlen(path);
            free(path);
        }
    return text;
}

char *node_settings_read_script(const struct node_settings *node)
{
    const struct experiment_launch *launch = launch_of(node);
    char *script = launch->image ? read_named_file(node, &launch->image->entrypoint, false) : NULL;
    return script ?: read_named_file(node, &launch->command, false);
}

/* Several services may mount one directory, from which each takes its own file. */
static char *find_in_files(const struct node_settings *node, const char *name)
{
    const struct experiment_launch *launch = launch_of(node);
    const struct text *noted = &running[node->node].configuration;
    char *value = NULL;
    char *named = noted->length
                      ? memory_copy_text(noted->data)
                      : add_mounted_includes(node, read_named_file(node, &launch->command, true));
    if (named)
        return find_in_lines(named, name);
    for (size_t i = 0; !value && launch->image && i < launch->image->volume_count; i++) {
        const struct experiment_volume *volume = &launch->image->volumes[i];
        char *path = volume->copy ? join(node->directory, volume->copy, "") : NULL;
        if (is_configuration(volume->path))
            value = find_in_lines(read_mounted_file(node, volume->path), name);
        else if (path)
            value = find_in_directory(path, name);
        free(path);
    }
    for (size_t i = 0; !value && i < launch->files.count; i++) {
        char *path = join(node->directory, launch->files.items[i], "");
        value = is_configuration(path) ? find_in_lines(read_file(path), name) : NULL;
        free(path);
    }
    return value;
}

static char *find_url(const struct node_settings *node, const struct experiment_words *words,
                      const char *scheme)
{
    for (size_t i = 0; i < words->count; i++)
        if (strncmp(words->items[i], scheme, strlen(scheme)) == 0)
            return expand(node, words->items[i]);
    return NULL;
}

/* Returns the arguments with which the node's command or script calls a program, and the values of
 * the variables that they mention. */
static char *find_call(const struct node_settings *node, const char *program)
{
    const struct experiment_launch *launch = launch_of(node);
    struct text all = {0}, call = {0};
    char *script = node_settings_read_script(node);
    text_append(&all, "%s\n", script ?: "");
    for (size_t i = 0; launch->image && i < launch->image->entrypoint.count; i++)
        text_append(&all, "%s ", launch->image->entrypoint.items[i]);
    for (size_t i = 0; i < launch->command.count; i++)
        text_append(&all, "%s ", launch->command.items[i]);
    for (const char *at = all.data; (at = strstr(at, program));) {
        const char *begin = at += strlen(program);
        while (*at && (!strchr("\n;&|", *at) || at[-1] == '\\'))
            at++;
        text_append(&call, "%.*s ", (int)(at - begin), begin);
    }
    for (size_t i = 0; call.length && i < launch->settings.environment_count; i++)
        if (strstr(call.data, launch->settings.environment[i].key))
            text_append(&call, "%s ", launch->settings.environment[i].value);
    free(script);
    text_free(&all);
    return call.data;
}

char *node_settings_find(const struct node_settings *node, const char *setting)
{
    const struct experiment_launch *launch = launch_of(node);
    if (setting[0] == '$')
        return find_image_variable(node, setting + 1);
    if (strstr(setting, "://"))
        return find_url(node, &launch->command, setting);
    if (setting[0] != '-')
        return find_call(node, setting);
    char *value = find_in_running(&running[node->node].arguments, setting)
                      ?: find_in_running(&running[node->node].command, setting)
                      ?: find_in_words(node, &launch->command, setting);
    if (!value && launch->image)
        value = find_in_words(node, &launch->image->entrypoint, setting);
    for (size_t i = 0; !value && i < launch->settings.environment_count; i++)
        value = find_in_script(node, launch->settings.environment[i].value, setting);
    return value ?: find_in_files(node, setting + strspn(setting, "-"));
}

bool node_settings_make_arbiter(const struct node_settings *node,
                                const struct document_node *system)
{
    const struct document_node *list = system_file_detect(system, "arbiters");
    bool found = false;
    for (size_t i = 0; !found && i < list->count; i++) {
        char *entry = memory_copy_text(list->items[i]->text), *wanted = entry;
        char *value = node_settings_find(node, strsep(&wanted, " "));
        found = value && (!wanted || strcmp(value, wanted) == 0);
        free(value);
        free(entry);
    }
    return found;
}

/* Returns whether a shell would run the word after this one as a program. `earlier` is the word
 * before this one, which tells `gosu postgres postgres` from `pg_dump -U postgres postgres`. */
static bool precedes_program(const char *word, const char *earlier, const char *program)
{
    const char *name = basename(word);
    return !*word || strchr(";&|", word[strlen(word) - 1]) || strcmp(word, "exec") == 0 ||
           (strcmp(name, program) == 0 && earlier[0] != '-') || strstr(name, "entrypoint") ||
           (word[0] == '-' && word[1] != '-' && word[strlen(word) - 1] == 'c');
}

/* The name of a server is often that of a user or a host too, as in `psql -U postgres`. */
bool node_settings_starts(const struct experiment_words *words, const char *program)
{
    struct text all = {0};
    bool found = false;
    for (size_t i = 0; i < words->count; i++)
        text_append(&all, "%s ", words->items[i]);
    for (char *lines = all.data, *line; (line = strsep(&lines, "\n"));) {
        const char *before = "", *earlier = "";
        for (const char *word; (word = strsep(&line, " \t\"'[],"));) {
            found |=
                strcmp(basename(word), program) == 0 && precedes_program(before, earlier, program);
            earlier = *word ? before : earlier;
            before = *word ? word : before;
        }
    }
    text_free(&all);
    return found;
}

/* ---- all texts ------------------------------------------------------------------------------- */

static void append_words(const struct experiment_words *words, struct experiment_words *texts)
{
    for (size_t i = 0; i < words->count; i++)
        experiment_add_unique_word(texts, words->items[i]);
}

static void append_file(const char *path, struct experiment_words *texts)
{
    char *text = read_file(path);
    if (text)
        experiment_add_unique_word(texts, text);
    free(text);
}

static void append_mounted(const char *path, struct experiment_words *texts)
{
    enum { FILES_MAX = 32 };
    struct dirent **entries = NULL;
    append_file(path, texts);
    for (int i = scandir(path, &entries, NULL, alphasort); i-- > 0; free(entries[i])) {
        char *file = join(path, entries[i]->d_name, "");
        if (i < FILES_MAX)
            append_file(file, texts);
        free(file);
    }
    free(entries);
}

struct experiment_words node_settings_list_texts(const struct node_settings *node)
{
    const struct experiment_launch *launch = launch_of(node);
    struct experiment_words texts = {0};
    append_words(&launch->command, &texts);
    append_words(&launch->settings.health.command, &texts);
    for (size_t i = 0; i < launch->settings.environment_count; i++)
        experiment_add_unique_word(&texts, launch->settings.environment[i].value);
    if (launch->image)
        append_words(&launch->image->entrypoint, &texts);
    for (size_t i = 0; launch->image && i < launch->image->volume_count; i++) {
        const struct experiment_volume *volume = &launch->image->volumes[i];
        char *path = volume->copy ? join(node->directory, volume->copy, "") : NULL;
        if (path)
            append_mounted(path, &texts);
        else if (volume->content)
            experiment_add_unique_word(&texts, volume->content);
        free(path);
    }
    return texts;
}

/* ---- logins ---------------------------------------------------------------------------------- */

/* Unless `password` is NULL, it replaces the login's own. */
static bool try_login(const struct node_settings *node, const struct system_login *login,
                      const char *password, size_t *skipped)
{
    char *values[LOGIN_PARTS] = {0};
    bool is_complete = true;
    for (size_t i = 0; i < LOGIN_PARTS; i++) {
        const char *part = login->parts[i];
        if (!part || (password && i == LOGIN_PASSWORD))
            continue;
        values[i] =
            system_file_is_setting(part) ? node_settings_find(node, part) : memory_copy_text(part);
        is_complete &= (values[i] && *values[i]) != (i == LOGIN_UNLESS);
    }
    is_complete = is_complete && (*skipped)-- == 0;
    if (is_complete)
        driver_set_login(values[LOGIN_USER], password ?: values[LOGIN_PASSWORD],
                         values[LOGIN_DATABASE]);
    for (size_t i = 0; i < LOGIN_PARTS; i++)
        free(values[i]);
    return is_complete;
}

/* A script that Sever cannot follow may take the password from any of the node's secrets.
 * If `login` is NULL, the user and the database of the previous attempt stay. */
static bool try_secrets(const struct node_settings *node, const struct system_login *login,
                        size_t *skipped)
{
    static const char directory[] = "/run/secrets/";
    const struct experiment_image *image = launch_of(node)->image;
    bool found = false;
    for (size_t i = 0; image && !found && i < image->volume_count; i++) {
        const char *path = image->volumes[i].path;
        char *value = strncmp(path, directory, strlen(directory)) ? NULL : read_secret(node, path);
        found = value && !strchr(value, '\n') &&
                (login ? try_login(node, login, value, skipped) : (*skipped)-- == 0);
        if (found && !login)
            driver_set_login(driver_user(), value, driver_database());
        free(value);
    }
    return found;
}

/* A replica often gets its users from the primary, so one login serves all nodes. */
bool node_settings_log_in(const struct experiment *experiment, const char *directory, size_t number)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    size_t count = experiment->system_file.login_count, skipped = number;
    struct node_settings node = {cluster, .directory = directory};
    for (size_t i = 0; i < count; i++)
        for (node.node = 0; node.node < cluster->node_count; node.node++)
            if (!node_set_has(cluster->unqueried, node.node) &&
                try_login(&node, &experiment->system_file.logins[i], NULL, &skipped))
                return true;
    if (skipped == number && skipped-- == 0) { /* Without settings, the first login is empty. */
        driver_set_login(NULL, NULL, NULL);
        return true;
    }
    for (size_t i = 0; count && i <= count; i++)
        for (node.node = 0; node.node < cluster->node_count; node.node++)
            if (!node_set_has(cluster->unqueried, node.node) &&
                try_secrets(&node, i ? &experiment->system_file.logins[i - 1] : NULL, &skipped))
                return true;
    return false;
}

void node_settings_log_in_as(const struct node_settings *node, const struct document_node *system)
{
    static const char *const keys[LOGIN_PARTS] = {"user", "password", "database", "if", "unless"};
    const struct document_node *logins = document_get(system, "login");
    driver_set_login(NULL, NULL, NULL);
    for (size_t i = 0; logins && i < logins->count; i++) {
        struct system_login login = {0};
        for (size_t k = 0; k < LOGIN_PARTS; k++) {
            const struct document_node *part = document_get(logins->items[i], keys[k]);
            login.parts[k] = part ? part->text : NULL;
        }
        if (try_login(node, &login, NULL, &(size_t){0}))
            return;
    }
}
