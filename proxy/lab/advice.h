/* Explains why the kernel refuses a lab, and what would allow it. The error of `lab up` and
 * `severctl doctor` both use this advice. */
#ifndef SEVER_LAB_ADVICE_H
#define SEVER_LAB_ADVICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <linux/capability.h>

#define ADVICE_CAPABILITY(name) (UINT64_C(1) << CAP_##name)
/* A lab outside a user namespace needs these capabilities in addition to SYS_ADMIN. */
#define ADVICE_NETWORK (ADVICE_CAPABILITY(NET_ADMIN) | ADVICE_CAPABILITY(NET_RAW))

struct advice_facts {
    bool root;
    uint64_t effective, bounding; /* capability sets */
    bool seccomp_blocks;          /* A seccomp filter rejects unshare or mount. */
    char apparmor_profile[64];    /* the enforced profile, or "" */
    bool userns_disabled;         /* Debian's kernel.unprivileged_userns_clone is 0. */
    bool userns_restricted;       /* Ubuntu's kernel.apparmor_restrict_unprivileged_userns is 1. */
};

/* Observes the calling process and changes nothing. Call it before entering a user namespace, which
 * changes the capabilities and can change the AppArmor profile. */
void advice_observe(struct advice_facts *facts);

/* Writes the advice for a step that failed with `code` (-errno). It depends only on its arguments.
 * The text is at most ADVICE_MAX bytes long, including the NUL. */
enum { ADVICE_MAX = 400 };
void advice_write(const struct advice_facts *facts, int code, char *out, size_t size);

#endif
