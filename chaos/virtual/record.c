#include "chaos/virtual/record.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/virtual/layout.h"
#include "proxy/base/date.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/plain.h"
#include "proxy/base/siphash.h"

#define KEY "key"
#define PRIVATE "~"
enum { BLOCK_BYTES = 65536, NAMES_SHOWN = 8 };

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static const char *last_component(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

/* ---- hashes ---------------------------------------------------------------------------------- */

/* Nothing is created in another user's home, which HOME may name after sudo. */
static int open_key_file(void)
{
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    struct text path = {0};
    struct stat owner;
    if (state && state[0] == '/')
        text_append(&path, "%s/sever/record-key", state);
    else if (home && stat(home, &owner) == 0 && owner.st_uid == geteuid())
        text_append(&path, "%s/.local/state/sever/record-key", home);
    else
        return -1;
    for (char *slash = path.data; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        mkdir(path.data, 0700);
    }
    int fd = open(path.data, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd >= 0 && (fstat(fd, &owner) < 0 || owner.st_uid != geteuid() || owner.st_mode & 077))
        kernel_close(&fd);
    text_free(&path);
    return fd;
}

/* If the key cannot be stored, it lasts only as long as this process. */
static struct siphash_key load_key(json_t *record)
{
    static struct siphash_key fresh;
    if (!fresh.low && getentropy(&fresh, sizeof(fresh)) < 0)
        abort();
    struct siphash_key key = fresh;
    int fd = open_key_file();
    if (fd >= 0 && flock(fd, LOCK_EX) == 0 && pread(fd, &key, sizeof(key), 0) != sizeof(key) &&
        pwrite(fd, &key, sizeof(key), 0) == sizeof(key))
        fresh.low = 0; /* The key now belongs to this file. */
    kernel_close(&fd);
    json_object_set_new(record, KEY, json_sprintf("%016" PRIx64, siphash(key, "", 1)));
    return key;
}

uint64_t record_derive_key(const char *purpose)
{
    json_t *unused = json_object();
    struct siphash_key key = load_key(unused);
    json_decref(unused);
    key.high = ~key.high; /* The result must differ from every private hash. */
    return siphash(key, purpose, strlen(purpose));
}

json_t *record_hash(const char *text)
{
    return json_sprintf("%016" PRIx64, siphash((struct siphash_key){0}, text, strlen(text)));
}

/* The name is hashed too, so that the record does not show which secrets are equal. */
void record_add_secret(json_t *record, const char *name, const char *value)
{
    if (!value)
        return;
    struct text label = {0};
    struct siphash_key key = load_key(record);
    text_append(&label, "$%s", name);
    key.low = siphash(key, label.data, label.length);
    json_object_set_new(record, label.data,
                        json_sprintf(PRIVATE "%016" PRIx64, siphash(key, value, strlen(value))));
    text_free(&label);
}

/* These are compiled programs, and the executable scripts, Java archives and files of the system's
 * packages that every user may read. */
static bool is_public(int fd, const char *path)
{
    char head[5] = "";
    struct stat file;
    if (fstat(fd, &file) < 0 || pread(fd, head, 4, 0) < 0)
        return false;
    return begins_with(head, "\177ELF") ||
           (file.st_mode & S_IROTH &&
            ((begins_with(head, "#!") && file.st_mode & S_IXOTH) ||
             strcmp(strrchr(path, '.') ?: "", ".jar") == 0 || begins_with(path, "/usr/lib/") ||
             begins_with(path, "/usr/share/")));
}

/* The hash of each block becomes a part of the key for the next one. */
static json_t *hash_file(int directory_fd, const char *name, const struct siphash_key *secret)
{
    int fd = openat(directory_fd, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    bool is_private = secret && !is_public(fd, name);
    struct siphash_key key = is_private ? *secret : (struct siphash_key){0};
    char *block = memory_allocate(BLOCK_BYTES);
    ssize_t length;
    while ((length = read(fd, block, BLOCK_BYTES)) > 0)
        key.low = siphash(key, block, (size_t)length);
    free(block);
    close(fd);
    if (length < 0)
        return NULL;
    return json_sprintf("%s%016" PRIx64, is_private ? PRIVATE : "", siphash(key, "", 0));
}

json_t *record_hash_file(int directory_fd, const char *name)
{
    return hash_file(directory_fd, name, NULL);
}

/* ---- the inputs of a guest ------------------------------------------------------------------- */

/* Virtual machines give many processors the same name, so the numbers are included. */
static json_t *describe_cpu(void)
{
    static const char *const fields[][2] = {
        {"\nmodel name\t: ", ""}, {"\ncpu family\t: ", ", family "}, {"\nmodel\t\t: ", ", model "}};
    char info[1024];
    struct text model = {0};
    kernel_file_read("/proc/cpuinfo", info, sizeof(info));
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        const char *at = strstr(info, fields[i][0]);
        at = at ? at + strlen(fields[i][0]) : "unknown";
        text_append(&model, "%s%.*s", fields[i][1], (int)strcspn(at, "\n"), at);
    }
    json_t *value = json_string(text_get(&model));
    text_free(&model);
    return value;
}

/* The name does not depend on where the project and Sever are. */
static char *name_file(const json_t *record, const struct guest_view *view, const char *path)
{
    static const char *const own[] = {GUEST_OWN_FILES};
    const char *last = last_component(path);
    for (size_t i = 0; i < GUEST_OWN_COUNT; i++)
        if (strcmp(last, last_component(own[i])) == 0 && !json_object_get(record, last))
            return memory_copy_text(last);
    const char *bundled = strstr(path, "/lib/sever/" GUEST_BUNDLED "/");
    if (bundled)
        return plain_copy(bundled + 1, PLAIN_LINE);
    char *inside = view_to_guest(view, path);
    char *relative = view_to_host(
        &(struct guest_view){.project = ".", .work = "$PWD", .out = "", .experiment = ""}, inside);
    char *name = plain_copy(relative, PLAIN_LINE);
    free(inside);
    free(relative);
    return name;
}

void record_add_guest(json_t *record, const struct guest_setup *setup,
                      const struct guest_outcome *outcome)
{
    char *kernel = guest_find_kernel(NULL);
    json_object_set_new(record, "kernel", kernel ? record_hash_file(AT_FDCWD, kernel) : NULL);
    struct text date = {0};
    date_format((int64_t)setup->date_s, &date);
    json_object_set_new(record, "date", json_string(text_get(&date)));
    text_free(&date);
    json_object_set_new(record, "cpu", describe_cpu());
    json_object_set_new(record, "rdrand",
                        json_string(outcome->hides_rdrand ? "hidden" : "visible"));
    struct siphash_key key = load_key(record);
    for (size_t i = 0; i < setup->variable_count; i++)
        record_add_secret(record, setup->variables[i], getenv(setup->variables[i]));
    for (size_t i = 0; i < outcome->file_count; i++) {
        char *name = name_file(record, &setup->view, outcome->files[i]);
        json_object_set_new(record, name, hash_file(AT_FDCWD, outcome->files[i], &key));
        free(name);
    }
    free(kernel);
}

/* ---- comparing ------------------------------------------------------------------------------- */

/* Finds the file of the same name that only the first run has read, as after a change of PATH. */
static const char *find_replaced(json_t *before, const json_t *after, const char *name)
{
    const char *other;
    const json_t *value;
    json_object_foreach(before, other, value)
    {
        if (!json_object_get(after, other) && !strcmp(last_component(name), last_component(other)))
            return other;
    }
    return NULL;
}

static void append_names(const char *label, const json_t *names, struct text *out)
{
    size_t count = json_array_size(names);
    for (size_t i = 0; i < count && i < NAMES_SHOWN; i++)
        text_append(out, "%s%s", i ? ", " : label, json_text(json_array_get(names, i)));
    if (count > NAMES_SHOWN)
        text_append(out, " and %zu more", count - NAMES_SHOWN);
}

/* A file that only one run has read may be a consequence of the difference, and not its cause. */
json_t *record_compare(json_t *before, json_t *after, struct text *out)
{
    json_t *changed = json_array(), *unmatched = json_array(), *unknown = json_array(), *value;
    bool has_key = json_equal(json_object_get(before, KEY), json_object_get(after, KEY));
    const char *name;
    json_object_foreach(after, name, value)
    {
        const json_t *old = json_object_get(before, name);
        if (json_equal(old, value) || !strcmp(name, KEY) || !strcmp(name, RECORD_HISTORY))
            continue;
        int private = begins_with(json_text(old), PRIVATE) + begins_with(json_text(value), PRIVATE);
        json_t *list = private == 0 || (private == 2 && has_key) ? changed : unknown;
        if (!old)
            list = find_replaced(before, after, name) ? changed : unmatched;
        json_array_append_new(list, json_string(name));
    }
    json_object_foreach(before, name, value)
    {
        if (!json_object_get(after, name))
            json_array_append_new(unmatched, json_string(name));
    }
    append_names("these inputs changed: ", changed, out);
    if (!json_array_size(changed))
        text_append(out, "no input is known to have changed");
    append_names("; only one of the runs used: ", unmatched, out);
    append_names("; the private hashes of these can't be compared: ", unknown, out);
    json_decref(unmatched);
    json_decref(unknown);
    return changed;
}
