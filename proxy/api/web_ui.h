/* Serves the files of the web UI (web/), which are embedded in severd. They are the same for all
 * users, because the web UI fetches all its data from /v1. */
#ifndef SEVER_PROXY_API_WEB_UI_H
#define SEVER_PROXY_API_WEB_UI_H

#include <microhttpd.h>

struct web_ui_file;

/* Returns NULL if the request is not for a file of the web UI. */
const struct web_ui_file *web_ui_find(const char *method, const char *url);
struct MHD_Response *web_ui_respond(const struct web_ui_file *file);

#endif
