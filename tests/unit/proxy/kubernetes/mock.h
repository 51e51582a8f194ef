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

static char directory[] = "/tmp/sever-kubernetes-XXXXXX";
static char mock_socket[128];
static struct child mock;
static struct kube_client *client;
static struct error error;

static int send_json(const char *method, const char *path, const char *text)
{
    json_t *body = text ? json_loads(text, 0, NULL) : NULL;
    int code = kube_request(client, method, path, body, NULL, &error);
    json_decref(body);
    return code;
}

static void post(const char *path, const char *text)
{
    assert_int_equal(send_json("POST", path, text), 0);
}

static int start_mock(void **state)
{
    char script[1024], line[64];
    (void)state;
    snprintf(script, sizeof(script), "%s/tests/lib/kubernetes_mock.py",
             getenv("SEVER_SOURCE_DIR") ?: ".");
    snprintf(mock_socket, sizeof(mock_socket), "%s/api", files_begin(directory));
    child_needs("python3");
    child_start(&mock, (const char *const[]){"python3", "-B", script, mock_socket, NULL}, NULL);
    assert_true(child_read_line(&mock, line, sizeof(line)));
    assert_string_equal(line, "ready");
    return kube_client_create(mock_socket, &client, &error);
}

static int stop_mock(void **state)
{
    (void)state;
    kube_client_destroy(client);
    child_kill(&mock);
    return files_end(directory);
}

#endif
