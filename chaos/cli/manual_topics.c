/* The archive has four strings for each section, and an empty string at its end.
 *
 * The ranking follows BM25: a rare word weighs more than a common one, and repeating a word adds
 * less and less. As in the search of the HTML manual, a section's title and its phrases in
 * keywords.txt weigh more than its text. The manual is small enough to be scanned for each word. */
#include "chaos/cli/manual_topics.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/text.h"

static const unsigned char manual_archive[] = {
#embed "manual.archive" suffix(, 0)
};

enum { EXCERPT_LINES = 18, OTHER_RESULTS = 3, STEM_MIN = 3, TYPICAL_BYTES = 1200 };

static const char stop_words[] = "a an and are can do does for how i in is it me my of on the to "
                                 "use what when where why with";

struct section {
    const char *location, *keywords, *text;
    const char *title;
    size_t level; /* The title of a page has level 1. */
    double score;
    size_t matched_words;
};

struct word {
    const char *letters;
    size_t length;
};

static const char *after(const char *string)
{
    return strchr(string, '\0') + 1;
}

/* Advances to the next section, or from a zeroed one to the first. */
static bool next_section(struct section *section)
{
    section->location = section->text ? after(section->text) : (const char *)manual_archive;
    if (!*section->location)
        return false;
    const char *heading = after(section->location);
    section->level = strspn(heading, "#");
    section->title = heading + section->level + 1;
    section->keywords = after(heading);
    section->text = after(section->keywords);
    return true;
}

bool manual_print(const char *location)
{
    size_t length = strlen(location), level = 0;
    for (struct section section = {0}; next_section(&section);) {
        if (section.level <= level)
            break;
        if (level)
            putchar('\n');
        else if (strncasecmp(section.location, location, length) == 0 &&
                 strchr("#", section.location[length]))
            level = section.level;
        if (level)
            printf("%s (from %s)\n%s", section.title, section.location, section.text);
    }
    return level > 0;
}

/* ---- words ----------------------------------------------------------------------------------- */

static bool next_word(struct word *word)
{
    word->letters += word->length;
    while (*word->letters && !isalnum((unsigned char)*word->letters))
        word->letters++;
    word->length = 0;
    while (isalnum((unsigned char)word->letters[word->length]))
        word->length++;
    return word->length > 0;
}

/* Returns the length without the ending, so that "pause", "pauses" and "paused" are one word. */
static size_t measure_stem(struct word word)
{
    static const char *const endings[] = {"s", "ing", "ed", "e", "s"};
    for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
        size_t length = strlen(endings[i]);
        if (word.length >= STEM_MIN + length &&
            strncasecmp(word.letters + word.length - length, endings[i], length) == 0)
            word.length -= length;
    }
    return word.length;
}

static unsigned count_word(const char *text, struct word wanted)
{
    size_t stem = measure_stem(wanted);
    unsigned count = 0;
    for (struct word word = {.letters = text}; next_word(&word);)
        count += strncasecmp(word.letters, wanted.letters, stem) == 0 && measure_stem(word) == stem;
    return count;
}

static bool has_all_words(const char *text, const char *words)
{
    for (struct word word = {.letters = words}; next_word(&word);)
        if (!count_word(stop_words, word) && !count_word(text, word))
            return false;
    return true;
}

/* ---- ranking --------------------------------------------------------------------------------- */

/* Returns the row of a table that defines this key, or NULL. */
static const char *find_definition(const struct section *section, const char *key)
{
    struct text row = {0};
    text_append(&row, "\n  `%s`", key);
    const char *found = strstr(section->text, text_get(&row));
    text_free(&row);
    return found;
}

/* Each phrase follows a space, and commas separate them. */
static bool has_phrase(const char *keywords, const char *query)
{
    for (const char *at = keywords; *at; at += strcspn(at, ",")) {
        at += strspn(at, ", ");
        if (strcspn(at, ",") == strlen(query) && strncasecmp(at, query, strlen(query)) == 0)
            return true;
    }
    return false;
}

