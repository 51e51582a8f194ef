/* Theory of operation
 *
 * This is a recursive-descent scanner for the grammar of POSIX.1-2017, Shell Command Language. It
 * builds no tree and rejects nothing, because the shell will report syntax errors itself. It
 * records the stages of pipelines, and the context at the end of the text. The innermost function
 * is the first to reach the end, so the first call of reach_end decides that context. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/shell.h"
#include "proxy/base/array.h"

#define WORD_ENDS " \t\n;&|()<>"

enum { DEPTH_MAX = 100, DOCUMENTS_MAX = 16 };

struct word {
    struct text text; /* without its quotes */
    bool script;      /* another shell executes it */
};

struct document { /* a here-document whose body starts on the next line */
    char *delimiter;
    bool literal, strips_tabs, script;
};

struct scanner {
    const char *text, *at;
    struct shell_syntax *syntax;
    struct document documents[DOCUMENTS_MAX];
    size_t document_count;
    unsigned depth;
    bool backquoted, ended;
};

static void scan_list(struct scanner *self, const char *closer);
static void scan_text(struct scanner *self, struct word *word, const char *ends,
                      enum shell_quoting quoting);

static void reach_end(struct scanner *self, enum shell_quoting quoting, const struct word *word)
{
    if (self->ended)
        return;
    self->ended = true;
    self->syntax->quoting = quoting;
    self->syntax->backquoted = self->backquoted;
    self->syntax->nested = word && word->script ? memory_copy_text(text_get(&word->text)) : NULL;
}

static bool take(struct scanner *self, const char *token)
{
    bool found = strncmp(self->at, token, strlen(token)) == 0;
    self->at += found ? strlen(token) : 0;
    return found;
}

static void expect(struct scanner *self, const char *token)
{
    self->syntax->malformed |= !take(self, token);
}

static bool is_at_keyword(const struct scanner *self, const char *keyword)
{
    size_t length = strlen(keyword);
    return strncmp(self->at, keyword, length) == 0 && strchr(WORD_ENDS "`", self->at[length]);
}

static bool take_keyword(struct scanner *self, const char *keyword)
{
    return is_at_keyword(self, keyword) && take(self, keyword);
}

/* The end of the text counts as one of `ends`, and so does a closing backquote. */
static bool is_at(const struct scanner *self, const char *ends)
{
    return strchr(ends, *self->at) || (self->backquoted && *self->at == '`');
}

/* Enters a nested construct. The rest of a text that is nested too deeply is skipped. */
static void descend(struct scanner *self)
{
    if (++self->depth < DEPTH_MAX)
        return;
    self->syntax->malformed = true;
    self->at += strlen(self->at);
}

/* ---- words ----------------------------------------------------------------------------------- */

static void take_literally(struct scanner *self, struct word *word, const char *ends,
                           enum shell_quoting quoting)
{
    size_t length = strcspn(self->at, ends);
    text_append_bytes(&word->text, self->at, length);
    self->at += length;
    if (!*self->at)
        reach_end(self, quoting, word);
}

static void scan_escape(struct scanner *self, struct word *word, enum shell_quoting quoting)
{
    const char *special = quoting == SHELL_DOUBLE_QUOTES ? "$`\\\"" : "$`\\";
    if (!*self->at)
        self->syntax->escaped = true;
    else if (take(self, "\n"))
        return;
    else if (quoting == SHELL_UNQUOTED || strchr(special, *self->at))
        text_append_bytes(&word->text, self->at++, 1);
    else
        text_append(&word->text, "\\");
}

/* Starts after "((". */
static void scan_arithmetic(struct scanner *self)
{
    struct word ignored = {0};
    for (size_t open = 2; open > 0 && *self->at;) {
        scan_text(self, &ignored, "()", SHELL_HERE_DOCUMENT);
        if (*self->at)
            open = *self->at++ == '(' ? open + 1 : open - 1;
    }
    text_free(&ignored.text);
}

/* Returns false if no expansion starts here. */
static bool scan_expansion(struct scanner *self, struct word *word, enum shell_quoting quoting)
{
    if (take(self, "$((")) {
        scan_arithmetic(self);
    } else if (take(self, "$(")) {
        scan_list(self, ")");
    } else if (take(self, "`")) {
        self->backquoted = true;
        scan_list(self, "`");
        self->backquoted = false;
    } else if (take(self, "${")) {
        struct word ignored = {0};
        scan_text(self, &ignored, "}", quoting);
        expect(self, "}");
        text_free(&ignored.text);
    } else {
        return false;
    }
    text_append(&word->text, "x"); /* stands for whatever it expands to */
    return true;
}

