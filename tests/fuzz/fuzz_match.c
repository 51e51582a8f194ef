/* The first line is a match expression. The rest serves as a possibly truncated IP packet and as a
 * datagram's payload. The expression must compile or give an error. Matching must be deterministic
 * and must not read out of bounds. */
#include "tests/fuzz/fuzz.h"

#include "proxy/match/match.h"

static void try_packet(const struct match_program *program, const uint8_t *bytes, size_t size)
{
    uint32_t length = size > 0 ? (uint32_t)(size + bytes[size - 1]) : 0;
    /* The copy lets the sanitizer detect an overread. */
    char *packet = fuzz_copy_text(bytes, size);
    bool whole = match_packet(program, packet, (uint32_t)size, (uint32_t)size);
    require(whole == match_packet(program, packet, (uint32_t)size, (uint32_t)size));
    match_packet(program, packet, (uint32_t)size, length);
    require(size == 0 || memcmp(packet, bytes, size) == 0);
    free(packet);
}

static void try_datagram(const struct match_program *program, const uint8_t *bytes, size_t size)
{
    static const char *const texts[] = {"127.0.0.1:5353", "[::1]:53", "unix:/x"};
    unsigned char *room = malloc(IP_HEADER_ROOM + size);
    require(room != NULL);
    if (size)
        memcpy(room + IP_HEADER_ROOM, bytes, size);
    for (size_t i = 0; i < 9; i++) {
        struct address source, destination;
        struct error error = {0};
        require(address_parse(texts[i / 3], &source, &error) == 0);
        require(address_parse(texts[i % 3], &destination, &error) == 0);
        bool matches =
            match_datagram(program, &source, &destination, room + IP_HEADER_ROOM, (uint32_t)size);
        require(matches == match_datagram(program, &source, &destination, room + IP_HEADER_ROOM,
                                          (uint32_t)size));
        require(size == 0 || memcmp(room + IP_HEADER_ROOM, bytes, size) == 0);
    }
    free(room);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct match_program *program = NULL;
    struct error error = {0};
    char *expression = fuzz_take_line(&bytes, &size);
    size_t length = strlen(expression);
    if (length == 0 || length >= RULESET_MATCH_MAX || size > 65535) {
        free(expression);
        return 0;
    }
    int code = match_compile(expression, &program, &error);
    if (code < 0) {
        require_reason(code, &error);
        require(program == NULL);
    } else {
        try_packet(program, bytes, size);
        try_datagram(program, bytes, size);
        match_destroy(program);
    }
    free(expression);
    return 0;
}
