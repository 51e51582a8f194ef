#include "chaos/sweep/point.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/units.h"

/* ---- faults ---------------------------------------------------------------------------------- */

const char *sweep_fault_name(enum sweep_fault fault)
{
    static const char *const names[SWEEP_FAULTS] = {
        "request-lost", "reply-lost",   "half-reply", "silence", "no-reply",
        "close",        "late-request", "late-reply", "refused", "unanswered"};
    return names[fault];
}

/* Returns SWEEP_FAULTS for an unknown name. */
static unsigned find_fault(const char *name)
{
    unsigned fault = 0;
    while (fault < SWEEP_FAULTS && strcmp(sweep_fault_name(fault), name) != 0)
        fault++;
    return fault;
}

bool sweep_fault_is_on_reply(enum sweep_fault fault)
{
    return fault == SWEEP_REPLY_LOST || fault == SWEEP_HALF_REPLY || fault == SWEEP_NO_REPLY ||
           fault == SWEEP_CLOSE || fault == SWEEP_LATE_REPLY;
}

bool sweep_fault_is_on_connect(enum sweep_fault fault)
{
    return fault == SWEEP_REFUSED || fault == SWEEP_UNANSWERED;
}

bool sweep_fault_is_late(enum sweep_fault fault)
{
    return fault == SWEEP_LATE_REQUEST || fault == SWEEP_LATE_REPLY;
}

void sweep_faults_append(unsigned faults, struct text *out)
{
    for (unsigned fault = 0; fault < SWEEP_FAULTS; fault++)
        if (faults >> fault & 1)
            text_append(out, "%s%s", sweep_fault_name(fault), faults >> fault > 1 ? "," : "");
}

int sweep_faults_parse(const char *text, unsigned *faults, struct error *error)
{
    char *copy = memory_copy_text(text), *rest = copy;
    struct text names = {0};
    int code = 0;
    sweep_faults_append(SWEEP_ALL_FAULTS, &names);
    if (!*faults && text[0] == '-')
        *faults = SWEEP_DEFAULT_FAULTS;
    while (code == 0 && rest) {
        const char *word = strsep(&rest, ","), *name = word + (word[0] == '-');
        unsigned some = strcmp(name, "all") == 0 ? SWEEP_ALL_FAULTS : 1U << find_fault(name);
        if (some > SWEEP_ALL_FAULTS)
            code = error_set(error, -EINVAL,
                             "'%.40s' is not a fault of a sweep: write all, or some of %s", name,
                             text_get(&names));
        *faults = name == word ? *faults | some : *faults & ~some;
    }
    if (code == 0 && !*faults)
        code = error_set(error, -EINVAL, "this leaves no fault: write, for example, all,-silence");
    text_free(&names);
    free(copy);
    return code;
}

/* ---- the request that a fault has hit -------------------------------------------------------- */

bool sweep_point_exists(struct sweep_point point)
{
    if (sweep_fault_is_on_connect(point.fault))
        return point.request->is_first;
    if (sweep_fault_is_on_reply(point.fault))
        return point.request->reply_bytes > (point.fault == SWEEP_HALF_REPLY);
    return point.request->bytes > 0 || point.fault == SWEEP_SILENCE;
}

const struct sweep_request *sweep_point_find(struct sweep_point point, enum sweep_aim aim,
                                             const struct sweep_listing *seen)
{
    const struct sweep_request *wanted = point.request;
    uint64_t least_bytes = sweep_fault_is_on_reply(point.fault) ? wanted->bytes : 1;
    for (size_t i = 0; i < seen->count; i++) {
        const struct sweep_request *other = &seen->requests[i];
        bool is_there = aim == SWEEP_BY_NUMBER || !wanted->number
                            ? other->number == wanted->number
                            : other->offset == wanted->offset && other->bytes >= least_bytes;
        if (is_there && other->service == wanted->service &&
            other->connection == wanted->connection)
            return other;
    }
    return NULL;
}

bool sweep_point_was_hit(struct sweep_point point, enum sweep_aim aim,
                         const struct sweep_request *hit)
{
    const struct sweep_request *wanted = point.request;
    uint64_t slack = aim == SWEEP_BY_NUMBER ? wanted->bytes / 4 : 0;
    if (!hit || wanted->fingerprint)
        return hit && hit->fingerprint == wanted->fingerprint;
    /* A reset may cut a request short, and a client may go on sending while nothing arrives. */
    return (hit->bytes + slack >= wanted->bytes || point.fault == SWEEP_REQUEST_LOST) &&
           (hit->bytes <= wanted->bytes + slack || point.fault == SWEEP_SILENCE ||
            point.fault == SWEEP_LATE_REQUEST);
}