static void scan_text(struct scanner *self, struct word *word, const char *ends,
                      enum shell_quoting quoting)
{
    descend(self);
    while (!is_at(self, ends)) {
        if (take(self, "\\")) {
            scan_escape(self, word, quoting);
        } else if (quoting == SHELL_UNQUOTED && take(self, "'")) {
            take_literally(self, word, "'", SHELL_SINGLE_QUOTES);
            expect(self, "'");
        } else if (quoting != SHELL_HERE_DOCUMENT && take(self, "\"")) {
            scan_text(self, word, "\"", SHELL_DOUBLE_QUOTES);
            expect(self, "\"");
        } else if (!scan_expansion(self, word, quoting)) {
            text_append_bytes(&word->text, self->at++, 1);
        }
    }
    if (!*self->at)
        reach_end(self, quoting, word);
    self->depth--;
}

static void skip_text(struct scanner *self, const char *ends)
{
    struct word ignored = {0};
    scan_text(self, &ignored, ends, SHELL_UNQUOTED);
    text_free(&ignored.text);
}

/* ---- between words --------------------------------------------------------------------------- */

static void scan_document(struct scanner *self, const struct document *document)
{
    struct word body = {.script = document->script};
    size_t length = strlen(document->delimiter);
    do {
        self->at += document->strips_tabs ? strspn(self->at, "\t") : 0;
        if (strcspn(self->at, "\n") == length && take(self, document->delimiter)) {
            take(self, "\n");
            break;
        }
        if (document->literal)
            take_literally(self, &body, "\n", SHELL_LITERAL_DOCUMENT);
        else
            scan_text(self, &body, "\n", SHELL_HERE_DOCUMENT);
        text_append(&body.text, "\n");
    } while (take(self, "\n"));
    text_free(&body.text);
}

/* Skips blanks and a comment, up to the end of the line. */
static void skip_blanks(struct scanner *self)
{
    while (take(self, " ") || take(self, "\t") || take(self, "\\\n"))
        continue;
    if (*self->at != '#')
        return;
    self->at += strcspn(self->at, self->backquoted ? "\n`" : "\n");
    if (!*self->at)
        reach_end(self, SHELL_COMMENT, NULL);
}

/* Also skips line breaks, and the here-documents that follow them. */
static void skip_lines(struct scanner *self)
{
    for (skip_blanks(self); take(self, "\n"); skip_blanks(self)) {
        struct document documents[DOCUMENTS_MAX]; /* a body can announce further ones */
        size_t count = self->document_count;
        memcpy(documents, self->documents, sizeof(documents));
        self->document_count = 0;
        for (size_t i = 0; i < count; i++) {
            scan_document(self, &documents[i]);
            free(documents[i].delimiter);
        }
    }
}

/* ---- commands -------------------------------------------------------------------------------- */

static void scan_redirection(struct scanner *self, const struct shell_command *command)
{
    bool to_shell = command->state == SHELL_OPTIONS, string = take(self, "<<<");
    bool strips_tabs = !string && take(self, "<<-");
    bool document = strips_tabs || (!string && take(self, "<<"));
    if (!string && !document)
        self->at += self->at[1] && strchr("&|>", self->at[1]) ? 2 : 1;
    skip_blanks(self);
    const char *begin = self->at;
    struct word word = {.script = string && to_shell};
    scan_text(self, &word, WORD_ENDS, SHELL_UNQUOTED);
    if (document && self->document_count == DOCUMENTS_MAX)
        self->syntax->malformed = true;
    else if (document)
        self->documents[self->document_count++] =
            (struct document){.delimiter = memory_copy_text(text_get(&word.text)),
                              .literal = begin + strcspn(begin, "'\"\\") < self->at,
                              .strips_tabs = strips_tabs,
                              .script = to_shell};
    text_free(&word.text);
}

static void scan_patterns(struct scanner *self)
{
    skip_lines(self);
    if (is_at_keyword(self, "esac"))
        return;
    skip_text(self, ")");
    expect(self, ")");
}

/* Returns false if no compound command starts here. (( )) and [[ ]] are extensions of bash, which
 * is /bin/sh on some systems. */
static bool scan_compound(struct scanner *self)
{
    if (take(self, "((")) {
        scan_arithmetic(self);
    } else if (take(self, "(")) {
        scan_list(self, ")");
    } else if (take_keyword(self, "{")) {
        scan_list(self, "}");
    } else if (take_keyword(self, "if")) {
        scan_list(self, "fi");
    } else if (take_keyword(self, "while") || take_keyword(self, "until")) {
        scan_list(self, "done");
    } else if (take_keyword(self, "for")) {
        skip_text(self, ";\n");
        scan_list(self, "done");
    } else if (take_keyword(self, "case")) {
        skip_blanks(self);
        skip_text(self, WORD_ENDS);
        skip_lines(self);
        expect(self, "in");
        scan_list(self, "esac");
    } else if (take_keyword(self, "[[")) {
        do
            skip_text(self, "]");
        while (!take(self, "]]") && take(self, "]"));
    } else {
        return false;
    }
    return true;
}

