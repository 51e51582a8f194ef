#include "proxy/api/access/permissions.h"

#include <errno.h>
#include <unistd.h>

#include "proxy/api/access/peer.h"
#include "proxy/api/access/protected.h"
#include "proxy/api/internal.h"

static bool has_token(const struct api_call *call)
{
    const char *token = call->api->token;
    return token[0] &&
           api_is_authorized(MHD_lookup_connection_value(call->connection, MHD_HEADER_KIND,
                                                         MHD_HTTP_HEADER_AUTHORIZATION),
                             token);
}

static int socket_of(const struct api_call *call)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(call->connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    return info ? info->connect_fd : -1;
}

bool api_is_own_user(const struct api_call *call)
{
    uid_t user = 0;
    return api_peer_of(socket_of(call), &user) == API_PEER_OWN;
}

static bool lab_is_up(const struct api_call *call)
{
    const struct api_backend *backend = &call->api->backend;
    struct api_status status;
    backend->status(backend->context, &status);
    return status.cut_lab != NULL;
}

int api_check_namespace(const struct api_call *call, struct error *error)
{
    if (!call->server->unix_socket ||
        !api_peer_is_elsewhere(socket_of(call), call->server->listener) || has_token(call) ||
        !lab_is_up(call))
        return 0;
    return error_set(
        error, -EPERM,
        "a node of the lab cannot control severd: send the request from outside the lab (from "
        "another network namespace, use a token: severd --token-file FILE, then SEVER_TOKEN)");
}

static enum api_peer peer_of(const struct api_call *call, uid_t *user)
{
    return call->api->options.open_to_all || has_token(call) ? API_PEER_OWN
                                                             : api_peer_of(socket_of(call), user);
}

/* Explains how a caller other than severd's user can get permission, and returns -EPERM. */
[[nodiscard]]
static int refuse(enum api_peer peer, const char *place, const char *what, bool only_adopted,
                  struct error *error)
{
    static const char token[] = "use a token (severd --token-file FILE, then SEVER_TOKEN)";
    if (peer == API_PEER_OTHER)
        return error_set_at(
            error, -EPERM, place,
            "%s requires the permissions of severd's user: send the request as that user (uid %u) "
            "or as root%s, or %s",
            what, geteuid(),
            only_adopted ? ", or as a user with access to root's container runtime" : "", token);
    return error_set_at(error, -EPERM, place,
                        "%s requires the permissions of severd's user, and severd cannot identify "
                        "the caller: use a unix socket (severd --listen unix:PATH), or %s",
                        what, token);
}

static bool has_adopted(const struct api_call *call)
{
    return call->api->backend.adoption.has_node(call->api->backend.context, NULL);
}

static bool may_adopt(const struct api_call *call, enum api_peer peer, uid_t user)
{
    return peer == API_PEER_OTHER && call->api->backend.adoption.admits(user);
}

int api_check_permissions(const struct api_call *call, const struct api_need *need,
                          struct error *error)
{
    uid_t user = 0;
    enum api_peer peer = peer_of(call, &user);
    if (peer == API_PEER_OWN)
        return 0;
    bool only_adopted = need->scope == API_SCOPE_ADOPTED ||
                        (need->scope == API_SCOPE_PACKETS && has_adopted(call) && !lab_is_up(call));
    if (only_adopted && may_adopt(call, peer, user))
        return 0;
    return refuse(peer, "", need->what, only_adopted, error);
}

int api_check_change(const struct api_call *call, const struct ruleset *next, struct error *error)
{
    char place[ERROR_PLACE_MAX];
    uid_t user = 0;
    enum api_peer peer = peer_of(call, &user);
    if (peer == API_PEER_OWN)
        return 0;
    int code = ruleset_check(next, error);
    if (code < 0)
        return code;
    const char *what = protected_find_privileged(call, next, place);
    if (!what && lab_is_up(call))
        what = protected_find_in_lab(call, next, place);
    bool only_adopted = !what;
    if (only_adopted && has_adopted(call) && !may_adopt(call, peer, user))
        what = protected_find_in_adopted(call, next, place);
    return what ? refuse(peer, place, what, only_adopted, error) : 0;
}
