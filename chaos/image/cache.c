#include "chaos/image/cache.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/image/owners.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/siphash.h"
#include "proxy/base/subordinate.h"

#define DIGEST_PREFIX "sha256:"
enum { DIGEST_DIGITS = 64, KEY_DIGITS = 32 };

static const char *const sections[] = {"names", "owned", IMAGE_CACHE_UNPACKED, "partial", NULL};
static char cache_directory[512];
static int cache_fd = -1;

struct image_path image_path_join(const char *directory, const char *name)
{
    struct image_path path;
    int length = snprintf(path.text, sizeof(path.text), "%s/%s", directory, name);
    assert(length < (int)sizeof(path.text));
    return path;
}

static bool is_hexadecimal(const char *text, size_t digits)
{
    return strspn(text, "0123456789abcdef") == digits && !text[digits];
}

bool image_is_digest(const char *text)
{
    return strncmp(text, DIGEST_PREFIX, strlen(DIGEST_PREFIX)) == 0 &&
           is_hexadecimal(text + strlen(DIGEST_PREFIX), DIGEST_DIGITS);
}

/* Under sudo, the variables can name another user's directories. */
static bool is_own(const char *path, bool may_be_missing)
{
    struct stat status;
    return path && path[0] == '/' &&
           (stat(path, &status) == 0 ? status.st_uid == geteuid() : may_be_missing);
}

static void choose_directory(struct text *path)
{
    const char *chosen = getenv("SEVER_IMAGE_CACHE"), *caches = getenv("XDG_CACHE_HOME");
    const char *home = getenv("HOME");
    if (chosen && *chosen)
        text_append(path, "%s", chosen);
    else if (is_own(caches, true))
        text_append(path, "%s/sever/images", caches);
    else if (is_own(home, false))
        text_append(path, "%s/.cache/sever/images", home);
    else
        text_append(path, "/var/tmp/sever-images-%u", geteuid());
}

static void create_parents(char *path)
{
    for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        mkdir(path, 0700);
    }
}

/* The sections are private, because images have set-user-ID and world-writable files. */
[[nodiscard]]
static int prepare(int fd, const char *path, struct error *error)
{
    if (!path || strlen(path) >= sizeof(cache_directory) || strpbrk(path, ":,\\"))
        return error_set(error, -EINVAL,
                         "its path is too long, or has a colon, comma or backslash");
    if (!safe_path_is_stable(path))
        return error_set(error, -EPERM, "another user can replace a directory above it");
    for (const char *const *name = sections + 1; *name; name++) /* We create the first one first. */
        if (faccessat(fd, *name, F_OK, 0) == 0 && faccessat(fd, *sections, F_OK, 0) < 0)
            return error_set(error, -EEXIST, "it already has '%s', which is not Sever's", *name);
    for (const char *const *name = sections; *name; name++)
        if ((mkdirat(fd, *name, 0700) < 0 && errno != EEXIST) || fchmodat(fd, *name, 0700, 0) < 0)
            return error_set(error, -errno, "%s", strerror(errno));
    if (flock(fd, LOCK_SH) < 0)
        return error_set(error, -errno, "%s", strerror(errno));
    image_cache_attach(path);
    return 0;
}

int image_cache_open(struct error *error)
{
    struct text path = {0};
    struct error cause = {0};
    bool made = false;
    if (cache_directory[0])
        return 0;
    choose_directory(&path);
    create_parents(path.data);
    cache_fd = safe_path_make_directory(text_get(&path), &made, &cause);
    char *real = realpath(text_get(&path), NULL);
    int code = cache_fd < 0 ? cache_fd : prepare(cache_fd, real, &cause);
    if (code < 0) {
        kernel_close(&cache_fd);
        error_set(error, code,
                  "cannot cache images in %s (%s); set SEVER_IMAGE_CACHE to another directory",
                  text_get(&path), cause.message);
    }
    free(real);
    text_free(&path);
    return code;
}

void image_cache_attach(const char *directory)
{
    snprintf(cache_directory, sizeof(cache_directory), "%s", directory);
}

bool image_cache_is_writable(void)
{
    return cache_fd >= 0;
}

const char *image_cache_directory(void)
{
    return cache_directory;
}

static struct image_path locate(const char *section, const char *name)
{
    assert(cache_directory[0]);
    return image_path_join(image_path_join(cache_directory, section).text, name);
}

struct image_path image_cache_unpacked(const char *digest)
{
    assert(image_is_digest(digest));
    return locate(IMAGE_CACHE_UNPACKED, digest + strlen(DIGEST_PREFIX));
}

struct image_path image_cache_keyed(const char *section, const char *key)
{
    char name[KEY_DIGITS + 1];
    snprintf(name, sizeof(name), "%016" PRIx64 "%016" PRIx64,
             siphash((struct siphash_key){0, 0}, key, strlen(key)),
             siphash((struct siphash_key){0, 1}, key, strlen(key)));
    return locate(section, name);
}

