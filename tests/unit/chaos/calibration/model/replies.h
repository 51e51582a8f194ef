/* Parses responses for the tests of a calibration. */
#ifndef SEVER_TESTS_CALIBRATION_REPLIES_H
#define SEVER_TESTS_CALIBRATION_REPLIES_H

#include "chaos/calibration/model/reply.h"

#define REPLIES_OWNER "703000001" /* Each request has had this owner. */

/* The text may begin with a status, as in "HTTP 409 busy". The reply lives until replies_free. */
const struct reply *replies_parse(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* This is the teardown of a group of tests. */
int replies_free(void **state);

#endif
