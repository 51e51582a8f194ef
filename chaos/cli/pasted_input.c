#include "chaos/cli/pasted_input.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/experiment/document.h"
#include "chaos/experiment/pasted.h"
#include "chaos/experiment/shell.h"
#include "chaos/localhost/procfile.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/text_file.h"

enum { SCRIPT_BYTES_MAX = 32 << 10, SCRIPTS_MAX = 32 };

struct examination {
    const char *file;
    int directory_length;            /* Relative paths begin with this much of `file`. */
    struct experiment_words scripts; /* These have been examined. */
};

/* The text itself is not quoted, because it may have secrets. */
static void warn(const char *subject, const char *cause)
{
    if (cause)
        terminal_print_wrapped("sever: warning: ", "%s %s", subject, cause);
}

static char *locate(const struct examination *self, const char *name)
{
    struct text path = {0};
    text_append(&path, "%.*s%s", *name == '/' ? 0 : self->directory_length, self->file, name);
    return path.data ?: memory_copy_text("");
}

/* A pipe could be read only once, and a file in /proc, which has no size, may block. */
static bool is_regular(const char *path)
{
    struct stat status;
    return strcmp(path, "-") != 0 && stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
           status.st_size > 0;
}

/* ---- Scripts --------------------------------------------------------------------------------- */

/* Unlike text_file_read, this keeps a byte-order mark. The caller frees the result. */
static char *read_beginning(const char *path)
{
    char *content = memory_allocate_zeroed(SCRIPT_BYTES_MAX + 1, 1);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && read(fd, content, SCRIPT_BYTES_MAX) < 0)
        content[0] = '\0';
    if (fd >= 0)
        close(fd);
    return content;
}

static void examine_named_scripts(struct examination *self, const char *command);

/* Other interpreters accept any line ends, but the kernel does not in the line that names them. */
static void examine_script(struct examination *self, const char *name, bool is_program)
{
    char *path = locate(self, name);
    char *content = is_regular(path) ? read_beginning(path) : memory_copy_text("");
    size_t mark = text_mark_length(content, strlen(content)), count = self->scripts.count;
    char *line = memory_must(strndup(content + mark, strcspn(content + mark, "\r\n")));
    bool is_shell = *content && shell_is_script_file(name, line);
    if (count < SCRIPTS_MAX && (is_shell || (is_program && strncmp(line, "#!", 2) == 0)))
        experiment_add_unique_word(&self->scripts, path);
    if (self->scripts.count > count) {
        if (!is_shell)
            *strchrnul(content, '\n') = '\0';
        warn(path, pasted_find_in_script(content));
        examine_named_scripts(self, content);
    }
    free(line);
    free(content);
    free(path);
}

static void examine_named_scripts(struct examination *self, const char *command)
{
    char *words = memory_copy_text(command);
    for (char *rest = words; rest;) {
        const char *word = strsep(&rest, " \t\r\n;&|()'\"");
        if (*word)
            examine_script(self, word, strncmp(word, "./", 2) == 0);
    }
    free(words);
}

static void examine_command(struct examination *self, const char *subject, const char *command)
{
    warn(subject, pasted_find_in_command(command));
    examine_named_scripts(self, command);
}

static void examine_request(struct examination *self, const char *subject, const char *command)
{
    warn(subject, pasted_find_in_request(command));
    examine_named_scripts(self, command);
}

/* ---- Files ----------------------------------------------------------------------------------- */

static void examine_procfile(struct examination *self, const char *path, enum procfile_kind kind)
{
    struct procfile file = {0};
    bool is_read = is_regular(path) && procfile_read(path, kind, &file, NULL) == 0;
    for (size_t i = 0; is_read && i < file.count; i++) {
        struct text subject = {0};
        text_append(&subject, "%s: %s", path, file.lines[i].key);
        if (kind == PROCFILE_COMMANDS)
            examine_command(self, subject.data, file.lines[i].value);
        else
            warn(subject.data, pasted_find_in_value(file.lines[i].value));
        text_free(&subject);
    }
    procfile_free(&file);
}

static void examine_procfile_and_variables(struct examination *self, const char *path)
{
    struct text variables = {0};
    text_append(&variables, "%.*s.env", (int)(basename(path) - path), path);
    examine_procfile(self, path, PROCFILE_COMMANDS);
    examine_procfile(self, variables.data, PROCFILE_VARIABLES);
    text_free(&variables);
}

