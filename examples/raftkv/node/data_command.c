/* Lists the commands that read and write keys, and checks their arguments. */
#include "examples/raftkv/node/command.h"

static const struct data_command data_commands[] = {
    {"GET", REQUEST_READ, KV_GET, 1, 1, 1},
    {"SET", REQUEST_WRITE, KV_SET, 2, 2, 1},
    {"DEL", REQUEST_WRITE, KV_DEL, 1, RESP_ARGUMENTS_MAX - 1, 0},
    {"INCR", REQUEST_WRITE, KV_INCR, 1, 1, 1},
    /* redis-py sends INCR as INCRBY. The log supports only an amount of 1. */
    {"INCRBY", REQUEST_WRITE, KV_INCR, 2, 2, 1},
    {"CAS", REQUEST_WRITE, KV_CAS, 3, 3, 1},
    {"APPEND", REQUEST_WRITE, KV_APPEND, 2, 2, 1},
};

const struct data_command *data_command_find(const struct resp_argument *name)
{
    for (size_t i = 0; i < sizeof(data_commands) / sizeof(data_commands[0]); i++)
        if (resp_is_word(name, data_commands[i].name))
            return &data_commands[i];
    return NULL;
}

const char *data_command_check(const struct data_command *known, const struct resp_command *command)
{
    size_t count = command->count - 1;
    if (known->operation == KV_SET && count > known->maximum)
        return "ERR syntax error: SET options are not supported";
    if (count < known->minimum || count > known->maximum)
        return "ERR wrong number of arguments for this command";
    if (known->operation == KV_INCR && count == 2 && !resp_is_word(&command->arguments[2], "1"))
        return "ERR INCRBY supports only an increment of 1";
    size_t keys = known->keys ? known->keys : count;
    for (size_t i = 1; i <= keys; i++)
        if (command->arguments[i].length > KV_KEY_MAX)
            return "ERR key is too long (1024 bytes are allowed)";
    return NULL;
}

size_t data_command_count(const struct data_command *known, const struct resp_command *command)
{
    return known->operation == KV_INCR ? 1 : command->count - 1;
}
