/* The processes of a node report the files and Unix sockets that they use in this table, which they
 * share with Sever (chaos/process/access_log.h).
 *
 * A process never waits for the table. It claims a free slot by changing the slot's key, fills the
 * slot, and then stores the hash of its content as the key. Sever copies the slot and frees it.
 * Until then, the key keeps the same access from taking another slot. An access is lost if all
 * slots near its hash are taken. */
#ifndef SEVER_CLOCK_ACCESS_TABLE_H
#define SEVER_CLOCK_ACCESS_TABLE_H

#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/* listen(ACCESS_TABLE_DESCRIPTOR, 0) returns a descriptor of the table, if there is one. */
enum { ACCESS_TABLE_DESCRIPTOR = -0x5e5f };
enum { ACCESS_SLOTS = 1024, ACCESS_PATH_MAX = 500 };
enum { ACCESS_KEY_FREE, ACCESS_KEY_CLAIMED };

/* These are flags. ACCESS_CALLS is a connection or a datagram to a Unix socket. ACCESS_TAKES is for
 * the old name in a rename or a link, and ACCESS_WRITES then is for the new one. */
enum { ACCESS_READS = 1, ACCESS_WRITES = 2, ACCESS_CALLS = 4, ACCESS_TAKES = 8 };

struct access {
    uint64_t tag; /* on localhost, the process's RLIMIT_LOCKS (chaos/localhost/census.h) */
    uint32_t kinds;
    char path[ACCESS_PATH_MAX]; /* This is absolute, or is an abstract name that begins with @. */
};

struct access_table {
    atomic_bool is_watched; /* Nothing is reported while this is false. */
    _Atomic uint64_t keys[ACCESS_SLOTS];
    struct access slots[ACCESS_SLOTS];
};

/* Returns the kinds for the flags of open. Whoever appends to a file only uses it as a log, and a
 * file that is new or truncated has nothing to read. */
static inline unsigned access_classify_open(int flags)
{
    int mode = flags & O_ACCMODE;
    if (flags & (O_DIRECTORY | O_PATH))
        return 0;
    return (mode != O_WRONLY && !(flags & (O_APPEND | O_TRUNC | O_EXCL)) ? ACCESS_READS : 0U) |
           (mode != O_RDONLY ? ACCESS_WRITES : 0U);
}

/* This is FNV-1a. The result is neither ACCESS_KEY_FREE nor ACCESS_KEY_CLAIMED. */
static inline uint64_t access_hash(uint64_t owner, unsigned kinds, const char *path)
{
    const uint64_t prime = UINT64_C(0x100000001b3);
    uint64_t hash = (owner << 8 | kinds) * prime;
    for (; *path; path++)
        hash = (hash ^ (unsigned char)*path) * prime;
    return hash | UINT64_C(1) << 63;
}

static inline void access_publish(struct access_table *table, const struct access *access)
{
    enum { PROBED_SLOTS = 8 };
    uint64_t key = access_hash(access->tag, access->kinds, access->path);
    for (uint64_t i = 0; i < PROBED_SLOTS; i++) {
        size_t slot = (size_t)((key + i) % ACCESS_SLOTS);
        uint64_t found = table->keys[slot];
        if (found == key)
            return;
        if (found == ACCESS_KEY_FREE &&
            atomic_compare_exchange_strong(&table->keys[slot], &found, ACCESS_KEY_CLAIMED)) {
            table->slots[slot] = *access;
            table->keys[slot] = key;
            return;
        }
    }
}

enum { ACCESS_NAME_MAX = 112 }; /* This has room for the name of a Unix socket. */

/* Returns false unless the address is that of a Unix socket with a name. /proc/net/unix shows an
 * abstract name in the same way, with @ for each NUL. */
static inline bool access_name_socket(const void *address, size_t size, char name[ACCESS_NAME_MAX])
{
    const char *bytes = (const char *)address + sizeof(sa_family_t);
    if (size <= sizeof(sa_family_t) || size > ACCESS_NAME_MAX ||
        *(const sa_family_t *)address != AF_UNIX)
        return false;
    size -= sizeof(sa_family_t);
    for (size_t i = 0; i < size; i++)
        name[i] = (char)(bytes[i] || bytes[0] ? bytes[i] : '@');
    name[size] = '\0';
    return true;
}

#endif
