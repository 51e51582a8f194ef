#include "tests/lib/disk_mount.h"

bool disk_mount_prepare(void)
{
    int device = open("/dev/fuse", O_RDWR);
    return device >= 0 && !close(device) && !unshare(CLONE_NEWNS) &&
           !mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
}

bool disk_mount_start(struct disk_mount *disk, const char *program, const char *names,
                      const char *memory)
{
    int device = open("/dev/fuse", O_RDWR | O_CLOEXEC), pair[2];
    char options[128];
    snprintf(options, sizeof(options),
             "fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other,default_permissions", device);
    mkdir("host", 0755);
    mkdir("disk", 0755);
    if (mount("sever", "disk", "fuse", MS_NOSUID | MS_NODEV, options) ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
        return false;
    *disk = (struct disk_mount){fork(), pair[0]};
    if (!disk->server) {
        if (dup2(device, 0) == 0 && dup2(pair[1], 1) == 1 && !chdir("host"))
            execl(program, program, names, memory, (char *)NULL);
        _exit(127);
    }
    close(device);
    close(pair[1]);
    struct disk_response ready;
    return recv(disk->control, &ready, sizeof(ready), 0) == sizeof(ready);
}

int disk_mount_stop(struct disk_mount *disk)
{
    int status = -1;
    close(disk->control);
    waitpid(disk->server, &status, 0);
    umount2("disk", MNT_DETACH);
    disk->server = 0;
    return status;
}
