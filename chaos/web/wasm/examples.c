/* This build tool converts YAML files to one JSON object, in which examples/cap/bank.yaml
 * becomes the member "cap/bank". It leaves out examples that the simulator cannot run. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/document.h"
#include "chaos/experiment/experiment.h"
#include "chaos/sim/json.h"
#include "chaos/sim/sim.h"
#include "proxy/base/text_file.h"

/* NOLINTNEXTLINE(misc-no-recursion): no deeper than DOCUMENT_DEPTH_MAX */
static void append_value(const struct document_node *node, const char *name, struct text *out)
{
    bool map = node->kind == DOCUMENT_MAP;
    if (node->kind == DOCUMENT_SCALAR) {
        sim_json_string(out, name, node->text);
        return;
    }
    sim_json_open(out, name, map ? '{' : '[');
    for (size_t i = map; i < node->count; i += map ? 2 : 1)
        append_value(node->items[i], map ? node->items[i - 1]->text : NULL, out);
    sim_json_close(out, map ? '}' : ']');
}

[[nodiscard]]
static int append_file(const char *path, struct text *out, struct error *error)
{
    struct text content = {0}, name = {0};
    struct document document = {0};
    struct experiment experiment = {0};
    const char *slash = strchr(path, '/'), *below = slash ? slash + 1 : path;
    text_append_bytes(&name, below, strcspn(below, "."));
    int code = text_file_read(path, EXPERIMENT_TEXT_MAX, &content, error);
    if (code == 0)
        code = document_parse(text_get(&content), content.length, path, &document, error);
    bool is_example = strncmp(path, "examples/", 9) == 0;
    if (code == 0 && is_example)
        code = experiment_parse(text_get(&content), content.length, path, &experiment, error);
    if (code == 0 && document.root &&
        (!is_example || sim_check(&(struct sim_setup){.experiment = &experiment}, NULL) == 0))
        append_value(document.root, text_get(&name), out);
    experiment_free(&experiment);
    document_free(&document);
    text_free(&content);
    text_free(&name);
    return code;
}

int main(int argc, char **argv)
{
    struct text out = {0};
    struct error error = {0};
    int code = 0;
    sim_json_open(&out, NULL, '{');
    for (int i = 1; i < argc && code == 0; i++)
        code = append_file(argv[i], &out, &error);
    sim_json_close(&out, '}');
    if (code < 0)
        fprintf(stderr, "%s: %s\n", error.place, error.message);
    else
        puts(text_get(&out));
    text_free(&out);
    return code < 0 || fflush(stdout) != 0;
}
