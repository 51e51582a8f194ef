#include "chaos/cluster/credentials.h"

#include <ctype.h>
#include <curl/curl.h>
#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cluster/committed.h"
#include "chaos/draft/secret_suspects.h"
#include "chaos/driver/base64.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/shell.h"
#include "chaos/localhost/procfile.h"
#include "chaos/process/process.h"
#include "proxy/base/array.h"
#include "proxy/base/secret.h"
#include "proxy/base/text_file.h"

enum { LOGIN_BYTES_MAX = 512, BASE64_GROUP = 3 };

/* These are collected first, so that Git searches for all of them at once. */
struct candidates {
    struct experiment_pair *items; /* Each key is the cue of its value. */
    size_t count;
};

static bool is_invoked, were_passed;
static struct text named_files; /* the YAML files among Sever's arguments */

/* ---- the forms of a value -------------------------------------------------------------------- */

/* Within a longer text, a value has one of three encodings. The characters at both ends also depend
 * on its neighbours, so they are left out. */
static void add_base64(const char *value)
{
    for (size_t shift = 0; shift < BASE64_GROUP; shift++) {
        struct text shifted = {0}, encoded = {0};
        text_append(&shifted, "%*s%s", (int)shift, "", value);
        base64_append(&encoded, shifted.data, shifted.length);
        encoded.data[shifted.length * 4 / BASE64_GROUP] = '\0';
        secret_add(encoded.data + (shift ? shift + 1 : 0), "");
        text_free(&shifted);
        text_free(&encoded);
    }
}

/* The cue "user:" completes a login, which HTTP sends in base64. */
static void add_line(const char *value, const char *cue)
{
    struct text login = {0}, encoded = {0};
    secret_add(value, cue);
    if (!secret_is_ordinary(value) && !secret_is_published(value))
        add_base64(value);
    if (*cue && cue[strlen(cue) - 1] == ':' && !secret_is_published(value)) {
        text_append(&login, "%s%s", cue, value);
        base64_append(&encoded, login.data, login.length);
        secret_add(encoded.data, "Basic");
    }
    text_free(&login);
    text_free(&encoded);
}

/* A server may log the password of a URL or of HTTP's basic authentication after decoding it. */
static void add_with_decodings(const char *value, const char *cue)
{
    char login[LOGIN_BYTES_MAX] = "", *unescaped = curl_easy_unescape(NULL, value, 0, NULL);
    size_t length = 0;
    add_line(value, cue);
    if (unescaped && strcmp(unescaped, value) != 0)
        add_line(unescaped, cue);
    curl_free(unescaped);
    if (strcasecmp(cue, "Basic") == 0 && base64_decode(value, login, sizeof(login) - 1, &length) &&
        strchr(login, ':'))
        add_line(strchr(login, ':') + 1, "");
}

/* ---- candidates ------------------------------------------------------------------------------ */

/* Each line is a secret by itself, because a log may put a prefix before it. */
static void propose(struct candidates *candidates, const char *value, const char *cue)
{
    for (const char *at = value; *(at += strspn(at, "\r\n")); at += strcspn(at, "\r\n")) {
        struct experiment_pair pair = {memory_copy_text(cue),
                                       memory_must(strndup(at, strcspn(at, "\r\n")))};
        ARRAY_APPEND(candidates->items, candidates->count, pair);
    }
}

/* Returns the word before the value. The user of a login keeps its colon. */
static char *copy_cue(const char *text, size_t offset)
{
    size_t end = offset;
    while (end && strchr(" =:\"'\\", text[end - 1]))
        end--;
    size_t begin = end;
    while (begin && (isalnum((unsigned char)text[begin - 1]) || strchr("_-.", text[begin - 1])))
        begin--;
    bool is_login = begin < end && end + 1 == offset && text[end] == ':';
    return memory_must(strndup(text + begin, end + is_login - begin));
}

/* Frees the suspects. */
static void propose_suspects(struct candidates *candidates, const char *text,
                             struct suspects *suspects)
{
    for (size_t i = 0; i < suspects->count; i++) {
        const struct suspect *suspect = &suspects->items[i];
        char *value = memory_must(strndup(text + suspect->offset, suspect->length));
        char *cue = copy_cue(text, suspect->offset);
        if (!suspect->is_ordinary)
            propose(candidates, value, cue);
        free(value);
        free(cue);
    }
    suspects_free(suspects);
}

