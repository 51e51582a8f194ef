#include "chaos/process/postgres_path.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/process/process.h"
#include "proxy/base/text.h"

static void put_first_in_path(const char *program)
{
    const char *others = getenv("PATH");
    struct text path = {0};
    text_append(&path, "%.*s:%s", (int)(strrchr(program, '/') - program), program,
                others && *others ? others : "/usr/bin:/bin");
    setenv("PATH", text_get(&path), 1);
    text_free(&path);
}

/* PATH may have links to only a few of the programs. The others are next to the link's target. */
static void follow_link(const char *program)
{
    char *target = realpath(program, NULL);
    if (target && strcmp(target, program) != 0 && strcmp(strrchr(target, '/'), "/postgres") == 0)
        put_first_in_path(target);
    free(target);
}

void postgres_path_add(const char *prefix)
{
    char *visible = process_find_program("postgres", NULL);
    if (visible) {
        follow_link(visible);
        free(visible);
        return;
    }
    struct text pattern = {0};
    glob_t servers = {0};
    text_append(&pattern, "%s/{lib/postgresql/*,pgsql-*}/bin/postgres", prefix);
    if (glob(text_get(&pattern), GLOB_BRACE, NULL, &servers) == 0) {
        const char *newest = servers.gl_pathv[0];
        for (size_t i = 1; i < servers.gl_pathc; i++)
            if (strverscmp(servers.gl_pathv[i], newest) > 0)
                newest = servers.gl_pathv[i];
        put_first_in_path(newest);
    }
    globfree(&servers);
    text_free(&pattern);
}
