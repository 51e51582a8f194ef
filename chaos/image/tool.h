/* Runs the programs that fetch, build and flatten images. They get our environment, so the user's
 * logins and mirrors apply. They do not run under a reaper (chaos/process/process.h), because
 * Podman leaves a process that the user's other containers share. */
#ifndef SEVER_CHAOS_IMAGE_TOOL_H
#define SEVER_CHAOS_IMAGE_TOOL_H

#include <jansson.h>
#include <stdbool.h>

#include "chaos/image/progress.h"
#include "proxy/base/text.h"

#define IMAGE_WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

struct image_tool {
    const char *activity; /* a phrase for the progress line, such as "pulling" */
    const char *const *words;
    const char *directory; /* the working directory, or NULL for ours */
    /* At most one of these receives standard output. The caller frees the text or the JSON. */
    struct text *output;
    json_t **json;
    const char *output_path;
    /* These variables are set to 1, unless the user has set them. Each may be NULL. */
    const char *enables[2];
    bool is_quick; /* The program counts as hung after half a minute. */
    /* After a failure, its messages go to standard error, and are not quoted in the error. */
    bool may_print_secrets;
};

bool image_tool_is_installed(const char *name);
/* Returns 0, -ECHILD if the program has reported a failure, or another -errno. */
[[nodiscard]]
int image_tool_run(struct image_progress *progress, struct image_tool tool, struct error *error);

#endif
