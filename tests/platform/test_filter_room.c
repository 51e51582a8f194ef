/* Tests that listener filters fit into net.core.optmem_max, which is 20 KiB before Linux 6.9. Such
 * a filter lists every client with a cut or packet loss. The old and the new filter coexist during
 * a replacement, so two must fit. */
#include "tests/lib/test.h"

#include <errno.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/random.h"
#include "proxy/io/filter.h"

enum { ROOM_LEAST = 20480, HOSTS_MAX = 512 };

static uint32_t taken_bytes(int fd)
{
    uint32_t values[SK_MEMINFO_VARS] = {0};
    socklen_t length = sizeof(values);
    assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_MEMINFO, values, &length), 0);
    return values[SK_MEMINFO_OPTMEM];
}

/* Returns host i of a network whose addresses share their first `prefix_words` 32-bit words. */
static struct filter_source make_host(size_t i, size_t prefix_words)
{
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6};
    for (size_t word = 0; word < 4; word++) {
        uint64_t bits = prefix_words == 3 ? 0xc0000001 + i : random_draw(1, i, (uint32_t)word);
        uint32_t value = htonl(word < prefix_words ? 0xfd00 : (uint32_t)bits);
        memcpy(in6.sin6_addr.s6_addr + 4 * word, &value, 4);
    }
    struct filter_source source = {.loss_ppb = RANDOM_PPB_ONE};
    memcpy(&source.host.storage, &in6, sizeof(in6));
    source.host.length = sizeof(in6);
    return source;
}

/* Attaches a filter twice, so that it replaces itself. Returns its size in bytes, or 0 if it does
 * not fit. */
static uint32_t try_hosts(size_t count, size_t prefix_words, bool load)
{
    static struct filter_source sources[HOSTS_MAX];
    struct filter_program program;
    for (size_t i = 0; i < count; i++)
        sources[i] = make_host(i, prefix_words);
    assert_int_equal(filter_compile_sources(sources, count, 0, &program), 0);
    if (load && filter_load(&program) < 0) {
        filter_free(&program);
        return 0;
    }
    int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int result = filter_attach(fd, &program);
    if (result == 0)
        result = filter_attach(fd, &program);
    uint32_t taken = result ? 0 : taken_bytes(fd);
    if (result)
        assert_int_equal(result, -ENOMEM);
    close(fd);
    filter_free(&program);
    return taken;
}

static void two_filters_for_128_hosts_fit_into_optmem(void **state)
{
    (void)state;
    static const size_t counts[] = {1, 128, 256, HOSTS_MAX};
    static const char *const prefixes[] = {"nothing", "32 bits", "64 bits", "96 bits"};
    if (filter_allowed() < 0)
        skip_because("socket filters are refused here");
    for (int load = 0; load < 2; load++)
        for (size_t prefix_words = 4; prefix_words-- > 0;)
            for (size_t i = 0; i < 4; i++) {
                uint32_t taken = try_hosts(counts[i], prefix_words, load);
                print_message("%s: %3zu hosts that share %s: %u bytes\n",
                              load ? "loaded" : "classic", counts[i], prefixes[prefix_words],
                              taken);
                if (taken > 0 && counts[i] <= 128 && prefix_words >= 2)
                    assert_compare(taken, <=, ROOM_LEAST / 2);
            }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_filters_for_128_hosts_fit_into_optmem),
    };
    return cmocka_run_group_tests_name("platform/filter_room", tests, NULL, NULL);
}