bool sweep_requests_look_alike(const struct sweep_request *one, const struct sweep_request *other)
{
    return one->service == other->service &&
           (one->fingerprint ? one->fingerprint == other->fingerprint : one->bytes == other->bytes);
}

/* A client with a pool may send the same request on another connection in each run. A point is
 * therefore tested if its fault has hit that request on any connection of the pool. */
bool sweep_listing_has_pool(const struct sweep_listing *listing,
                            const struct sweep_request *request)
{
    for (size_t i = 0; i < listing->count; i++)
        if (listing->requests[i].service == request->service &&
            listing->requests[i].connection != request->connection)
            return true;
    return false;
}

const struct sweep_request *sweep_listing_find_previous(const struct sweep_listing *listing,
                                                        const struct sweep_request *request)
{
    for (const struct sweep_request *other = request; other > listing->requests;) {
        other--;
        if (other->service == request->service && other->connection == request->connection)
            return other;
    }
    return NULL;
}

const struct sweep_request *sweep_listing_find_next(const struct sweep_listing *listing,
                                                    const struct sweep_request *request)
{
    for (const struct sweep_request *other = request + 1;
         other < listing->requests + listing->count; other++)
        if (other->service == request->service && other->connection == request->connection)
            return other;
    return NULL;
}

static bool follow_alike(const struct sweep_request *listed, const struct sweep_request *seen)
{
    if (!listed || !seen)
        return listed == seen;
    return sweep_point_was_hit((struct sweep_point){listed, SWEEP_REPLY_LOST}, SWEEP_BY_NUMBER,
                               seen);
}

/* Returns the request in which the fault began, even if that was not at its start. */
static const struct sweep_request *find_victim(struct sweep_point point, enum sweep_aim aim,
                                               const struct sweep_listing *seen)
{
    const struct sweep_request *wanted = point.request;
    uint64_t byte = wanted->offset + (sweep_fault_is_on_reply(point.fault) ? wanted->bytes : 1);
    for (size_t i = 0; aim == SWEEP_BY_OFFSET && wanted->number && i < seen->count; i++) {
        const struct sweep_request *other = &seen->requests[i];
        if (other->service == wanted->service && other->connection == wanted->connection &&
            other->offset < byte && byte <= other->offset + other->bytes)
            return other;
    }
    return sweep_point_find(point, aim, seen);
}

enum sweep_hit sweep_point_identify(struct sweep_point point, enum sweep_aim aim,
                                    const struct sweep_listing *listing,
                                    const struct sweep_listing *seen, bool *stands_in)
{
    enum { DIFFERENT, ALIKE, ALIKE_WITH_PREVIOUS };
    const struct sweep_request *hit = sweep_point_find(point, aim, seen);
    const struct sweep_request *victim = find_victim(point, aim, seen), *wanted = point.request;
    const struct sweep_request *previous =
        victim ? sweep_listing_find_previous(seen, victim) : NULL;
    bool has_pool = sweep_listing_has_pool(listing, wanted);
    bool was_hit = sweep_point_was_hit(point, aim, hit);
    uint8_t likeness[SWEEP_REQUESTS_MAX] = {DIFFERENT}, best = DIFFERENT;
    for (size_t i = 0; victim && i < listing->count; i++) {
        const struct sweep_request *listed = &listing->requests[i];
        /* A size that the wanted request has too is no sign of another one. */
        if (!has_pool && !listed->fingerprint && listed->bytes == wanted->bytes && listed != wanted)
            continue;
        if (sweep_requests_look_alike(listed, victim) || (listed == wanted && was_hit))
            likeness[i] =
                has_pool && follow_alike(sweep_listing_find_previous(listing, listed), previous)
                    ? ALIKE_WITH_PREVIOUS
                    : ALIKE;
        best = likeness[i] > best ? likeness[i] : best;
    }
    for (size_t i = 0; has_pool && hit && best != DIFFERENT && i < listing->count; i++)
        stands_in[i] |= likeness[i] == best;
    if (likeness[wanted - listing->requests] < best)
        return SWEEP_MISSED;
    if (was_hit)
        return SWEEP_EXACT;
    /* In a pool, a request that is missing from its place has probably used another connection. */
    return has_pool && wanted->fingerprint ? SWEEP_MISSED : SWEEP_INEXACT;
}

