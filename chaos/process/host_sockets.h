/* Applies the rules of reach.h to the host's Unix sockets, while a process enters a private view.
 *
 * Theory of operation
 *
 * No socket of the host works through a layer of the view (view_layers.h) or in the private /run,
 * not even one that is bound later. That does not depend on finding it. Sever searches for sockets
 * in order to open the allowed ones, to name the wanted ones, and to close those in the few places
 * without a layer, such as /dev. Each socket that it finds is replaced with a symbolic link:
 *
 *     /tmp/db.sock -> /run/.sever/7 -> /run/.sever/7.sock
 *
 * The last file is a socket on which nothing listens. If the server is reachable, its real socket
 * is mounted there. The kernel updates the access time of the second link whenever a program
 * follows it, which shows what the cluster wanted without tracing it. A server can remove the first
 * link like any stale socket. Outside the private directories, the link is a mount instead. */
#ifndef SEVER_CHAOS_PROCESS_HOST_SOCKETS_H
#define SEVER_CHAOS_PROCESS_HOST_SOCKETS_H

#include <stddef.h>

struct private_view;

struct host_sockets {
    struct host_socket {
        char *path;
        int fd; /* an O_PATH descriptor if the socket stays reachable, or -1 */
    } *items;
    size_t count;
};

/* Fills a zeroed list. Call it after reach_close and real_mounts_read, in the new mount namespace,
 * and before anything is covered. These three functions return 0 or a negative errno. */
[[nodiscard]]
int host_sockets_find(const struct private_view *view, struct host_sockets *sockets);
/* Makes /run private once the view's roots are covered, and adds its sockets to the list. */
[[nodiscard]]
int host_sockets_cover_run(const struct private_view *view, struct host_sockets *sockets);
/* Call this once everything is covered. It also searches what could not get a layer. */
[[nodiscard]]
int host_sockets_replace(const struct private_view *view, struct host_sockets *sockets);
void host_sockets_free(struct host_sockets *sockets);

#endif
