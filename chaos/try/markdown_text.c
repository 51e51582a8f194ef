/* A backslash cannot prevent every link. GitHub keeps the backslashes inside a URL, and it looks
 * for e-mail addresses, mentions, references and emoji after it has removed them. A word that may
 * be one of these therefore becomes a code span. */
#include "chaos/try/markdown_text.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/plain.h"

/* A backtick would end a code span, and a bar would end a cell even inside one. */
#define WORD_ENDS " `|"

static bool may_become_link(const char *word)
{
    return strpbrk(word, "@#") || strstr(word, "://") || strcasestr(word, "www.") ||
           strchr(word, ':') != strrchr(word, ':');
}

static void append_escaped(struct text *out, const char *text, size_t length)
{
    for (size_t i = 0; i < length; i++)
        text_append(out, "%s%c", strchr("\\`*_[]<>|&~$", text[i]) ? "\\" : "", text[i]);
}

/* Escapes what would begin a list or a rule, and returns the length that it has used. */
static size_t append_marker(struct text *out, const char *line)
{
    size_t digits = strspn(line, "0123456789");
    bool is_numbered = digits && line[digits] && strchr(".)", line[digits]);
    bool is_marker = is_numbered ? strchr(" ", line[digits + 1]) != NULL
                                 : *line && strchr(" ", line[strspn(line, "+-")]);
    if (!is_marker)
        return 0;
    text_append(out, "%.*s\\%c", (int)digits, line, line[digits]);
    return digits + 1;
}

void markdown_text_append(struct text *out, const char *text)
{
    char *plain = plain_copy(text + strspn(text, " "), PLAIN_LINE);
    for (const char *at = plain + append_marker(out, plain); *at;) {
        size_t length = strcspn(at, WORD_ENDS) ?: 1;
        char *word = memory_must(strndup(at, length));
        if (may_become_link(word))
            text_append(out, "`%s`", word);
        else
            append_escaped(out, word, length);
        free(word);
        at += length;
    }
    free(plain);
}

void markdown_text_append_block(struct text *out, const char *text)
{
    char *plain = plain_copy(text, PLAIN_LINES);
    for (char *rest = plain; rest && *rest;)
        text_append(out, "    %s\n", strsep(&rest, "\n"));
    free(plain);
}
