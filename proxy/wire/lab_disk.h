/* Mounts the FUSE file system of a node's disk. sever does this for its runs, and severd tries it
 * for `severctl doctor`. These functions allocate nothing, so a child may call them after fork. */
#ifndef SEVER_WIRE_LAB_DISK_H
#define SEVER_WIRE_LAB_DISK_H

#define LAB_DISK_DEVICE "/dev/fuse"
#define LAB_DISK_ADVICE                                                                            \
    "run modprobe fuse and chmod 666 /dev/fuse as root; a Docker container needs --device "        \
    "/dev/fuse, --cap-add SYS_ADMIN and --security-opt apparmor=unconfined"

/* Mounts an open LAB_DISK_DEVICE over a directory in the caller's mount namespace. The device must
 * have been opened in the caller's user namespace. Returns 0 or -errno. */
[[nodiscard]]
int lab_disk_mount(int device, const char *directory);

#endif
