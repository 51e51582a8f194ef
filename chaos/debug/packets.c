#include "chaos/debug/packets.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/capture/pcapng.h"

#define TEMPORARY ".packets"

static unsigned char block[SEVER_DATA_MAX + 2 * PCAPNG_PACKET_OVERHEAD];

[[nodiscard]]
static int fail(const char *path, struct error *error)
{
    return error_set_at(error, -EIO, path, "cannot write the capture: %s", strerror(errno));
}

static bool is_writable(const char *path)
{
    char *copy = memory_copy_text(path);
    bool result = access(path, W_OK) == 0 || (errno == ENOENT && access(dirname(copy), W_OK) == 0);
    free(copy);
    return result;
}

int packets_open(struct packets *packets, int directory_fd, const char *path, struct error *error)
{
    struct pcapng_buffer buffer = {.bytes = block, .size = sizeof(block)};
    if (strcmp(path, "-") != 0 && !is_writable(path))
        return fail(path, error);
    int fd = openat(directory_fd, TEMPORARY, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return fail(path, error);
    unlinkat(directory_fd, TEMPORARY, 0);
    packets->file = memory_must(fdopen(fd, "w+"));
    pcapng_section(&buffer, "sever debug", NULL);
    fwrite(block, 1, buffer.used, packets->file);
    return 0;
}

/* Returns the interface's number, and describes it in the buffer if it is new. */
static uint32_t find_interface(struct packets *packets, const struct sever_report *report,
                               struct pcapng_buffer *buffer)
{
    struct experiment_words *names = &packets->interfaces;
    char name[SEVER_NAME_MAX + 8];
    snprintf(name, sizeof(name), "%s%s", report->host_name[0] ? report->host_name : "host",
             report->kind == SEVER_REPORT_LOOPBACK ? ":lo" : "");
    for (uint32_t i = 0; i < names->count; i++)
        if (strcmp(names->items[i], name) == 0)
            return i;
    pcapng_interface(buffer, &(struct pcapng_interface){.name = name, .snaplen = SEVER_DATA_MAX});
    ARRAY_APPEND(names->items, names->count, memory_copy_text(name));
    return (uint32_t)names->count - 1;
}

void packets_add(struct packets *packets, const struct replay_message *message)
{
    const struct sever_report *report = &message->report;
    struct pcapng_buffer buffer = {.bytes = block, .size = sizeof(block)};
    struct pcapng_packet packet = {
        .interface = find_interface(packets, report, &buffer),
        .time_ns = report->wall_ns,
        .bytes = message->data,
        .captured = (uint32_t)message->size,
        .length = (uint32_t)message->size,
        .direction = report->kind == SEVER_REPORT_RECEIVED ? PCAPNG_INBOUND : PCAPNG_OUTBOUND};
    pcapng_packet(&buffer, &packet);
    fwrite(block, 1, buffer.used, packets->file);
    packets->count++;
}

/* Packets can contain passwords, so a new file is private. */
int packets_save(struct packets *packets, const char *path, struct error *error)
{
    if (fseek(packets->file, 0, SEEK_SET) < 0 || ferror(packets->file))
        return fail(path, error);
    int fd = strcmp(path, "-") == 0 ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)
                                    : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return fail(path, error);
    FILE *out = memory_must(fdopen(fd, "w"));
    for (size_t size; !ferror(out) && (size = fread(block, 1, sizeof(block), packets->file));)
        fwrite(block, 1, size, out);
    bool has_failed = ferror(out) || ferror(packets->file);
    return fclose(out) != 0 || has_failed ? fail(path, error) : 0;
}

void packets_free(struct packets *packets)
{
    if (packets->file)
        fclose(packets->file);
    experiment_free_words(&packets->interfaces);
}
