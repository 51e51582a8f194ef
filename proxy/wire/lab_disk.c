#include "proxy/wire/lab_disk.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

/* A node may run as another user, so the kernel admits all users and checks the files' modes. */
int lab_disk_mount(int device, const char *directory)
{
    char options[128];
    snprintf(options, sizeof(options),
             "fd=%d,rootmode=40000,user_id=%u,group_id=%u,allow_other,default_permissions", device,
             geteuid(), getegid());
    return mount("sever", directory, "fuse", MS_NOSUID | MS_NODEV | MS_NOATIME, options) ? -errno
                                                                                         : 0;
}
