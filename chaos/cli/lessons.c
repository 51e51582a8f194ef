/* Follow these steps to add a lesson.
 *
 * A lesson is one file, `chaos/lessons/NUMBER-NAME.yaml`, which both `sever lesson` and the
 * simulator page read. The three-digit number sets the order, and the name consists of lowercase
 * letters. `040-half.yaml` is a good one to copy.
 *
 * 1. Put the experiment in `examples/`. `sever lesson` prints its opening comment, which needs a
 *    title, a scenario, and a paragraph that begins with "The lesson". That paragraph appears only
 *    after the run.
 * 2. Write the lesson with the keys below. It needs a `terminal` section, a `browser` section, or
 *    both.
 * 3. Run `make check ONLY='cli/test_lessons test_links test_scene'`. A malformed lesson fails with
 *    its place and the reason.
 *
 * - `experiment`: The experiment's path below `examples/`.
 * - `arguments` (optional): Up to 8 words that are appended to every node's command.
 * - `terminal`: `summary`, `question`, `answer`: The line in the list of lessons, and the texts
 *   before and after the run.
 * - `terminal`: `verdict`: The expected verdict, `pass` or `fail`.
 * - `terminal`: `files` (optional): Up to 5 other files below `examples/` that the experiment
 *   needs. Those that begin with `#!` are made executable.
 * - `browser`: `title`, `scenario`, `question`, `choices`: The texts before the run.
 * - `browser`: `outcome`: How the run selects the correct choice. `first-expectation` has two
 *   choices: it holds, or it fails. `side-that-serves`, `side-that-exits` and `store-that-passes`
 *   have four: both, the larger side or first store, the other one, and neither.
 * - `browser`: `reasons`: A map from a choice to the explanation that is shown if it turns out to
 *   be correct.
 * - `browser`: `seed`, `seconds`, `workload` (optional): Overrides for the experiment. Without
 *   `workload`, each server gets one slow client.
 * - `browser`: `beside` (optional): A second experiment that runs beside the first. */
#include "chaos/cli/lessons.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

const unsigned char lesson_archive[] = {
#embed "lessons.archive" suffix(, 0)
};

static const struct key {
    const char *section, *name;
    enum document_kind kind;
    bool required;
} keys[] = {
    {"", "experiment", DOCUMENT_SCALAR, true},       {"", "arguments", DOCUMENT_LIST, false},
    {"", "terminal", DOCUMENT_MAP, false},           {"", "browser", DOCUMENT_MAP, false},
    {"terminal", "summary", DOCUMENT_SCALAR, true},  {"terminal", "files", DOCUMENT_LIST, false},
    {"terminal", "question", DOCUMENT_SCALAR, true}, {"terminal", "verdict", DOCUMENT_SCALAR, true},
    {"terminal", "answer", DOCUMENT_SCALAR, true},   {"browser", "title", DOCUMENT_SCALAR, true},
    {"browser", "beside", DOCUMENT_SCALAR, false},   {"browser", "seed", DOCUMENT_SCALAR, false},
    {"browser", "seconds", DOCUMENT_SCALAR, false},  {"browser", "workload", DOCUMENT_MAP, false},
    {"browser", "scenario", DOCUMENT_SCALAR, true},  {"browser", "question", DOCUMENT_SCALAR, true},
    {"browser", "outcome", DOCUMENT_SCALAR, true},   {"browser", "choices", DOCUMENT_LIST, true},
    {"browser", "reasons", DOCUMENT_MAP, true},      {0}};

struct reader {
    const char *archive, *path;
    struct error *error;
};

[[nodiscard]]
static int refuse(const struct reader *reader, const struct document_node *node, const char *word,
                  const char *problem)
{
    char place[ERROR_PLACE_MAX];
    snprintf(place, sizeof(place), "%s:%u:%u", reader->path, node ? node->line : 1,
             node ? node->column : 1);
    return error_set_at(reader->error, -EINVAL, place, "'%s' %s", word, problem);
}

static bool has_kind(const struct document_node *value, enum document_kind kind)
{
    for (size_t i = 0; value->kind == DOCUMENT_LIST && i < value->count; i++)
        if (value->items[i]->kind != DOCUMENT_SCALAR)
            return false;
    return value->kind == kind && !value->empty;
}

[[nodiscard]]
static int check_keys(const struct reader *reader, const struct document_node *map,
                      const char *section)
{
    static const char *const wanted[] = {"must be text", "must be a list of texts",
                                         "must be a map"};
    for (size_t i = 0; map && map->kind == DOCUMENT_MAP && i < map->count; i += 2) {
        const struct key *key = keys;
        const char *name = map->items[i]->text;
        while (key->name && (strcmp(key->section, section) != 0 || strcmp(key->name, name) != 0))
            key++;
        if (!key->name || !has_kind(map->items[i + 1], key->kind))
            return refuse(reader, map->items[i], name,
                          key->name ? wanted[key->kind] : "is not a known key");
    }
    for (const struct key *key = keys; key->name; key++)
        if (key->required && strcmp(key->section, section) == 0 &&
            !(map && document_get(map, key->name)))
            return refuse(reader, map, key->name, "is missing");
    return 0;
}