uint64_t sweep_listing_count_similar(const struct sweep_listing *listing,
                                     const struct sweep_request *request)
{
    uint64_t count = 0;
    for (const struct sweep_request *other = listing->requests; other <= request; other++)
        count += other->service == request->service && other->fingerprint == request->fingerprint;
    return count;
}

/* Returns the service's n-th request, or its n-th with the fingerprint unless that is 0. */
static const struct sweep_request *find_turn(const struct sweep_listing *seen, size_t service,
                                             uint64_t fingerprint, uint64_t turn)
{
    for (size_t i = 0; turn && i < seen->count; i++) {
        const struct sweep_request *other = &seen->requests[i];
        if (other->service == service && (!fingerprint || other->fingerprint == fingerprint) &&
            --turn == 0)
            return other;
    }
    return NULL;
}

const struct sweep_request *sweep_point_find_victim(struct sweep_point point, enum sweep_aim aim,
                                                    const struct sweep_listing *listing,
                                                    const struct sweep_listing *seen)
{
    const struct sweep_request *wanted = point.request;
    if (aim == SWEEP_BY_CONTENT)
        return find_turn(seen, wanted->service, wanted->fingerprint,
                         sweep_listing_count_similar(listing, wanted));
    if (aim == SWEEP_BY_TURN)
        return find_turn(seen, wanted->service, 0, wanted->number);
    return aim == SWEEP_ANY_CONNECTION ? NULL : find_victim(point, aim, seen);
}

static const struct sweep_request *find_predecessor(const struct sweep_request *wanted,
                                                    const struct sweep_listing *seen)
{
    const struct sweep_request *last = NULL;
    if (!wanted->connection)
        return find_turn(seen, wanted->service, 0, wanted->number - 1);
    for (size_t i = 0; i < seen->count; i++)
        if (seen->requests[i].service == wanted->service &&
            seen->requests[i].connection == wanted->connection)
            last = &seen->requests[i];
    return last;
}

enum sweep_hit sweep_point_identify_by_place(struct sweep_point point, enum sweep_aim aim,
                                             const struct sweep_listing *listing,
                                             const struct sweep_listing *seen, bool is_unlisted)
{
    const struct sweep_request *wanted = point.request;
    if (aim == SWEEP_BY_CONTENT || sweep_fault_is_on_connect(point.fault))
        return SWEEP_EXACT;
    const struct sweep_request *before = find_predecessor(wanted, seen);
    if (is_unlisted && follow_alike(sweep_listing_find_previous(listing, wanted), before))
        return SWEEP_EXACT;
    if (is_unlisted && sweep_listing_has_pool(listing, wanted))
        return SWEEP_MISSED;
    if (is_unlisted) /* The listing of --only has no other requests. */
        return before && wanted->connection && before->offset + before->bytes == wanted->offset
                   ? SWEEP_EXACT
                   : SWEEP_INEXACT;
    const struct sweep_request *victim = sweep_point_find_victim(point, aim, listing, seen);
    if (victim && follow_alike(wanted, victim))
        return SWEEP_EXACT;
    for (size_t i = 0; victim && i < listing->count; i++)
        if (sweep_requests_look_alike(&listing->requests[i], victim))
            return SWEEP_MISSED;
    return SWEEP_INEXACT;
}

/* ---- listings -------------------------------------------------------------------------------- */

static int compare_requests(const void *left, const void *right)
{
    const struct sweep_request *one = left, *other = right;
    if (one->service != other->service)
        return one->service < other->service ? -1 : 1;
    if (one->connection != other->connection)
        return one->connection < other->connection ? -1 : 1;
    return (one->number > other->number) - (one->number < other->number);
}

void sweep_listing_sort(struct sweep_listing *listing)
{
    qsort(listing->requests, listing->count, sizeof(listing->requests[0]), compare_requests);
    for (size_t i = 0; i < listing->count; i++)
        listing->requests[i].is_first =
            !sweep_listing_find_previous(listing, &listing->requests[i]);
}

void sweep_listing_compare(struct sweep_listing *listing, const struct sweep_listing *earlier)
{
    for (size_t i = 0; i < listing->count; i++) {
        bool repeats = false;
        for (size_t j = 0; !repeats && j < earlier->count; j++)
            repeats = earlier->requests[j].fingerprint == listing->requests[i].fingerprint;
        if (!repeats)
            listing->requests[i].fingerprint = 0;
    }
}