static void scan_argument(struct scanner *self, struct shell_command *command)
{
    struct word word = {.script = shell_command_expects_script(command)};
    scan_text(self, &word, WORD_ENDS, SHELL_UNQUOTED);
    shell_command_add(command, text_get(&word.text));
    text_free(&word.text);
}

/* Returns the end of the command's last token. */
static const char *scan_command(struct scanner *self)
{
    struct shell_command command = {0};
    bool compound = scan_compound(self);
    for (;;) {
        const char *end = self->at;
        skip_blanks(self);
        if (!*self->at)
            scan_argument(self, &command); /* more text would start a word here */
        if (is_at(self, "\n;&|)") ||
            (compound && !isdigit((unsigned char)*self->at) && !strchr("<>", *self->at)))
            return end;
        if (strchr("<>", *self->at)) {
            scan_redirection(self, &command);
        } else if (take(self, "(")) { /* a function definition, whose body follows */
            scan_list(self, ")");
            skip_lines(self);
            compound = scan_compound(self);
        } else {
            scan_argument(self, &command);
        }
    }
}

static void mark_handled(struct scanner *self, const char *since)
{
    for (size_t i = 0; i < self->syntax->stage_count; i++)
        self->syntax->stages[i].handled |= self->text + self->syntax->stages[i].begin >= since;
}

static void scan_pipeline(struct scanner *self)
{
    struct shell_syntax *syntax = self->syntax;
    struct shell_stage stage = {0};
    const char *begin = self->at;
    bool negated = take_keyword(self, "!");
    for (skip_blanks(self); !stage.last;) {
        stage.number++;
        stage.begin = (size_t)(self->at - self->text);
        stage.end = (size_t)(scan_command(self) - self->text);
        stage.last = strncmp(self->at, "||", 2) == 0 || !(take(self, "|&") || take(self, "|"));
        if (stage.last && stage.number == 1)
            break;
        syntax->malformed |= stage.begin == stage.end;
        ARRAY_APPEND(syntax->stages, syntax->stage_count, stage);
        stage.previous = syntax->stage_count - 1;
        if (!stage.last)
            skip_lines(self);
    }
    if (negated)
        mark_handled(self, begin);
}

/* Scans pipelines that are joined by && and ||. */
static void scan_and_or(struct scanner *self)
{
    const char *begin = self->at;
    size_t stage_count = self->syntax->stage_count;
    for (scan_pipeline(self); take(self, "&&") || take(self, "||"); scan_pipeline(self)) {
        if (self->at[-1] == '|')
            mark_handled(self, begin);
        skip_lines(self);
    }
    if (take(self, "&")) /* the script does not wait for the status of these pipelines */
        self->syntax->stage_count = stage_count;
    if (self->at == begin && *self->at) { /* a stray token */
        self->syntax->malformed = true;
        self->at++;
    }
}

/* Scans commands up to and including `closer`, which is "" for the whole script. */
static void scan_list(struct scanner *self, const char *closer)
{
    const char *condition = self->at;
    bool is_keyword = !strchr(")`", *closer), is_case = strcmp(closer, "esac") == 0, closed = false;
    descend(self);
    if (is_case)
        scan_patterns(self);
    for (skip_lines(self); *self->at; skip_lines(self)) {
        closed = is_keyword ? take_keyword(self, closer) : *closer && take(self, closer);
        if (closed)
            break;
        if (take_keyword(self, "then") || take_keyword(self, "do"))
            mark_handled(self, condition);
        else if (take_keyword(self, "elif"))
            condition = self->at;
        else if (is_case && (take(self, ";;") || take(self, ";&")))
            scan_patterns(self);
        else if (!take_keyword(self, "else") && !take(self, ";"))
            scan_and_or(self);
    }
    if (!closed)
        reach_end(self, SHELL_UNQUOTED, NULL);
    self->syntax->malformed |= *closer && !closed;
    self->depth--;
}

void shell_scan(const char *script, struct shell_syntax *syntax)
{
    struct scanner self = {.text = script, .at = script, .syntax = syntax};
    *syntax = (struct shell_syntax){0};
    scan_list(&self, "");
    for (size_t i = 0; i < self.document_count; i++)
        free(self.documents[i].delimiter);
}

void shell_syntax_free(struct shell_syntax *syntax)
{
    free(syntax->stages);
    free(syntax->nested);
}
