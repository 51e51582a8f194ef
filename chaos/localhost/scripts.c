/* Warns when a restart skips a script that has started the server of one node.
 *
 * Sever cannot know whether such a script is one-time setup or the way to restart the node. The
 * census records each exec, so the script is an ancestor even if the server has replaced it. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/localhost/internal.h"
#include "chaos/process/interpreter.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"

/* Returns the real path of the file that a word of the command names, or NULL. */
static char *resolve(const struct command *command, const char *word)
{
    struct text path = {0};
    text_append(&path, "%s/%s", word[0] == '/' ? "" : command->directory, word);
    char *real = realpath(text_get(&path), NULL);
    text_free(&path);
    return real;
}

/* Returns the real path of the command's script or else of its program, or NULL. */
static char *find_executed_file(const struct command *command)
{
    if (!command->path || !command->arguments[0])
        return NULL;
    size_t script = interpreter_find_script(command->arguments, &(bool){0});
    return resolve(command, script ? command->arguments[script] : command->path);
}

static bool is_text_file(const char *path)
{
    char head[80];
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ssize_t length = fd < 0 ? 0 : pread(fd, head, sizeof(head), 0);
    kernel_close(&fd);
    return length > 0 && !memchr(head, '\0', (size_t)length);
}

/* Packages and the shims of interpreters may be installed inside the project. */
static bool is_project_script(const char *path, const char *project)
{
    static const char *const installed[] = {"/node_modules/", "/site-packages/", "venv/bin/",
                                            "/shims/"};
    if (!file_tree_is_within(path, project))
        return false;
    for (size_t i = 0; i < sizeof(installed) / sizeof(installed[0]); i++)
        if (strstr(path + strlen(project), installed[i]))
            return false;
    return is_text_file(path);
}

/* A server that begins with "#!/usr/bin/env python3" is an argument of its second exec. */
static bool names_file(const struct command *command, const char *path)
{
    bool found = false;
    for (char **word = command->arguments; !found && word && *word; word++) {
        /* After `exec -a "$0" server`, the first argument names a script that does not run. */
        char *real = resolve(command, word == command->arguments ? command->path : *word);
        found = real && strcmp(real, path) == 0;
        free(real);
    }
    return found;
}

/* The launcher of several nodes may end with an exec of the last node's script. */
static bool starts_cluster(const struct census_node *node, const struct program *program)
{
    return node->census->node_count > 1 ? restarts_has_started_other_node(node, program)
                                        : agents_is_launcher(program);
}

/* Returns the real path of the topmost skipped script, or NULL. The caller frees it. */
static char *find_skipped(const struct census_node *node, const struct program *repeated)
{
    char *skipped = NULL;
    for (const struct program *at = repeated->parent; at && !starts_cluster(node, at);
         at = at->parent) {
        char *path = find_executed_file(&at->command);
        if (path && is_project_script(path, node->census->project) &&
            !names_file(&repeated->command, path)) {
            free(skipped);
            skipped = path;
        } else {
            free(path);
        }
    }
    return skipped;
}

static bool has_warned(const struct census *census, const char *script)
{
    for (char **known = census->skipped_scripts; known && *known; known++)
        if (strcmp(*known, script) == 0)
            return true;
    return false;
}

void scripts_warn_of_skipped(const struct census_node *node, const struct program *repeated)
{
    struct census *census = node->census;
    char *script = census->project ? find_skipped(node, repeated) : NULL;
    if (!script || has_warned(census, script)) {
        free(script);
        return;
    }
    const char *name = script + strlen(census->project);
    name += name[0] == '/';
    text_append(&census->notices,
                "restarts skip the script %s, and repeat only the server that it started. If the "
                "script must run at every start, write a Procfile whose lines call it, one for "
                "each node. Then replace the key 'launcher' with 'procfile: Procfile', or pass "
                "the Procfile to sever try or sever wrap\n",
                name);
    placeholders_add_word(&census->skipped_scripts, script);
}
