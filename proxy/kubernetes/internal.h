/* Declares what client.c and watch.c share. This header is internal to proxy/kubernetes. */
#ifndef SEVER_KUBERNETES_INTERNAL_H
#define SEVER_KUBERNETES_INTERNAL_H

#include <curl/curl.h>

#include "proxy/base/random.h"
#include "proxy/base/text.h"
#include "proxy/kubernetes/client.h"

struct kube_client {
    CURLM *multi;
    struct text base, socket, account;
    struct kube_call *calls;
    struct kube_watch *watches;
    kube_observer_fn observer;
    void *observer_context;
    struct random_stream random;
    int64_t clock_offset_ns;
    uint64_t changes, due_ns;
    bool reconnect; /* A call got no response, so the idle connections may be dead as well. */
};

struct kube_call {
    struct kube_call *next;
    struct kube_client *client;
    CURL *curl;
    struct curl_slist *headers;
    struct text received;
    long status; /* This is the HTTP status, or 0 before the response begins. */
    int64_t started_at_ns;
    uint64_t deadline_ns;
    uint64_t retry_ns; /* Unless this is 0, the server has asked for a pause until then. */
    struct error result;
};

struct kube_watch {
    struct kube_watch *next;
    struct kube_client *client;
    struct text path;
    struct text version, next_page; /* While there is no resourceVersion, the watch lists. */
    json_t *objects, *listed;       /* `listed` collects the pages of an incomplete list. */
    struct kube_call *call;
    uint64_t started_ns, due_ns;
    unsigned failures;
    struct error problem;
};

/* Parses a JSON object, or returns NULL. It may modify the text. */
json_t *kube_parse(char *text);
/* Converts an HTTP status, and the Status object that explains it, to an error. */
[[nodiscard]]
int kube_refusal(int64_t status, json_t *explanation, struct error *error);

/* Advances every watch, and returns when that is next necessary. */
uint64_t kube_watches_advance(struct kube_client *client);
[[nodiscard]]
int kube_watch_take_page(struct kube_watch *watch, json_t *page, struct error *error);
/* Applies and removes the complete lines of the text. */
[[nodiscard]]
int kube_watch_take_events(struct kube_watch *watch, struct text *text, struct error *error);

#endif
