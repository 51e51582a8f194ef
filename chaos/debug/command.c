#include "chaos/debug/command.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/environment.h"
#include "chaos/debug/agent.h"
#include "chaos/virtual/environment.h"

/* The host's startup files would replace the prompt, which shows that this is not the host. */
static void make_shell(const char *node, struct session_command *command)
{
    bool has_bash = access("/bin/bash", X_OK) == 0;
    placeholders_add_word(&command->arguments,
                          memory_copy_text(has_bash ? "/bin/bash" : "/bin/sh"));
    if (has_bash)
        placeholders_add_word(&command->arguments, memory_copy_text("--norc"));
    text_append(&command->variables, "PS1=(sever) %s:$PWD# %c", node, '\0');
}

/* The node's own variables take precedence over those of the guest. */
[[nodiscard]]
static int add_variables(const struct virtual_options *options, char **own, struct text *out,
                         struct error *error)
{
    struct text all = {0};
    int code = guest_append_environment(options->variables, options->variable_count, &all, error);
    text_append(&all, "TERM=%s%cSEVER_OUT=" AGENT_OUT "%c", getenv("TERM") ?: "dumb", '\0', '\0');
    for (const char *at = all.data; at < all.data + all.length; at += strlen(at) + 1) {
        char *name = memory_must(strndup(at, strcspn(at, "=")));
        if (!environment_has(own, name))
            text_append(out, "%s%c", at, '\0');
        free(name);
    }
    for (; own && *own; own++)
        text_append(out, "%s%c", *own, '\0');
    text_free(&all);
    return code;
}

int debug_command_make(const struct run_context *context, const struct cluster_layout *layout,
                       size_t node, const struct experiment_words *words,
                       struct session_command *command, struct error *error)
{
    const struct experiment_cluster *cluster = &context->experiment.cluster;
    char **own = NULL;
    command->init_pid = layout->init_pids[node];
    const char *directory = layout->directories[node];
    /* Few images have a debugger, so the command keeps the host's root and tools. */
    command->directory = layout->roots[node][0] ? layout->roots[node] : directory;
    int code =
        placeholders_expand_environment(cluster, layout->places, node, directory, &own, error);
    if (code == 0)
        code = add_variables(&context->options.virtual, own, &command->variables, error);
    placeholders_free_words(own);
    if (code == 0 && words->count)
        return placeholders_expand_words(cluster, layout->places, node, directory, words,
                                         "the command", &command->arguments, error);
    make_shell(cluster->nodes[node], command);
    return code;
}

void debug_command_free(struct session_command *command)
{
    placeholders_free_words(command->arguments);
    text_free(&command->variables);
}
