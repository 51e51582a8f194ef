#include "chaos/compose/secret_files.h"

#include <sys/stat.h>

#include "chaos/compose/translate/translate.h"
#include "proxy/base/json_text.h"
#include "proxy/base/text_file.h"

enum { FILE_BYTES_MAX = 1 << 20 };

void compose_read_secret_files(json_t *model)
{
    const char *name;
    json_t *secret;
    json_object_foreach(json_object_get(model, "secrets"), name, secret)
    {
        struct text path = {0}, content = {0};
        struct stat status;
        /* Compose prints each dollar sign twice. */
        for (const char *at = json_text_at(secret, "file"); *at;
             at += 1 + (at[0] == '$' && at[1] == '$'))
            text_append_bytes(&path, at, 1);
        if (stat(text_get(&path), &status) == 0 && S_ISREG(status.st_mode) &&
            text_file_read(text_get(&path), FILE_BYTES_MAX, &content, &(struct error){0}) == 0)
            json_object_set_new(secret, COMPOSE_CONTENT, json_string(text_get(&content)));
        text_free(&path);
        text_free(&content);
    }
}
