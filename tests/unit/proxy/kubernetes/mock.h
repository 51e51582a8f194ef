/* Starts tests/lib/kubernetes_mock.py for a group of tests, with a client that leads to it. */
#ifndef SEVER_TESTS_KUBERNETES_MOCK_H
#define SEVER_TESTS_KUBERNETES_MOCK_H

#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/kubernetes/client.h"
#include "proxy/kubernetes/resource.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

#define AWAIT(condition)                                                                           \
    for (uint64_t end_ns = monotonic_now_ns() + 30 * NS_PER_S; !(condition);) {                    \
        assert_compare(monotonic_now_ns(), <, end_ns);                                             \
        kube_client_wait(client, NULL, 0, end_ns);                                                 \
    }
extern char mock_socket[128];
extern struct kube_client *client;
extern struct error error;

int send_json(const char *method, const char *path, const char *text);
void post(const char *path, const char *text);
int start_mock(void **state);
int stop_mock(void **state);

#endif
