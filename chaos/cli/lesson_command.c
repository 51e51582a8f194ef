/* `sever lesson` runs an example as a lesson. It prints the scenario and a question, runs the
 * experiment, and then prints the answer. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/cli/commands.h"
#include "chaos/cli/lessons.h"
#include "chaos/report/report.h"
#include "chaos/run/directory.h"
#include "chaos/search/single.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/safe_path.h"

static struct lesson_list lessons;

static void append_lessons(struct text *out)
{
    for (size_t i = 0; i < lessons.count; i++)
        text_append(out, "  %-10s %s\n", lessons.items[i].name, lessons.items[i].summary);
}

static const struct command_line command_line = {
    .usage = "usage: sever lesson [NAME | all]\n\n"
             "Runs one lesson, or all of them in order. Each takes 5 to 20 seconds.\n",
    .example = "sever lesson quorum",
    .append_list = append_lessons,
    .notes = "In a terminal, a lesson waits for your guess before it runs. It leaves its\n"
             "files in sever-results, so you can change them and run them again.\n"
             "exit status: 0 the expected result, 1 another result, 2 cannot run\n",
    .maximum = 1,
};

/* Prints text, wrapped to the width of the terminal. */
static void print_paragraph(const char *text)
{
    size_t width = terminal_width();
    while (*text) {
        const char *gap = strlen(text) > width ? memrchr(text, ' ', width) : NULL;
        size_t length = gap ? (size_t)(gap - text) : strlen(text);
        terminal_print_line(stdout, "%.*s", (int)length, text);
        text += length + (gap != NULL);
    }
}

/* A command in an example names the example's file, or the usual directory of the lesson. This
 * prints it with the place where the lesson has really put them. */
static void print_command(const struct lesson *lesson, const char *directory, const char *line,
                          size_t length)
{
    struct text out = {0}, usual = {0}, path = {0};
    char *copy = memory_must(strndup(line, length));
    text_append(&usual, "sever-results/lesson-%s/", lesson->name);
    for (char *rest = copy; rest; text_append(&out, "%s", rest ? " " : "")) {
        const char *word = strsep(&rest, " ");
        bool is_inside = strncmp(word, text_get(&usual), usual.length) == 0;
        if (!is_inside && strcmp(word, lesson->example_name) != 0) {
            text_append(&out, "%s", word);
            continue;
        }
        text_clear(&path);
        text_append(&path, "%s/%s", directory,
                    is_inside ? word + usual.length : lesson->files[0].name);
        report_append_shell_word(&out, text_get(&path));
    }
    terminal_print_line(stdout, "%s", text_get(&out));
    text_free(&out);
    text_free(&usual);
    text_free(&path);
    free(copy);
}

/* Prints the comment that begins at `at`, up to a paragraph that begins with `until` (may be
 * NULL). Indented lines are commands, and stay whole. Returns where it has stopped. */
static const char *print_comment(const struct lesson *lesson, const char *directory, const char *at,
                                 const char *until)
{
    struct text paragraph = {0};
    for (; *at == '#'; at += strcspn(at, "\n") + 1) {
        const char *line = at + 1 + (at[1] == ' ');
        int length = (int)strcspn(line, "\n");
        if (until && strncmp(line, until, strlen(until)) == 0)
            break;
        if (length > 0 && *line != ' ') {
            text_append(&paragraph, "%s%.*s", paragraph.length ? " " : "", length, line);
            continue;
        }
        print_paragraph(text_get(&paragraph));
        text_clear(&paragraph);
        print_command(lesson, directory, line, (size_t)length);
    }
    print_paragraph(text_get(&paragraph));
    text_free(&paragraph);
    return at;
}

static void ask(const struct lesson *lesson)
{
    print_paragraph(lesson->question);
    if (!isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO))
        return;
    printf("Make a guess, then press Enter. ");
    fflush(stdout);
    for (int c = getchar(); c != '\n' && c != EOF; c = getchar())
        ;
}

/* Runs the lesson's experiment, and puts the results into the subdirectory `run`. */
static enum verdict_outcome play(const struct lesson *lesson, const char *directory)
{
    struct text file = {0}, out = {0};
    text_append(&file, "%s/%s", directory, lesson->files[0].name);
    text_append(&out, "%s/run", directory);
    struct run_options options = {.file = file.data,
                                  .out = out.data,
                                  .keeps_progress = true,
                                  .extra = (char **)(uintptr_t)lesson->arguments};
    while (lesson->arguments[options.extra_count])
        options.extra_count++;
    enum verdict_outcome outcome = single_run(&options);
    text_free(&file);
    text_free(&out);
    return outcome;
}

/* A lesson's programs and templates are opened by path, so a user who could rename its directory
 * could substitute other files. Where that is possible, the lesson moves to /tmp. */
