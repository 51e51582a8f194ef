/* Turns the finding of a try's search into a test for any checkout of the project. Only keys that
 * do not affect the history are changed, so a run in virtual time still repeats exactly. */
#include "chaos/draft/yaml.h"
#include "chaos/experiment/document.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/try/internal.h"
#include "proxy/base/json_text.h"

/* A known failure may pass by luck. The usual 40 variations would then hold up the suite. */
enum { VARIATIONS = 3 };

/* Returns the top-level key to which a line belongs, or NULL for the opening comment. */
static const char *find_key(const struct document_node *root, unsigned line)
{
    const char *key = NULL;
    for (size_t i = 0; i < root->count && root->items[i]->line <= line; i += 2)
        key = root->items[i]->text;
    return key;
}

/* The comments are dropped too, because they describe a file in a run's directory. */
static void append_other_keys(const char *text, const struct document_node *root,
                              const json_t *replaced, struct text *out)
{
    unsigned line = 1;
    for (const char *end; (end = strchr(text, '\n')); text = end + 1, line++) {
        const char *key = find_key(root, line);
        if (key && !json_object_get(replaced, key) && *text != '#')
            text_append_bytes(out, text, (size_t)(end + 1 - text));
    }
}

/* Shrinking makes the other expectations optional, and `expected` needs their exact wording. */
static json_t *list_known(const json_t *expectations, const struct table_basis *basis)
{
    json_t *known = json_array();
    for (size_t i = 0; i < json_array_size(expectations); i++) {
        const char *text = json_text(json_array_get(expectations, i)), *plain = text;
        if (strncmp(text, OPTIONAL_PREFIX, strlen(OPTIONAL_PREFIX)) == 0)
            plain += strlen(OPTIONAL_PREFIX);
        for (enum finding_class k = 0; k < FINDING_CLASSES; k++) {
            const char *expectation = checks_find_expectation(basis->checks, k);
            if (expectation && expectations_is_known(basis, k) && strcmp(plain, expectation) == 0)
                json_array_append_new(known, json_sprintf("may fail %s", text));
        }
    }
    return known;
}

int found_append_test(const struct trial *trial, const struct table_basis *basis, struct text *out,
                      struct error *error)
{
    const struct text *source = &trial->search.experiment;
    struct document document;
    int code = document_parse(text_get(source), source->length, TRY_FOUND_FILE, &document, error);
    if (code < 0)
        return code;
    json_t *original = draft_yaml_decode(document.root);
    json_t *failure = json_object_get(original, "failure");
    json_t *replaced = json_pack("{s:O*, s:O*}", "paths", trial->facts.paths, "failure", failure);
    json_object_set_new(failure, "variations", json_integer(VARIATIONS));
    text_append(out, "# The search of sever try has found a failure with these faults.\n");
    append_other_keys(text_get(source), document.root, replaced, out);
    draft_yaml_append_entries(replaced, 0, out);
    draft_append_known_failures(list_known(json_object_get(original, "expect"), basis), out);
    json_decref(replaced);
    json_decref(original);
    document_free(&document);
    return 0;
}

int found_save(const struct trial *trial, const struct table_basis *basis,
               struct draft_secrets *secrets, struct error *error)
{
    const struct report place = {.directory = trial->options.save, .directory_fd = trial->save_fd};
    struct text content = {0};
    int code = found_append_test(trial, basis, &content, error);
    if (code == 0) {
        saved_secrets_check(&content, true, secrets);
        code = report_write_file(&place, TRY_FOUND_FILE, &content, error);
    }
    text_free(&content);
    return code;
}
