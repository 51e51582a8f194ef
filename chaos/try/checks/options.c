#include "chaos/try/checks/options.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "chaos/try/checks/list.h"

const struct check_option *check_option_at(size_t index)
{
    const struct check_list all = checks_all();
    size_t count = 0;
    for (size_t i = 0; i < all.count; i++) {
        for (const struct check_option *it = all.items[i]->options; it && it->name; it++) {
            assert(count < CHECK_OPTIONS_MAX);
            if (count++ == index)
                return it;
        }
    }
    return nullptr;
}

const char *check_options_get(const struct check_options *options,
                              const struct check_option *option)
{
    for (size_t i = 0; i < CHECK_OPTIONS_MAX; i++)
        if (check_option_at(i) == option)
            return options->values[i];
    return nullptr;
}

/* ---- the commands ---------------------------------------------------------------------------- */

static void add_command(struct operation_command command, struct operation_list *list)
{
    if (command.text)
        list->items[list->count++] = command;
}

static void add_commands(const struct check_options *options, enum check_option_role role,
                         struct operation_list *list)
{
    const struct check_option *option;
    for (size_t i = 0; (option = check_option_at(i)); i++)
        if (option->role == role)
            add_command((struct operation_command){option->name, option->key, option->example,
                                                   options->values[i]},
                        list);
}

static struct operation_list list_changes(const struct check_options *options)
{
    struct operation_list list = {0};
    add_command((struct operation_command){"--write", "write", "set {key} {value}", options->write},
                &list);
    add_commands(options, CHECK_CHANGE, &list);
    return list;
}

struct operation_list check_options_list_client(const struct check_options *options)
{
    const char *example = checks_for_options(options).items[0]->load.read_example ?: "get {key}";
    struct operation_list list = list_changes(options);
    add_command((struct operation_command){"--read", "read", example, options->read}, &list);
    add_commands(options, CHECK_OPERATION, &list);
    return list;
}

struct operation_list check_options_list_audit(const struct check_options *options)
{
    struct operation_list list = {0};
    add_commands(options, CHECK_AUDIT, &list);
    return list;
}

bool check_options_replace_write(const struct check_options *options)
{
    struct operation_list list = {0};
    add_commands(options, CHECK_CHANGE, &list);
    return list.count > 0;
}

/* ---- mistakes -------------------------------------------------------------------------------- */

[[nodiscard]]
static int refuse_together(const char *one, const char *other, struct error *error)
{
    return error_set(error, -EINVAL, "%s and %s check different things: give each a try of its own",
                     one, other);
}

[[nodiscard]]
static int validate_each(const struct check_options *options, struct error *error)
{
    const struct check_list all = checks_all();
    int code = 0;
    for (size_t i = 0; code == 0 && i < all.count; i++)
        if (all.items[i]->validate)
            code = all.items[i]->validate(options, error);
    return code;
}

[[nodiscard]]
static int validate_additions(const struct check_options *options, struct error *error)
{
    const struct check_list checks = checks_for_options(options);
    const struct check_option *load = checks.items[0]->options;
    for (size_t i = 1; load && i < checks.count; i++)
        if (checks.items[i]->needs_keys)
            return refuse_together(load->name, checks.items[i]->options->name, error);
    return 0;
}

[[nodiscard]]
static int validate_write(const char *write, struct error *error)
{
    const struct check_list all = checks_all();
    for (size_t i = 0; i < all.count; i++) {
        const struct try_check *check = all.items[i];
        const char *advice = check->recognize_write ? check->recognize_write(write) : nullptr;
        if (advice)
            return error_set_at(error, -EINVAL, "--write", "%s", advice);
    }
    if (strstr(write, "{value"))
        return 0;
    return error_set_at(
        error, -EINVAL, "--write",
        "the command does not use {value}, so its results cannot be checked: add {value}. If it "
        "takes none, sever try has --add for a counter, --generate for ids and --acquire for a "
        "lock. --check tests only availability");
}

int check_options_validate(const struct check_options *options, struct error *error)
{
    const struct operation_list changes = list_changes(options);
    if (changes.count > 1)
        return refuse_together(changes.items[0].option, changes.items[1].option, error);
    int code = validate_each(options, error) ?: validate_additions(options, error);
    if (code < 0)
        return code;
    if (options->write && !options->read)
        return error_set(error, -EINVAL, "--write and --read need each other: add --read");
    if (options->read && changes.count == 0)
        return error_set(error, -EINVAL, "--write and --read need each other: add --write");
    return options->write ? validate_write(options->write, error) : 0;
}