static const char *skip(const char *text)
{
    return text + strlen(text) + 1;
}

[[nodiscard]]
static int read_file(const struct reader *reader, const struct document_node *name,
                     struct init_file *file)
{
    for (const char *path = reader->archive; *path; path = skip(skip(path))) {
        if (strncmp(path, "examples/", 9) == 0 && strcmp(path + 9, name->text) == 0) {
            *file = (struct init_file){strrchr(path, '/') + 1, skip(path),
                                       strncmp(skip(path), "#!", 2) == 0};
            return 0;
        }
    }
    return refuse(reader, name, name->text, "is not a file in examples/");
}

[[nodiscard]]
static int read_terminal(const struct reader *reader, const struct document_node *terminal,
                         struct lesson *lesson)
{
    int code = check_keys(reader, terminal, "terminal");
    if (code)
        return code;
    const struct document_node *files = document_get(terminal, "files"),
                               *verdict = document_get(terminal, "verdict");
    lesson->summary = document_get(terminal, "summary")->text;
    lesson->question = document_get(terminal, "question")->text;
    lesson->answer = document_get(terminal, "answer")->text;
    lesson->outcome = strcmp(verdict->text, "pass") == 0 ? VERDICT_PASS : VERDICT_FAIL;
    if (lesson->outcome == VERDICT_FAIL && strcmp(verdict->text, "fail") != 0)
        return refuse(reader, verdict, "verdict", "must be pass or fail");
    if (files && files->count >= INIT_FILES_MAX)
        return refuse(reader, files, "files", "can have at most 5 entries");
    for (size_t i = 0; code == 0 && files && i < files->count; i++)
        code = read_file(reader, files->items[i], &lesson->files[i + 1]);
    return code;
}

[[nodiscard]]
static int read_lesson(const struct reader *reader, struct lesson *lesson)
{
    const char *text = skip(reader->path);
    int code = document_parse(text, strlen(text), reader->path, &lesson->document, reader->error);
    const struct document_node *root = lesson->document.root;
    if (code || (code = check_keys(reader, root, "")) ||
        (code = read_file(reader, document_get(root, "experiment"), &lesson->files[0])))
        return code;
    snprintf(lesson->file_name, sizeof(lesson->file_name), "%s.yaml", lesson->name);
    lesson->example_name = lesson->files[0].name;
    lesson->files[0].name = lesson->file_name;
    const struct document_node *arguments = document_get(root, "arguments");
    if (arguments && arguments->count > LESSON_ARGUMENTS_MAX)
        return refuse(reader, arguments, "arguments", "can have at most 8 entries");
    for (size_t i = 0; arguments && i < arguments->count; i++)
        lesson->arguments[i] = arguments->items[i]->text;
    const struct document_node *terminal = document_get(root, "terminal"),
                               *browser = document_get(root, "browser");
    if (!terminal && !browser)
        return refuse(reader, root, "terminal", "or 'browser' is required");
    code = browser ? check_keys(reader, browser, "browser") : 0;
    return code || !terminal ? code : read_terminal(reader, terminal, lesson);
}

int lessons_read(const char *archive, struct lesson_list *list, struct error *error)
{
    int code = 0;
    list->count = 0;
    for (const char *path = archive; code == 0 && *path; path = skip(skip(path))) {
        if (strncmp(path, "examples/", 9) == 0)
            continue;
        if (list->count == LESSONS_MAX)
            return error_set_at(error, -EINVAL, path, "there can be at most %d lessons",
                                LESSONS_MAX);
        struct lesson *lesson = memset(&list->items[list->count], 0, sizeof(*lesson));
        int end = 0;
        if (sscanf(path, "chaos/lessons/%*[0-9]-%31[a-z].yaml%n", lesson->name, &end) != 1 ||
            path[end] || strcmp(lesson->name, "all") == 0 || lessons_find(list, lesson->name))
            return error_set_at(error, -EINVAL, path,
                                "name the file NUMBER-NAME.yaml, with an unused name of up to 31 "
                                "lowercase letters");
        code = read_lesson(&(struct reader){archive, path, error}, lesson);
        if (lesson->summary)
            list->count++;
        else
            document_free(&lesson->document);
    }
    return code;
}

void lessons_free(struct lesson_list *list)
{
    while (list->count)
        document_free(&list->items[--list->count].document);
}

const struct lesson *lessons_find(const struct lesson_list *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i].name, name) == 0)
            return &list->items[i];
    return NULL;
}
