/* Implements the files of a store on the model. A file is known by its inode number. */
#include "chaos/sim/disk.h"

#include <errno.h>
#include <stdlib.h>

static struct disk *model_of(const struct store_files *files)
{
    return ((struct sim_disk *)files->context)->model;
}

static bool is_off(const struct store_files *files)
{
    return ((struct sim_disk *)files->context)->power == SIM_POWER_OFF;
}

[[nodiscard]]
static int open_file(const struct store_files *files, const char *name, bool create)
{
    struct disk *model = model_of(files);
    struct disk_file *file = disk_lookup(model->root, name);
    int code = is_off(files) ? -EIO : file || create ? 0 : -ENOENT;
    if (code == 0 && !file)
        code = disk_make(model, model->root, name, DISK_REGULAR, &file);
    if (code)
        return code;
    if (create)
        disk_resize(model, file, 0);
    file->holds++;
    return (int)file->number;
}

static void close_file(const struct store_files *files, int file)
{
    if (file != files->directory)
        disk_release(model_of(files), model_of(files)->files[file], 1);
}

static int map_file(const struct store_files *files, int file, uint8_t **bytes, size_t *size)
{
    struct disk *model = model_of(files);
    *size = (size_t)model->files[file]->size;
    *bytes = *size ? memory_allocate(*size) : NULL;
    disk_read(model, model->files[file], *bytes, *size, 0); /* Memory has no read errors. */
    return 0;
}

static void unmap_file(uint8_t *bytes, size_t size)
{
    (void)size;
    free(bytes);
}

[[nodiscard]]
static int read_file(const struct store_files *files, int file, void *bytes, size_t length,
                     size_t offset)
{
    struct disk *model = model_of(files);
    int64_t got = disk_read(model, model->files[file], bytes, length, offset);
    return got == (int64_t)length ? 0 : -EIO;
}

[[nodiscard]]
static int write_file(const struct store_files *files, int file, const void *bytes, size_t length,
                      size_t offset)
{
    struct disk *model = model_of(files);
    return is_off(files) ? -EIO : disk_write(model, model->files[file], bytes, length, offset);
}

[[nodiscard]]
static int truncate_file(const struct store_files *files, int file, size_t size)
{
    if (is_off(files))
        return -EIO;
    disk_resize(model_of(files), model_of(files)->files[file], size);
    return 0;
}

[[nodiscard]]
static int sync_file(const struct store_files *files, int file, bool data_only)
{
    struct sim_disk *disk = files->context;
    (void)data_only;
    bool is_spared = disk->power == SIM_POWER_FAILING && disk->spared_syncs > 0;
    disk->spared_syncs -= is_spared;
    if (disk->power == SIM_POWER_ON || is_spared)
        return disk_sync(disk->model, disk->model->files[file]);
    disk->power = SIM_POWER_OFF;
    return -EIO;
}

[[nodiscard]]
static int rename_file(const struct store_files *files, const char *from, const char *to)
{
    struct disk *model = model_of(files);
    return is_off(files) ? -EIO : disk_rename(model, model->root, from, model->root, to, false);
}

[[nodiscard]]
static int remove_file(const struct store_files *files, const char *name)
{
    return is_off(files) ? -EIO : disk_unlink(model_of(files), model_of(files)->root, name);
}

struct store_files sim_disk_files(struct sim_disk *disk, uint32_t salt)
{
    static const struct store_file_operations operations = {
        open_file,     close_file, map_file,    unmap_file,  read_file, write_file,
        truncate_file, sync_file,  rename_file, remove_file, NULL};
    return (struct store_files){&operations, disk, "data", (int)disk->model->root->number, salt};
}
