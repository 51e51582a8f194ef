/* `severctl lab restart NODE` asks `sever wrap`, through severd, to restart a node's command. */
#ifndef SEVER_CTL_LAB_RESTART_H
#define SEVER_CTL_LAB_RESTART_H

#include "ctl/lib/session.h"
#include "ctl/words/arguments.h"

/* Waits until the process has been started. Returns an exit code. */
int ctl_run_lab_restart(struct session *session, const struct arguments *arguments);

#endif
