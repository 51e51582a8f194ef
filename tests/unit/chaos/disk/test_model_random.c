/* Compares the disk model with a reference that keeps two complete copies of every file. */
#include "tests/lib/seeds.h"

#include <errno.h>
#include <string.h>

#include "chaos/disk/model.h"

enum { STEPS = 200, NAMES = 3, PAGES = 3, SIZE = PAGES * DISK_PAGE };

struct copy {
    char bytes[SIZE]; /* They are zero from `size` on. */
    size_t size;
    struct file *children[NAMES];
};

static struct file {
    size_t resized_size;
    bool directory, resized, dirty[PAGES];
    size_t shortest; /* This is its least size since the last write-back. */
    struct copy now, durable;
} files[STEPS + 1];

static const char *const names[NAMES] = {"a", "b", "c"};
static size_t file_count;
static struct disk *disk;
static struct random_stream stream;

/* One name, in the reference and in the model. */
struct place {
    struct file *parent, **slot;
    struct disk_file *directory, *file;
    const char *name;
};

static size_t draw(size_t bound)
{
    return random_below(random_next(&stream), bound);
}

static struct place draw_place(void)
{
    struct place place = {.parent = files, .directory = disk->root};
    for (;;) {
        size_t index = draw(NAMES);
        place.slot = &place.parent->now.children[index];
        place.name = names[index];
        place.file = disk_lookup(place.directory, place.name);
        if (!*place.slot || !(*place.slot)->directory || !draw(4))
            return place;
        place.parent = *place.slot;
        place.directory = place.file;
    }
}

static bool contains(const struct file *tree, const struct file *file)
{
    for (size_t i = 0; tree && i < NAMES; i++)
        if (contains(tree->now.children[i], file))
            return true;
    return tree == file;
}

static bool is_empty(const struct file *file)
{
    return !file->now.children[0] && !file->now.children[1] && !file->now.children[2];
}

static void write_back(struct file *file)
{
    memset(file->durable.bytes + file->shortest, 0, SIZE - file->shortest);
    for (size_t i = 0; i < PAGES; i++)
        if (file->dirty[i])
            memcpy(file->durable.bytes + i * DISK_PAGE, file->now.bytes + i * DISK_PAGE, DISK_PAGE);
    memset(file->dirty, 0, sizeof(file->dirty));
    file->shortest = file->durable.size = file->now.size;
    file->resized_size = 0;
}

static void commit_size(struct file *file)
{
    memset(file->durable.bytes + file->shortest, 0, SIZE - file->shortest);
    if (file->resized_size > file->shortest)
        file->shortest = file->resized_size;
    file->durable.size = file->shortest;
}

/* The unsynced writes of a file without a name are gone, even if the name comes back. */
static void write_all_back(bool evict)
{
    for (struct file *file = files; file < files + file_count; file++) {
        if (!contains(files, file))
            continue;
        write_back(file);
        if (evict)
            memcpy(file->now.bytes, file->durable.bytes, SIZE);
    }
}

static void sync_file(struct file *only, struct disk_file *modelled)
{
    assert_int_equal(disk_sync(disk, modelled), 0);
    if (only)
        write_back(only);
    else
        write_all_back(false);
    for (struct file *file = files; file < files + file_count; file++) {
        if (!only || file == only || !disk->options.strict_names)
            memcpy(file->durable.children, file->now.children, sizeof(file->now.children));
        if (file->resized && !disk->options.strict_names)
            commit_size(file);
        file->resized = false;
    }
}

static void inject(enum disk_fault_kind kind)
{
    struct disk_effect effect;
    assert_int_equal(disk_inject(disk, &(struct disk_fault){.kind = kind}, &effect), 0);
}

static void power_off(void)
{
    inject(DISK_POWER_OFF);
    for (struct file *file = files; file < files + file_count; file++) {
        file->now = file->durable;
        file->resized = false;
        file->shortest = file->now.size;
        memset(file->dirty, 0, sizeof(file->dirty));
    }
}