/* Compose reads these files itself, and ignores a carriage return alone. */
static void examine_compose_variables(struct examination *self, const char *name)
{
    char *path = locate(self, name);
    char *content = is_regular(path) ? read_beginning(path) : NULL;
    warn(path, content ? pasted_find_in_lines(content) : NULL);
    examine_procfile(self, path, PROCFILE_VARIABLES);
    free(content);
    free(path);
}

static bool is_among(const char *key, const char *const *keys)
{
    while (*keys && strcmp(*keys, key) != 0)
        keys++;
    return *keys != NULL;
}

static void examine_scalar(struct examination *self, const char *key,
                           const struct document_node *node)
{
    static const char *const commands[] = {"command", "launcher", "once", "run", "check", NULL};
    static const char *const requests[] = {"write", "read", "setup", "ready", "shell", NULL};
    struct text subject = {0};
    text_append(&subject, "%s:%u: '%s'", self->file, node->line, key);
    if (is_among(key, commands)) {
        examine_command(self, subject.data, node->text);
    } else if (is_among(key, requests)) {
        examine_request(self, subject.data, node->text);
    } else if (strcmp(key, "env_file") == 0) {
        examine_compose_variables(self, node->text);
    } else if (strcmp(key, "procfile") == 0) {
        char *path = locate(self, node->text);
        examine_procfile_and_variables(self, path);
        free(path);
    } else {
        warn(subject.data, pasted_find_in_value(node->text));
    }
    text_free(&subject);
}

/* The words of a list belong to its key. */
static void examine_node(struct examination *self, const char *key,
                         const struct document_node *node)
{
    if (node->kind == DOCUMENT_SCALAR)
        examine_scalar(self, key, node);
    for (size_t i = 0; node->kind == DOCUMENT_LIST && i < node->count; i++)
        examine_node(self, key, node->items[i]);
    for (size_t i = 0; node->kind == DOCUMENT_MAP && i < node->count; i += 2)
        examine_node(self, node->items[i]->text, node->items[i + 1]);
}

void pasted_warn_of_file(const char *path)
{
    struct examination self = {.file = path, .directory_length = (int)(basename(path) - path)};
    struct document document = {0};
    struct text text = {0};
    if (procfile_is_named(path))
        examine_procfile_and_variables(&self, path);
    else if (is_regular(path) && text_file_read(path, EXPERIMENT_TEXT_MAX, &text, NULL) == 0 &&
             document_parse(text_get(&text), text.length, path, &document, NULL) == 0 &&
             document.root)
        examine_node(&self, "", document.root);
    if (document.root && document_get(document.root, "services"))
        examine_compose_variables(&self, ".env");
    document_free(&document);
    text_free(&text);
    experiment_free_words(&self.scripts);
}

/* ---- Options --------------------------------------------------------------------------------- */

static void examine_commands(struct examination *self, struct operation_list commands)
{
    for (size_t i = 0; i < commands.count; i++)
        examine_request(self, commands.items[i].option, commands.items[i].text);
}

void pasted_warn_of_options(const struct cluster_options *options)
{
    const char *const requests[][2] = {{"--setup", options->setup},
                                       {"--check", options->check},
                                       {"--once", options->once},
                                       {"--role", options->role}};
    struct examination self = {.file = ""};
    examine_commands(&self, check_options_list_client(&options->checks));
    examine_commands(&self, check_options_list_audit(&options->checks));
    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++)
        if (requests[i][1])
            examine_request(&self, requests[i][0], requests[i][1]);
    for (size_t i = 0; i < options->command_count; i++) {
        const char *word = options->command[i];
        bool is_script = i > 0 && strcmp(options->command[i - 1], "-c") == 0;
        warn("the command after --",
             is_script ? pasted_find_in_command(word) : pasted_find_in_value(word));
        examine_script(&self, word, i == 0);
        examine_named_scripts(&self, is_script ? word : "");
    }
    experiment_free_words(&self.scripts);
    if (options->procfile || options->file)
        pasted_warn_of_file(options->procfile ?: options->file);
    if (options->store)
        pasted_warn_of_file(options->store);
}
