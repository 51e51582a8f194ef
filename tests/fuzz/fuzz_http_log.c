/* Passes the input to the log of a user's requests, both as a whole packet and as a request. */
#include <netinet/ip.h>
#include <netinet/tcp.h>

#include "chaos/cluster/http_log.h"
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
    return 0;
}