static double weigh_word(const struct section *section, struct word word)
{
    double count = count_word(section->text, word);
    double weight = 2 * count / (count + 1 + (double)strlen(section->text) / TYPICAL_BYTES);
    if (count_word(section->keywords, word))
        weight += 2;
    if (count_word(section->title, word))
        weight += 1.5;
    if (count_word(section->location, word))
        weight += 0.5;
    return weight;
}

static void score_word(struct section *sections, size_t count, struct word word)
{
    double matches = 1;
    for (size_t i = 0; i < count; i++)
        matches += weigh_word(&sections[i], word) > 0;
    for (size_t i = 0; i < count; i++) {
        double weight = weigh_word(&sections[i], word);
        sections[i].score += weight * log(1 + (double)count / matches);
        sections[i].matched_words += weight > 0;
    }
}

/* Returns a factor for how well the section matches the query as a whole. */
static double weigh_query(const struct section *section, const char *query, size_t words)
{
    if (2 * section->matched_words < words)
        return 0;
    double factor = (double)section->matched_words;
    if (has_all_words(section->title, query) && has_all_words(query, section->title))
        factor *= 2;
    if (has_phrase(section->keywords, query))
        factor *= 3;
    else if (words > 1 && strcasestr(section->keywords, query))
        factor *= 1.5;
    if (find_definition(section, query))
        factor *= 2;
    return factor;
}

static int compare_scores(const void *left, const void *right)
{
    const struct section *a = left, *b = right;
    return (a->score < b->score) - (a->score > b->score) ?: strcmp(a->location, b->location);
}

static void rank(struct section *sections, size_t count, const char *query)
{
    bool has_only_stop_words = has_all_words("", query); /* `for` and `when` are also keys. */
    size_t words = 0;
    for (struct word word = {.letters = query}; next_word(&word);) {
        if (count_word(stop_words, word) && !has_only_stop_words)
            continue;
        score_word(sections, count, word);
        words++;
    }
    for (size_t i = 0; i < count; i++)
        sections[i].score *= weigh_query(&sections[i], query, words);
    qsort(sections, count, sizeof(*sections), compare_scores);
}

/* ---- results --------------------------------------------------------------------------------- */

static const char *end_of_excerpt(const char *text)
{
    for (size_t i = 0; i < EXCERPT_LINES && strchr(text, '\n'); i++)
        text = strchr(text, '\n') + 1;
    return text;
}

/* The excerpt is the section's beginning, unless the query appears only further down. */
static void print_excerpt(const struct section *section, const char *query)
{
    const char *begin = section->text;
    const char *match = find_definition(section, query) ?: strcasestr(begin, query);
    printf("%s (from %s)\n", section->title, section->location);
    if (match && match + 1 >= end_of_excerpt(begin) && !has_all_words(section->title, query)) {
        for (begin = match; begin > section->text && *begin != '\n';)
            begin--;
        printf("\n...");
    }
    const char *end = end_of_excerpt(begin);
    printf("%.*s%s", (int)(end - begin), begin, *end ? "...\n" : "");
}

bool manual_search(const char *query)
{
    size_t count = 0, filled = 0;
    for (struct section section = {0}; next_section(&section);)
        count++;
    struct section *sections = memory_allocate_zeroed(count + 1, sizeof(*sections));
    for (struct section section = {0}; next_section(&section);)
        if (*section.text)
            sections[filled++] = section;
    rank(sections, filled, query);
    bool is_found = sections[0].score > 0;
    if (is_found) {
        print_excerpt(&sections[0], query);
        printf("\nThese commands print the best matches in full:\n");
    }
    for (size_t i = 0; i <= OTHER_RESULTS && sections[i].score > 0; i++)
        printf("  sever help %s\n", sections[i].location);
    free(sections);
    return is_found;
}

const char *manual_nearest(const char *query)
{
    const char *nearest = NULL;
    for (struct section section = {0}; next_section(&section);) {
        const char *anchor = strchr(section.location, '#') + 1;
        nearest = reader_nearest(query, (const char *[]){nearest ?: anchor, anchor}, 2);
    }
    return nearest;
}
