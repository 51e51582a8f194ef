/* Fits sentences into a terminal. A pipe or a file gets each of them on one line. */
#ifndef SEVER_CTL_LIB_SCREEN_H
#define SEVER_CTL_LIB_SCREEN_H

#include "proxy/base/text.h"

/* Returns the number of columns, or 0 if the descriptor is not a terminal of a usable width. */
size_t screen_width(int fd);
/* Wraps the text's unfinished last line, and ends it. The continuation lines are indented. A width
 * of 0 means that there is no limit. */
void screen_end_line(struct text *text, size_t indent, size_t width);

#endif
