/* Mounts /proc for a new PID namespace. */
#ifndef SEVER_BASE_PROCFS_H
#define SEVER_BASE_PROCFS_H

/* The machine-wide parts are read-only, and the sysctls of the caller's own namespaces stay
 * writable. Returns 1, or -errno. Returns 0 if the kernel refuses a new /proc, as in a container
 * that hides parts of the old one. It makes only system calls. */
[[nodiscard]]
int procfs_mount(void);

#endif
