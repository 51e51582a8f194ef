#include "chaos/experiment/curl_script.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/shell.h"

#define CURL_WORD "curl "

enum place { PLACE_QUOTED, PLACE_COMMENT, PLACE_NESTED, PLACE_TOP };

/* A nested place is unquoted, but inside a construct such as a command substitution. */
static enum place find_place(const char *script, size_t offset)
{
    struct shell_syntax syntax;
    char *before = memory_must(strndup(script, offset));
    shell_scan(before, &syntax);
    enum place place = syntax.malformed ? PLACE_NESTED : PLACE_TOP;
    if (syntax.quoting == SHELL_COMMENT)
        place = PLACE_COMMENT;
    else if (syntax.quoting != SHELL_UNQUOTED || syntax.escaped)
        place = PLACE_QUOTED;
    shell_syntax_free(&syntax);
    free(before);
    return place;
}

bool curl_script_has_curl_before(const char *script, size_t length)
{
    if (length < strlen(CURL_WORD))
        return false;
    const char *word = script + length - strlen(CURL_WORD);
    if (strncmp(word, CURL_WORD, strlen(CURL_WORD)) != 0)
        return false;
    return (word == script || strchr(" \n;|&(`/", word[-1])) &&
           find_place(script, length) >= PLACE_NESTED;
}

/* Returns whether an operator at this offset has a command on either side. */
static bool joins_commands(const char *script, size_t offset)
{
    const char *at = script + offset;
    if (!strchr(";&|\n", *at) || offset <= strspn(script, " \t\n") || !at[strspn(at, "; \t\n")])
        return false;
    bool is_redirection = *at == '&' && strchr("<>", at[-1]);
    enum place place = find_place(script, offset);
    return place == PLACE_TOP ? !is_redirection : place == PLACE_COMMENT && *at == '\n';
}

bool curl_script_is_one_curl(const char *script)
{
    bool has_curl = false;
    if (script[strspn(script, " \t\n")] == '!')
        return false;
    for (size_t i = 0; script[i]; i++) {
        if (joins_commands(script, i))
            return false;
        has_curl |= curl_script_has_curl_before(script, i) && find_place(script, i) == PLACE_TOP;
    }
    return has_curl;
}

bool curl_script_handles_status(const char *script)
{
    return strstr(script, "curl -f") || strstr(script, "--fail") || strstr(script, "http_code");
}

bool curl_script_examines_response(const char *script)
{
    const char *curl = strstr(script, CURL_WORD);
    if (!curl || strstr(curl + 1, CURL_WORD))
        return false;
    struct shell_syntax syntax;
    shell_scan(script, &syntax);
    bool examines = strstr(script, "$(" CURL_WORD) != NULL;
    for (size_t i = 0; i < syntax.stage_count; i++) {
        const struct shell_stage *stage = &syntax.stages[i];
        if (script + stage->begin <= curl && curl < script + stage->end)
            examines |= !stage->last;
    }
    shell_syntax_free(&syntax);
    return examines;
}
