/* A clock page, and the environment of a program under the clock library. */
#ifndef SEVER_TESTS_INTEGRATION_SEVERD_CLOCK_FIXTURE_H
#define SEVER_TESTS_INTEGRATION_SEVERD_CLOCK_FIXTURE_H

#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proxy/clock/clock_control.h"
#include "tests/lib/child.h"

#define SECOND INT64_C(1000000000)
#define HOUR (3600 * SECOND)

struct fixture {
    char directory[64];
    char path[96];
    char library[1024], preload[1100], page_setting[128];
    const char *environment[4];
    struct clock_page_file *page;
};

extern char self_path[1024]; /* this program's path, set by find_self */

bool find_self(void);
int set_up(void **state);
int tear_down(void **state);
void set_clock(struct clock_page_file *file, int64_t offset_ns, int64_t drift_ppb, int64_t now_ns);
void require(int code, const char *program, const char *package);
int64_t to_number(const char *text);
int64_t read_ns(clockid_t clock);

#endif
