#include "chaos/experiment/url.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <string.h>

#define UNRESERVED "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~"
#define IN_PATH "/:@!$&'()*+,="

/* URL_TARGET is a path and a query together, directly after the host. URL_QUERY is a whole query,
 * and URL_PARAMETER is a part of one. */
enum component { URL_WHOLE, URL_USER, URL_HOST, URL_TARGET, URL_PATH, URL_QUERY, URL_PARAMETER };

/* These reserved characters are not encoded. */
static const char *const kept[] = {
    [URL_WHOLE] = IN_PATH ";?%[]#", [URL_USER] = ":",     [URL_HOST] = ":[]%",
    [URL_TARGET] = IN_PATH ";?%[]", [URL_PATH] = IN_PATH, [URL_QUERY] = IN_PATH ";?%[]{}|^`\\\"<>",
    [URL_PARAMETER] = "/:,",
};

static enum component component_of(const char *before, const char *value, const char *rest)
{
    const char *scheme_end = strstr(before, "://");
    const char *authority = scheme_end ? scheme_end + 3 : before;
    if (!*before)
        return URL_WHOLE;
    const char *query = strpbrk(before, "?#");
    if (query)
        return strcmp(query, "?") == 0 && (!*rest || *rest == '#') ? URL_QUERY : URL_PARAMETER;
    if (strchr(authority, '/'))
        return URL_PATH;
    if (rest[strcspn(rest, "@/?#")] == '@')
        return URL_USER;
    bool follows_host = *authority && !strchr(":@", authority[strlen(authority) - 1]);
    return follows_host && (*value == '/' || *value == '?') ? URL_TARGET : URL_HOST;
}

/* Returns the length of the escape or placeholder with which the text begins, or 0. */
static size_t verbatim_length(const char *text)
{
    if (*text == '%' && isxdigit((unsigned char)text[1]) && isxdigit((unsigned char)text[2]))
        return 3;
    size_t length = *text == '{' ? strspn(text + 1, UNRESERVED) : 0;
    return length && text[length + 1] == '}' ? length + 2 : 0;
}

/* Encoding does not help here, because "%2E%2E" means the same. */
static bool has_parent_segment(const char *value)
{
    for (const char *at = value; (at = strstr(at, "..")); at++)
        if ((at == value || at[-1] == '/') && (!at[2] || at[2] == '/'))
            return true;
    return false;
}

int url_append_value(struct text *url, const char *value, const char *rest, struct error *error)
{
    enum component component = component_of(text_get(url), value, rest);
    if (component == URL_PATH && has_parent_segment(value))
        return error_set(error, -EINVAL, "a value in the path of a URL can't contain '..'");
    for (const char *at = value; *at;) {
        size_t length = verbatim_length(at);
        unsigned char byte = (unsigned char)*at;
        if (length || strchr(UNRESERVED, byte) || strchr(kept[component], byte) ||
            ((component == URL_HOST || component == URL_QUERY) && byte > 127))
            text_append_bytes(url, at, length ? length : 1);
        else if (component != URL_HOST)
            text_append(url, "%%%02X", byte);
        else
            return error_set(error, -EINVAL,
                             "'%.60s' can't be the host or port of a URL: correct the value, or "
                             "put the whole URL into the variable",
                             value);
        at += length ? length : 1;
    }
    return 0;
}
