/* Maintains the cables of one node as its devices appear and disappear.
 *
 * If a cut or fault affects the node, all its hooks are installed and activated first, because
 * losing its first packets is better than letting them pass. A cable is closed on a separate
 * thread, because a restarting container comes back before the close finishes. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/adopt/internal.h"
#include "proxy/adopt/proc.h"

static void *close_device(void *context)
{
    struct adopted_device *device = context, **link = &device->node->devices;
    struct adoption *adoption = device->node->adoption;
    pthread_mutex_lock(&adoption->lock);
    while (device->published)
        pthread_cond_wait(&adoption->changed, &adoption->lock);
    pthread_mutex_unlock(&adoption->lock);
    cable_close(&device->cable);
    pthread_mutex_lock(&adoption->lock);
    while (*link != device)
        link = &(*link)->next;
    *link = device->next;
    free(device);
    pthread_cond_broadcast(&adoption->changed);
    pthread_mutex_unlock(&adoption->lock);
    return NULL;
}

static void close_later(struct adopted_device *device)
{
    pthread_t thread;
    adoption_wake(device->node->adoption);
    if (pthread_create(&thread, NULL, close_device, device) == 0)
        pthread_detach(thread);
    else
        close_device(device);
}

/* Returns the device's index in the survey, or survey->count if it is missing. */
static size_t find(const struct survey *survey, const struct survey_device *device)
{
    size_t i = 0;
    while (i < survey->count && (survey->devices[i].index != device->index ||
                                 strcmp(survey->devices[i].name, device->name) != 0))
        i++;
    return i;
}

/* Updates the devices that are in the survey, and closes the others. Sets has[i] if the survey's
 * device i has a cable. */
static void keep_surveyed(struct adopted *node, const struct survey *survey,
                          bool has[SURVEY_DEVICES_MAX])
{
    struct adoption *adoption = node->adoption;
    struct adopted_device *leaving[SURVEY_DEVICES_MAX];
    size_t count = 0;
    pthread_mutex_lock(&adoption->lock);
    for (struct adopted_device *device = node->devices; device; device = device->next) {
        size_t i = find(survey, &device->survey);
        if (device->leaving)
            continue;
        if (i == survey->count) {
            adoption->stale = device->leaving = true;
            adoption->device_count--;
            leaving[count++] = device;
            continue;
        }
        has[i] = true;
        adoption->stale |=
            memcmp(&device->survey, &survey->devices[i], sizeof(device->survey)) != 0;
        device->survey = survey->devices[i];
    }
    pthread_mutex_unlock(&adoption->lock);
    while (count > 0)
        close_later(leaving[--count]);
}

void adopted_drop_devices(struct adopted *node)
{
    static const struct survey none;
    bool has[SURVEY_DEVICES_MAX];
    keep_surveyed(node, &none, has);
}

static void drop_orphans(struct adopted *node, struct survey survey, bool has[SURVEY_DEVICES_MAX],
                         struct hook_request request)
{
    for (size_t i = 0; i < survey.count; i++) {
        request.device = &survey.devices[i];
        if (has[i] && node->adoption->method->is_orphan(&request))
            survey.devices[i].index = 0;
    }
    keep_surveyed(node, &survey, has);
}

static void discard(struct adopted_device *device)
{
    cable_close(&device->cable);
    free(device);
}

[[nodiscard]]
static struct adopted_device *open_device(struct adopted *node, const struct hook_request *request,
                                          struct error *error)
{
    if (!request->device->ethernet) {
        error_set(error, -EINVAL, "its device %s is not an Ethernet device", request->device->name);
        return NULL;
    }
    struct adopted_device *device = memory_allocate(sizeof(*device));
    *device = (struct adopted_device){.node = node, .survey = *request->device};
    if (cable_open(&device->cable, node->adoption->method, request, error) == 0)
        return device;
    discard(device);
    return NULL;
}

[[nodiscard]]
static int hand_over(struct adopted_device *device, bool late, struct error *error)
{
    struct adopted_device **end = &device->node->devices;
    struct adoption *adoption = device->node->adoption;
    pthread_mutex_lock(&adoption->lock);
    bool fits = adoption->device_count < PACKET_CABLES_MAX;
    if (fits) {
        while (*end)
            end = &(*end)->next;
        *end = device;
        device->serial = ++adoption->serials;
        adoption->device_count++;
        adoption->stale = true;
    }
    if (late || (device->node->has_faults && !device->cable.renewed_ns))
        adoption_fail_open(adoption, device->node->target.node,
                           "it was running before its new device was adopted");
    pthread_mutex_unlock(&adoption->lock);
    adoption_wake(adoption);
    return fits ? 0
                : error_set(error, -E2BIG, "at most %d devices can be adopted", PACKET_CABLES_MAX);
}

int adopted_set_devices(struct adopted *node, const struct survey *survey,
                        struct hook_request request, struct error *error)
{
    struct adopted_device *made[SURVEY_DEVICES_MAX];
    bool has[SURVEY_DEVICES_MAX] = {false};
    size_t count = 0;
    error->code = 0;
    keep_surveyed(node, survey, has);
    for (size_t i = 0; i < survey->count; i++) {
        request.device = &survey->devices[i];
        if (!has[i] && request.device->up && (made[count] = open_device(node, &request, error)))
            count++;
    }
    bool late = request.at_once &&
                !(node->target.kind == TARGET_CONTAINER && proc_is_before_exec(request.pid));
    for (size_t i = 0; i < count; i++)
        if (cable_add_ports(&made[i]->cable, error) || hand_over(made[i], late, error))
            discard(made[i]);
    if (node->adoption->method->is_orphan && node->target.kind != TARGET_CONTAINER)
        drop_orphans(node, *survey, has, request); /* Runtimes delete their own devices. */
    return error->code;
}
