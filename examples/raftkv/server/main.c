/* Parses the options, installs the signal handlers and runs the raftkv server. */
#include "examples/common/net/signals.h"
#include "examples/raftkv/server/server.h"

static struct server server;

int main(int argc, char **argv)
{
    static struct raftkv_options options;
    enum options_action action;
    struct error error = {0};
    if (raftkv_options_parse(argc, argv, &options, &action, &error))
        return common_options_complain("raftkv", &error, NODE_EXIT_USAGE);
    if (action == OPTIONS_SHOWED)
        return 0;
    log_set_level(options.common.log_level);
    if (server_open(&server, &options, &error))
        return common_options_complain("raftkv", &error, NODE_EXIT_FAILED);
    signals_catch(&server.stop, server.loop);
    char clients[ADDRESS_TEXT_MAX], peers[ADDRESS_TEXT_MAX];
    log_info("%s is ready: clients %s, peers %s", options.common.id,
             address_format(&options.common.client_address, clients),
             address_format(&options.common.peer_address, peers));
    for (unsigned bug = 0; raft_bug_name(bug); bug++)
        if (options.bugs & (1u << bug))
            log_warn("%s runs with a planted bug: %s", options.common.id, raft_bug_name(bug));
    int exit_code = server_run(&server);
    server_close(&server);
    return exit_code;
}
