/* Decides which severd a command talks to. */
#ifndef SEVER_CTL_CONNECT_H
#define SEVER_CTL_CONNECT_H

#include "ctl/lib/session.h"

/* Creates session->client, and returns an exit code. `option` is the value of --url, or NULL. The
 * address is the first of these: --url, SEVER_URL, the default address if something listens there,
 * and the socket of the user's only running `sever wrap`. With `awaits_start`, the last two get
 * two seconds to appear, because a script may just have started them in the background.
 * A wrap that is known to be starting gets three minutes. */
int connect_session(struct session *session, const char *option, bool awaits_start);

#endif
