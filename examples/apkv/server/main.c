/* Parses the options, installs the signal handlers and runs the apkv server. */
#include "examples/apkv/server/apkv.h"
#include "examples/common/net/signals.h"

static struct apkv apkv;

int main(int argc, char **argv)
{
    static struct apkv_options options;
    enum options_action action;
    struct error error = {0};
    if (apkv_options_parse(argc, argv, &options, &action, &error))
        return common_options_complain("apkv", &error, APKV_EXIT_USAGE);
    if (action == OPTIONS_SHOWED)
        return 0;
    log_set_level(options.common.log_level);
    if (apkv_open(&apkv, &options, &error))
        return common_options_complain("apkv", &error, APKV_EXIT_FAILED);
    signals_catch(&apkv.stop, apkv.loop);
    char clients[ADDRESS_TEXT_MAX], peers[ADDRESS_TEXT_MAX];
    log_info("%s is ready: clients %s, peers %s", options.common.id,
             address_format(&options.common.client_address, clients),
             address_format(&options.common.peer_address, peers));
    int exit_code = apkv_run(&apkv);
    apkv_close(&apkv);
    return exit_code;
}