static void propose_command(struct candidates *candidates, const char *command)
{
    struct suspects suspects = suspects_find(command);
    propose_suspects(candidates, command, &suspects);
}

/* An argument with a space may be a command, whose options do not continue in the next one. */
static void propose_arguments(struct candidates *candidates, char *const *arguments)
{
    struct text all = {0};
    for (char *const *word = arguments; *word; word++)
        text_append(&all, "%s%c", *word, strchr(*word, ' ') || !strcmp(*word, "--") ? '\n' : ' ');
    struct suspects suspects = suspects_find(text_get(&all));
    for (size_t offset = 0; *arguments; offset += strlen(*arguments++) + 1)
        suspects_note_argument(&suspects, all.data, offset, strlen(*arguments));
    propose_suspects(candidates, text_get(&all), &suspects);
    text_free(&all);
}

static bool is_address(const char *value)
{
    const char *port = strrchr(value, ':');
    return strstr(value, "://") || (port && port[1] && !port[1 + strspn(port + 1, "0123456789")]);
}

static void propose_private(struct candidates *candidates, const char *value, const char *cue)
{
    if (!is_address(value))
        propose(candidates, value, cue);
    propose_command(candidates, value);
}

static void propose_variable(struct candidates *candidates, const char *name, const char *value)
{
    if (strcmp(name, "SEVER_TOKEN") == 0 || suspects_name_is_public(name))
        return;
    if (suspects_name_is_password(name) ||
        (suspects_name_is_secret(name) && !secret_is_ordinary(value)))
        propose_private(candidates, value, name);
    else if (*value != '/')
        propose_command(candidates, value);
}

static void propose_environment(struct candidates *candidates, char *const *entries)
{
    for (; *entries; entries++) {
        char *name = memory_must(strndup(*entries, strcspn(*entries, "=")));
        if ((*entries)[strlen(name)])
            propose_variable(candidates, name, *entries + strlen(name) + 1);
        free(name);
    }
}

static void propose_variables_file(struct candidates *candidates, const char *path)
{
    struct procfile file = {0};
    struct stat status;
    if (stat(path, &status) == 0 && S_ISREG(status.st_mode))
        (void)procfile_read(path, PROCFILE_VARIABLES, &file, &(struct error){0});
    for (size_t i = 0; i < file.count; i++)
        propose_variable(candidates, file.lines[i].key, file.lines[i].value);
    procfile_free(&file);
}

/* A script or a library may read these files without Sever's knowledge. */
static void propose_directory(struct candidates *candidates, const char *directory, size_t length)
{
    struct text path = {0};
    text_append(&path, "%.*s/", (int)length, directory);
    DIR *list = opendir(path.data);
    for (const struct dirent *entry; list && (entry = readdir(list));) {
        if (fnmatch("@(.env.*|*.env)", entry->d_name, FNM_EXTMATCH) != 0)
            continue;
        text_clear(&path);
        text_append(&path, "%.*s/%s", (int)length, directory, entry->d_name);
        propose_variables_file(candidates, path.data);
    }
    if (list)
        closedir(list);
    text_free(&path);
}

/* Frees the candidates. */
static void add_all(struct candidates *candidates)
{
    for (size_t i = 0; i < candidates->count; i++) {
        add_with_decodings(candidates->items[i].value, candidates->items[i].key);
        free(candidates->items[i].key);
        free(candidates->items[i].value);
    }
    free(candidates->items);
}

static void publish_committed(const struct candidates *candidates)
{
    struct experiment_words unknown = {0}, committed = {0};
    for (size_t i = 0; is_invoked && i < candidates->count; i++)
        if (!secret_is_known(candidates->items[i].value))
            experiment_add_unique_word(&unknown, candidates->items[i].value);
    committed_find(&unknown, &committed);
    for (size_t i = 0; i < committed.count; i++)
        secret_publish(committed.items[i]);
    experiment_free_words(&unknown);
    experiment_free_words(&committed);
}

