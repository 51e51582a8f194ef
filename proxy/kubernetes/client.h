/* A client of the Kubernetes API server, for requests and for watches.
 *
 * A client and its calls and watches belong to one thread at a time. They make progress only inside
 * kube_client_wait and kube_request, and there are no callbacks. */
#ifndef SEVER_KUBERNETES_CLIENT_H
#define SEVER_KUBERNETES_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "proxy/base/error.h"

struct kube_client;
struct kube_call;
struct kube_watch;

/* Uses the Unix socket of a `kubectl proxy`, or with NULL the pod's service account, whose token is
 * read again for each request. SEVER_KUBERNETES_SOCKET is the default for `socket`, and
 * SEVER_KUBERNETES_ACCOUNT replaces the account's directory. Returns -ENOENT outside a pod. */
[[nodiscard]]
int kube_client_create(const char *socket, struct kube_client **client, struct error *error);
const char *kube_account_directory(void);
/* The caller frees the client's calls and watches first. NULL is allowed. */
void kube_client_destroy(struct kube_client *client);

/* Waits until the API server has sent something, one of at most 64 descriptors is readable, or the
 * monotonic deadline has passed, and then advances all calls and watches. It may return early. */
void kube_client_wait(struct kube_client *client, const int *fds, size_t count,
                      uint64_t deadline_ns);

/* Returns the wall clock, corrected if it differs from the API server's by more than 2 s. */
int64_t kube_now_ns(const struct kube_client *client);

/* Starts a request. `body` is borrowed or NULL. A PATCH is a JSON patch if the body is an array,
 * and a merge patch otherwise. The call honours Retry-After, and takes at most 10 s in all. */
struct kube_call *kube_call_start(struct kube_client *client, const char *method, const char *path,
                                  json_t *body);
/* Returns -EINPROGRESS until the call has ended. On success, *response gets a new reference unless
 * `response` is NULL. The errors are -EACCES for 401 and 403, -ENOENT for 404, -EEXIST for 409,
 * -ESTALE for 410, -EINVAL for 400 and 422, -EIO for any other status, -EPROTO for a response that
 * is not a JSON object, and -ECONNREFUSED if there was no response. */
[[nodiscard]]
int kube_call_result(const struct kube_call *call, json_t **response, struct error *error);
void kube_call_free(struct kube_call *call); /* This cancels it if necessary. NULL is allowed. */
/* Starts a request and waits for its result. */
[[nodiscard]]
int kube_request(struct kube_client *client, const char *method, const char *path, json_t *body,
                 json_t **response, struct error *error);

/* Lists a collection such as "/api/v1/pods?labelSelector=a%3Db" and then keeps a copy of it up to
 * date. After any failure, it tries again with exponential backoff. */
struct kube_watch *kube_watch_start(struct kube_client *client, const char *path);
void kube_watch_free(struct kube_watch *watch); /* NULL is allowed. */
/* Returns a JSON object that maps "NAMESPACE/NAME" to each object without its managedFields, or
 * NULL before the first list is complete. It is borrowed until the client next makes progress. The
 * objects in it are never modified, so the caller may keep a reference to one. */
json_t *kube_watch_objects(const struct kube_watch *watch);
/* Returns why the copy may be out of date, with a code of kube_call_result, or NULL. */
const struct error *kube_watch_problem(const struct kube_watch *watch);
/* Returns a number that grows whenever the objects or the problem of any watch change. */
uint64_t kube_client_changes(const struct kube_client *client);
/* Shows the observer each version of an object that a watch receives, even that of its deletion. */
typedef void (*kube_observer_fn)(void *context, json_t *object, bool is_gone);
void kube_client_observe(struct kube_client *client, kube_observer_fn observer, void *context);

/* Watches the pods that a Ruleset selects. Zero-initialise it. */
enum { KUBE_SELECTORS_MAX = 16 };
struct kube_selection {
    json_t *entries; /* This is the spec.pods for which the watches were started. */
    struct kube_watch *watches[KUBE_SELECTORS_MAX];
};
/* Restarts the watches if the resource's spec.pods has changed, and then returns the pods as a new
 * reference in *pods, in the form that resource.h describes. Returns -EINPROGRESS until all lists
 * are complete, or the reason why one cannot be. A selection serves only one namespace. */
[[nodiscard]]
int kube_selection_pods(struct kube_selection *selection, struct kube_client *client,
                        json_t *resource, json_t **pods, struct error *error);
/* Lists the pods again, because a watch can lag or stall without a sign. The selection keeps its
 * old pods meanwhile, and kube_selection_check_listed fails. */
void kube_selection_list_again(struct kube_selection *selection);
[[nodiscard]]
int kube_selection_check_listed(const struct kube_selection *selection, struct error *error);
void kube_selection_free(struct kube_selection *selection); /* It can be used again afterwards. */

#endif
