#include "chaos/clients/tls.h"

#include <curl/curl.h>

#include "chaos/clients/sockets.h"
#include "proxy/base/memory.h"

enum { HANDSHAKE_TIMEOUT_MS = 2000 };

/* A program may try several ports in turn. */
static int secure_port, working_port;

/* This receives libcurl's trace. A message of the handshake begins with its type (RFC 8446, 4). */
static int note_message(CURL *handle, curl_infotype kind, char *bytes, size_t length, void *found)
{
    enum { CERTIFICATE = 11, RECORD_HEADER_BYTES = 5 };
    (void)handle;
    if (kind == CURLINFO_SSL_DATA_IN && length > RECORD_HEADER_BYTES && bytes[0] == CERTIFICATE)
        *(bool *)found = true;
    return 0;
}

/* A server that demands a client's certificate may end the handshake, but has sent its own. */
static bool begins_handshake(const char *host)
{
    CURL *handle = memory_must(curl_easy_init());
    struct text url = {0};
    client_append_origin("https", host, &url);
    curl_easy_setopt(handle, CURLOPT_URL, text_get(&url));
    curl_easy_setopt(handle, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(handle, CURLOPT_CONNECT_ONLY, 1L);
    curl_easy_setopt(handle, CURLOPT_SSL_ENABLE_ALPN, 0L);
    curl_easy_setopt(handle, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(handle, CURLOPT_SSL_VERIFYHOST, 0L);
    curl_easy_setopt(handle, CURLOPT_TIMEOUT_MS, (long)HANDSHAKE_TIMEOUT_MS);
    bool has_certificate = false;
    curl_easy_setopt(handle, CURLOPT_VERBOSE, 1L);
    curl_easy_setopt(handle, CURLOPT_DEBUGFUNCTION, note_message);
    curl_easy_setopt(handle, CURLOPT_DEBUGDATA, &has_certificate);
    bool is_complete = curl_easy_perform(handle) == CURLE_OK;
    curl_easy_cleanup(handle);
    text_free(&url);
    return is_complete || has_certificate;
}

bool tls_detect(const char *host)
{
    if (working_port == client_port() || tls_is_used() || !begins_handshake(host))
        return false;
    secure_port = client_port();
    return true;
}

bool tls_is_used(void)
{
    return secure_port == client_port();
}

void tls_note_success(void)
{
    working_port = client_port();
}

void tls_explain_failure(struct error *error)
{
    if (tls_is_used() && working_port != client_port())
        error_append_details(error, " (with TLS; if the server demands a certificate of its "
                                    "clients, add --write and --read)");
}
