/* Finds the options that may explain why a node does not restart. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/bootstrap.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/survey/internal.h"

static size_t count_users(const struct cluster_survey *survey, char **const *arguments,
                          const char *option)
{
    size_t count = 0;
    for (size_t i = 0; i < survey->section->node_count; i++)
        count += bootstrap_has_option(arguments[i], option);
    return count;
}

/* Digits belong to a value, as in -p7001. */
static void note_own_options(struct cluster_survey *survey, char **const *arguments, size_t node)
{
    struct text list = {0};
    for (char **word = arguments[node]; word && *word; word++) {
        char name[FACT_TEXT_MAX];
        snprintf(name, sizeof(name), "%.*s", (int)strcspn(*word, "= "), *word);
        if (*name == '-' && !strpbrk(name, "0123456789") && !strstr(text_get(&list), name) &&
            count_users(survey, arguments, name) == 1)
            text_append(&list, "%s%s", list.length ? " and " : "", name);
    }
    facts_set_text(survey->facts->nodes[node].own_option, list.data);
    text_free(&list);
}

/* A bootstrap option shows its system even if the user's own commands get the requests. */
static void note_procedure(struct cluster_survey *survey, char **const *arguments)
{
    struct document document = {0};
    for (size_t i = 0; system_catalog_at(i); i++) {
        const struct document_node *system = system_file_open(system_catalog_at(i), &document);
        const struct document_node *options = document_get(system, "bootstrap_options");
        const struct document_node *procedure = document_get(system, "after_total_outage");
        for (size_t k = 0; options && procedure && k < options->count; k++)
            if (count_users(survey, arguments, options->items[k]->text))
                facts_set_text(survey->facts->after_total_outage, procedure->text);
    }
    document_free(&document);
}

void survey_note_options(struct cluster_survey *survey, char **const *arguments)
{
    size_t count = survey->section->node_count;
    for (size_t node = 0; node < count; node++)
        note_own_options(survey, arguments, node);
    if (survey->options->rehearses && count > 1)
        note_procedure(survey, arguments);
    for (size_t node = 0; node < count; node++)
        placeholders_free_words(arguments[node]);
}
