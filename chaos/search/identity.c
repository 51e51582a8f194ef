#include "chaos/search/identity.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/image.h"
#include "chaos/process/process.h"
#include "chaos/run/directory.h"
#include "chaos/run/images.h"
#include "chaos/run/project.h"
#include "chaos/virtual/record.h"
#include "proxy/base/plain.h"
#include "proxy/base/text_file.h"
#include "proxy/base/version.h"

/* Consumes the value, and adds nothing if it is NULL. */
static void add(json_t *identity, const char *kind, const char *name, json_t *value)
{
    struct text phrase = {0};
    text_append(&phrase, "%s ", kind);
    plain_append(&phrase, name, strlen(name), PLAIN_LINE);
    json_object_set_new(identity, text_get(&phrase), value);
    text_free(&phrase);
}

/* Each checkout has another path, which must make no difference. The caller frees the result. */
static char *remove_checkout(const char *project, const char *text)
{
    struct text copy = {0};
    text_append(&copy, "%s", text);
    if (project[1])
        project_relocate(&copy, project, "PROJECT");
    return copy.data ?: memory_copy_text("");
}

static json_t *hash_text(const char *project, const char *text)
{
    char *portable = remove_checkout(project, text);
    json_t *hash = record_hash(portable);
    free(portable);
    return hash;
}

static bool is_code(const char *path)
{
    static const char *const suffixes[] = {".jar", ".js", ".mjs", ".py", ".rb", ".sh", ".ts"};
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++)
        if (strcmp(strrchr(path, '.') ?: "", suffixes[i]) == 0)
            return true;
    return access(path, X_OK) == 0;
}

/* Hashes the command's program, and the programs and scripts among its arguments. `directory` is
 * the experiment's, and relative paths start at `base`. */
static void add_programs(json_t *hashes, const struct experiment_words *command,
                         const char *directory, const char *base)
{
    for (size_t i = 0; i < command->count; i++) {
        if (json_object_get(hashes, command->items[i]))
            continue;
        char *name =
            step_replace_variable(command->items[i], "{" TEMPLATE_DIRECTORY "}", directory);
        struct text path = {0};
        text_append(&path, "%s/%s", name[0] == '/' ? "" : base, name);
        char *program = i == 0 && !strchr(name, '/') ? process_find_program(name, NULL) : NULL;
        if (program || is_code(text_get(&path)))
            json_object_set_new(hashes, command->items[i],
                                record_hash_file(AT_FDCWD, program ?: text_get(&path)));
        text_free(&path);
        free(program);
        free(name);
    }
}

static void add_files(json_t *hashes, const struct experiment_words *files, const char *directory)
{
    for (size_t i = 0; i < files->count; i++) {
        struct text path = {0};
        text_append(&path, "%s/%s", files->items[i][0] == '/' ? "" : directory, files->items[i]);
        if (!json_object_get(hashes, files->items[i]))
            json_object_set_new(hashes, files->items[i],
                                record_hash_file(AT_FDCWD, text_get(&path)));
        text_free(&path);
    }
}

struct builds {
    const char *directory, *base;      /* See add_programs. */
    json_t *programs, *files, *images; /* They map names to hashes. */
};

/* Each build of an image has a new digest, so such images are left out. */
static bool is_new_image(const struct builds *builds, const struct experiment_image *image)
{
    return image && !image->build.context && !json_object_get(builds->images, image->name);
}

static void collect(struct builds *builds, const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    const char *directory = builds->directory;
    for (size_t i = 0; cluster->launches && i < cluster->node_count; i++) {
        const struct experiment_launch *launch = &cluster->launches[i];
        add_files(builds->files, &launch->files, directory);
        if (!launch->image)
            add_programs(builds->programs, &launch->command, directory, builds->base);
        else if (is_new_image(builds, launch->image))
            json_object_set_new(builds->images, launch->image->name,
                                json_string(launch->image->digest));
        for (size_t k = 0; !launch->image && k < launch->also_count; k++)
            add_programs(builds->programs, &launch->also[k].command, directory, builds->base);
    }
    add_programs(builds->programs, &cluster->client.command, directory, directory);
    add_programs(builds->programs, &experiment->workload.command, directory, directory);
}

/* Later seeds may draw other programs, files and images. A seed reports it if they are missing. */
static void collect_later_seeds(struct builds *builds, const struct run_context *context)
{
    enum { SEEDS_MAX = 500 }; /* These miss one of 32 values in fewer than 1 of 100,000 searches. */
    for (uint64_t i = 1; i < SEEDS_MAX && i != context->options.search; i++) {
        struct experiment drawn;
        bool has_new_image = false;
        if (!run_context_preview(context, context->experiment.seed + i, &drawn))
            continue;
        for (size_t k = 0; drawn.cluster.launches && k < drawn.cluster.node_count; k++)
            has_new_image |= is_new_image(builds, drawn.cluster.launches[k].image);
        if (has_new_image)
            (void)run_images_fetch(&drawn, context->options.file, &(struct error){0});
        collect(builds, &drawn);
        experiment_free(&drawn);
    }
}

