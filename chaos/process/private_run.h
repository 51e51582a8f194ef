/* Replaces /run with a copy in memory, so that a cluster's sockets, PID files and lock files there
 * replace nobody's, and the host's later sockets do not appear.
 *
 * An overlay would not do: it would show the PID and lock files of the host's servers, and an
 * ordinary user cannot write below a directory of another user through it. Large files are mounted
 * read-only instead of copied. Deep directories and mounted disks get layers (view_layers.h). */
#ifndef SEVER_CHAOS_PROCESS_PRIVATE_RUN_H
#define SEVER_CHAOS_PROCESS_PRIVATE_RUN_H

struct private_view;

/* The caller has covered the view's roots, but not yet "/". The copy lacks all sockets, whose
 * paths and descriptors go to `on_socket`. Returns 0 or a negative errno. */
typedef void private_run_socket_fn(void *context, const char *path, int fd);
[[nodiscard]]
int private_run_enter(const struct private_view *view, private_run_socket_fn *on_socket,
                      void *context);
/* Mounts the file of an O_PATH descriptor at `path`. Returns 0 or a negative errno. */
[[nodiscard]]
int private_run_bind(int fd, const char *path);

#endif
