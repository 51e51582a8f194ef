/* Writes an experiment for the surveyed cluster. */
#include "chaos/try/internal.h"

int try_file_write(const struct trial *trial, struct try_file *file, int directory_fd,
                   const char *directory, struct draft_secrets *secrets, struct error *error)
{
    const struct report place = {.directory = directory, .directory_fd = directory_fd};
    struct text name = {0}, content = {0};
    text_append(&name, "%s.yaml", file->name);
    file->basis.checks_writes = plan_checks_writes(trial);
    file->basis.claims_consensus = trial->options.claims_consensus;
    draft_append_try_file(&trial->facts, file, &content);
    if (secrets)
        saved_secrets_check(&content, true, secrets);
    int code = report_write_file(&place, text_get(&name), &content, error);
    text_free(&name);
    text_free(&content);
    text_free(&file->timeline.steps);
    return code;
}
