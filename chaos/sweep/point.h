/* Describes the requests of a command and the faults for them, and puts them in order. */
#ifndef SEVER_CHAOS_SWEEP_POINT_H
#define SEVER_CHAOS_SWEEP_POINT_H

#include "chaos/with/plan.h"
#include "proxy/base/text.h"

enum { SWEEP_REQUESTS_MAX = 4096, SWEEP_PREVIEW_BYTES = 40 };

enum sweep_fault {
    SWEEP_REQUEST_LOST,
    SWEEP_REPLY_LOST,
    SWEEP_HALF_REPLY,
    SWEEP_SILENCE,
    SWEEP_NO_REPLY, /* This and the following are not among the defaults. */
    SWEEP_CLOSE,
    SWEEP_LATE_REQUEST,
    SWEEP_LATE_REPLY,
    SWEEP_REFUSED, /* These two hit the attempt to connect that precedes a request. */
    SWEEP_UNANSWERED,
};
enum { SWEEP_FAULTS = SWEEP_UNANSWERED + 1 };
/* A set of faults has one bit for each. */
#define SWEEP_DEFAULT_FAULTS ((1U << SWEEP_NO_REPLY) - 1)
#define SWEEP_ALL_FAULTS ((1U << SWEEP_FAULTS) - 1)

enum sweep_aim {
    SWEEP_BY_OFFSET,
    SWEEP_BY_NUMBER,
    SWEEP_ANY_CONNECTION,
    /* These count the requests of all connections together, the first only the similar ones. */
    SWEEP_BY_CONTENT,
    SWEEP_BY_TURN,
};
enum { SWEEP_CONNECTION_AIMS = SWEEP_ANY_CONNECTION + 1 };

enum sweep_broker { SWEEP_NO_BROKER, SWEEP_MQTT, SWEEP_AMQP };
enum sweep_intent { SWEEP_NO_INTENT, SWEEP_SUBSCRIBES, SWEEP_MAY_SUBSCRIBE, SWEEP_UNSUBSCRIBES };

struct sweep_request {
    size_t service; /* an index into the plan's services */
    /* Both count from 1, and request 0 is the server's greeting. Under --server, a pool chooses the
     * connection, so that is 0, and the requests to each service are numbered together. */
    uint64_t connection, number;
    uint64_t offset; /* The client has sent this many bytes before it. */
    uint64_t bytes, reply_bytes;
    /* This is 0 if it varies between runs. It is never shown, as it could reveal a password. */
    uint64_t fingerprint;
    uint64_t size_fingerprint; /* A fault can aim at this if the content varies. */
    enum sweep_broker broker;  /* See brokers.h. */
    enum sweep_intent intent;
    bool is_first;  /* It is the first one of its connection. */
    bool is_closed; /* Its connection has ended after it. */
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
bool sweep_fault_is_on_connect(enum sweep_fault fault);
bool sweep_fault_is_late(enum sweep_fault fault);
/* These read and write the value of --faults. */
[[nodiscard]]
int sweep_faults_parse(const char *text, unsigned *faults, struct error *error);
void sweep_faults_append(unsigned faults, struct text *out);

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
/* Does the same for a run under --server, or for one in which the fault has kept its request from
 * being listed. The request before it then has to show that the fault was in the right place. */
enum sweep_hit sweep_point_identify_by_place(struct sweep_point point, enum sweep_aim aim,
                                             const struct sweep_listing *listing,
                                             const struct sweep_listing *seen, bool is_unlisted);
/* Returns the request that got the fault, or NULL if that is unknown. */
const struct sweep_request *sweep_point_find_victim(struct sweep_point point, enum sweep_aim aim,
                                                    const struct sweep_listing *listing,
                                                    const struct sweep_listing *seen);
/* Returns how many requests with its fingerprint the listing has, up to and including this one. */
uint64_t sweep_listing_count_similar(const struct sweep_listing *listing,
                                     const struct sweep_request *request);
/* Compares their fingerprints, or their sizes if the first has no fingerprint. */
bool sweep_requests_look_alike(const struct sweep_request *one, const struct sweep_request *other);
/* These return a request's neighbour on its connection, or NULL. */
const struct sweep_request *sweep_listing_find_previous(const struct sweep_listing *listing,
                                                        const struct sweep_request *request);
const struct sweep_request *sweep_listing_find_next(const struct sweep_listing *listing,
                                                    const struct sweep_request *request);
/* Returns whether the request's service has another connection. */
bool sweep_listing_has_pool(const struct sweep_listing *listing,
                            const struct sweep_request *request);
/* Clears each fingerprint that the earlier listing lacks, such as those of encrypted requests. */
void sweep_listing_compare(struct sweep_listing *listing, const struct sweep_listing *earlier);
/* Sorts the requests by service and connection, and marks the first of each connection. */
void sweep_listing_sort(struct sweep_listing *listing);
/* Returns the points of these faults, with the first of each group of similar requests before any
 * second one. The caller frees the array, which points into the listing. */
struct sweep_point *sweep_listing_order(const struct sweep_listing *listing, unsigned faults,
                                        size_t *count);

/* These write and read one point of --only. It is complete without a listing, which may vary. The
 * point of a server has only the number of its request. */
void sweep_point_append(const struct with_plan *plan, struct sweep_point point, struct text *out);
[[nodiscard]]
int sweep_point_parse(const struct with_plan *plan, bool has_server, const char *text,
                      struct sweep_request *request, enum sweep_fault *fault, struct error *error);

#endif
