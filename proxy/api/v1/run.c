/* Serves the endpoints that the supervisor answers: /v1/run, steps, wait, disks and logs. */
#include <errno.h>
#include <string.h>

#include "proxy/api/internal.h"
#include "proxy/base/units.h"

int api_get_run(struct api_call *call, struct error *error)
{
    return api_supervisor_show(call, error);
}

int api_play_step(struct api_call *call, struct error *error)
{
    char value[API_SEGMENT_MAX];
    bool waits;
    int code = api_get_query(call, "wait", value, &waits, error);
    if (code == 0 && waits && strcmp(value, "end") != 0)
        code = error_set_at(error, -EINVAL, "wait", "the only value is 'end'");
    return code
               ?: api_supervisor_ask(
                      call, "step",
                      json_pack("{s:O, s:b}", "step", call->body, "awaits_end", waits), error);
}

int api_end_steps(struct api_call *call, struct error *error)
{
    return api_supervisor_ask(call, "end", json_object(), error);
}

int api_wait_for_cluster(struct api_call *call, struct error *error)
{
    return api_supervisor_ask(call, "wait", json_incref(call->body), error);
}

int api_list_disks(struct api_call *call, struct error *error)
{
    return api_supervisor_ask(call, "disks", json_object(), error);
}

int api_get_log(struct api_call *call, struct error *error)
{
    char value[API_SEGMENT_MAX];
    bool has_start;
    int64_t from = -1;
    int code = api_get_query(call, "from", value, &has_start, error);
    if (code == 0 && has_start &&
        (code = units_parse_integer(value, 0, INT64_MAX, "position", &from, error)) < 0)
        error_prefix_place(error, "from");
    return code
               ?: api_supervisor_ask(call, "log",
                                     json_pack("{s:o, s:I}", "node", api_json_text(call->name),
                                               "from", (json_int_t)from),
                                     error);
}
