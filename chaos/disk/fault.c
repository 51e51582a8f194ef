/* Parses, checks and prints the description of a disk fault. */
#include "chaos/disk/fault.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

static const char *const names[DISK_FAULT_KINDS] = {
    "none",        "slow-read",  "slow-write", "slow-fsync", "full",     "write-error",
    "fsync-error", "read-error", "read-only",  "corrupt",    "truncate", "power-off"};

const char *const disk_operation_names[DISK_OPERATIONS] = {"", "sync", "rename", "write"};

const char *disk_fault_name(enum disk_fault_kind kind)
{
    return names[kind];
}

bool disk_fault_lasts(enum disk_fault_kind kind)
{
    return kind < DISK_CORRUPT;
}

bool disk_fault_is_slow(enum disk_fault_kind kind)
{
    return kind >= DISK_SLOW_READ && kind <= DISK_SLOW_FSYNC;
}

bool disk_fault_damages(enum disk_fault_kind kind)
{
    return kind == DISK_CORRUPT || kind == DISK_TRUNCATE;
}

bool disk_fault_matches(const struct disk_fault *fault, const char *path)
{
    const char *slash = strchr(fault->path, '/') ? NULL : strrchr(path, '/');
    return !fault->path[0] || fnmatch(fault->path, slash ? slash + 1 : path, 0) == 0;
}

[[nodiscard]]
static int set_kind(struct disk_fault *fault, const char *value, struct error *error)
{
    for (fault->kind = 0; fault->kind < DISK_FAULT_KINDS; fault->kind++)
        if (strcmp(value, names[fault->kind]) == 0)
            return 0;
    fault->kind = DISK_HEALTHY;
    return error_set(
        error, -EINVAL,
        "unknown disk fault '%.60s': write one of slow-read, slow-write, slow-fsync, "
        "full, write-error, fsync-error, read-error, read-only, corrupt, truncate, none",
        value);
}

static bool is_plain_pattern(const char *value)
{
    size_t length = strlen(value);
    bool is_plain = length > 0 && length < DISK_PATTERN_MAX && value[0] != '/';
    for (size_t i = 0; is_plain && i < length; i++)
        is_plain = value[i] >= ' ' && value[i] <= '~' && !strchr("\"\\{", value[i]);
    return is_plain;
}

int disk_aim_set_class(struct disk_aim *aim, const char *value, struct error *error)
{
    if (aim->during != DISK_SYNC)
        return error_set(error, -EINVAL, "only a sync has a class: write during: sync");
    if (!is_plain_pattern(value) || strpbrk(value, "0123456789"))
        return error_set(error, -EINVAL,
                         "a class has relative paths in ASCII, with # in place of each number: "
                         "write a pattern such as \"wal/#.log > *manifest\"");
    memcpy(aim->sync_class, value, strlen(value) + 1);
    return 0;
}

[[nodiscard]]
static int set_path(struct disk_fault *fault, const char *value, struct error *error)
{
    if (!is_plain_pattern(value))
        return error_set(
            error, -EINVAL,
            "the path must be relative to the node's directory, and have 1 to %d "
            "ASCII characters other than \", \\ and {: write a pattern such as \"*.wal\"",
            DISK_PATTERN_MAX - 1);
    memcpy(fault->path, value, strlen(value) + 1);
    return 0;
}

int disk_fault_set(struct disk_fault *fault, const char *key, const char *value,
                   struct error *error)
{
    if (strcmp(key, "fault") == 0)
        return set_kind(fault, value, error);
    if (strcmp(key, "path") == 0)
        return set_path(fault, value, error);
    if (strcmp(key, "delay") == 0)
        return units_parse_duration(value, &fault->delay_ns, error);
    if (strcmp(key, "seed") == 0)
        return units_parse_unsigned(value, key, &fault->seed, error);
    if (strcmp(key, "bytes") == 0) {
        int code = units_parse_size(value, &fault->bytes, error);
        return code || fault->bytes ? code : error_set(error, -EINVAL, "bytes must be at least 1");
    }
    if (strcmp(key, "probability") == 0) {
        int code = units_parse_probability(value, &fault->probability_ppb, error);
        return code || fault->probability_ppb
                   ? code
                   : error_set(error, -EINVAL, "the probability must be above 0%%");
    }
    if (strcmp(key, "torn") != 0)
        return error_set(
            error, -EINVAL,
            "unknown key '%.60s': write one of path, delay, bytes, probability, seed, torn", key);
    fault->torn = strcmp(value, "true") == 0;
    return fault->torn || strcmp(value, "false") == 0
               ? 0
               : error_set(error, -EINVAL, "torn must be true or false");
}

int disk_fault_check(const struct disk_fault *fault, struct error *error)
{
    bool is_slow = disk_fault_is_slow(fault->kind), damages = disk_fault_damages(fault->kind);
    bool can_wait = fault->kind && !is_slow && !damages;
    bool fails = can_wait && disk_fault_lasts(fault->kind);
    bool is_random = fault->probability_ppb || !disk_fault_lasts(fault->kind);
    const char *name = names[fault->kind];
    if (fails && fault->aim.during > DISK_SYNC)
        return error_set(error, -EINVAL, "%s can wait only for a sync: write during: sync", name);
    const char *extra = fault->delay_ns && !is_slow                     ? "delay"
                        : fault->bytes && !damages                      ? "bytes"
                        : fault->aim.during && !can_wait                ? "during"
                        : fault->torn && fault->kind != DISK_POWER_OFF  ? "torn"
                        : fault->probability_ppb && !fails              ? "probability"
                        : fault->seed && !is_random                     ? "seed"
                        : fault->path[0] && fault->kind == DISK_HEALTHY ? "path"
                                                                        : NULL;
    if (extra)
        return error_set(error, -EINVAL, "'%s' does not take '%s': remove it", name, extra);
    if (is_slow && (!fault->delay_ns || fault->delay_ns > 3600 * NS_PER_S))
        return error_set(error, -EINVAL, "'%s' needs a delay of up to 1h, such as 500ms", name);
    return 0;
}

void disk_fault_format(const struct disk_fault *fault, struct text *out)
{
    char number[UNITS_TEXT_MAX];
    if (fault->delay_ns)
        text_append(out, ", delay: %s", units_format_duration(fault->delay_ns, number));
    if (fault->bytes)
        text_append(out, ", bytes: %" PRIu64, fault->bytes);
    if (fault->probability_ppb)
        text_append(out, ", probability: %s",
                    units_format_probability(fault->probability_ppb, number));
    if (fault->torn)
        text_append(out, ", torn: true");
    if (fault->aim.during)
        text_append(out, ", during: %s", disk_operation_names[fault->aim.during]);
    if (fault->aim.sync_class[0])
        text_append(out, ", class: \"%s\"", fault->aim.sync_class);
    if (fault->aim.skip)
        text_append(out, ", skip: %" PRIu64, fault->aim.skip);
    if (fault->aim.within_ns)
        text_append(out, ", within: %s", units_format_duration(fault->aim.within_ns, number));
    if (fault->seed)
        text_append(out, ", seed: %" PRIu64, fault->seed);
    if (fault->path[0])
        text_append(out, ", path: \"%s\"", fault->path);
}
