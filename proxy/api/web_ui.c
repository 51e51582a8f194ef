#include "proxy/api/web_ui.h"

#include <stdbool.h>
#include <string.h>

#include "proxy/base/text.h"

static const unsigned char web_ui_html[] = {
#embed "proxy/api/web/index.html" suffix(, 0)
};
static const char web_ui_script[] = {
#embed "web/proxy/api/web/main.js" suffix(, 0)
};
static const char web_ui_style[] = {
#embed "web/proxy/api/web/main.css" suffix(, 0)
};

static const struct web_ui_file {
    const char *url, *type, *content;
} files[] = {
    {"/", "text/html; charset=utf-8", (const char *)web_ui_html},
    {"/page.js", "text/javascript; charset=utf-8", web_ui_script},
    {"/page.css", "text/css; charset=utf-8", web_ui_style},
};

/* This policy prevents script injection through user-chosen names, and clickjacking. */
static const char policy[] = "default-src 'none'; script-src 'self'; style-src 'self'; "
                             "connect-src 'self'; img-src data:; base-uri 'none'; "
                             "form-action 'none'; frame-ancestors 'none'";

const struct web_ui_file *web_ui_find(const char *method, const char *url)
{
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        if (strcmp(method, MHD_HTTP_METHOD_GET) == 0 && strcmp(url, files[i].url) == 0)
            return &files[i];
    return NULL;
}

struct MHD_Response *web_ui_respond(const struct web_ui_file *file)
{
    struct MHD_IoVec content = {file->content, strlen(file->content)};
    struct MHD_Response *response =
        memory_must(MHD_create_response_from_iovec(&content, 1, NULL, NULL));
    bool whole = MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, file->type) &&
                 MHD_add_response_header(response, "Content-Security-Policy", policy) &&
                 MHD_add_response_header(response, "X-Frame-Options", "DENY") &&
                 MHD_add_response_header(response, "Referrer-Policy", "same-origin");
    return memory_must(whole ? response : NULL);
}
