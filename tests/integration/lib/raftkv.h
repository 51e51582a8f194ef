/* A client of raftkv's nodes. */
#ifndef SEVER_TESTS_INTEGRATION_LIB_RAFTKV_H
#define SEVER_TESTS_INTEGRATION_LIB_RAFTKV_H

#include "tests/lib/test.h"

#include <stdio.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "proxy/base/address.h"

/* This election timeout keeps the leader stable on a busy machine. Nodes stall for longer under the
 * thread sanitizer. */
#ifdef __SANITIZE_THREAD__
#define RAFTKV_LONG_ELECTION "3s"
#else
#define RAFTKV_LONG_ELECTION "1s"
#endif

/* Connects to port 6379 of a numeric address and sets the receive timeout. Returns -1 on
 * failure. */
int raftkv_dial(const char *host, int timeout_s);

#endif
