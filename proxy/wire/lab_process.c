/* Converts the state of a wrapped process to and from JSON. */
#include "proxy/wire/lab_process.h"

#include <errno.h>
#include <string.h>

#include "proxy/wire/reader.h"

enum { EXIT_STATUS_MAX = 255, SIGNAL_MAX = 127 };

static const char *const states[] = {[WIRE_PROCESS_RUNNING] = "running",
                                     [WIRE_PROCESS_EXITED] = "exited",
                                     [WIRE_PROCESS_RESTARTING] = "restarting"};

[[nodiscard]]
static int parse_state(const char *text, int *value, struct error *error)
{
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
        if (strcmp(text, states[i]) == 0) {
            *value = (int)i;
            return 0;
        }
    }
    return error_set(error, -EINVAL, "unknown state '%.32s': use running, exited or restarting",
                     text);
}

static unsigned read_number(struct reader *reader, const char *key, bool required, unsigned min,
                            unsigned max)
{
    uint64_t number = 0;
    reader_unsigned(reader, key, required, &number);
    if (reader->code == 0 && reader_has(reader, key) && (number < min || number > max))
        reader_fail(reader, key, "the number must be from %u to %u", min, max);
    return (unsigned)number;
}

int wire_decode_process(json_t *json, struct wire_process *out, struct error *error)
{
    static const char *const keys[] = {"state", "pid",    "exit_status", "signal",
                                       "error", "leader", "paused",      NULL};
    struct wire_process process = {0};
    struct error ignored = {0};
    struct reader reader;
    int state = WIRE_PROCESS_RUNNING;
    if (!json)
        return error_set(error, -ENOENT, "no process was reported");
    reader_open(&reader, json, keys, (const char *const[]){NULL}, error ? error : &ignored);
    reader_enum(&reader, "state", true, parse_state, &state);
    process.state = (enum wire_process_state)state;
    process.pid = (pid_t)read_number(&reader, "pid", state == WIRE_PROCESS_RUNNING, 1, INT32_MAX);
    process.exit_status = read_number(&reader, "exit_status", false, 0, EXIT_STATUS_MAX);
    process.signal = read_number(&reader, "signal", false, 1, SIGNAL_MAX);
    reader_text(&reader, "error", false, process.error, sizeof(process.error));
    if (reader.code == 0 && reader_has(&reader, "exit_status") + reader_has(&reader, "signal") !=
                                (state != WIRE_PROCESS_RUNNING))
        reader_fail(&reader, "state",
                    "a process that has exited needs either exit_status or signal, and a running "
                    "one has neither");
    reader_bool(&reader, "leader", &process.leader);
    if (reader.code == 0 && process.leader && state != WIRE_PROCESS_RUNNING)
        reader_fail(&reader, "leader", "only a running process can be the leader");
    reader_bool(&reader, "paused", &process.paused);
    if (reader.code == 0 && process.paused && state != WIRE_PROCESS_RUNNING)
        reader_fail(&reader, "paused", "a process that has exited cannot be paused");
    if (reader.code == 0)
        *out = process;
    return reader.code;
}

json_t *wire_encode_process(const struct wire_process *process)
{
    json_t *json = memory_must(json_pack("{s:s}", "state", states[process->state]));
    if (process->state == WIRE_PROCESS_RUNNING)
        json_object_set_new(json, "pid", json_integer(process->pid));
    else
        json_object_set_new(json, process->signal ? "signal" : "exit_status",
                            json_integer(process->signal ? process->signal : process->exit_status));
    if (process->leader)
        json_object_set_new(json, "leader", json_true());
    if (process->paused)
        json_object_set_new(json, "paused", json_true());
    if (process->error[0])
        json_object_set_new(json, "error", json_string(process->error));
    return json;
}

void wire_describe_exit(const struct wire_process *process, struct text *out)
{
    if (process->signal)
        text_append(out, "killed by signal %u", process->signal);
    else
        text_append(out, "exited with status %u", process->exit_status);
}
