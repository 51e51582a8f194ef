/* Splits a command line into options and operands, and reads the common kinds of values. */
#include "proxy/base/option.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/units.h"

enum { HELP_WIDTH = 90 };

/* Returns the row with this index, counted through all tables, or NULL after the last one. */
static const struct option_row *row_at(const struct option_syntax *syntax, size_t index)
{
    for (size_t i = 0; i < OPTION_TABLES_MAX; i++)
        for (const struct option_row *row = syntax->tables[i]; row && row->name; row++)
            if (index-- == 0)
                return row;
    return NULL;
}

static const struct option_row *find_letter(const struct option_syntax *syntax, char letter)
{
    const struct option_row *row;
    for (size_t i = 0; (row = row_at(syntax, i)) && row->letter != letter;)
        i++;
    return letter ? row : NULL;
}

/* Returns how many options the name can mean, and one of them in *found. The name comes without its
 * dashes, and ends at "=". */
static size_t find_name(const struct option_syntax *syntax, const char *name,
                        const struct option_row **found)
{
    size_t length = strcspn(name, "="), count = 0;
    const struct option_row *row;
    for (size_t i = 0; length && (row = row_at(syntax, i)); i++) {
        bool whole = strlen(row->name + 2) == length;
        if (strncmp(row->name + 2, name, length) != 0 ||
            !(whole || syntax->style & OPTION_STYLE_PREFIXES))
            continue;
        *found = row;
        if (whole)
            return 1;
        count++;
    }
    return count;
}

[[nodiscard]]
static int refuse_unknown(const struct option_scanner *scanner, struct option_value *value,
                          struct error *error)
{
    const char *advice = scanner->syntax->advice;
    value->row = NULL;
    return error_set(error, -EINVAL, "unknown option %s%s%s", scanner->next[-1], advice ? ": " : "",
                     advice ? advice : "");
}

/* Takes the next word as the option's value, unless the option's own word included one. */
[[nodiscard]]
static int take_value(struct option_scanner *scanner, struct option_value *value,
                      struct error *error)
{
    const struct option_row *row = value->row;
    if (value->text && !row->value)
        return error_set(error, -EINVAL, "%s takes no value", row->name);
    if (value->text || !row->value || row->optional)
        return 1;
    if (scanner->next == scanner->end || (scanner->syntax->style & OPTION_STYLE_DASHES_NO_VALUE &&
                                          strcmp(*scanner->next, "--") == 0))
        return error_set(error, -EINVAL, "%s needs a value: write %s %s", row->name, row->name,
                         row->value);
    value->text = *scanner->next++;
    return 1;
}

[[nodiscard]]
static int take_letter(struct option_scanner *scanner, const char *letters,
                       struct option_value *value, struct error *error)
{
    const char *after = letters[1] ? letters + 1 : NULL;
    value->row = find_letter(scanner->syntax, letters[0]);
    if (!value->row)
        return refuse_unknown(scanner, value, error);
    value->text = value->row->value ? after : NULL;
    scanner->letters = value->row->value ? NULL : after;
    return take_value(scanner, value, error);
}

/* Returns whether the word looks like a long option with one dash. For example, "-debug" is then
 * reported as unknown instead of being read as "-d ebug". */
