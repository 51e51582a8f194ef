#include "chaos/compose/program.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/experiment/placeholders.h"

enum { STREAMS = 3 };

static void add(char ***words, const char *word)
{
    placeholders_add_word(words, memory_copy_text(word));
}

/* Compose files often use ${PWD}, which a shell would set. */
static char **begin_command(const char *const *program, const char *directory)
{
    char **words = memory_allocate_zeroed(1, sizeof(*words));
    add(&words, "/bin/sh");
    add(&words, "-c");
    add(&words, "cd \"$0\" && export PWD && exec \"$@\"");
    add(&words, directory);
    for (; *program; program++)
        add(&words, *program);
    return words;
}

static void read_all(int fd, struct text *out)
{
    char buffer[4096];
    text_clear(out);
    for (ssize_t count; (count = pread(fd, buffer, sizeof(buffer), (off_t)out->length)) > 0;)
        text_append_bytes(out, buffer, (size_t)count);
}

/* Frees the words. The streams are files in memory, because they hold secrets. */
static bool succeeds(char **words, const char *input, struct text *output, struct text *messages)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    int fds[STREAMS], status = -1;
    bool is_ready = true;
    pid_t pid;
    sigemptyset(&none);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    posix_spawn_file_actions_init(&actions);
    for (int i = 0; i < STREAMS; i++) {
        fds[i] = memfd_create("compose", MFD_CLOEXEC);
        is_ready &= posix_spawn_file_actions_adddup2(&actions, fds[i], i) == 0;
    }
    if (is_ready && pwrite(fds[STDIN_FILENO], input, strlen(input), 0) >= 0 &&
        posix_spawn(&pid, words[0], &actions, &attributes, words, environ) == 0)
        TEMP_FAILURE_RETRY(waitpid(pid, &status, 0));
    read_all(fds[STDOUT_FILENO], output);
    read_all(fds[STDERR_FILENO], messages);
    for (int i = 0; i < STREAMS; i++)
        close(fds[i]);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    placeholders_free_words(words);
    return status == 0;
}

/* Without a terminal, Compose prints a warning as time="..." level=warning msg="...". */
static void simplify_messages(struct text *messages)
{
    struct text simple = {0};
    for (char *rest = messages->data; rest && *rest;) {
        const char *line = strsep(&rest, "\n"), *field = strstr(line, " msg=");
        json_t *message = field ? json_loads(field + strlen(" msg="), JSON_DECODE_ANY, NULL) : NULL;
        text_append(&simple, "%s\n", json_string_value(message) ?: line);
        json_decref(message);
    }
    text_free(messages);
    *messages = simple;
}

/* Version 1 and podman-compose cannot print JSON. */
static bool is_suitable(const char *const *program)
{
    struct text help = {0}, messages = {0};
    char **words = begin_command(program, "/");
    add(&words, "config");
    add(&words, "--help");
    bool found = succeeds(words, "", &help, &messages) && strstr(text_get(&help), "--format");
    text_free(&help);
    text_free(&messages);
    return found;
}

static char **make_command(const char *const *program, const struct experiment_stack *request,
                           const char *directory)
{
    char **words = begin_command(program, directory);
    for (size_t i = 0; i <= request->files.count; i++) {
        add(&words, "--file");
        add(&words, i < request->files.count ? request->files.items[i] : "-");
    }
    for (size_t i = 0; i < request->profiles.count; i++) {
        add(&words, "--profile");
        add(&words, request->profiles.items[i]);
    }
    add(&words, "config");
    add(&words, "--format=json");
    return words;
}

int compose_run_config(const struct experiment_stack *request, const char *directory,
                       const char *extra, json_t **model, struct text *messages,
                       struct error *error)
{
    static const char *const programs[][3] = {{"docker-compose"}, {"docker", "compose"}};
    for (size_t i = 0; i < sizeof(programs) / sizeof(programs[0]); i++) {
        struct text output = {0};
        bool has_output =
            succeeds(make_command(programs[i], request, directory), extra, &output, messages);
        *model = has_output ? json_loads(text_get(&output), 0, NULL) : NULL;
        text_free(&output);
        simplify_messages(messages);
        if (*model)
            return 0;
        /* Compose may quote a secret, and an error can end up in a report. */
        if (is_suitable(programs[i]))
            return error_set(
                error, -EINVAL,
                "Compose cannot read this file: check it with 'docker compose config'");
    }
    text_clear(messages);
    return error_set(error, -ENOPKG,
                     "reading a Compose file needs version 2 or later of 'docker compose' or "
                     "'docker-compose': install one of them, which needs no container engine");
}
