/* Writes an experiment for the surveyed cluster, and reads the files of its run. */
#include "chaos/run/story.h"
#include "chaos/try/internal.h"
#include "proxy/base/text_file.h"

int try_file_write(const struct trial *trial, struct try_file *file, int directory_fd,
                   const char *directory, struct draft_secrets *secrets, struct error *error)
{
    const struct report place = {.directory = directory, .directory_fd = directory_fd};
    struct text name = {0}, content = {0};
    text_append(&name, "%s.yaml", file->name);
    file->basis.checks = checks_of(&trial->facts);
    file->basis.claims_consensus = trial->options.claims_consensus;
    draft_append_try_file(&trial->facts, file, &content);
    saved_secrets_check(&content, true, secrets);
    int code = report_write_file(&place, text_get(&name), &content, error);
    text_free(&name);
    text_free(&content);
    text_free(&file->timeline.steps);
    return code;
}

json_t *try_read_json(const struct trial *trial, const char *directory, const char *name)
{
    struct text path = {0}, content = {0};
    text_append(&path, "%s/%s", directory, name);
    (void)text_file_read_beneath(trial->directory_fd, trial->directory, text_get(&path),
                                 REPORT_FILE_MAX, &content, &(struct error){0});
    json_t *value = json_loads(text_get(&content), JSON_ALLOW_NUL, NULL);
    text_free(&content);
    text_free(&path);
    return value;
}

void try_read_story(const struct trial *trial, const char *directory, struct try_row *row)
{
    json_auto_t *object = try_read_json(trial, directory, STORY_FILE);
    story_record_free(&row->story);
    row->story = story_record_decode(object);
}
