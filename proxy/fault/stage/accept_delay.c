/* The accept_delay fault waits between accepting a connection and connecting to the upstream
 * (admission.c). */
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/type.h"

static const struct ruleset_parameter parameters[] = {
    DURATION("delay_ns", accept_delay.delay_ns, true, "a delay"),
};

const struct fault_type fault_type_accept_delay = {
    .name = "accept_delay",
    .on_streams = true,
    .of_connections = true,
    PARAMETERS(parameters),
    .verb = {
        .word = "accept-delay",
        .arguments = "LINK DURATION",
        .summary = "delay connecting to the upstream",
        .details =
            "severd accepts a new connection at once, and connects to the upstream DURATION later.",
        .example = "severctl accept-delay n1 n2 500ms",
        .required = 1,
        .values = {{.key = "delay_ns"}}}};