static void add_uncommitted(struct candidates *candidates)
{
    publish_committed(candidates);
    add_all(candidates);
}

/* ---- sources --------------------------------------------------------------------------------- */

static void note_named_file(struct candidates *candidates, const char *path)
{
    const char *slash = strrchr(path, '/'), *extension = strrchr(path, '.') ?: "";
    struct text content = {0};
    struct stat status;
    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode))
        return;
    if (slash)
        propose_directory(candidates, path, (size_t)(slash - path));
    (void)text_file_read(path, EXPERIMENT_TEXT_MAX, &content, NULL);
    if (strcmp(extension, ".yaml") == 0 || strcmp(extension, ".yml") == 0)
        text_append(&named_files, "%s\n", text_get(&content));
    else if (shell_is_script_file(path, text_get(&content)))
        propose_command(candidates, text_get(&content));
    text_free(&content);
}

void credentials_learn_invocation(char *const *arguments)
{
    struct candidates exported = {0}, others = {0};
    char *directory = getcwd(NULL, 0);
    is_invoked = true;
    secret_spare(directory ?: "");
    free(directory);
    propose_environment(&exported, environ);
    propose(&exported, driver_exported_password() ?: "", "SEVER_PASSWORD");
    add_all(&exported);
    propose_arguments(&others, arguments);
    were_passed = others.count > 0;
    propose_directory(&others, ".", 1);
    for (; *arguments; arguments++)
        note_named_file(&others, *arguments);
    add_uncommitted(&others);
}

bool credentials_were_passed(void)
{
    return were_passed;
}

void credentials_learn_directory(const char *directory)
{
    struct candidates candidates = {0};
    if (is_invoked)
        propose_directory(&candidates, directory, strlen(directory));
    add_uncommitted(&candidates);
}

void credentials_learn_procfile(const struct procfile *commands, const struct procfile *variables)
{
    struct candidates candidates = {0};
    for (size_t i = 0; i < commands->count; i++)
        propose_command(&candidates, commands->lines[i].value);
    for (size_t i = 0; i < variables->count; i++)
        propose_variable(&candidates, variables->lines[i].key, variables->lines[i].value);
    add_uncommitted(&candidates);
}

char *credentials_copy_masked(const char *command)
{
    struct candidates candidates = {0};
    propose_command(&candidates, command);
    add_uncommitted(&candidates);
    return secret_copy_masked(command, strlen(command));
}

static void propose_process_file(struct candidates *candidates, pid_t pid, const char *name,
                                 void (*propose_words)(struct candidates *, char *const *))
{
    struct text content = {0};
    char path[64], **words = NULL;
    size_t count = 0;
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    (void)text_file_read(path, EXPERIMENT_TEXT_MAX, &content, NULL);
    for (size_t at = 0; at < content.length; at += strlen(content.data + at) + 1)
        ARRAY_APPEND(words, count, content.data + at);
    ARRAY_APPEND(words, count, NULL);
    propose_words(candidates, words);
    free(words);
    text_free(&content);
}

void credentials_learn_processes(const struct process *process)
{
    struct candidates candidates = {0};
    struct proc_tree tree = {0};
    if (process->running)
        process_read_tree(process, &tree);
    for (size_t i = 0; i < tree.count; i++) {
        propose_process_file(&candidates, tree.items[i].stat.pid, "cmdline", propose_arguments);
        propose_process_file(&candidates, tree.items[i].stat.pid, "environ", propose_environment);
    }
    proc_tree_free(&tree);
    add_uncommitted(&candidates);
}

void credentials_add(const char *value, const char *cue)
{
    struct candidates candidates = {0};
    propose_private(&candidates, value, cue);
    add_all(&candidates);
}

bool credentials_belong_to_project(const char *value)
{
    struct candidates candidates = {0};
    size_t length = strlen(value);
    propose(&candidates, value, "");
    add_uncommitted(&candidates);
    for (const char *start = text_get(&named_files), *at = start; (at = strstr(at, value)); at++)
        if ((at == start || !isalnum((unsigned char)at[-1])) && !isalnum((unsigned char)at[length]))
            return true;
    return secret_is_published(value);
}
