/* Records the addresses behind which a rule of a cluster may have been missed.
 *
 * severd cannot tell whether an address belongs to a Kubernetes Service, because it never looks one
 * up. It therefore lists each address that a node has used on a link that lacks one of the node's
 * rules, and each address that has matched a group. A client compares these *contacts* with the
 * Services (kubernetes/service.h).
 *
 * Threading. Any thread may add and read contacts without a lock. None is ever removed. */
#ifndef SEVER_PACKET_CONTACTS_H
#define SEVER_PACKET_CONTACTS_H

#include <stdatomic.h>

#include "proxy/packet/cable.h"

enum contact_kind {
    CONTACT_DIRECT,     /* The host showed no translation, and a group of addresses had a rule. */
    CONTACT_UNTRACKED,  /* In addition, the host did not track the flow, so it may hide one. */
    CONTACT_UNVERIFIED, /* An untracked packet had no node's stamp, and another node had a rule. */
    CONTACT_MATCHED,    /* The address is in a group. This shows that its rules can see it. */
    CONTACT_KINDS
};

enum { CONTACTS_MAX = 128, CONTACT_SLOTS = 4 * CONTACTS_MAX };

/* This is a hash set of the contacts of one kind. It starts as all zeros. */
struct contacts {
    struct contact {
        atomic_bool is_taken;
        _Atomic uint64_t seen_ns; /* The address is valid once this is not 0. */
        struct packet_key address;
    } slots[CONTACT_SLOTS];
    atomic_uint count;
    _Atomic uint64_t overflow_ns; /* the last time that an address did not fit, or 0 */
};

/* If two threads add the same address at once, it can take two slots. */
void contacts_add(struct contacts *contacts, const struct packet_key *address, uint64_t now_ns);

#endif
