/* Defines the paths and descriptors on which the launcher and the guest's init agree.
 *
 * The kernel inherits everything that is specific to a run as a descriptor with a fixed number. The
 * guest reaches these through the host's /proc/self/fd, so it never learns their real names. The
 * channels are memfds, which keeps secrets off the disk. */
#ifndef SEVER_CHAOS_VIRTUAL_LAYOUT_H
#define SEVER_CHAOS_VIRTUAL_LAYOUT_H

#define GUEST_TOP "/.sever"
#define GUEST_BIN GUEST_TOP "/bin"
#define GUEST_PATH GUEST_TOP "/path"
#define GUEST_OUT GUEST_TOP "/out"
#define GUEST_IMAGES GUEST_TOP "/images"
#define GUEST_HOME GUEST_TOP "/home"
#define GUEST_TMP GUEST_TOP "/tmp"
#define GUEST_SYSTEM_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* Three parents of these directories are mounted above them, so that ../server is still found. */
#define GUEST_PARENTS "/_/_/_"
#define GUEST_PROJECT GUEST_TOP "/project" GUEST_PARENTS
#define GUEST_WORK GUEST_TOP "/work" GUEST_PARENTS

/* These are Sever's own files below GUEST_TOP. Only the first must exist. */
#define GUEST_OWN_FILES                                                                            \
    "bin/sever", "bin/severd", "bin/severctl", "bin/sever-disk", "bin/raftkv", "bin/apkv",         \
        "lib/libsever-clock.so"
enum { GUEST_OWN_COUNT = sizeof((const char *[]){GUEST_OWN_FILES}) / sizeof(char *) };

/* Only the archive of `make dist` has this directory of libraries, in lib/sever. .ci/dist explains
 * how the init finds it before it is mounted. */
#define GUEST_BUNDLED "bundled"

/* The init starts `sever GUEST_RUN_COMMAND`. */
#define GUEST_INIT_COMMAND "__guest-init"
#define GUEST_RUN_COMMAND "__guest-run"

enum guest_fd {
    GUEST_FD_CONSOLE = 2,
    /* The command inherits these under the same numbers. */
    GUEST_FD_REQUEST,
    GUEST_FD_LATE_REQUEST,
    GUEST_FD_EVENTS,
    GUEST_FD_COMPUTING, /* The command writes a byte here to turn off the watchdog. */
    /* The init opens the others. */
    GUEST_FD_SAVING,      /* It writes a byte here before it saves the files. */
    GUEST_FD_ERRORS,      /* the command's standard error */
    GUEST_FD_ENVIRONMENT, /* Each variable ends with a NUL. */
    GUEST_FD_HIDDEN,      /* the paths that the guest must not see, in the same form */
    GUEST_FD_ORDER,       /* Its size is an enum guest_order, because sizes are not cached. */
    GUEST_FD_RESULT,      /* a struct guest_result */
    GUEST_FD_STATUS,      /* a struct sever_status */
    GUEST_FD_LAST_CHANNEL = GUEST_FD_STATUS,
    GUEST_FD_OUT,
    GUEST_FD_PATH,
    GUEST_FD_PROJECT,
    GUEST_FD_WORK,
    GUEST_FD_BUNDLED, /* This is /dev/null if there are no bundled libraries. */
    GUEST_FD_OWN,
    GUEST_FD_IMAGES = GUEST_FD_OWN + GUEST_OWN_COUNT, /* This is /dev/null without images. */
    GUEST_FD_DEBUG,                                   /* The guest's programs do not use it. */
    GUEST_FD_COUNT,
};

enum guest_order {
    GUEST_ORDER_NONE,
    GUEST_ORDER_INTERRUPT, /* Send SIGINT to the command. */
    GUEST_ORDER_ABORT,     /* Kill all processes, and save the files. */
    GUEST_ORDER_POWER_OFF,
};

struct guest_result {
    int status;        /* the command's wait status */
    char failure[512]; /* This is empty unless the init itself has failed. */
};

#endif