static void write_randomly(struct file *file, struct disk_file *modelled)
{
    size_t offset = draw(SIZE), room = SIZE - offset;
    if (disk->options.memory_bytes < DISK_MEMORY_DEFAULT) /* The bound applies after each page. */
        room = DISK_PAGE - offset % DISK_PAGE;
    size_t length = 1 + draw(room);
    uint64_t written_back = disk->counters.written_back_bytes;
    for (size_t i = offset, first = draw(256); i < offset + length; i++) {
        file->now.bytes[i] = (char)(first + i / 7);
        file->dirty[i / DISK_PAGE] = true;
    }
    if (offset + length > file->now.size)
        file->now.size = offset + length;
    assert_int_equal(disk_write(disk, modelled, file->now.bytes + offset, length, offset), 0);
    assert_compare(disk->cached_bytes, <=, disk->options.memory_bytes);
    if (disk->counters.written_back_bytes != written_back)
        write_all_back(true);
}

static void change_contents(struct file *file, struct disk_file *modelled)
{
    size_t choice = draw(10);
    if (choice < 7) {
        write_randomly(file, modelled);
    } else if (choice < 9) {
        size_t size = draw(2) ? draw(SIZE) : draw(PAGES) * DISK_PAGE;
        disk_resize(disk, modelled, size);
        file->resized_size = size != file->now.size ? size : file->resized_size;
        file->resized |= size != file->now.size;
        memset(file->now.bytes + size, 0, SIZE - size);
        for (size_t i = 0; i < PAGES; i++)
            file->dirty[i] &= i * DISK_PAGE < size;
        file->now.size = size;
        file->shortest = size < file->shortest ? size : file->shortest;
    } else {
        inject(DISK_FSYNC_ERROR);
        assert_int_equal(disk_sync(disk, modelled), -EIO);
        inject(DISK_HEALTHY);
        memset(file->dirty, 0, sizeof(file->dirty));
    }
}

static void move(struct place from, struct place to, bool exchange)
{
    struct file *file = *from.slot, *other = *to.slot;
    bool moves_directory = file->directory || (other && other->directory);
    /* The kernel refuses cycles. test_model.c covers a directory that is durable in two places. */
    if (contains(file, to.parent) || (exchange && (!other || contains(other, from.parent))) ||
        (moves_directory && from.parent != to.parent && disk->options.strict_names))
        return;
    bool blocked = other && other != file && !exchange && !is_empty(other);
    assert_int_equal(disk_rename(disk, from.directory, from.name, to.directory, to.name, exchange),
                     blocked ? -ENOTEMPTY : 0);
    if (blocked || other == file)
        return;
    if (other && !disk->options.strict_names)
        write_back(file);
    *from.slot = exchange ? other : NULL;
    *to.slot = file;
}

static void step(void)
{
    struct place place = draw_place(), other = draw_place();
    struct file *file = *place.slot;
    size_t choice = draw(40);
    if (!file) {
        *place.slot = &files[file_count++];
        **place.slot = (struct file){.directory = !draw(3)};
        uint32_t type = (*place.slot)->directory ? DISK_DIRECTORY : DISK_REGULAR;
        assert_int_equal(disk_make(disk, place.directory, place.name, type, &place.file), 0);
    } else if (choice < 3) {
        assert_int_equal(disk_unlink(disk, place.directory, place.name),
                         is_empty(file) ? 0 : -ENOTEMPTY);
        *place.slot = is_empty(file) ? NULL : file;
    } else if (choice < 8) {
        move(place, other, !draw(3));
    } else if (choice < 10) {
        power_off();
    } else if (choice < 11) {
        sync_file(NULL, NULL);
    } else if (choice < 14) {
        sync_file(place.parent, place.directory);
    } else if (choice < 19 || file->directory) {
        sync_file(file, place.file);
    } else if (choice < 23) {
        assert_int_equal(disk_link(disk, other.directory, other.name, place.file),
                         *other.slot ? -EEXIST : 0);
        *other.slot = *other.slot ? *other.slot : file;
    } else {
        change_contents(file, place.file);
    }
}