struct sweep_point *sweep_listing_order(const struct sweep_listing *listing, unsigned faults,
                                        size_t *count)
{
    /* A lost reply finds the most, and silence takes the longest. */
    static const enum sweep_fault order[SWEEP_FAULTS] = {
        SWEEP_REPLY_LOST, SWEEP_REQUEST_LOST, SWEEP_HALF_REPLY, SWEEP_CLOSE,    SWEEP_REFUSED,
        SWEEP_LATE_REPLY, SWEEP_LATE_REQUEST, SWEEP_UNANSWERED, SWEEP_NO_REPLY, SWEEP_SILENCE};
    struct sweep_point *points = NULL;
    size_t *ranks = memory_allocate_zeroed(listing->count + 1, sizeof(*ranks)), last = 0;
    for (size_t i = 0; i < listing->count; i++) {
        for (size_t j = 0; j < i; j++)
            ranks[i] += sweep_requests_look_alike(&listing->requests[i], &listing->requests[j]);
        last = ranks[i] > last ? ranks[i] : last;
    }
    *count = 0;
    for (size_t round = 0; round < (last + 1) * SWEEP_FAULTS; round++)
        for (size_t i = 0; i < listing->count; i++) {
            struct sweep_point point = {&listing->requests[i], order[round % SWEEP_FAULTS]};
            if (ranks[i] == round / SWEEP_FAULTS && faults >> point.fault & 1 &&
                sweep_point_exists(point))
                ARRAY_APPEND(points, *count, point);
        }
    free(ranks);
    return points;
}

/* ---- the value of --only --------------------------------------------------------------------- */

void sweep_point_append(const struct with_plan *plan, struct sweep_point point, struct text *out)
{
    const struct sweep_request *request = point.request;
    if (!request->connection) {
        text_append(out, "%s,%s,request=%" PRIu64, plan->services[request->service].name,
                    sweep_fault_name(point.fault), request->number);
        return;
    }
    text_append(out,
                "%s,%s,connection=%" PRIu64 ",request=%" PRIu64 ",offset=%" PRIu64 ",bytes=%" PRIu64
                ",reply=%" PRIu64,
                plan->services[request->service].name, sweep_fault_name(point.fault),
                request->connection, request->number, request->offset, request->bytes,
                request->reply_bytes);
}

static bool take_number(char **rest, const char *key, uint64_t *value)
{
    const char *word = strsep(rest, ",");
    return word && strncmp(word, key, strlen(key)) == 0 &&
           units_parse_unsigned(word + strlen(key), key, value, NULL) == 0 &&
           *value < INT64_MAX / 2;
}

static bool take_place(char **rest, struct sweep_request *request)
{
    return take_number(rest, "connection=", &request->connection) &&
           take_number(rest, "request=", &request->number) &&
           take_number(rest, "offset=", &request->offset) &&
           take_number(rest, "bytes=", &request->bytes) &&
           take_number(rest, "reply=", &request->reply_bytes) && request->connection &&
           !request->number == !request->bytes;
}

int sweep_point_parse(const struct with_plan *plan, bool has_server, const char *text,
                      struct sweep_request *request, enum sweep_fault *fault, struct error *error)
{
    char *copy = memory_copy_text(text), *rest = copy;
    const char *service = strsep(&rest, ",");
    unsigned index = find_fault(strsep(&rest, ",") ?: "");
    *request = (struct sweep_request){.is_first = true};
    while (request->service < plan->service_count &&
           strcmp(plan->services[request->service].name, service) != 0)
        request->service++;
    bool is_valid = index < SWEEP_FAULTS &&
                    (has_server ? take_number(&rest, "request=", &request->number)
                                : take_place(&rest, request) &&
                                      sweep_point_exists((struct sweep_point){request, index})) &&
                    !rest;
    free(copy);
    if (!is_valid)
        return error_set_at(
            error, -EINVAL, "--only",
            "this is not a point: copy one from a sweep's result, such as %s",
            has_server ? "db,reply-lost,request=3"
                       : "db,reply-lost,connection=1,request=3,offset=120,bytes=12,reply=18");
    if (request->service == plan->service_count)
        return error_set_at(error, -EINVAL, "--only", "no --port names this point's service");
    *fault = index;
    return 0;
}
