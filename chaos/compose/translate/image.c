/* Translates a service's image, and everything that is mounted into it. */
#include <string.h>

#include "chaos/compose/translate/internal.h"
#include "proxy/base/json_text.h"

static bool is_within(const char *path, const char *directory, size_t length)
{
    return strncmp(path, directory, length) == 0 && (!path[length] || path[length] == '/');
}

static json_t *make_host_path(const struct compose_input *input, const json_t *value)
{
    json_t *absolute = compose_unescape(value);
    const char *path = json_text(absolute);
    size_t common = strlen(input->directory);
    struct text relative = {0};
    if (!is_within(path, input->project, strlen(input->project)))
        return absolute;
    while (common && !is_within(path, input->directory, common)) {
        do
            common--;
        while (common && input->directory[common] != '/');
        text_append(&relative, "%s", relative.length ? "/.." : "..");
    }
    json_t *result = json_sprintf("%s%s", relative.data ?: ".", path + common);
    text_free(&relative);
    json_decref(absolute);
    return result;
}

/* The launcher refuses any socket that it finds, but the path need not exist on this machine. */
static bool reaches_into_host(const char *path)
{
    static const char *const trees[] = {"/dev", "/proc", "/sys", "/var/lib/docker"};
    for (size_t i = 0; i < sizeof(trees) / sizeof(trees[0]); i++)
        if (is_within(path, trees[i], strlen(trees[i])) && !is_within(path, "/dev/shm", 8))
            return true;
    return compose_is_among(path, "/ /run /var/run") ||
           compose_is_among(strrchr(path, '.') ?: "", ".sock .socket");
}

/* Two keys of the top-level `volumes` are one volume if they have the same name. That name usually
 * depends on the checkout's directory, so the first such key stands for it. */
static const char *identify_volume(const struct compose_input *input, const char *source)
{
    json_t *volumes = json_object_get(input->model, "volumes"), *volume;
    const json_t *name = json_object_get(json_object_get(volumes, source), "name");
    const char *key;
    json_object_foreach(volumes, key, volume)
    {
        if (json_equal(json_object_get(volume, "name"), name))
            return key;
    }
    return source;
}

/* Docker keeps a volume in memory as long as any container has mounted it. One that several nodes
 * share is therefore an ordinary volume here. */
static bool is_own_tmpfs(const struct service *service, const char *source)
{
    const json_t *volume = json_object_get(json_object_get(service->all->model, "volumes"), source);
    json_t *users = compose_find_users(service->all, "volumes", source);
    json_t *nodes = compose_name_nodes(service->name, service->keys);
    bool is_shared = json_array_size(users) > 1 || json_array_size(nodes) > 1;
    json_decref(users);
    json_decref(nodes);
    return !is_shared &&
           strcmp(json_text_at(json_object_get(volume, "driver_opts"), "type"), "tmpfs") == 0;
}

static json_t *make_volume(const struct service *service, const json_t *mount)
{
    const struct compose_input *input = service->all->input;
    const char *type = json_text_at(mount, "type"), *source = json_text_at(mount, "source");
    json_t *volume = json_object();
    compose_set(volume, "path", compose_unescape(json_object_get(mount, "target")));
    if (strcmp(type, "tmpfs") == 0 ||
        (strcmp(type, "volume") == 0 && is_own_tmpfs(service, source)))
        json_object_set_new(volume, "tmpfs", json_true());
    else if (strcmp(type, "bind") != 0)
        compose_set(volume, "name", json_string(identify_volume(input, source)));
    else if (reaches_into_host(source))
        compose_refuse(service, "volumes", "remove this mount",
                       "%s would give the service a socket or another part of the host, but a node "
                       "gets only copies of files",
                       source);
    else
        compose_set(volume, "copy", make_host_path(input, json_object_get(mount, "source")));
    if (json_is_true(json_object_get(mount, "read_only")))
        json_object_set_new(volume, "read_only", json_true());
    return volume;
}

