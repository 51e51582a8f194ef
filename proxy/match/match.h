/* A match expression selects a fault's packets in libpcap's filter language (pcap-filter(7)).
 *
 * Expressions see IP packets. A datagram on a UDP route has lost its headers, so they are rebuilt
 * with the client's and the upstream's addresses, as if severd were not in between (ip_header.h).
 * `dst port 53` therefore means the server's port and not the route's listening port, and an
 * expression means the same in a lab.
 *
 * The control thread compiles expressions and never blocks, so it rejects an expression with a name
 * that needs a lookup. A program is immutable, and any thread may run it. */
#ifndef SEVER_MATCH_MATCH_H
#define SEVER_MATCH_MATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/ruleset.h"
#include "proxy/io/ip_header.h"

struct match_program;

/* Compiles a non-empty expression that is shorter than RULESET_MATCH_MAX. Returns 0, -ENOMEM or
 * -EINVAL. The message is libpcap's, or quotes a name that would need a lookup. The error has no
 * place. */
[[nodiscard]]
int match_compile(const char *expression, struct match_program **program, struct error *error);
void match_destroy(struct match_program *program); /* Accepts NULL. */

/* Matches a packet that begins with its IPv4 or IPv6 header. `captured` of its `length` bytes are
 * available. */
bool match_packet(const struct match_program *program, const void *packet, uint32_t captured,
                  uint32_t length);
/* Matches a datagram's payload. It writes the headers into the IP_HEADER_ROOM bytes before it. */
bool match_datagram(const struct match_program *program, const struct address *source,
                    const struct address *destination, unsigned char *payload, uint32_t length);

/* Holds the programs of a ruleset's faults, by fault slot. NULL is an empty set. */
struct match_set;

/* Compiles the ruleset's expressions, and reuses the programs of `previous`, which may be NULL.
 * *set becomes NULL if no fault has a match. Errors have the place "faults[i].match". Only the
 * control thread may create and destroy sets. */
[[nodiscard]]
int match_set_create(const struct ruleset *ruleset, const struct fault_plan *plan,
                     const struct match_set *previous, struct match_set **set, struct error *error);
void match_set_destroy(struct match_set *set);
/* Returns the fault's program, or NULL if it has no match. Any thread may call this. */
const struct match_program *match_set_find(const struct match_set *set, uint16_t fault_slot);

#endif
