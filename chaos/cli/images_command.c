/* `sever images` lists or clears the cache of container images. */
#include "chaos/cli/commands.h"
#include "chaos/image/cache.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/json_text.h"

struct images_arguments {
    bool clear, json;
};

static const struct option_row rows[] = {
    {"--clear", NULL, "delete all cached images", option_read_flag,
     OPTION_FIELD(struct images_arguments, clear)},
    {"--json", NULL, "print the result as one JSON object and nothing else", option_read_flag,
     OPTION_FIELD(struct images_arguments, json)},
    {0}};

static const struct command_line line = {
    .usage = "usage: sever images [OPTION]...\n\n"
             "Lists the container images that Sever has unpacked for its nodes. They are kept\n"
             "in $SEVER_IMAGE_CACHE, or else in ~/.cache/sever/images.\n",
    .example = "sever images --json",
    .options = {rows},
    .notes = "exit status: 0 success, 2 error\n",
};

static void print_list(const json_t *images)
{
    size_t count = json_array_size(images);
    for (size_t i = 0; i < count; i++) {
        const json_t *image = json_array_get(images, i);
        terminal_print_line(stdout, "%.19s %8.1f MB  %s", json_text_at(image, "digest"),
                            json_number_value(json_object_get(image, "bytes")) / 1e6,
                            json_text_at(image, "name"));
    }
    terminal_print_line(stdout, "%zu image%s in %s", count, count == 1 ? "" : "s",
                        image_cache_directory());
}

int cli_images(int argc, char **argv)
{
    struct images_arguments arguments = {0};
    struct option_words words;
    struct error error = {0};
    int code = command_parse(&line, argc, argv, &arguments, &words, &error);
    if (code != 0)
        return command_stop(&line, code, &error);
    code = image_cache_open(&error);
    if (code == 0 && arguments.clear)
        code = image_cache_clear(&error);
    if (code < 0) {
        terminal_print_error(&error);
        return VERDICT_CANNOT_RUN;
    }
    json_t *result = json_pack("{s:o?, s:o}", "directory", json_string(image_cache_directory()),
                               "images", image_cache_list());
    if (arguments.json) {
        json_dumpf(result, stdout, JSON_ENSURE_ASCII);
        putchar('\n');
    } else {
        print_list(json_object_get(result, "images"));
    }
    json_decref(result);
    return (int)terminal_end_output(VERDICT_PASS);
}
