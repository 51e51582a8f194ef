#include "proxy/wire/channel.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/wire/codec.h"

enum { READ_BYTES = 16384, BACKLOG_MAX = 2 * WIRE_BODY_MAX };

static void consume(struct text *text, size_t length)
{
    text->length -= length;
    memmove(text->data, text->data + length, text->length + 1);
    if (!text->length)
        text_free(text);
}

void wire_channel_close(struct wire_channel *channel)
{
    if (channel->is_open) {
        shutdown(channel->fd, SHUT_RDWR); /* Another process may have inherited the socket. */
        close(channel->fd);
    }
    text_free(&channel->input);
    text_free(&channel->output);
    channel->is_open = false;
}

void wire_channel_flush(struct wire_channel *channel)
{
    if (!channel->output.length)
        return;
    ssize_t length = send(channel->fd, channel->output.data, channel->output.length,
                          MSG_DONTWAIT | MSG_NOSIGNAL);
    if (length > 0)
        consume(&channel->output, (size_t)length);
    else if ((errno != EAGAIN && errno != EINTR) || channel->output.length > BACKLOG_MAX)
        wire_channel_close(channel);
}

void wire_channel_send(struct wire_channel *channel, json_t *message)
{
    char *line = channel->is_open ? json_dumps(message, WIRE_DUMP_FLAGS) : NULL;
    if (line)
        text_append(&channel->output, "%s\n", line);
    free(line);
    json_decref(message);
    wire_channel_flush(channel);
}

/* Returns the end of the first line, after reading as much as that takes, or NULL. */
static const char *read_line(struct wire_channel *channel)
{
    char bytes[READ_BYTES];
    for (size_t searched = 0; channel->is_open;) {
        const char *end = strchr(text_get(&channel->input) + searched, '\n');
        if (end)
            return end;
        searched = channel->input.length;
        ssize_t length = recv(channel->fd, bytes, sizeof(bytes), MSG_DONTWAIT);
        if (length < 0 && (errno == EAGAIN || errno == EINTR))
            break;
        if (length <= 0 || searched > BACKLOG_MAX)
            wire_channel_close(channel);
        else
            text_append_bytes(&channel->input, bytes, (size_t)length);
    }
    return NULL;
}

json_t *wire_channel_receive(struct wire_channel *channel)
{
    const char *end = read_line(channel);
    if (!end)
        return NULL;
    size_t length = (size_t)(end + 1 - channel->input.data);
    json_t *message = json_loadb(channel->input.data, length, 0, NULL);
    consume(&channel->input, length);
    if (!message)
        wire_channel_close(channel);
    return message;
}
