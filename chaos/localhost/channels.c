/* Stands in for the channel between a child of Node's fork() and its parent.
 *
 * Such a child often learns its port from a message, which waits in the channel while Node.js
 * starts. Sever copies it from there without consuming it. The launcher's own restart has a real
 * channel, and is therefore better. Sever's restart gets the copy once the launcher has had its
 * chance. That time counts from the kill, so that it rarely delays a recovery. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "chaos/localhost/internal.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"

#define RECORDING_NS (2 * NS_PER_S)
#define LAUNCHER_FIRST_NS NS_PER_S
enum { RESPONSE_WAIT_S = 10 };

static const struct inherited_file *find_channel(const struct command *command)
{
    for (size_t i = 0; command->inheritance && i < command->inheritance->file_count; i++) {
        const struct inherited_file *file = &command->inheritance->files[i];
        char variable[32];
        snprintf(variable, sizeof(variable), "NODE_CHANNEL_FD=%d", file->number);
        for (char *const *word = command->environment; *word; word++)
            if (strcmp(*word, variable) == 0)
                return file;
    }
    return NULL;
}

bool census_take_channel_warning(struct census *census, size_t index)
{
    struct census_node *node = &census->nodes[index];
    bool warns = false;
    pthread_mutex_lock(&census->lock);
    for (size_t k = 0; !node->has_warned_of_channel && k < node->part_count; k++) {
        const struct part *part = &node->parts[k];
        warns = !part->is_supervised && find_channel(&program_executed(part->origin)->command);
        node->has_warned_of_channel = warns;
    }
    pthread_mutex_unlock(&census->lock);
    return warns;
}

void channels_note_exec(struct census *census, struct program *program)
{
    if (!find_channel(&program->command))
        return;
    program->records_until_ns = monotonic_now_ns() + RECORDING_NS;
    census->records_channels = true;
}

/* Returns false once the child has read its first messages, or has closed the channel. */
static bool record(struct program *program)
{
    const struct inherited_file *file = find_channel(&program->command);
    struct text *known = &program->command.first_messages;
    char bytes[INHERITED_BYTES_MAX];
    struct stat status;
    int fd = program_borrow_descriptor(program->pid, file->number);
    bool is_open = fd >= 0 && fstat(fd, &status) == 0 && status.st_ino == file->inode;
    ssize_t length = is_open ? recv(fd, bytes, sizeof(bytes), MSG_PEEK | MSG_DONTWAIT) : 0;
    kernel_close(&fd);
    if (length <= 0)
        return is_open && !known->length;
    if ((size_t)length < known->length || memcmp(bytes, text_get(known), known->length) != 0)
        return false;
    text_append_bytes(known, bytes + known->length, (size_t)length - known->length);
    return true;
}

void channels_record(struct census *census)
{
    if (!census->records_channels)
        return;
    uint64_t now_ns = monotonic_now_ns();
    census->records_channels = false;
    for (size_t i = 0; i < census->program_count; i++) {
        struct program *program = census->programs[i];
        if (!program || now_ns >= program->records_until_ns)
            continue;
        if (!program->is_followed && record(program))
            census->records_channels = true;
        else
            program->records_until_ns = 0;
    }
}

/* Node.js fails at its first message if the channel is missing. */
bool channels_replace(struct restart *restart, const struct command *command,
                      struct inherited_file *file)
{
    int ends[2];
    const struct inherited_file *channel = find_channel(command);
    if (!channel || channel->number != file->number ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return false;
    restart->channel = ends[0];
    file->substitute = ends[1];
    text_append_bytes(&restart->unsent, text_get(&command->first_messages),
                      command->first_messages.length);
    return true;
}

static bool is_asleep(pid_t pid)
{
    char path[64], text[256];
    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    return strstr(kernel_file_read(path, text, sizeof(text)), "\nState:\tS") != NULL;
}

/* A child reads the response to its own message too quickly for Sever to record it. The kill turns
 * its endless wait into a failed restart. A child that uses the network, computes or is paused may
 * be late because of a fault instead. */
static void end_unanswered(struct part *part)
{
    struct restart *restart = &part->restart;
    bool is_starting = part->watch && restart->loss == LOSS_SERIOUS;
    if (!is_starting || part->is_supervised || part->watch->has_used_network)
        return;
    uint64_t now_ns = monotonic_now_ns();
    if (is_asleep(part->pid))
        restart->waited_ns += now_ns - restart->checked_ns;
    restart->checked_ns = now_ns;
    int64_t limit_s = program_executed(part->origin)->command.startup_s + RESPONSE_WAIT_S;
    if ((int64_t)(restart->waited_ns / NS_PER_S) >= limit_s)
        process_signal(&part->watch->process, SIGKILL);
}

void channels_serve(struct part *part)
{
    struct restart *restart = &part->restart;
    char ignored[1 << 16];
    if (restart->channel < 0)
        return;
    if (recv(restart->channel, ignored, sizeof(ignored), MSG_DONTWAIT) > 0 && !restart->checked_ns)
        restart->checked_ns = monotonic_now_ns();
    if (restart->checked_ns)
        end_unanswered(part);
    if (!restart->unsent.length || monotonic_now_ns() < part->ended_ns + LAUNCHER_FIRST_NS)
        return;
    if (!part->is_supervised)
        send(restart->channel, restart->unsent.data, restart->unsent.length,
             MSG_DONTWAIT | MSG_NOSIGNAL);
    text_clear(&restart->unsent);
}
