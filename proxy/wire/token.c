#include "proxy/wire/token.h"

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "proxy/base/secret.h"
#include "proxy/base/text_file.h"

#define TOXIPROXY_VARIABLE "TOXIPROXY_AUTH_TOKEN"

enum { FILE_MAX = 65536, RANDOM_BYTES = 16 };

int wire_token_take(const char *text, const char *place, char token[WIRE_TOKEN_MAX],
                    struct error *error)
{
    size_t length = strcspn(text, "\r\n");
    bool fine =
        length > 0 && length < WIRE_TOKEN_MAX && !text[length + strspn(text + length, "\r\n")];
    for (size_t i = 0; fine && i < length; i++)
        fine = text[i] > ' ' && text[i] < 0x7f;
    if (!fine)
        return error_set_at(error, -EINVAL, place,
                            "a token must be one line of 1 to %d visible ASCII characters",
                            WIRE_TOKEN_MAX - 1);
    snprintf(token, WIRE_TOKEN_MAX, "%.*s", (int)length, text);
    return 0;
}

int wire_token_read(const char *path, char token[WIRE_TOKEN_MAX], struct error *error)
{
    struct text content = {0};
    int code = text_file_read(path, FILE_MAX, &content, error);
    if (code == 0 && content.length == 0)
        code = error_set_at(error, -EINVAL, path, "the file is empty: write a token into it");
    if (code == 0) {
        content.data[strcspn(content.data, "\n")] = '\0';
        code = wire_token_take(content.data, path, token, error);
    }
    text_free(&content);
    return code;
}

int wire_token_make(char token[WIRE_TOKEN_MAX], struct error *error)
{
    uint8_t bytes[RANDOM_BYTES];
    if (getrandom(bytes, sizeof(bytes), 0) != (ssize_t)sizeof(bytes))
        return error_set(error, -EIO, "cannot generate a random token: %s", strerror(errno));
    for (size_t i = 0; i < sizeof(bytes); i++)
        snprintf(token + 2 * i, 3, "%02x", bytes[i]);
    return 0;
}

int wire_token_find(char token[WIRE_TOKEN_MAX], struct error *error)
{
    const char *text = getenv("SEVER_TOKEN"), *path = getenv("SEVER_TOKEN_FILE");
    token[0] = '\0';
    if (text && text[0])
        return wire_token_take(text, "SEVER_TOKEN", token, error);
    return path && path[0] ? wire_token_read(path, token, error) : 0;
}

const char *wire_token_find_variable(void)
{
    static const char *const names[] = {"SEVER_TOKEN", "SEVER_TOKEN_FILE", TOXIPROXY_VARIABLE};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *value = getenv(names[i]);
        if (value && value[0])
            return names[i];
    }
    return NULL;
}

static bool is_from_toxiproxy(void)
{
    return strcmp(wire_token_find_variable() ?: "", TOXIPROXY_VARIABLE) == 0;
}

int wire_token_find_any(char token[WIRE_TOKEN_MAX], struct error *error)
{
    if (!is_from_toxiproxy())
        return wire_token_find(token, error);
    token[0] = '\0';
    return wire_token_take(getenv(TOXIPROXY_VARIABLE) ?: "", TOXIPROXY_VARIABLE, token, error);
}

bool wire_token_overrides_toxiproxy(const char *token)
{
    const char *other = getenv(TOXIPROXY_VARIABLE) ?: "";
    size_t length = strcspn(other, "\r\n"); /* A line end is no part of a token. */
    return length && (length != strlen(token) || strncmp(other, token, length) != 0);
}

/* Returns the length of the token in the URL and sets *begin to its offset. Returns 0 if there is
 * none. */
static size_t find_in_url(const char *url, size_t *begin)
{
    const char *host = strstr(url, "://"), *colon = host ? strchr(host + 3, ':') : NULL;
    const char *end = host ? strrchr(host, '@') : NULL;
    if (!colon || !end || end < colon)
        return 0;
    *begin = (size_t)(colon + 1 - url);
    return (size_t)(end - colon - 1);
}

void wire_token_hide(char *url)
{
    size_t begin, length = find_in_url(url, &begin);
    if (length > 0)
        memset(url + begin, 'x', length);
}

void wire_token_forget(void)
{
    char *url = getenv("SEVER_URL");
    size_t begin, length = url ? find_in_url(url, &begin) : 0;
    secret_forget("SEVER_TOKEN");
    secret_forget("SEVER_TOKEN_FILE");
    if (length == 0)
        return;
    /* http://x:TOKEN@host becomes http://host */
    char *user = strstr(url, "://") + 3, *rest = url + begin + length + 1;
    size_t left = strlen(rest);
    memmove(user, rest, left + 1);
    memset(user + left, 0, (size_t)(rest - user));
}

void wire_token_forget_any(void)
{
    char token[WIRE_TOKEN_MAX];
    if (wire_token_find_any(token, NULL) == 0 && !wire_token_overrides_toxiproxy(token))
        secret_forget(TOXIPROXY_VARIABLE);
    wire_token_forget();
}
