/* Tests the pcapng reader and the packet summaries of `severctl capture`. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "ctl/format/packet_line.h"
#include "ctl/input/pcapng_reader.h"

/* --- blocks --- */

enum { BLOCKS = 4, PACKET = 28 + 8 + 8 + 16 + 4 + 4, STATISTICS = 20 + 12 + 4 + 4 };

struct received {
    unsigned blocks, packets, until;
    struct pcapng_seen last;
    unsigned char bytes[8];
};

static bool on_block(void *context, const void *block, size_t length,
                     const struct pcapng_seen *packet)
{
    struct received *received = context;
    assert_compare(length, >=, 12);
    assert_true(block);
    received->blocks++;
    if (packet) {
        received->packets++;
        received->last = *packet;
        memcpy(received->bytes, packet->bytes,
               packet->captured < sizeof(received->bytes) ? packet->captured
                                                          : sizeof(received->bytes));
    }
    return received->packets != received->until || !received->until;
}

static void put(unsigned char *at, uint32_t value)
{
    memcpy(at, &value, sizeof(value));
}

/* Builds a file with a section header and two 7-byte packets with comments. A statistics block
 * between the packets reports 5 drops. */
static size_t make(unsigned char *file)
{
    unsigned char *at = file;
    memset(file, 0, 1024);
    put(at, 0x0a0d0d0a);
    put(at + 4, 28);
    put(at + 8, 0x1a2b3c4d);
    put(at + 24, 28);
    at += 28;
    for (int i = 0; i < 2; i++) {
        put(at, 6);
        put(at + 4, PACKET);
        put(at + 12, 1);
        put(at + 16, 2);
        put(at + 20, 7);
        put(at + 24, 1500);
        memcpy(at + 28, "packet", 7);
        put(at + 36, 2 | 4 << 16); /* flags */
        put(at + 44, 1 | 11 << 16);
        memcpy(at + 48, "n1->n2 fate", 12);
        put(at + PACKET - 4, PACKET);
        at += PACKET;
        if (i)
            break;
        put(at, 5);
        put(at + 4, STATISTICS);
        put(at + 8, 1);
        put(at + 20, 5 | 8 << 16);
        put(at + 24, 5);
        put(at + STATISTICS - 4, STATISTICS);
        at += STATISTICS;
    }
    return (size_t)(at - file);
}

static void blocks_are_parsed_from_chunks_of_any_size(void **state)
{
    (void)state;
    unsigned char file[1024];
    size_t length = make(file);
    for (size_t piece = 1; piece <= length; piece++) {
        struct received received = {0};
        struct pcapng_reader reader = {.block = on_block, .context = &received};
        struct error error = {0};
        for (size_t at = 0; at < length; at += piece) {
            size_t part = piece < length - at ? piece : length - at;
            char *exact = malloc(part);
            memcpy(exact, file + at, part);
            assert_int_equal(pcapng_reader_take(&reader, exact, part, &error), 0);
            free(exact);
        }
        assert_int_equal(received.blocks, BLOCKS);
        assert_int_equal(reader.packets, 2);
        assert_int_equal(pcapng_reader_lost(&reader), 5);
        assert_string_equal(received.last.comment, "n1->n2 fate");
        assert_int_equal(received.last.time_ns, (UINT64_C(1) << 32 | 2));
        assert_int_equal(received.last.captured, 7);
        assert_int_equal(received.last.length, 1500);
        assert_memory_equal(received.bytes, "packet", 7);
        pcapng_reader_free(&reader);
    }
}

static void the_callback_can_stop_the_reader(void **state)
{
    (void)state;
    unsigned char file[1024];
    struct received received = {.until = 1};
    struct pcapng_reader reader = {.block = on_block, .context = &received};
    struct error error = {0};
    size_t length = make(file);
    assert_int_equal(pcapng_reader_take(&reader, (const char *)file, length, &error), 1);
    assert_int_equal(received.blocks, 2);
    pcapng_reader_free(&reader);
}

/* Sets each byte to several boundary values. A sanitizer detects any read out of bounds. */
static void corrupt_blocks_are_handled_safely(void **state)
{
    (void)state;
    unsigned char file[1024];
    static const unsigned char values[] = {0, 1, 3, 4, 11, 0x7f, 0x80, 0xff};
    size_t length = make(file);
    unsigned refused = 0;
    for (size_t i = 0; i < length; i++)
        for (size_t v = 0; v < sizeof(values); v++) {
            struct received received = {0};
            struct pcapng_reader reader = {.block = on_block, .context = &received};
            struct error error = {0};
            make(file);
            file[i] = values[v];
            int result = pcapng_reader_take(&reader, (const char *)file, length, &error);
            assert_true(result == 0 || result == -EPROTO);
            refused += result < 0;
            pcapng_reader_free(&reader);
        }
    assert_compare(refused, >, 50);
}

