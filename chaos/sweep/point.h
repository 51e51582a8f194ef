/* Describes the requests of a command and the faults for them, and puts them in order. */
#ifndef SEVER_CHAOS_SWEEP_POINT_H
#define SEVER_CHAOS_SWEEP_POINT_H

#include "chaos/with/plan.h"
#include "proxy/base/text.h"

enum { SWEEP_REQUESTS_MAX = 4096, SWEEP_PREVIEW_BYTES = 40 };

enum sweep_fault { SWEEP_REQUEST_LOST, SWEEP_REPLY_LOST, SWEEP_HALF_REPLY, SWEEP_SILENCE };
enum { SWEEP_FAULTS = SWEEP_SILENCE + 1 };

enum sweep_aim { SWEEP_BY_OFFSET, SWEEP_BY_NUMBER, SWEEP_ANY_CONNECTION };
enum { SWEEP_AIMS = SWEEP_ANY_CONNECTION + 1 };

struct sweep_request {
    size_t service;              /* an index into the plan's services */
    uint64_t connection, number; /* Both count from 1. Request 0 is the server's greeting. */
    uint64_t offset;             /* The client has sent this many bytes before it. */
    uint64_t bytes, reply_bytes;
    /* This is 0 if it varies between runs. It is never shown, as it could reveal a password. */
    uint64_t fingerprint;
    char preview[SWEEP_PREVIEW_BYTES + 1];
};

struct sweep_listing {
    size_t count;
    bool is_truncated;
    bool lacks_service; /* The command added a service that the plan does not have. */
    struct sweep_request requests[SWEEP_REQUESTS_MAX];
};

struct sweep_point {
    const struct sweep_request *request;
    enum sweep_fault fault;
};

const char *sweep_fault_name(enum sweep_fault fault);
bool sweep_fault_is_on_reply(enum sweep_fault fault);
/* Returns false if there is nothing to lose, as for the reply to a request that has none. */
bool sweep_point_exists(struct sweep_point point);
/* Returns the request of a run that began where the fault was aimed and received it, or NULL. */
const struct sweep_request *sweep_point_find(struct sweep_point point, enum sweep_aim aim,
                                             const struct sweep_listing *seen);
/* Returns whether that request, which may be NULL, is the point's own. */
bool sweep_point_was_hit(struct sweep_point point, enum sweep_aim aim,
                         const struct sweep_request *hit);
enum sweep_hit {
    SWEEP_MISSED,  /* The fault hit another of the listed requests. */
    SWEEP_INEXACT, /* It hit the right place, where the content or the pipelining had changed. */
    SWEEP_EXACT,
};
/* Decides which request of the listing got a fault that has fired. A pool divides its work
 * differently in each run, so this sets stands_in[i] if request i got it on any connection. Equal
 * requests of a pool, such as two COMMITs, are told apart by the requests before them. */
enum sweep_hit sweep_point_identify(struct sweep_point point, enum sweep_aim aim,
                                    const struct sweep_listing *listing,
                                    const struct sweep_listing *seen, bool *stands_in);
/* Compares their fingerprints, or their sizes if the first has no fingerprint. */
bool sweep_requests_look_alike(const struct sweep_request *one, const struct sweep_request *other);
/* Returns whether the request's service has another connection. */
bool sweep_listing_has_pool(const struct sweep_listing *listing,
                            const struct sweep_request *request);
/* Clears each fingerprint that the earlier listing lacks, such as those of encrypted requests. */
void sweep_listing_compare(struct sweep_listing *listing, const struct sweep_listing *earlier);
/* Returns all points, with the first of each group of similar requests before any second one. The
 * caller frees the array, which points into the listing. */
struct sweep_point *sweep_listing_order(const struct sweep_listing *listing, size_t *count);

/* These write and read the value of --only. It is complete without a listing, which may vary. */
void sweep_point_append(const struct with_plan *plan, struct sweep_point point, struct text *out);
int sweep_point_parse(const struct with_plan *plan, const char *text, struct sweep_request *request,
                      enum sweep_fault *fault, struct error *error);

#endif
