/* Reads the command line of severctl. An option may be given only once, and a unit may follow its
 * number as a word of its own. */
#include "ctl/words/arguments.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "ctl/words/synonyms.h"
#include "proxy/base/units.h"
#include "proxy/fault/ruleset_text.h"

#define ROW(NAME, member, name, value, help)                                                       \
    {name,                                                                                         \
     value,                                                                                        \
     help,                                                                                         \
     option_read_text,                                                                             \
     OPTION_FIELD(struct arguments, member),                                                       \
     .letter = OPTION_##NAME == OPTION_HELP        ? 'h'                                           \
               : OPTION_##NAME == OPTION_NAMESPACE ? 'n'                                           \
               : OPTION_##NAME == OPTION_WRITE     ? 'w'                                           \
                                                   : 0},
const struct option_row arguments_options[] = {ARGUMENTS_OPTIONS(ROW){0}};

/* Only printable text can be sent to severd and shown on a terminal. */
[[nodiscard]]
static int check_text(char **argv, size_t index, struct error *error)
{
    if (ruleset_text_is_printable(argv[index], strlen(argv[index])))
        return 0;
    return error_set(error, -EINVAL, "argument %zu must be UTF-8 text without control characters",
                     index + 1);
}

/* Concatenates two words. Returns NULL if there is no room, in which case the caller leaves them
 * apart and the number is later refused for lacking a unit. */
static const char *join(struct arguments *arguments, const char *first, const char *second)
{
    size_t size = strlen(first) + strlen(second) + 1;
    if (size > sizeof(arguments->joined) - arguments->joined_length)
        return NULL;
    char *joined = arguments->joined + arguments->joined_length;
    snprintf(joined, size, "%s%s", first, second);
    arguments->joined_length += size;
    return joined;
}

/* Recognizes the unit in "--for 30 s". A "B" after a size is left alone, because it may be a node's
 * name and would not change the value. */
static bool is_unit_of_option(const struct option_row *row, const char *value, const char *next)
{
    char both[2 * UNITS_TEXT_MAX];
    uint64_t number;
    uint32_t ppb;
    if (!units_belong_together(value, next))
        return false;
    snprintf(both, sizeof(both), "%s%s", value, next);
    if (strcmp(row->value, "DURATION") == 0)
        return strcmp(value, "0") != 0 && units_parse_duration(both, &number, NULL) == 0;
    if (strcmp(row->value, "SIZE") == 0)
        return strcmp(next, "B") != 0 && units_parse_size(both, &number, NULL) == 0;
    return strcmp(row->value, "PERCENT") == 0 && units_parse_probability(both, &ppb, NULL) == 0;
}

[[nodiscard]]
static int take_option(struct option_scanner *scanner, const struct option_value *value,
                       struct arguments *arguments, struct error *error)
{
    const struct option_row *row = value->row;
    uint64_t bit = ARGUMENTS_BIT(row - arguments_options);
    if (arguments->given & bit && row->value && bit != OPTION_ADDRESS)
        return error_set(error, -EINVAL, "%s was given twice", row->name);
    arguments->given |= bit;
    if (bit == OPTION_ADDRESS && arguments->address_count == ARGUMENTS_ADDRESSES_MAX)
        return error_set(error, -EINVAL, "%s was given too often", row->name);
    if (bit == OPTION_ADDRESS)
        arguments->addresses[arguments->address_count++] = value->text;
    bool has_unit = row->value && scanner->next < scanner->end &&
                    is_unit_of_option(row, value->text, *scanner->next);
    const char *joined = has_unit ? join(arguments, value->text, *scanner->next) : NULL;
    scanner->next += joined != NULL;
    return option_store(row, joined ? joined : value->text, arguments, error);
}

int arguments_parse(char **argv, size_t count, struct arguments *arguments, struct error *error)
{
    static const struct option_syntax syntax = {{arguments_options},
                                                .style = OPTION_STYLE_DASHED_OPERANDS};
    struct option_scanner scanner = {&syntax, argv, .end = argv + count};
    struct option_value value;
    *arguments = (struct arguments){0};
    for (size_t checked = 0;;) {
        int result = option_next(&scanner, &value, error);
        for (; argv + checked < scanner.next; checked++)
            if (check_text(argv, checked, error))
                return -EINVAL;
        if (result < 0 && !value.row)
            return error_set(error, -EINVAL, "unknown option %s%s", scanner.next[-1],
                             synonyms_option_advice(scanner.next[-1]));
        arguments->rest = scanner.at_rest ? scanner.next : NULL;
        if (result <= 0)
            return result;
        if (value.row && take_option(&scanner, &value, arguments, error))
            return -EINVAL;
        if (!value.row && arguments->word_count == ARGUMENTS_WORDS_MAX)
            return error_set(error, -EINVAL, "there are more than %d arguments",
                             ARGUMENTS_WORDS_MAX);
        if (!value.row)
            arguments->words[arguments->word_count++] = value.text;
    }
}

static bool is_plus_minus(const char *text)
{
    return strncmp(text, "±", 2) == 0 || strncmp(text, "+-", 2) == 0; /* Both have two bytes. */
}

static bool continues(const char *word, const char *next)
{
    size_t length = strlen(word);
    if (units_belong_together(word, next) || (length >= 2 && is_plus_minus(word + length - 2)))
        return true;
    /* The previous word must be a quantity, so that "strobe ±200ms" stays two words. */
    return is_plus_minus(next) && strpbrk(word, "0123456789");
}

void arguments_join_units(struct arguments *arguments, size_t first)
{
    const char **words = arguments->words;
    size_t kept = first + 1;
    if (first >= arguments->word_count)
        return;
    for (size_t i = kept; i < arguments->word_count; i++) {
        const char *last = words[kept - 1];
        const char *joined = continues(last, words[i]) ? join(arguments, last, words[i]) : NULL;
        if (joined)
            words[kept - 1] = joined;
        else
            words[kept++] = words[i];
    }
    arguments->word_count = kept;
}

const char *arguments_value(const struct arguments *arguments, enum option_bit bit)
{
    for (size_t i = 0; i < ARGUMENTS_OPTION_COUNT; i++)
        if (ARGUMENTS_BIT(i) == bit && arguments_options[i].value)
            return *(const char *const *)(const void *)((const char *)arguments +
                                                        arguments_options[i].offset);
    return NULL;
}

int arguments_check_options(const struct arguments *arguments, uint64_t allowed,
                            const char *command, struct error *error)
{
    for (size_t i = 0; i < ARGUMENTS_OPTION_COUNT; i++)
        if (arguments->given & ARGUMENTS_BIT(i) & ~allowed)
            return error_set(error, -EINVAL,
                             "%s does not take the option %s: see severctl %s --help", command,
                             arguments_options[i].name, command);
    return 0;
}