/* --- lines --- */

static void check(const char *wanted, const void *bytes, size_t length)
{
    /* Formats every prefix too, so that a sanitizer can detect reads past the end. */
    for (size_t part = 0; part <= length; part++) {
        struct text text = {0};
        unsigned char *exact = malloc(part ? part : 1);
        memcpy(exact, bytes, part);
        packet_line_append(&text, exact, (uint32_t)part);
        if (part == length)
            assert_string_equal(text_get(&text), wanted);
        assert_compare(text.length, >, 0);
        free(exact);
        text_free(&text);
    }
}

#define MACS "\2\0\0\0\0\1\2\0\0\0\0\2"
#define IPV4(protocol, fragment)                                                                   \
    "\x08\0\x45\0\0\x28\0\0" fragment "\x40" protocol "\0\0\x0a\x4d\0\1\x0a\x4d\0\2"
#define IPV6(next)                                                                                 \
    "\x86\xdd\x60\0\0\0\0\x14" next "\x40"                                                         \
    "\xfd\x77\0\0\0\0\0\0\0\0\0\0\0\0\0\1\xfd\x77\0\0\0\0\0\0\0\0\0\0\0\0\0\2"
#define TCP(flags) "\xa0\x28\x09\x4b\0\0\0\0\0\0\0\0\x50" flags "\0\0\0\0\0\0"
#define CHECK(wanted, bytes) check(wanted, bytes, sizeof(bytes) - 1)

static void packets_are_summarized_in_one_line(void **state)
{
    (void)state;
    CHECK("TCP 10.77.0.1:41000 > 10.77.0.2:2379 [S.]", MACS IPV4("\6", "\0\0") TCP("\x12"));
    CHECK("TCP 10.77.0.1:41000 > 10.77.0.2:2379 [FRPU]", MACS IPV4("\6", "\0\0") TCP("\x2d"));
    CHECK("TCP [fd77::1]:41000 > [fd77::2]:2379 [.]", MACS IPV6("\6") TCP("\x10"));
    CHECK("UDP 10.77.0.1:53 > 10.77.0.2:54", MACS IPV4("\x11", "\0\0") "\0\x35\0\x36\0\x08\0\0");
    CHECK("UDP 10.77.0.1:53 > 10.77.0.2:54 fragment",
          MACS IPV4("\x11", "\x20\0") "\0\x35\0\x36\0\x08\0\0");
    CHECK("UDP 10.77.0.1 > 10.77.0.2 fragment",
          MACS IPV4("\x11", "\0\x10") "\0\x35\0\x36\0\x08\0\0");
    CHECK("ICMP echo request 10.77.0.1 > 10.77.0.2", MACS IPV4("\1", "\0\0") "\x08\0\0\0");
    CHECK("ICMP echo reply 10.77.0.1 > 10.77.0.2", MACS IPV4("\1", "\0\0") "\0\0\0\0");
    CHECK("ICMPv6 echo request fd77::1 > fd77::2", MACS IPV6("\x3a") "\x80\0\0\0");
    CHECK("ICMPv6 echo reply fd77::1 > fd77::2", MACS IPV6("\0") "\x3a\0\0\0\0\0\0\0"
                                                                 "\x81\0\0\0");
    CHECK("UDP [fd77::1]:53 > [fd77::2]:54 fragment", MACS IPV6("\x2c") "\x11\0\0\1\0\0\0\0"
                                                                        "\0\x35\0\x36\0\x08\0\0");
    CHECK("IPv4 protocol 132 10.77.0.1 > 10.77.0.2", MACS IPV4("\x84", "\0\0"));
    CHECK("ARP who has 10.77.0.2, tell 10.77.0.1",
          MACS "\x08\6\0\1\x08\0\6\4\0\1\2\0\0\0\0\1\x0a\x4d\0\1\0\0\0\0\0\0\x0a\x4d\0\2");
    CHECK("ARP 10.77.0.1 is here",
          MACS "\x08\6\0\1\x08\0\6\4\0\2\2\0\0\0\0\1\x0a\x4d\0\1\2\0\0\0\0\2\x0a\x4d\0\2");
    CHECK("ethertype 0x88cc", MACS "\x88\xcc\0\0");
    CHECK("TCP 10.77.0.1:41000 > 10.77.0.2:2379 [S]",
          MACS "\x81\0\0\7" IPV4("\6", "\0\0") TCP("\2"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blocks_are_parsed_from_chunks_of_any_size),
        cmocka_unit_test(the_callback_can_stop_the_reader),
        cmocka_unit_test(corrupt_blocks_are_handled_safely),
        cmocka_unit_test(packets_are_summarized_in_one_line),
    };
    return cmocka_run_group_tests_name("ctl/commands/capture", tests, NULL, NULL);
}
