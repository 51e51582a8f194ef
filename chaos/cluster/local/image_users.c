/* Looks up users and groups in the image's own files, by Docker's rules. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/local/image_internal.h"
#include "proxy/base/json_text.h"

enum { ENTRY_BYTES = 16384 };

static FILE *open_table(const struct node_image *image, const char *path)
{
    int fd = image_mounts_open_inside(image->image.root, path, O_RDONLY | O_NONBLOCK);
    return fd < 0 ? NULL : memory_must(fdopen(fd, "r"));
}

static bool parse_id(const char *text, id_t *id)
{
    char *end;
    unsigned long number = strtoul(text, &end, 10);
    *id = (id_t)number;
    return text[0] && !*end && number <= INT32_MAX;
}

static void add_group(struct lab_image *process, gid_t group)
{
    for (size_t i = 0; i < process->group_count; i++)
        if (process->groups[i] == group)
            return;
    if (process->group_count < LAB_IMAGE_GROUPS_MAX)
        process->groups[process->group_count++] = group;
}

/* Adds the groups that have this name or this member, and returns whether there was one. */
static bool add_listed_groups(struct node_image *image, const char *name, const char *member)
{
    char buffer[ENTRY_BYTES];
    struct group entry, *next;
    bool found = false;
    FILE *file = open_table(image, "/etc/group");
    while (file && fgetgrent_r(file, &entry, buffer, sizeof(buffer), &next) == 0) {
        bool matches = name && strcmp(entry.gr_name, name) == 0;
        for (char **listed = entry.gr_mem; member && *listed; listed++)
            matches |= strcmp(*listed, member) == 0;
        if (matches)
            add_group(&image->process, entry.gr_gid);
        found |= matches;
    }
    if (file)
        fclose(file);
    return found;
}

[[nodiscard]]
static int resolve_group(struct node_image *image, const char *name, struct error *error)
{
    id_t id;
    if (parse_id(name, &id))
        add_group(&image->process, id);
    else if (!add_listed_groups(image, name, NULL))
        return error_set(error, -ENOENT, "the image's /etc/group has no group %s", name);
    return 0;
}

/* A number need not be listed. It then has group 0, and / as its home. */
[[nodiscard]]
static int resolve_user(struct node_image *image, const char *name, struct text *home,
                        struct error *error)
{
    char buffer[ENTRY_BYTES];
    struct passwd entry, *next;
    id_t id;
    bool is_number = parse_id(name, &id), found = false;
    FILE *file = open_table(image, "/etc/passwd");
    while (file && !found && fgetpwent_r(file, &entry, buffer, sizeof(buffer), &next) == 0)
        found = is_number ? entry.pw_uid == id : strcmp(entry.pw_name, name) == 0;
    if (file)
        fclose(file);
    if (!found && !is_number)
        return error_set(error, -ENOENT, "the image's /etc/passwd has no user %s", name);
    image->process.user = found ? entry.pw_uid : id;
    text_append(home, "%s", found ? entry.pw_dir : "/");
    if (image->process.group_count)
        return 0;
    add_group(&image->process, found ? entry.pw_gid : 0);
    if (found)
        add_listed_groups(image, NULL, entry.pw_name);
    return 0;
}

int image_users_resolve(struct node_image *image, struct text *home, struct error *error)
{
    char *user = memory_copy_text(image->wanted->user ?: json_text_at(image->image.config, "User"));
    char *group = strchrnul(user, ':');
    if (*group)
        *group++ = '\0';
    int code = *group ? resolve_group(image, group, error) : 0;
    if (code == 0)
        code = resolve_user(image, *user ? user : "0", home, error);
    for (size_t i = 0; code == 0 && i < image->wanted->groups.count; i++)
        code = resolve_group(image, image->wanted->groups.items[i], error);
    free(user);
    return code;
}
