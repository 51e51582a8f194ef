/* Lists the fault types. TYPE(FLAP, flap) defines the number RULESET_FLAP, and refers to the
 * description fault_type_flap in stage/flap.c. Add new types at the end. */
#ifndef SEVER_FAULT_TYPE_LIST_H
#define SEVER_FAULT_TYPE_LIST_H

#define RULESET_FAULT_TYPE_LIST(TYPE)                                                              \
    TYPE(LATENCY, latency)                                                                         \
    TYPE(LOSS, loss)                                                                               \
    TYPE(RATE, rate)                                                                               \
    TYPE(TRACE, trace)                                                                             \
    TYPE(FLAP, flap)                                                                               \
    TYPE(CORRUPT, corrupt)                                                                         \
    TYPE(DUPLICATE, duplicate)                                                                     \
    TYPE(REORDER, reorder)                                                                         \
    TYPE(TRUNCATE, truncate)                                                                       \
    TYPE(SLICER, slicer)                                                                           \
    TYPE(SLOW_CLOSE, slow_close)                                                                   \
    TYPE(TIMEOUT, timeout)                                                                         \
    TYPE(RESET_PEER, reset_peer)                                                                   \
    TYPE(LIMIT_DATA, limit_data)                                                                   \
    TYPE(ACCEPT_DELAY, accept_delay)                                                               \
    TYPE(REJECT, reject)                                                                           \
    TYPE(NOOP, noop)                                                                               \
    TYPE(NTP, ntp)                                                                                 \
    TYPE(IDLE_TIMEOUT, idle_timeout)                                                               \
    TYPE(MTU, mtu)                                                                                 \
    TYPE(DNS, dns)                                                                                 \
    TYPE(RECORD, record)

#endif
