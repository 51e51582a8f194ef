/* Passes the input to the log of a user's requests, both as a whole packet and as a request. */
#include <netinet/ip.h>
#include <netinet/tcp.h>

#include "chaos/wrap/http_commands.h"
#include "tests/fuzz/fuzz.h"

static struct http_log seen;

static void note_packet(const void *bytes, size_t size)
{
    http_log_note(&seen,
                  &(struct http_packet){.bytes = bytes, .length = size, .is_outgoing = true});
}

static void note_payload(const void *bytes, size_t size)
{
    struct {
        struct iphdr ip;
        struct tcphdr tcp;
        char payload[HTTP_LOG_PACKET_MAX];
    } packet = {.ip = {.version = 4, .ihl = 5, .protocol = IPPROTO_TCP}, .tcp.doff = 5};
    size = size < HTTP_LOG_PACKET_MAX ? size : HTTP_LOG_PACKET_MAX;
    memcpy(packet.payload, bytes, size);
    note_packet(&packet, sizeof(packet.ip) + sizeof(packet.tcp) + size);
}

/* The input is also the body of a write, so that it need not match a stated length. */
static void guess_commands(const uint8_t *bytes, size_t size)
{
    struct text write = {0}, read = {0};
    struct http_write *last = &seen.writes[HTTP_LOG_WRITES_MAX - 1];
    *last = (struct http_write){.method = "PUT", .path = "/kv", .has_succeeded = true};
    memcpy(last->body, bytes, size < HTTP_LOG_BODY_MAX ? size : HTTP_LOG_BODY_MAX - 1);
    seen.gets[seen.count++] = (struct http_get){.path = "/kv/a"};
    if (http_commands_guess(&seen, &write, &read)) {
        require(strstr(write.data, "{key}") && strstr(write.data, "{value}"));
        require(!strpbrk(write.data, "'$`\n") && !strpbrk(read.data, "'$`\n"));
    }
    text_free(&write);
    text_free(&read);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    static const char response[] = "HTTP/1.1 200 OK\r\n\r\n";
    memset(&seen, 0, sizeof(seen));
    note_packet(bytes, size);
    note_payload(bytes, size);
    note_payload(response, strlen(response));
    for (const struct http_get *get = seen.gets; get < seen.gets + seen.count; get++) {
        require(get->path[0] == '/' && !strpbrk(get->path, " {}\r\n"));
        require(!strpbrk(get->headers.host, "{}\r\n") && !strpbrk(get->headers.accept, "{}\r\n"));
    }
    guess_commands(bytes, size);
    return 0;
}
