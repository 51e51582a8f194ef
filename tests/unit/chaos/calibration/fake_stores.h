/* These servers of fake_servers.h share one set of keys. */
#ifndef SEVER_TESTS_FAKE_STORES_H
#define SEVER_TESTS_FAKE_STORES_H

#include "tests/unit/chaos/calibration/fake_servers.h"

bool fake_is_read(const struct fake_request *request);
bool fake_has_key(const struct fake_request *request);

/* This store writes, reads and removes. */
fake_server_fn fake_store;
/* This one only reads, and refuses writes. */
fake_server_fn fake_replica;
/* This server knows none of the URLs. */
fake_server_fn fake_stranger;

#endif
