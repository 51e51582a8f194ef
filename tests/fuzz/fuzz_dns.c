/* Parses any bytes as a DNS response. A replacement must fit into the promised room, and must parse
 * as a response to the same question. */
#include "tests/fuzz/fuzz.h"

#include "proxy/fault/stage/dns_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    static const uint8_t address[16] = {1, 2, 3, 4};
    struct dns_response response, again;
    if (size > UINT16_MAX || !dns_response_parse(bytes, (uint32_t)size, &response))
        return 0;
    require(dns_name_matches("*", response.name));
    require(dns_name_matches(response.name, response.name));
    for (uint32_t address_bytes = 0; address_bytes <= sizeof(address); address_bytes += 4) {
        uint32_t length = dns_response_length(&response, address_bytes);
        unsigned char *copy = malloc(length);
        require(copy && length <= size + DNS_GROWTH_MAX && length <= 512);
        memcpy(copy, bytes, response.question_end);
        dns_response_replace(copy, &response, DNS_NOERROR, address, address_bytes);
        require(dns_response_parse(copy, length, &again));
        require(strcmp(response.name, again.name) == 0 && response.type == again.type);
        free(copy);
    }
    return 0;
}
