/* Theory of operation: the library must load beside any C library, so it cannot use dlsym. Before
 * glibc 2.34 that function is in libdl, which a program may not have loaded, and a dependency on
 * libdl could bring the machine's copy into a program that has an older glibc of its own. Instead,
 * this file searches the symbol tables of the objects that were loaded after this library. */
#include <link.h>

#include "proxy/clock/preload/preload.h"

extern const char own_header[] __asm__("__ehdr_start") __attribute__((visibility("hidden")));

struct search {
    const char *name;
    bool passed_self;
    uintptr_t found;
};

static int search_object(struct dl_phdr_info *object, size_t size, void *context)
{
    struct search *search = context;
    (void)size;
    for (size_t i = 0; search->passed_self && i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        if (segment->p_type == PT_DYNAMIC)
            search->found = preload_find_in_library(
                object->dlpi_addr, object->dlpi_addr + segment->p_vaddr, search->name);
    }
    search->passed_self |= object->dlpi_addr == (uintptr_t)own_header;
    return search->found != 0;
}

uintptr_t preload_find_next(_Atomic uintptr_t *slot, const char *name)
{
    struct search search = {.name = name,
                            .found = atomic_load_explicit(slot, memory_order_acquire)};
    if (!search.found) {
        dl_iterate_phdr(search_object, &search);
        atomic_store_explicit(slot, search.found, memory_order_release);
    }
    return search.found;
}
