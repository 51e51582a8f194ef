/* The simulated systems share these helpers for arguments, node names and replies. */
#include "chaos/sim/system.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/workload/exchange.h"

char **sim_make_arguments(const struct sim_node_setup *setup, char *program)
{
    char **argv = memory_allocate_zeroed(setup->argument_count + 2, sizeof(*argv));
    argv[0] = program;
    for (size_t i = 0; i < setup->argument_count; i++)
        argv[i + 1] = setup->arguments[i];
    return argv;
}

int sim_find_place(const struct sim_node_setup *setup, const char *name, const char *option,
                   size_t *place, struct error *error)
{
    for (size_t i = 0; i < setup->node_count; i++) {
        if (strcmp(setup->nodes[i], name) == 0) {
            *place = i;
            return 0;
        }
    }
    return error_set_at(error, -EINVAL, option, "'%s' is not a node of the experiment", name);
}

int64_t sim_reply_number(const void *bytes, size_t length, int64_t otherwise)
{
    struct resp_reply reply;
    if (resp_parse_reply(bytes, length, &reply) <= 0)
        return otherwise;
    if (reply.kind == RESP_BULK) /* the end of its line stops the digits */
        return reply.length ? strtoll(reply.text, NULL, 10) : otherwise;
    return reply.kind == RESP_INTEGER ? reply.integer : otherwise;
}