static bool looks_like_name(const struct option_syntax *syntax, const char *word)
{
    const struct option_row *row = find_letter(syntax, word[0]);
    size_t length = strspn(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_");
    return row && row->value && length > 1 && (!word[length] || word[length] == '=');
}

/* Returns the word without its first dash, or NULL if the word is an operand. */
static const char *skip_dash(const struct option_syntax *syntax, const char *word)
{
    static const char en_dash[] = "–";
    if (syntax->style & OPTION_STYLE_EN_DASH && strncmp(word, en_dash, strlen(en_dash)) == 0 &&
        word[strlen(en_dash)])
        return word + strlen(en_dash);
    if (word[0] != '-' || !word[1])
        return NULL;
    if (syntax->style & OPTION_STYLE_DASHED_OPERANDS && word[1] != '-' &&
        (word[2] || !find_letter(syntax, word[1])))
        return NULL;
    return word + 1;
}

int option_next(struct option_scanner *scanner, struct option_value *value, struct error *error)
{
    const struct option_syntax *syntax = scanner->syntax;
    *value = (struct option_value){0};
    if (scanner->letters)
        return take_letter(scanner, scanner->letters, value, error);
    if (scanner->next == scanner->end)
        return 0;
    const char *word = *scanner->next++, *name = skip_dash(syntax, word);
    scanner->at_rest = strcmp(word, "--") == 0;
    if (scanner->at_rest || !name) {
        value->text = word;
        return !scanner->at_rest;
    }
    bool two_dashes = name[0] == '-';
    if (!two_dashes &&
        (!(syntax->style & OPTION_STYLE_ONE_DASH) || (!name[1] && find_letter(syntax, name[0]))))
        return take_letter(scanner, name, value, error);
    size_t count = find_name(syntax, name + two_dashes, &value->row);
    if (count == 0 && !two_dashes && !looks_like_name(syntax, name))
        return take_letter(scanner, name, value, error);
    if (count != 1)
        return refuse_unknown(scanner, value, error);
    value->text = strchr(name, '=') ? strchr(name, '=') + 1 : NULL;
    return take_value(scanner, value, error);
}

int option_store(const struct option_row *row, const char *text, void *target, struct error *error)
{
    struct error cause = {0};
    const struct option_value value = {row, text, target,
                                       row->size ? (char *)target + row->offset : NULL, &cause};
    if (row->given && (!text || text != row->fallback))
        *((bool *)target + row->given) = true;
    if (row->read && row->read(&value) < 0)
        return error_set_at(error, -EINVAL, row->name, "%s", cause.message);
    return 0;
}

int option_parse(const struct option_syntax *syntax, int argc, char **argv, void *target,
                 struct option_words *words, struct error *error)
{
    struct option_scanner scanner = {
        .syntax = syntax, .next = argv + (argc > 0), .end = argv + argc};
    struct option_value value;
    const struct option_row *row;
    int code = 0;
    if (words)
        *words = (struct option_words){.operands = scanner.next};
    for (size_t i = 0; code == 0 && (row = row_at(syntax, i)); i++)
        code = row->fallback ? option_store(row, row->fallback, target, error) : 0;
    while (code >= 0 && (code = option_next(&scanner, &value, error)) > 0) {
        if (value.row) {
            code = option_store(value.row, value.text, target, error);
        } else if (words) {
            char *operand = scanner.next[-1], **slot = &words->operands[words->operand_count++];
            memmove(slot + 1, slot, (size_t)(scanner.next - 1 - slot) * sizeof(*slot));
            *slot = operand;
        } else {
            scanner.next--;
            break;
        }
    }
    if (code >= 0 && !words && scanner.next < scanner.end)
        return error_set(error, -EINVAL, "unexpected argument '%s'%s%s", *scanner.next,
                         syntax->advice ? ": " : "", syntax->advice ? syntax->advice : "");
    if (words && scanner.at_rest) {
        words->rest = scanner.next;
        words->rest_count = (size_t)(scanner.end - scanner.next);
    }
    return code < 0 ? code : 0;
}

void option_append_help(const struct option_row *rows, size_t column, struct text *out)
{
    const char *indent = "  ";
    for (const struct option_row *row = rows; row->name; row++)
        indent = row->letter ? "      " : indent;
    for (const struct option_row *row = rows; row->name; row++) {
        struct text help = {0};
        size_t start = out->length;
        if (!row->help)
            continue;
        if (row->letter)
            text_append(out, "  -%c,", row->letter);
        text_append(out, "%s%s", row->letter ? " " : indent, row->name);
        if (row->value)
            text_append(out, row->optional ? "[=%s]" : " %s", row->value);
        text_append(&help, "%s", row->help);
        if (row->fallback)
            text_append(&help, " [%s]", row->fallback);
        size_t used = out->length - start;
        text_append(out, "%*s", (int)(used + 2 > column ? 2 : column - used), "");
        text_append_wrapped(out, text_get(&help), column, HELP_WIDTH);
        text_free(&help);
    }
}

int option_read_flag(const struct option_value *value)
{
    *(bool *)value->field = true;
    return 0;
}

int option_read_boolean(const struct option_value *value)
{
    static const char *const words[] = {"false", "true", "False", "True", "FALSE", "TRUE",
                                        "f",     "t",    "F",     "T",    "0",     "1"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        *(bool *)value->field = i % 2;
        if (strcmp(value->text ? value->text : "true", words[i]) == 0)
            return 0;
    }
    return error_set(value->error, -EINVAL, "'%s' is neither true nor false", value->text);
}

int option_read_text(const struct option_value *value)
{
    *(const char **)value->field = value->text;
    return 0;
}

int option_read_nonempty(const struct option_value *value)
{
    if (!*value->text)
        return error_set(value->error, -EINVAL, "the value is empty");
    return option_read_text(value);
}

int option_read_list(const struct option_value *value)
{
    size_t *count = (size_t *)(void *)((char *)value->target + value->row->count);
    struct option_value item = *value;
    if (*count == value->row->size / sizeof(const char *))
        return error_set(value->error, -EINVAL, "this option can be given at most %zu times",
                         *count);
    item.field = (const char **)value->field + (*count)++;
    return option_read_nonempty(&item);
}

static int store_integer(const struct option_value *value, int64_t number)
{
    int32_t narrow = (int32_t)number;
    assert(value->row->size == sizeof(number) || value->row->size == sizeof(narrow));
    memcpy(value->field, value->row->size == sizeof(narrow) ? (void *)&narrow : (void *)&number,
           value->row->size);
    return 0;
}

int option_read_integer(const struct option_value *value)
{
    const struct option_row *row = value->row;
    int64_t number, largest = row->size == sizeof(int32_t) ? INT32_MAX : INT64_MAX;
    int code = units_parse_integer(value->text, row->minimum, row->maximum ? row->maximum : largest,
                                   "number", &number, value->error);
    return code < 0 ? code : store_integer(value, number);
}

int option_read_unsigned(const struct option_value *value)
{
    return units_parse_unsigned(value->text, "number", value->field, value->error);
}

static const char *format_size(uint64_t bytes, char *buffer)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB"};
    size_t unit = 0;
    for (; bytes % 1024 == 0 && unit + 1 < sizeof(units) / sizeof(units[0]); unit++)
        bytes /= 1024;
    snprintf(buffer, UNITS_TEXT_MAX, "%llu%s", (unsigned long long)bytes, units[unit]);
    return buffer;
}

