/* Manages the control thread's listening API sockets, the run directory and signals. */
#ifndef SEVER_DAEMON_CONTROL_H
#define SEVER_DAEMON_CONTROL_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/daemon/backend.h"
#include "proxy/io/socket.h"

/* Opens the `count` listeners of the control API, and resolves host names. Fills in each one's
 * descriptor, bound address and socket file. On failure, none is left open.
 *
 * Unix sockets are accessible only to this user. The umask is changed briefly for that, so call
 * this before starting other threads. */
[[nodiscard]]
int control_listen(const char *const *texts, size_t count, int *fds, struct address *bound,
                   struct socket_file *files, struct error *error);
/* Returns whether all the addresses are reachable only from this machine. */
bool control_is_private(const struct address *bound, size_t count);
/* Removes the listeners' Unix socket files, unless they have been replaced. */
void control_unlink(const struct address *bound, const struct socket_file *files, size_t count);

/* Reads a ruleset file, and sets *has_seed if it specifies a seed. The caller frees *ruleset. The
 * location of an error includes the file name. */
[[nodiscard]]
int control_read_ruleset(const char *path, struct ruleset *ruleset, bool *has_seed,
                         struct error *error);
/* Removes the routes from this index on, with their faults. */
void control_drop_routes(struct ruleset *ruleset, size_t first);
/* Appends the proxies and toxics of a toxiproxy-server configuration file. A packet_loss toxic is
 * rejected unless `segments` is true, which means that severd can drop TCP segments. Host names to
 * listen on are resolved, which blocks. After a failure, the ruleset has the proxies before the one
 * that failed. */
[[nodiscard]]
int control_read_config(const char *path, bool segments, struct ruleset *ruleset, json_t *originals,
                        struct error *error);

struct control;

/* Creates the API server. It takes ownership of the listeners, even on failure. The caller must
 * have blocked SIGINT and SIGTERM, and also SIGHUP unless it is ignored. Returns 0 or -errno. */
[[nodiscard]]
int control_create(const struct api_backend *backend, const struct api_options *options,
                   const int *fds, size_t count, struct control **control, struct error *error);
/* Serves requests until SIGINT, SIGTERM or SIGHUP arrives. Returns 0 or -errno. */
[[nodiscard]]
int control_serve(struct control *control, struct error *error);
void control_destroy(struct control *control); /* Accepts NULL. */

#endif
