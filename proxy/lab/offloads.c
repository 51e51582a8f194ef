/* Theory of operation. A packet socket describes a GSO packet with a virtio-net header, which
 * covers only TCP and UDP. The kernel drops or mislabels other kinds, so a node with a VXLAN
 * tunnel, as in a container overlay network, would lose all its GSO packets. These offloads are
 * therefore disabled on the device. They are selected by name, because the features differ between
 * kernels.
 *
 * On some kernels, UDP segmentation must be disabled as well (probe.h). */
#include "proxy/lab/offloads.h"

#include <errno.h>
#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/ethtool.h>
#include <linux/sockios.h>

#include "proxy/base/kernel.h"
#include "proxy/packet/probe.h"

enum { FEATURES_MAX = 256, WORD_BITS = 32, WORDS = FEATURES_MAX / WORD_BITS };

/* Returns whether a device feature, named as in `ethtool -k`, produces packets that a virtio-net
 * header cannot describe. */
static bool is_unsupported(const char *feature, bool has_udp_gso)
{
    static const char end[] = "-segmentation";
    static const char *const unsupported[] = {"tx-gso-partial", "tx-gso-list", "tx-checksum-sctp"};
    size_t length = strlen(feature), tail = sizeof(end) - 1;
    for (size_t i = 0; i < sizeof(unsupported) / sizeof(unsupported[0]); i++)
        if (strcmp(feature, unsupported[i]) == 0)
            return true;
    if (strncmp(feature, "tx-", 3) != 0 || length < tail ||
        strcmp(feature + length - tail, end) != 0)
        return false;
    if (strcmp(feature, "tx-udp-segmentation") == 0)
        return !has_udp_gso;
    return strncmp(feature, "tx-tcp", 6) != 0;
}

[[nodiscard]]
static int call_ethtool(int fd, const char *device, void *query)
{
    struct ifreq request = {.ifr_data = query};
    snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", device);
    /* A positive result only reports features that could not be changed. */
    return ioctl(fd, SIOCETHTOOL, &request) < 0 ? -errno : 0;
}

[[nodiscard]]
static int count_features(int fd, const char *device, uint32_t *count)
{
    union {
        struct ethtool_sset_info info;
        unsigned char room[sizeof(struct ethtool_sset_info) + sizeof(uint32_t)];
    } sets = {.info = {.cmd = ETHTOOL_GSSET_INFO, .sset_mask = UINT64_C(1) << ETH_SS_FEATURES}};
    int result = call_ethtool(fd, device, &sets);
    if (result)
        return result;
    *count = sets.info.sset_mask ? sets.info.data[0] : 0;
    return *count <= FEATURES_MAX ? 0 : -E2BIG;
}

[[nodiscard]]
static int read_names(int fd, const char *device, uint32_t count, char names[][ETH_GSTRING_LEN])
{
    struct ethtool_gstrings *strings = calloc(1, sizeof(*strings) + count * ETH_GSTRING_LEN);
    if (!strings)
        return -ENOMEM;
    *strings = (struct ethtool_gstrings){
        .cmd = ETHTOOL_GSTRINGS, .string_set = ETH_SS_FEATURES, .len = count};
    int result = call_ethtool(fd, device, strings);
    for (uint32_t i = 0; i < count && result == 0; i++)
        snprintf(names[i], ETH_GSTRING_LEN, "%s", (char *)strings->data + i * ETH_GSTRING_LEN);
    free(strings);
    return result;
}

[[nodiscard]]
static int limit_features(int fd, const char *device, uint32_t count)
{
    char names[FEATURES_MAX][ETH_GSTRING_LEN];
    union {
        struct ethtool_sfeatures head;
        unsigned char room[sizeof(struct ethtool_sfeatures) +
                           WORDS * sizeof(struct ethtool_set_features_block)];
    } off = {.room = {0}};
    int result = read_names(fd, device, count, names);
    if (result)
        return result;
    /* The probe takes about 15 ms, so it runs only where the result is not known. */
    bool has_udp_gso = kernel_is_from(6, 2) || packet_probe_udp();
    off.head.cmd = ETHTOOL_SFEATURES;
    off.head.size = (count + WORD_BITS - 1) / WORD_BITS;
    for (uint32_t i = 0; i < count; i++)
        if (is_unsupported(names[i], has_udp_gso))
            off.head.features[i / WORD_BITS].valid |= UINT32_C(1) << i % WORD_BITS;
    return call_ethtool(fd, device, &off);
}

int offloads_limit(const char *device)
{
    uint32_t count;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    int result = count_features(fd, device, &count);
    if (result == 0)
        result = limit_features(fd, device, count);
    close(fd);
    return result;
}
