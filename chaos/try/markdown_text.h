/* Puts untrusted text into GitHub's Markdown, so that the rendered page shows it unchanged. */
#ifndef SEVER_CHAOS_TRY_MARKDOWN_TEXT_H
#define SEVER_CHAOS_TRY_MARKDOWN_TEXT_H

#include "proxy/base/text.h"

/* Appends one line for a paragraph, a heading, an item of a list or a cell of a table. */
void markdown_text_append(struct text *out, const char *text);
/* Appends a code block, which keeps spaces and line breaks. It must follow an empty line. */
void markdown_text_append_block(struct text *out, const char *text);

#endif
