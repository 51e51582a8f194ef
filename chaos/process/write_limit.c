/* The definitions of <linux/landlock.h> are repeated here, because older systems lack it. */
#include "chaos/process/write_limit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proxy/base/kernel.h"

enum { CREATE_RULESET = 444, ADD_RULE = 445, RESTRICT_SELF = 446 }; /* system calls */
enum { ASK_VERSION = 1, RULE_PATH_BENEATH = 1 };
enum {
    WRITE_FILE = 1 << 1,
    REMOVE_OR_MAKE = 0x1ff << 4,
    MOVE = 1 << 13,     /* from version 2 on */
    TRUNCATE = 1 << 14, /* from version 3 on */
};

struct __attribute__((packed)) path_beneath {
    uint64_t allowed;
    int32_t fd;
};

int write_limit_apply(const char *const *writable, size_t count)
{
    long version = syscall(CREATE_RULESET, NULL, 0L, (long)ASK_VERSION);
    uint64_t changes = WRITE_FILE | REMOVE_OR_MAKE;
    changes |= (version >= 2 ? MOVE : 0u) | (version >= 3 ? TRUNCATE : 0u);
    int ruleset = (int)syscall(CREATE_RULESET, &changes, sizeof(changes), 0L);
    int code = ruleset < 0 ? -errno : 0;
    for (size_t i = 0; code == 0 && i < count; i++) {
        int fd = writable[i] ? open(writable[i], O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
        struct path_beneath rule = {changes, fd};
        if (fd >= 0 && syscall(ADD_RULE, (long)ruleset, (long)RULE_PATH_BENEATH, &rule, 0L) < 0)
            code = -errno;
        kernel_close(&fd);
    }
    if (code == 0 && (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) < 0 ||
                      syscall(RESTRICT_SELF, (long)ruleset, 0L) < 0))
        code = -errno;
    kernel_close(&ruleset);
    return code;
}
