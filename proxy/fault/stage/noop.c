/* The noop fault does nothing. It serves programs that need a fault to exist. */
#include "proxy/fault/type.h"

const struct fault_type fault_type_noop = {
    .name = "noop",
    .on_streams = true,
    .on_datagrams = true,
    .takes_whole = fault_type_always,
    .verb = {.word = "noop"},
};
