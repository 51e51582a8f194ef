#include "tests/integration/severd/clock_fixture.h"

char self_path[1024];

bool find_self(void)
{
    return readlink("/proc/self/exe", self_path, sizeof(self_path) - 1) > 0;
}

int set_up(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));
    *state = fixture;
    /* This program is BUILD/tests/integration/severd/test_clock... */
    snprintf(fixture->library, sizeof(fixture->library), "%.*s/../../../lib/libsever-clock.so",
             (int)(strrchr(self_path, '/') - self_path), self_path);
    char *library = realpath(fixture->library, NULL);
    if (!library) {
        print_error("%s is missing: run make\n", fixture->library);
        return -1;
    }
    snprintf(fixture->preload, sizeof(fixture->preload), "LD_PRELOAD=%s", library);
    free(library);
    snprintf(fixture->directory, sizeof(fixture->directory), "/tmp/sever-clock-XXXXXX");
    if (!mkdtemp(fixture->directory))
        return -1;
    snprintf(fixture->path, sizeof(fixture->path), "%s/n1.clock", fixture->directory);
    snprintf(fixture->page_setting, sizeof(fixture->page_setting), "%s=%s", CLOCK_PAGE_ENVIRONMENT,
             fixture->path);
    fixture->environment[0] = fixture->preload;
    fixture->environment[1] = fixture->page_setting;
    fixture->environment[2] = CLOCK_DEBUG_ENVIRONMENT "=1";
    struct error error;
    return clock_page_create(AT_FDCWD, fixture->path, &fixture->page, &error);
}

int tear_down(void **state)
{
    struct fixture *fixture = *state;
    clock_page_destroy(fixture->page, AT_FDCWD, fixture->path);
    int result = rmdir(fixture->directory);
    free(fixture);
    return result;
}

void set_clock(struct clock_page_file *file, int64_t offset_ns, int64_t drift_ppb, int64_t now_ns)
{
    clock_page_set(file, &(struct clock_rule){.offset_ns = offset_ns, .drift_ppb = drift_ppb},
                   now_ns);
}

void require(int code, const char *program, const char *package)
{
    if (code == CHILD_NOT_FOUND)
        fail_msg("%s is missing: apt-get install %s", program, package);
}

int64_t to_number(const char *text)
{
    char *end;
    errno = 0;
    int64_t value = strtoll(text, &end, 10);
    if (errno || end == text)
        fail_msg("'%s' is no number", text);
    return value;
}

int64_t read_ns(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec * SECOND + now.tv_nsec;
}