[[nodiscard]]
static int make_directory(const struct lesson *lesson, char **shown, char **absolute,
                          struct error *error)
{
    char name[NAME_MAX];
    if (safe_path_is_stable(".")) {
        snprintf(name, sizeof(name), "lesson-%s", lesson->name);
        return directory_make(NULL, name, shown, absolute, error);
    }
    if (!safe_path_is_stable("/tmp"))
        return error_set(error, -EPERM,
                         "another user could replace the lesson's files, both here and in /tmp: "
                         "run the lesson in your home directory");
    snprintf(name, sizeof(name), "/tmp/sever-lesson-%s-XXXXXX", lesson->name);
    if (!mkdtemp(name) || chmod(name, 0755) < 0) /* the nodes may run as another user */
        return error_set_at(error, -errno, name, "%s", strerror(errno));
    terminal_print_line(stderr,
                        "sever: another user could replace files in the current directory, so this "
                        "lesson uses %s",
                        name);
    return directory_make(name, NULL, shown, absolute, error);
}

[[nodiscard]]
static int write_files(const struct lesson *lesson, char **shown, struct error *error)
{
    char *absolute = NULL;
    int directory = make_directory(lesson, shown, &absolute, error);
    int code = directory < 0 ? directory : 0;
    for (size_t i = 0; code == 0 && i < INIT_FILES_MAX && lesson->files[i].name; i++)
        code = init_write_file(directory, &lesson->files[i], error);
    if (directory >= 0)
        close(directory);
    free(absolute);
    return code;
}

/* Adds the question and the answer to the run's HTML report. */
static enum verdict_outcome add_to_page(const struct lesson *lesson, const char *directory)
{
    struct text run = {0}, file = {0};
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    json_t *json = json_pack("{s:s, s:s}", "question", lesson->question, "answer", lesson->answer);
    text_append(&run, "%s/run", directory);
    text_append(&file, "%s/run/lesson.json", directory);
    if (json_dump_file(json, text_get(&file), JSON_INDENT(1)) == 0) {
        char name[] = "report", *argv[] = {name, run.data, NULL};
        printf("\nOpen this page in a browser:\n");
        outcome = (enum verdict_outcome)cli_report(2, argv);
    } else {
        terminal_print_line(stderr, "sever: cannot write %s: %s", text_get(&file), strerror(errno));
    }
    json_decref(json);
    text_free(&run);
    text_free(&file);
    return outcome;
}

/* The header from "The lesson" on gives the answer away, so it is printed after the run. */
static enum verdict_outcome teach(const struct lesson *lesson, const char *directory)
{
    const char *rest = print_comment(lesson, directory, lesson->files[0].content, "The lesson");
    ask(lesson);
    printf("\n");
    enum verdict_outcome outcome = play(lesson, directory);
    if (outcome == VERDICT_CANNOT_RUN)
        return outcome;
    printf("\n");
    if (outcome != lesson->outcome) {
        print_paragraph("The lesson expected a different verdict. See the run's report.html.");
        return VERDICT_FAIL;
    }
    print_comment(lesson, directory, rest, NULL);
    printf("\n");
    print_paragraph(lesson->question);
    print_paragraph(lesson->answer);
    return add_to_page(lesson, directory);
}

static enum verdict_outcome give(const struct lesson *lesson)
{
    struct error error = {0};
    char *directory = NULL;
    enum verdict_outcome outcome = VERDICT_CANNOT_RUN;
    if (write_files(lesson, &directory, &error) < 0)
        terminal_print_error(&error);
    else
        outcome = teach(lesson, directory);
    free(directory);
    return outcome;
}

/* Continues after a lesson that cannot run, for example because its database is missing. */
static enum verdict_outcome give_all(void)
{
    enum verdict_outcome worst = VERDICT_PASS;
    for (size_t i = 0; i < lessons.count; i++) {
        printf("%sLesson %zu of %zu: %s\n\n", i ? "\n" : "", i + 1, lessons.count,
               lessons.items[i].name);
        enum verdict_outcome outcome = give(&lessons.items[i]);
        worst = outcome > worst ? outcome : worst;
    }
    return worst;
}

static int give_named(const char *name)
{
    const struct lesson *lesson = lessons_find(&lessons, name);
    if (lesson || strcmp(name, "all") == 0)
        return (int)(lesson ? give(lesson) : give_all());
    terminal_print_line(stderr, "sever: unknown lesson '%s'; run `sever lesson` for a list", name);
    return VERDICT_CANNOT_RUN;
}

int cli_lesson(int argc, char **argv)
{
    struct option_words words;
    struct error error = {0};
    int code = lessons_read((const char *)lesson_archive, &lessons, &error);
    if (code == 0)
        code = command_parse(&command_line, argc, argv, NULL, &words, &error);
    if (code != 0 || words.operand_count == 0)
        code = command_stop(&command_line, code ? code : COMMAND_HELP, &error);
    else
        code = give_named(words.operands[0]);
    lessons_free(&lessons);
    return code;
}