/* `kind` is "secrets" or "configs", and a relative target starts at `directory`. */
static void add_files(const struct service *service, const char *kind, const char *directory,
                      json_t *volumes)
{
    const struct compose_input *input = service->all->input;
    const json_t *uses = json_object_get(service->keys, kind);
    for (size_t i = 0; i < json_array_size(uses); i++) {
        const json_t *use = json_array_get(uses, i);
        const char *source = json_text_at(use, "source");
        const char *target = json_string_value(json_object_get(use, "target")) ?: source;
        const json_t *file = json_object_get(json_object_get(input->model, kind), source);
        const char *variable = json_text_at(file, "environment");
        json_t *volume = json_pack("{s:s+, s:b}", "path", *target == '/' ? "" : directory, target,
                                   "read_only", 1);
        json_t *content = *variable ? compose_find_variable(input, variable)
                                    : compose_unescape(json_object_get(file, "content"));
        if (*variable && !content)
            compose_refuse(service, kind, "set it", "'%s' needs the variable %s", source, variable);
        text_append(&service->all->passed, "%s\n", json_text(content));
        if (json_object_get(file, "file"))
            compose_set(volume, "copy", make_host_path(input, json_object_get(file, "file")));
        else
            json_object_set_new(volume, "content", json_string(json_text(content)));
        json_decref(content);
        json_array_append_new(volumes, volume);
    }
}

static json_t *make_volumes(const struct service *service)
{
    json_t *volumes = json_array(), *mount;
    size_t i;
    json_array_foreach(json_object_get(service->keys, "volumes"), i, mount)
        json_array_append_new(volumes, make_volume(service, mount));
    json_array_foreach(json_object_get(service->keys, "tmpfs"), i, mount)
    {
        const char *path = json_text(mount);
        if (strchr(path, ':'))
            compose_ignore(service->all, "the options of tmpfs");
        json_array_append_new(
            volumes, json_pack("{s:s%, s:b}", "path", path, strcspn(path, ":"), "tmpfs", 1));
    }
    add_files(service, "secrets", "/run/secrets/", volumes);
    add_files(service, "configs", "/", volumes);
    return volumes;
}

static json_t *make_build(const struct service *service, const json_t *keys)
{
    json_t *build = json_object();
    compose_set(build, "context",
                make_host_path(service->all->input, json_object_get(keys, "context")));
    compose_set(build, "dockerfile", compose_unescape(json_object_get(keys, "dockerfile")));
    compose_set(build, "target", compose_unescape(json_object_get(keys, "target")));
    compose_set(build, "args",
                compose_pass_map(service->all, json_object_get(keys, "args"), false));
    return build;
}

/* A service may name the image that another one builds. */
const json_t *compose_find_build(const struct service *service)
{
    const json_t *build = json_object_get(service->keys, "build");
    const char *name;
    json_t *other;
    json_object_foreach(json_object_get(service->all->input->model, "services"), name, other)
    {
        if (!build &&
            json_equal(json_object_get(other, "image"), json_object_get(service->keys, "image")))
            build = json_object_get(other, "build");
    }
    return build;
}

static json_t *find_unset_variables(const struct service *service)
{
    json_t *names = json_array(), *value;
    const char *name;
    json_object_foreach(json_object_get(service->keys, "environment"), name, value)
    {
        if (json_is_null(value))
            json_array_append_new(names, json_string(name));
    }
    return names;
}

/* Compose omits a soft or hard value that is 0. */
static json_t *make_ulimits(const struct service *service)
{
    json_t *limits = json_object(), *limit;
    const char *name;
    json_object_foreach(json_object_get(service->keys, "ulimits"), name, limit)
    {
        json_t *copy = json_deep_copy(limit),
               *zeros = json_pack("{s:i, s:i}", "soft", 0, "hard", 0);
        json_object_update_missing_new(copy, zeros);
        json_object_set_new(limits, name, copy);
    }
    return limits;
}

json_t *compose_make_image(const struct service *service)
{
    static const char *const texts[][2] = {{"name", "image"},
                                           {"user", "user"},
                                           {"directory", "working_dir"},
                                           {"stop_signal", "stop_signal"}};
    static const char *const flags[] = {"read_only", "init", "tty", "stdin_open"};
    const json_t *keys = service->keys;
    const char *pull = json_text_at(keys, "pull_policy");
    json_t *image = json_object();
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        compose_set(image, texts[i][0], compose_unescape(json_object_get(keys, texts[i][1])));
    if (compose_is_among(pull, "always never"))
        compose_set(image, "pull", json_string(pull));
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
        if (json_is_true(json_object_get(keys, flags[i])))
            json_object_set_new(image, flags[i], json_true());
    json_object_set_new(image, "entrypoint",
                        compose_pass_command(service->all, json_object_get(keys, "entrypoint")));
    compose_set(image, "build", make_build(service, compose_find_build(service)));
    compose_set(image, "groups", json_incref(json_object_get(keys, "group_add")));
    compose_set(image, "volumes", make_volumes(service));
    compose_set(image, "ulimits", make_ulimits(service));
    compose_set(image, "unset", find_unset_variables(service));
    compose_set(image, "hosts", compose_make_hosts(service));
    return image;
}