[[nodiscard]]
static int check_range(const struct option_value *value, const char *(*format)(uint64_t, char *))
{
    uint64_t amount = *(uint64_t *)value->field;
    uint64_t minimum = (uint64_t)value->row->minimum, maximum = (uint64_t)value->row->maximum;
    char limit[UNITS_TEXT_MAX];
    if (amount < minimum && minimum == 1)
        return error_set(value->error, -EINVAL, "the value must be more than 0");
    if (amount < minimum || (maximum && amount > maximum))
        return error_set(value->error, -EINVAL, "'%s' is %s than %s", value->text,
                         amount < minimum ? "less" : "more",
                         format(amount < minimum ? minimum : maximum, limit));
    return 0;
}

int option_read_duration(const struct option_value *value)
{
    int code = units_parse_duration(value->text, value->field, value->error);
    return code < 0 ? code : check_range(value, units_format_duration);
}

int option_read_size(const struct option_value *value)
{
    int code = units_parse_size(value->text, value->field, value->error);
    return code < 0 ? code : check_range(value, format_size);
}

int option_read_choice(const struct option_value *value)
{
    const char *const *choices = value->row->choices;
    struct text all = {0};
    for (int i = 0; choices[i]; i++)
        if (strcmp(choices[i], value->text) == 0)
            return store_integer(value, i);
    for (int i = 0; choices[i]; i++)
        text_append(&all, "%s%s", i ? ", " : "", choices[i]);
    error_set(value->error, -EINVAL, "'%.60s' is not one of %s", value->text, text_get(&all));
    text_free(&all);
    return -EINVAL;
}
