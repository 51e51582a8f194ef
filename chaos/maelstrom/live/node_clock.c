/* This file creates a node's clock page and the environment that makes the node read it. */
#include "chaos/maelstrom/live/node_clock.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/clock/clock_process.h"
#include "proxy/clock/clock_program.h"

enum { EXEC_TRIES = 100, EXEC_PAUSE_MS = 10 };

static void put_first(struct text *variable, const char *name, const char *value)
{
    const char *others = getenv(name);
    text_append(variable, "%s=%s%s%s", name, value, others ? ":" : "", others ? others : "");
}

static void make_environment(struct node_clock *self)
{
    char library[PATH_MAX];
    size_t count = 0;
    clock_program_find_library(library, sizeof(library));
    put_first(&self->variables[0], "LD_PRELOAD", library);
    put_first(&self->variables[1], "ASAN_OPTIONS", CLOCK_SANITIZER_OPTION);
    text_append(&self->variables[2], CLOCK_PAGE_ENVIRONMENT "=%s", text_get(&self->path));
    while (environ[count])
        count++;
    self->environment = memory_allocate_zeroed(count + NODE_CLOCK_VARIABLES + 1, sizeof(char *));
    memcpy(self->environment, environ, count * sizeof(char *));
    for (size_t i = 0; i < NODE_CLOCK_VARIABLES; i++) {
        char *variable = self->variables[i].data, **place = self->environment;
        while (*place && strncmp(*place, variable, strcspn(variable, "=") + 1) != 0)
            place++;
        *place = variable;
    }
}

static const char *file_name(const struct node_clock *self)
{
    return self->path.length ? strrchr(text_get(&self->path), '/') + 1 : "";
}

int node_clock_create(struct node_clock *self, int directory_fd, const char *directory,
                      const char *name, struct error *error)
{
    text_append(&self->path, "%s/%s.clock", directory, name);
    make_environment(self);
    self->directory = directory_fd;
    return clock_page_create(directory_fd, file_name(self), &self->page, error);
}

/* Retries briefly, because a process that is in an exec has not mapped its clock page yet. */
[[nodiscard]]
static int check_reader(const char *page, pid_t pid, struct error *error)
{
    struct clock_process reader;
    for (int i = 0; i < EXEC_TRIES; i++) {
        if (!clock_process_inspect(pid, &reader) || (!reader.why && strcmp(reader.page, page) == 0))
            return 0;
        poll(NULL, 0, EXEC_PAUSE_MS);
    }
    return error_set(error, -ENOTSUP, "the clock of %s can't be shifted (%s): see CLOCKS.md",
                     reader.name, reader.why ? reader.why : "it reads another clock page");
}

int node_clock_set(struct node_clock *self, const struct process *process,
                   const struct clock_rule *rule, struct error *error)
{
    struct proc_tree tree;
    int code = 0;
    clock_page_set(self->page, rule, (int64_t)wall_now_ns());
    if (clock_rule_is_true(rule))
        return 0;
    process_read_tree(process, &tree);
    for (size_t i = 0; i < tree.count && code == 0; i++)
        code = check_reader(text_get(&self->path), tree.items[i].stat.pid, error);
    proc_tree_free(&tree);
    return code;
}

void node_clock_destroy(struct node_clock *self)
{
    clock_page_destroy(self->page, self->directory, file_name(self));
    text_free(&self->path);
    for (size_t i = 0; i < NODE_CLOCK_VARIABLES; i++)
        text_free(&self->variables[i]);
    free(self->environment);
}