struct image_path image_cache_temporary(void)
{
    static unsigned count;
    char key[64];
    snprintf(key, sizeof(key), "%d %u %" PRId64, (int)getpid(), count++, wall_now_ns());
    return image_cache_keyed("partial", key);
}

[[nodiscard]]
static int empty_directory(const char *path)
{
    int fd = open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    image_owners_reclaim(fd);
    int code = file_tree_empty(fd, "");
    close(fd);
    return code;
}

[[nodiscard]]
static int fail_to_write(struct error *error)
{
    return error_set(error, -errno, "cannot write to the image cache %s: %s", cache_directory,
                     strerror(errno));
}

[[nodiscard]]
static int lock_entry(int fd, struct image_progress *progress, struct error *error)
{
    int code = 0;
    while (code == 0 && flock(fd, LOCK_EX | (progress ? LOCK_NB : 0)) < 0)
        code = progress && errno == EWOULDBLOCK
                   ? image_progress_wait(progress, "waiting for another job", -1, -1, error)
                   : fail_to_write(error);
    return code;
}

int image_cache_make(const char *entry, image_cache_fill_fn *fill, void *context,
                     struct image_progress *progress, struct error *error)
{
    if (access(entry, F_OK) == 0)
        return 0;
    struct image_path partial = image_cache_keyed("partial", entry + strlen(cache_directory));
    mkdir(partial.text, 0700);
    int fd = open(partial.text, O_RDONLY | O_CLOEXEC);
    int code = fd < 0 ? fail_to_write(error) : lock_entry(fd, progress, error);
    if (code == 0 && access(entry, F_OK) < 0) {
        /* The name is unique, because the tool of a killed job may still be writing. */
        struct image_path work = image_path_join(partial.text, "XXXXXX");
        (void)empty_directory(partial.text);
        code = mkdtemp(work.text) ? fill(context, work.text, error) : fail_to_write(error);
        if (code == 0 &&
            (syncfs(fd) < 0 || rename(image_path_join(work.text, "entry").text, entry) < 0))
            code = fail_to_write(error);
        (void)empty_directory(partial.text);
    }
    kernel_close(&fd);
    return code;
}

/* The link is replaced atomically. A job that loses a race leaves that to the winner. */
void image_cache_remember(const char *name, const char *digest)
{
    struct text key = {0};
    text_append(&key, "%s %s", name, digest);
    struct image_path temporary = image_cache_keyed("names", text_get(&key));
    if (symlink(digest, temporary.text) == 0 || errno == EEXIST)
        rename(temporary.text, image_cache_keyed("names", name).text);
    text_free(&key);
}

bool image_cache_recall(const char *name, char digest[IMAGE_DIGEST_BYTES])
{
    memset(digest, 0, IMAGE_DIGEST_BYTES);
    return readlink(image_cache_keyed("names", name).text, digest, IMAGE_DIGEST_BYTES - 1) > 0 &&
           image_is_digest(digest) && access(image_cache_unpacked(digest).text, F_OK) == 0;
}

static int is_entry(const struct dirent *entry)
{
    return is_hexadecimal(entry->d_name, DIGEST_DIGITS) ||
           is_hexadecimal(entry->d_name, KEY_DIGITS);
}

json_t *image_cache_list(void)
{
    struct dirent **entries = NULL;
    json_t *list = json_array();
    int count = scandir(locate(IMAGE_CACHE_UNPACKED, "").text, &entries, is_entry, alphasort);
    for (int i = 0; i < count; i++) {
        struct image_path entry = locate(IMAGE_CACHE_UNPACKED, entries[i]->d_name);
        json_t *image = json_load_file(image_path_join(entry.text, "image.json").text, 0, NULL);
        json_array_append_new(list, image);
        free(entries[i]);
    }
    free(entries);
    return list;
}

[[nodiscard]]
static int remove_entry(const char *path)
{
    return empty_directory(path) ?: rmdir(path) < 0 ? -errno : 0;
}

/* Each entry is first moved away, so that an interruption cannot leave half an image in use. */
int image_cache_clear(struct error *error)
{
    if (flock(cache_fd, LOCK_EX | LOCK_NB) < 0)
        return error_set(error, -EBUSY,
                         "another sever is using the images in %s; try again when it has ended",
                         cache_directory);
    if (geteuid() != 0 && subordinate_has_ranges())
        (void)subordinate_enter_namespace();
    struct image_path trash = image_cache_keyed("partial", "trash");
    int code = access(trash.text, F_OK) == 0 ? remove_entry(trash.text) : 0;
    for (const char *const *section = sections; *section; section++) {
        struct dirent **entries = NULL;
        int count = scandir(locate(*section, "").text, &entries, is_entry, NULL);
        for (int i = 0; i < count; i++) {
            struct image_path path = locate(*section, entries[i]->d_name);
            if (code == 0 && unlink(path.text) < 0)
                code = rename(path.text, trash.text) < 0 ? -errno : remove_entry(trash.text);
            free(entries[i]);
        }
        free(entries);
    }
    return code < 0 ? error_set(error, code, "cannot clear %s: %s", cache_directory,
                                file_tree_describe_error(code))
                    : 0;
}
