/* A tee ends together with the server whose output it copies. A restart of that server therefore
 * gets a new tee, which appends to the same files, and whose own output goes to the node's log.
 * For the same reason, such a tee is no sign that the launcher still has work to do. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/placeholders.h"
#include "chaos/localhost/internal.h"
#include "proxy/base/kernel.h"

static bool is_repeatable_tee(const struct command *command)
{
    if (!command->inheritance || command->inheritance->file_count <= STDOUT_FILENO)
        return false;
    if (strcmp(basename(command->path), "tee") != 0 || !command->arguments[0])
        return false;
    for (char *const *word = command->arguments; *word; word++)
        if (strstr(*word, "/fd/"))
            return false;
    return true;
}

struct program *tees_find(const struct census *census, const struct inherited_file *output)
{
    if (output->kind != INHERITED_PIPE || (output->flags & O_ACCMODE) != O_WRONLY)
        return NULL;
    for (size_t i = 0; i < census->program_count; i++) {
        struct program *program = census->programs[i];
        if (program && is_repeatable_tee(&program->command) &&
            strcmp(program->command.inheritance->files[STDIN_FILENO].target, output->target) == 0)
            return program;
    }
    return NULL;
}

bool tees_is_of_server(const struct census *census, const struct program *program)
{
    for (size_t i = 0; is_repeatable_tee(&program->command) && i < census->endpoint_count; i++) {
        const struct endpoint *open = &census->endpoints[i];
        const struct inheritance *files = program_executed(open->program)->command.inheritance;
        for (size_t k = 0; files && open->lasts && k < files->file_count; k++)
            if (tees_find(census, &files->files[k]) == program)
                return true;
    }
    return false;
}

int tees_start(struct census *census, const struct command *command, struct process_setup setup)
{
    char **words = NULL;
    struct watch *watch;
    struct error ignored;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -1;
    placeholders_add_word(&words, memory_copy_text(command->arguments[0]));
    placeholders_add_word(&words, memory_copy_text("-a"));
    for (char *const *word = command->arguments + 1; *word; word++)
        placeholders_add_word(&words, memory_copy_text(*word));
    restarts_use_command(&setup, command);
    setup.arguments = words;
    setup.input = ends[0];
    if (census_spawn(census, NODE_INHERITED, &setup, &watch, &ignored) < 0)
        kernel_close(&ends[1]);
    close(ends[0]);
    placeholders_free_words(words);
    return ends[1];
}
