/* Gives each discovered node a log. A server that writes to the launcher's log gets a pipe of its
 * own when it opens its first port. The files to which its output is redirected, or which an option
 * such as --logfile names, are followed. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/localhost/internal.h"
#include "chaos/process/log_file.h"
#include "proxy/base/array.h"

enum { READS_MAX = 16, PENDING_BYTES_MAX = LOG_WRITER_BYTES / 2 };

struct log_writer *outputs_open_log(const struct census *census, const char *path)
{
    const struct experiment_words *patterns = census->setup.log_patterns;
    struct log_writer *writer = memory_allocate_zeroed(1, sizeof(*writer));
    struct text matches = {0};
    text_append(&matches, "%s" LOG_MATCHES_SUFFIX, path);
    writer->log_fd = log_file_open(path);
    writer->matches_fd = patterns->count ? log_file_open(matches.data) : -1;
    log_writer_set_patterns(writer, patterns->items, patterns->count);
    text_free(&matches);
    return writer;
}

void outputs_close_log(struct log_writer *writer)
{
    log_writer_finish(writer);
    close(writer->log_fd);
    close(writer->matches_fd);
    free(writer);
}

bool outputs_is_launcher_log(const struct program *program, ino_t inode)
{
    while (program && program->output != inode)
        program = program->parent;
    return program != NULL;
}

/* The file is opened by its path, because reading through a node's disk could block. What an older
 * file holds already stems from earlier runs. */
static void follow_file(struct census *census, struct program *program, const char *path)
{
    struct stat file;
    if (path[0] != '/' || stat(path, &file) < 0 || !S_ISREG(file.st_mode))
        return;
    for (size_t i = 0; i < census->output_count; i++) {
        struct output *known = &census->outputs[i];
        if (!known->is_pipe && known->inode == file.st_ino &&
            (program_descends(program, known->program) ||
             (program_node(program) >= 0 &&
              program_node(program) == program_node(known->program)))) {
            known->program = program;
            return;
        }
    }
    struct output output = {program, open(path, O_RDONLY | O_CLOEXEC), .inode = file.st_ino};
    struct statx birth = {0};
    statx(output.fd, "", AT_EMPTY_PATH, STATX_BTIME, &birth);
    bool is_new = birth.stx_btime.tv_sec + 1 >= program_executed(program)->command.began_s;
    if (output.fd >= 0 && lseek(output.fd, 0, is_new ? SEEK_SET : SEEK_END) >= 0)
        ARRAY_APPEND(census->outputs, census->output_count, output);
}

static void follow_options(struct census *census, struct program *program)
{
    const struct command *command = &program_executed(program)->command;
    for (char *const *word = command->arguments; word && *word; word++) {
        size_t length = strcspn(*word, "=");
        const char *value = (*word)[length] ? *word + length + 1 : word[1];
        const char *name = *word + strspn(*word, "-");
        struct text path = {0};
        if (name == *word || !value || strncmp(name, "log", 3) != 0)
            continue;
        text_append(&path, "%s/%s", *value == '/' ? "" : command->directory, value);
        follow_file(census, program, path.data);
        text_free(&path);
    }
}

static void read_target(pid_t pid, int fd, char target[PATH_MAX])
{
    char link[64];
    snprintf(link, sizeof(link), "/proc/%d/fd/%d", (int)pid, fd);
    ssize_t length = readlink(link, target, PATH_MAX - 1);
    target[length < 0 ? 0 : length] = '\0';
}

void outputs_follow_files(struct census *census, struct program *program, pid_t pid)
{
    char target[PATH_MAX];
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
        read_target(pid, fd, target);
        follow_file(census, program, target);
    }
}

void outputs_follow(struct census *census, const struct call *call)
{
    struct program *program = call->program;
    struct stat status;
    int ends[2] = {-1, -1};
    follow_options(census, program);
    outputs_follow_files(census, program, call->pid);
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
        char target[PATH_MAX];
        unsigned long inode;
        read_target(call->pid, fd, target);
        if (!call->watch->root->is_fixed && sscanf(target, "pipe:[%lu]", &inode) == 1 &&
            outputs_is_launcher_log(program, inode) &&
            (ends[0] >= 0 || pipe2(ends, O_CLOEXEC) == 0))
            (void)call_install(call, ends[1], fd, 0);
    }
    if (ends[0] < 0)
        return;
    program->output = fstat(ends[0], &status) == 0 ? status.st_ino : 0;
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    close(ends[1]);
    ARRAY_APPEND(census->outputs, census->output_count,
                 (struct output){program, ends[0], .is_pipe = true});
}

/* Returns false once the output has ended. */
static bool copy(struct census *census, struct output *output)
{
    int node = program_node(output->program);
    char bytes[PENDING_BYTES_MAX];
    struct stat file;
    ssize_t length = 1;
    if (node >= 0 && output->pending.length) {
        log_writer_write(census->nodes[node].log, output->pending.data, output->pending.length);
        text_clear(&output->pending);
    }
    if (!output->is_pipe && fstat(output->fd, &file) == 0 &&
        file.st_size < lseek(output->fd, 0, SEEK_CUR))
        lseek(output->fd, 0, SEEK_SET);
    for (int i = 0; i < READS_MAX && (node >= 0 || output->is_pipe) &&
                    (length = read(output->fd, bytes, sizeof(bytes))) > 0;
         i++) {
        if (output->is_pipe)
            log_writer_write(census->log, bytes, (size_t)length);
        if (node >= 0)
            log_writer_write(census->nodes[node].log, bytes, (size_t)length);
        else if (output->pending.length < PENDING_BYTES_MAX)
            text_append_bytes(&output->pending, bytes, (size_t)length);
    }
    return output->is_pipe ? length != 0 : output->program->missed_scans < PROGRAM_MISSED_SCANS_MAX;
}

void outputs_copy(struct census *census)
{
    size_t count = 0;
    for (size_t i = 0; i < census->output_count; i++) {
        if (copy(census, &census->outputs[i]) && !census->stops) {
            census->outputs[count++] = census->outputs[i];
        } else {
            close(census->outputs[i].fd);
            text_free(&census->outputs[i].pending);
        }
    }
    census->output_count = count;
}
