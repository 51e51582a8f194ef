#include "chaos/experiment/bootstrap.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/document.h"
#include "chaos/experiment/placeholders.h"

#define KEY "bootstrap_options"
#define SEPARATORS " \t\n;&|)\"'"

char **bootstrap_list_options(const struct system_file *own)
{
    struct document document = {0};
    char **options = NULL;
    for (size_t i = 0; system_catalog_at(i); i++) {
        if (!strstr(system_catalog_at(i)->text, KEY)) /* Parsing all files would delay a restart. */
            continue;
        const struct document_node *list =
            document_get(system_file_open(system_catalog_at(i), &document), KEY);
        for (size_t k = 0; list && k < list->count; k++)
            placeholders_add_word(&options, memory_copy_text(list->items[k]->text));
    }
    for (char **option = own->bootstrap_options; option && *option; option++)
        placeholders_add_word(&options, memory_copy_text(*option));
    document_free(&document);
    return options;
}

/* Returns the length of the option and of its value, or 0. Servers take '_' for '-'. */
static size_t measure_option(const char *text, const char *option)
{
    size_t length = 0;
    for (; option[length]; length++)
        if (text[length] != option[length] && !(text[length] == '_' && option[length] == '-'))
            return 0;
    return strchr(SEPARATORS "=", text[length]) ? strcspn(text, SEPARATORS) : 0;
}

static void remove_option(char *argument, const char *option)
{
    for (char *at = argument; *at;) {
        size_t length = measure_option(at, option);
        memmove(at, at + length, strlen(at + length) + 1);
        at += strcspn(at, " \t\n");
        at += *at != '\0';
    }
}

char **bootstrap_omit(char *const *arguments, char *const *options)
{
    char **kept = NULL;
    bool differs = false;
    for (; options && arguments && *arguments; arguments++) {
        char *argument = memory_copy_text(*arguments);
        for (char *const *option = options; *option; option++)
            remove_option(argument, *option);
        differs |= strcmp(argument, *arguments) != 0;
        if (*argument || !**arguments)
            placeholders_add_word(&kept, argument);
        else
            free(argument);
    }
    if (differs)
        return kept;
    placeholders_free_words(kept);
    return NULL;
}

bool bootstrap_has_option(char *const *arguments, const char *option)
{
    bool found = false;
    for (; !found && arguments && *arguments; arguments++) {
        char *argument = memory_copy_text(*arguments);
        remove_option(argument, option);
        found = strcmp(argument, *arguments) != 0;
        free(argument);
    }
    return found;
}
