/* Writes clock pages. This is severd's side of clock_page.h. */
#ifndef SEVER_CLOCK_CONTROL_H
#define SEVER_CLOCK_CONTROL_H

#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/clock/clock_page.h"

struct clock_page_file;

/* Creates the file `name` beneath `directory` (as for openat) with CLOCK_PAGE_SIZE bytes, mode 0644
 * and true time. A page that an earlier severd of this user left is reused, so that its readers are
 * shifted again. Anything else at that path gives -EEXIST. Returns 0, or -errno with the name in
 * *error. The caller ends the page with clock_page_destroy. */
[[nodiscard]]
int clock_page_create(int directory, const char *name, struct clock_page_file **file,
                      struct error *error);

/* Activates a rule like clock_shift_set, and readers see it at their next clock read. A truncated
 * file is restored. now_ns is CLOCK_REALTIME. Only one caller may use a page at a time. */
void clock_page_set(struct clock_page_file *file, const struct clock_rule *rule, int64_t now_ns);

/* Returns the page's readers to true time, and removes the file `name` beneath `directory`. If
 * `name` is NULL the file stays, and the next clock_page_create reuses it. `file` may be NULL. */
void clock_page_destroy(struct clock_page_file *file, int directory, const char *name);

/* Sets one copy of a page's values, which no reader may be directed to. */
void clock_page_fill_copy(struct clock_page_copy *copy, const struct clock_shift *shift);

#endif
