/* Reads any bytes as a packet in the queue of `sever with`. The addresses and ports of an accepted
 * packet must be those at the offsets that the RFCs define. */
#include "tests/fuzz/fuzz.h"

#include <netinet/in.h>

#include "chaos/with/gateway/queue.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct with_packet packet = {0};
    const struct conntrack_tuple *key = &packet.key;
    with_queue_parse_headers(bytes, size, &packet);
    if (!key->protocol)
        return 0;
    bool is_ipv4 = bytes[0] >> 4 == 4;
    size_t length = is_ipv4 ? 4 : 16, source = is_ipv4 ? 12 : 8;
    size_t ports = is_ipv4 ? (size_t)(bytes[0] & 15) * 4 : 40;
    require(key->address_size == length && ports >= source + 2 * length);
    require(same_bytes(key->source.bytes + 16 - length, bytes + source, length));
    require(same_bytes(key->destination.bytes + 16 - length, bytes + source + length, length));
    require(same_bytes(&key->source_port, bytes + ports, 2));
    require(same_bytes(&key->destination_port, bytes + ports + 2, 2));
    if (key->protocol == IPPROTO_TCP)
        require(same_bytes(&packet.sequence, bytes + ports + 4, 4));
    else
        require(key->protocol == IPPROTO_UDP && packet.sequence == 0);
    return 0;
}
