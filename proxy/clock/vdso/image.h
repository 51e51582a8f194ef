/* The tracer and the image share this memory layout of the replacement vDSO:
 *
 *   0                  the ELF image, one segment, without relocations   private, r-x
 *   IMAGE_CONFIG_AT    a struct image_config
 *   IMAGE_PAGE_AT      the clock page                                    shared, r--
 *   IMAGE_ROOM_AT      an LD_PRELOAD that is lent to the program         private, rw-
 *
 * The ELF entry point starts the image and then the program. IMAGE_WAIT_ENTRY bytes after it is the
 * entry point for a system call whose deadline must be converted. */
#ifndef SEVER_CLOCK_VDSO_IMAGE_H
#define SEVER_CLOCK_VDSO_IMAGE_H

#include <linux/limits.h>
#include <stdbool.h>
#include <stdint.h>

enum {
    IMAGE_CONFIG_AT = 4 * 4096,
    IMAGE_PAGE_AT = 7 * 4096,
    IMAGE_ROOM_AT = 8 * 4096,
    IMAGE_BYTES = 9 * 4096,
    IMAGE_WAIT_ENTRY = 8
};

/* The tracer passes this information about the program to the image. */
struct image_config {
    uintptr_t linked_entry;
    bool moves;          /* The program must be moved into the lowest 4 GiB. */
    bool is_dynamic;     /* It needs the library to convert its deadlines. */
    bool names_library;  /* Its LD_PRELOAD includes the library. */
    bool shifts_without; /* Its clock is shifted even if it cannot load the library. */
    char page[PATH_MAX], library[PATH_MAX];
};

#endif