/* Consumes the hashes. */
static void add_all(json_t *identity, const char *project, const char *kind, json_t *hashes)
{
    const char *name;
    json_t *hash;
    json_object_foreach(hashes, name, hash)
    {
        char *portable = remove_checkout(project, name);
        add(identity, kind, portable, json_incref(hash));
        free(portable);
    }
    json_decref(hashes);
}

static json_t *hash_compose_files(const struct experiment_stack *stack, const char *directory,
                                  const char *project)
{
    json_t *hashes = json_object();
    for (size_t i = 0; i < stack->files.count; i++) {
        const char *name = stack->files.items[i];
        struct text path = {0}, text = {0};
        text_append(&path, "%s/%s", name[0] == '/' ? "" : directory, name);
        if (text_file_read(text_get(&path), EXPERIMENT_TEXT_MAX, &text, &(struct error){0}) == 0)
            json_object_set_new(hashes, name, hash_text(project, text_get(&text)));
        text_free(&path);
        text_free(&text);
    }
    return hashes;
}

/* `json` may spell a secret with escapes. */
static bool may_be_secret(const struct experiment_stack *stack, const char *key, const char *json)
{
    bool found = strcmp(key, "environment") == 0;
    for (size_t i = 0; !found && i < stack->masked.count; i++) {
        const char *secret = stack->masked.items[i];
        found = memmem(json, strlen(json), secret, strcspn(secret, "\"\\\t${}'")) != NULL;
    }
    return found;
}

/* A Compose file may include or extend others, which only its translation shows. */
static json_t *hash_services(const struct experiment_stack *stack, const char *project)
{
    json_t *hashes = json_object(), *translation = json_loads(stack->text ?: "", 0, NULL);
    json_t *nodes = json_object_get(json_object_get(translation, "cluster"), "overrides");
    json_t *keys, *value;
    const char *node, *key;
    json_object_foreach(nodes, node, keys) json_object_foreach(keys, key, value)
    {
        char *text = memory_must(json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY));
        struct text name = {0};
        text_append(&name, "%s.%s", node, key);
        if (!may_be_secret(stack, key, text))
            json_object_set_new(hashes, text_get(&name), hash_text(project, text));
        text_free(&name);
        free(text);
    }
    json_decref(translation);
    return hashes;
}

static void add_builds(json_t *identity, const struct run_context *context, const char *project)
{
    const struct experiment *experiment = &context->experiment;
    char *own = NULL;
    (void)directory_of_file(context->options.file, &own, NULL);
    const char *directory = experiment->file_directory ?: own ?: ".";
    const char *base = experiment->program_directory ?: ".";
    struct builds builds = {directory, base, json_object(), json_object(), json_object()};
    collect(&builds, experiment);
    collect_later_seeds(&builds, context);
    add_all(identity, project, "the Compose file",
            hash_compose_files(&experiment->stack, directory, project));
    add_all(identity, project, "the Compose setting", hash_services(&experiment->stack, project));
    add_all(identity, project, "the file", builds.files);
    add_all(identity, project, "the image", builds.images);
    add_all(identity, project, "the program", builds.programs);
    free(own);
}

/* The date is left out, because "today" differs between the parts. */
static void add_options(json_t *identity, const struct run_context *context, const char *project)
{
    const struct experiment *experiment = &context->experiment;
    const struct run_options *options = &context->options;
    json_t *assignments = json_object(), *variables = json_object();
    json_t *arguments = options->extra == experiment->arguments.items ? json_null() : json_array();
    for (size_t i = 0; i < experiment->assignments.count - experiment->draw_count; i++) {
        char *assignment = remove_checkout(project, experiment->assignments.items[i]);
        add(assignments, "--set", assignment, json_true());
        free(assignment);
    }
    for (size_t i = 0; i < options->virtual.variable_count; i++)
        add(variables, "--env", options->virtual.variables[i], json_true());
    for (size_t i = 0; json_is_array(arguments) && i < options->extra_count; i++)
        json_array_append_new(arguments, hash_text(project, options->extra[i]));
    json_object_update_new(
        identity, json_pack("{s:o, s:o, s:o, s:I, s:I, s:s}", "the option --set", assignments,
                            "the option --env", variables, "the arguments after --", arguments,
                            "the option --duration", (json_int_t)options->overrides.duration_ns,
                            "the option --memory", (json_int_t)options->virtual.memory_bytes,
                            "the option --network",
                            options->has_network ? experiment_network_name(options->network) : ""));
}

json_t *identity_describe(const struct run_context *context)
{
    char *project = project_find_top(&context->experiment, context->options.file);
    json_t *identity =
        json_pack("{s:s, s:o, s:i}", "the version of Sever", version_with_commit,
                  "the experiment file", hash_text(project, text_get(&context->text)),
                  "the mode (real, virtual or simulated)", (int)context->options.mode);
    add_options(identity, context, project);
    if (cluster_mode_of(context->options.mode)->runs_in_process)
        add(identity, "the program", "sever", record_hash_file(AT_FDCWD, "/proc/self/exe"));
    else
        add_builds(identity, context, project);
    free(project);
    return identity;
}

const char *identity_find_difference(const json_t *known, json_t *other)
{
    const char *phrase;
    const json_t *value;
    json_object_foreach(other, phrase, value)
    {
        if (json_object_get(known, phrase) && !json_equal(json_object_get(known, phrase), value))
            return phrase;
    }
    return NULL;
}
