#include "chaos/cluster/committed.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/experiment/placeholders.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

#define SEARCH_NS (5 * NS_PER_S)

/* The values go through a file in memory, because every user can read a process's arguments. */
static pid_t start_git(int values, int output)
{
    static const char *const command[] = {"git",         "grep",   "--no-color", "--no-line-number",
                                          "--no-column", "-IFhow", "-f",         "-",
                                          "HEAD",        "--",     ":/"};
    posix_spawn_file_actions_t actions;
    char **words = NULL;
    pid_t pid = 0;
    for (size_t i = 0; i < sizeof(command) / sizeof(command[0]); i++)
        placeholders_add_word(&words, memory_copy_text(command[i]));
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, values, STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    if (posix_spawnp(&pid, words[0], &actions, NULL, words, environ) != 0)
        pid = 0;
    posix_spawn_file_actions_destroy(&actions);
    placeholders_free_words(words);
    return pid;
}

/* Returns false if the time ran out first. */
static bool read_all(int fd, struct text *out)
{
    uint64_t deadline_ns = monotonic_now_ns() + SEARCH_NS;
    for (uint64_t now_ns; (now_ns = monotonic_now_ns()) < deadline_ns;) {
        char buffer[BUFSIZ];
        if (poll(&(struct pollfd){fd, POLLIN, 0}, 1, (int)((deadline_ns - now_ns) / NS_PER_MS)) < 1)
            continue;
        ssize_t count = read(fd, buffer, sizeof(buffer));
        if (count <= 0)
            return true;
        text_append_bytes(out, buffer, (size_t)count);
    }
    return false;
}

/* Appends a line for each match. */
static void search(const struct experiment_words *values, struct text *out)
{
    int input = memfd_create("values", MFD_CLOEXEC), ends[2] = {-1, -1};
    bool is_ready = input >= 0 && pipe2(ends, O_CLOEXEC) == 0;
    for (size_t i = 0; is_ready && i < values->count; i++)
        is_ready = dprintf(input, "%s\n", values->items[i]) > 0;
    pid_t pid = is_ready && lseek(input, 0, SEEK_SET) == 0 ? start_git(input, ends[1]) : 0;
    kernel_close(&ends[1]);
    if (pid && !read_all(ends[0], out))
        kill(pid, SIGKILL);
    if (pid)
        TEMP_FAILURE_RETRY(waitpid(pid, NULL, 0));
    kernel_close(&ends[0]);
    kernel_close(&input);
}

void committed_find(const struct experiment_words *values, struct experiment_words *found)
{
    struct text matches = {0};
    if (values->count)
        search(values, &matches);
    for (char *line = matches.data, *end; line && (end = strchr(line, '\n')); line = end + 1) {
        *end = '\0';
        experiment_add_unique_word(found, line);
    }
    text_free(&matches);
}