static size_t count_links(const struct file *tree, const struct file *file)
{
    size_t count = tree == file;
    for (size_t i = 0; tree && i < NAMES; i++)
        count += count_links(tree->now.children[i], file);
    return count;
}

static void compare(const struct file *file, const struct disk_file *modelled)
{
    static char bytes[SIZE];
    assert_int_equal(!file, !modelled);
    if (!file || !modelled)
        return;
    assert_int_equal(modelled->links, count_links(files, file));
    size_t offset = draw(2) * draw(file->now.size + 1), length = file->now.size - offset;
    assert_int_equal(disk_read(disk, modelled, bytes, SIZE, offset), length);
    assert_int_equal(memcmp(bytes, file->now.bytes + offset, length), 0);
    for (size_t i = 0; i < NAMES; i++)
        compare(file->now.children[i], disk_lookup(modelled, names[i]));
}

static void run(uint64_t seed)
{
    stream = (struct random_stream){.key = seed};
    struct disk_options options = {draw(2), draw(3) ? DISK_MEMORY_DEFAULT : SIZE, false};
    disk = disk_create(&options, NULL);
    files[0] = (struct file){.directory = true};
    file_count = 1;
    for (int i = 0; i < STEPS; i++) {
        step();
        compare(files, disk->root);
    }
    sync_file(NULL, NULL);
    for (size_t i = 0; i < file_count; i++) /* Every file without a name has been freed. */
        assert_int_equal(disk->files[i + 1] != NULL, contains(files, &files[i]));
    disk_free(disk);
}

/* Renames never lose or duplicate a file, whichever of them survive. */
static void tear_renames(uint64_t seed)
{
    struct disk_file *made;
    stream = (struct random_stream){.key = seed};
    disk = disk_create(&(struct disk_options){true, DISK_MEMORY_DEFAULT, false}, NULL);
    enum { FILES = 4, FIRST = 2 };
    for (char name[] = "0"; name[0] < '0' + FILES; name[0]++)
        (void)disk_make(disk, disk->root, name, DISK_REGULAR, &made);
    size_t synced_step = draw(60);
    for (size_t i = 0; i < 80; i++) {
        if (i == 0 || i == synced_step)
            (void)disk_sync(disk, NULL);
        struct disk_file *file = disk->files[FIRST + draw(disk->file_count - FIRST)];
        struct disk_file *to = disk->files[1 + draw(disk->file_count - 1)];
        to = to && to->links && to->mode & DISK_DIRECTORY ? to : disk->root;
        const char *name = names[draw(NAMES)];
        const struct disk_file *ancestor = to;
        while (ancestor && ancestor != file)
            ancestor = disk->files[ancestor->parent];
        if (!file || !file->links || ancestor || disk_lookup(to, name))
            continue;
        const char old_name[] = {file->name[0], '\0'};
        if (!draw(3))
            (void)disk_make(disk, to, name, DISK_DIRECTORY, &made);
        else if (file->mode & DISK_DIRECTORY && draw(2))
            (void)disk_unlink(disk, disk->files[file->parent], old_name);
        else
            (void)disk_rename(disk, disk->files[file->parent], old_name, to, name, false);
    }
    disk_inject(disk, &(struct disk_fault){DISK_POWER_OFF, .torn = true, .seed = seed},
                &(struct disk_effect){0});
    for (size_t i = FIRST; i < FIRST + FILES; i++)
        assert_int_equal(disk->files[i] ? disk->files[i]->links : 0, 1);
    disk_free(disk);
}

static void a_torn_power_loss_keeps_renames_atomic(void **state)
{
    (void)state;
    seeds_run(tear_renames);
}

static void the_model_agrees_with_the_reference(void **state)
{
    (void)state;
    seeds_run(run);
}

int main(int argc, char **argv)
{
    seeds_read(argc, argv, 300);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_model_agrees_with_the_reference, seeds_print_failure),
        cmocka_unit_test_teardown(a_torn_power_loss_keeps_renames_atomic, seeds_print_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
