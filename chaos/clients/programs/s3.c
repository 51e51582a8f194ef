/* The client of MinIO. Each key is an object in the bucket "sever". */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/clients/http.h"
#include "proxy/base/json_text.h"

#define UNSIGNED "x-amz-content-sha256: UNSIGNED-PAYLOAD"
#define BUCKET "/sever/"

static void use_region(const char *region)
{
    char scheme[128];
    snprintf(scheme, sizeof(scheme), "aws:amz:%s:s3", region);
    curl_easy_setopt(client_http_handle(), CURLOPT_AWS_SIGV4, scheme);
}

[[nodiscard]]
static int identify(struct text *identity, struct error *error)
{
    const struct client_request request = {.path = "/minio/admin/v3/info", .header = UNSIGNED};
    json_t *info = client_http_read_json(request, error);
    if (!info)
        return error->code;
    text_append(identity, "%s", json_text_at(info, "deploymentID"));
    json_decref(info);
    return identity->length ? 0 : error_set(error, -EAGAIN, "the server is still starting");
}

/* The first request succeeds once enough drives are online for a write. The second tests the
 * login. */
[[nodiscard]]
static int check_ready(struct error *error)
{
    const struct client_request health = {.path = "/minio/health/cluster"};
    const struct client_request buckets = {.path = "/", .header = UNSIGNED};
    return client_http_send(health, NULL, error) ?: client_http_send(buckets, NULL, error);
}

[[nodiscard]]
static int write_key(const char *key, const char *value, struct error *error)
{
    const struct client_request request = {"PUT", .path = BUCKET, .key = key, .header = UNSIGNED,
                                           .body = value};
    return client_http_send(request, NULL, error);
}

[[nodiscard]]
static int set_up(struct error *error)
{
    const struct client_request request = {
        .path = BUCKET, .query = "?max-keys=1", .header = UNSIGNED};
    int code = client_http_send(request, NULL, error);
    return code == -ENOENT ? write_key("", "", error) : code;
}

[[nodiscard]]
static int read_key(const char *key, struct text *value, struct error *error)
{
    const struct client_request request = {.path = BUCKET, .key = key, .header = UNSIGNED};
    int code = client_http_send(request, value, error);
    return code == -ENOENT ? 0 : code;
}

int main(int argc, char **argv)
{
    static const struct store_client client = {.identify = identify,
                                               .check_ready = check_ready,
                                               .set_up = set_up,
                                               .write = write_key,
                                               .read = read_key};
    use_region(client_variable("REGION", "us-east-1"));
    curl_easy_setopt(client_http_handle(), CURLOPT_USERNAME, client_variable("SEVER_USER", ""));
    curl_easy_setopt(client_http_handle(), CURLOPT_PASSWORD, client_variable("SEVER_PASSWORD", ""));
    return client_main(argc, argv, &client);
}
