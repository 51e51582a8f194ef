#include "tests/unit/proxy/kubernetes/mock.h"

static char directory[] = "/tmp/sever-kubernetes-XXXXXX";
char mock_socket[128];
static struct child mock;
struct kube_client *client;
struct error error;

int send_json(const char *method, const char *path, const char *text)
{
    json_t *body = text ? json_loads(text, 0, NULL) : NULL;
    int code = kube_request(client, method, path, body, NULL, &error);
    json_decref(body);
    return code;
}

void post(const char *path, const char *text)
{
    assert_int_equal(send_json("POST", path, text), 0);
}

int start_mock(void **state)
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

int stop_mock(void **state)
{
    (void)state;
    kube_client_destroy(client);
    child_kill(&mock);
    return files_end(directory);
}
