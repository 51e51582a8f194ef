/* Theory of operation. If a program's LD_PRELOAD has lost the library, as after env -i, the image
 * lends it a value that includes it. That becomes both the first and the last variable, because
 * musl reads the first of a name and glibc the last. The library removes both (../preload/lent.c),
 * so the program sees its original environment. */
#include <linux/limits.h>

#include "proxy/clock/preload/preload.h"
#include "proxy/clock/vdso/start.h"

/* Returns the value of the first entry with this tag in the dynamic section, or 0. */
static uintptr_t find_dynamic(const struct start *start, int64_t tag)
{
    for (size_t i = 0; i < start->segment_count; i++) {
        if (start->segments[i].p_type != PT_DYNAMIC)
            continue;
        const Elf64_Dyn *entry = (const Elf64_Dyn *)(start->bias + start->segments[i].p_vaddr);
        for (; entry->d_tag != DT_NULL; entry++)
            if (entry->d_tag == tag)
                return entry->d_un.d_val;
    }
    return 0;
}

/* Returns the name of the program's AddressSanitizer library, or "". It must be preloaded first, or
 * it aborts the program. */
static const char *find_sanitizer(const struct start *start)
{
    uintptr_t needed = find_dynamic(start, DT_NEEDED);
    const char *name = (const char *)(start->bias + find_dynamic(start, DT_STRTAB) + needed);
    return needed && (preload_after(name, "libasan.") || preload_after(name, "libclang_rt.asan"))
               ? name
               : "";
}

static const char *find_preloads(const struct start *start)
{
    const char *last = "";
    for (const char **variable = start->environment; *variable; variable++) {
        const char *value = preload_after(*variable, PRELOAD_VARIABLE);
        last = value ? value : last;
    }
    return last;
}

static size_t append(char *room, size_t used, const char *text)
{
    while (*text && used < PATH_MAX)
        room[used++] = *text++;
    return used;
}

static bool write_variable(const struct start *start, const char *library, char *room)
{
    size_t used = append(room, 0, PRELOAD_VARIABLE);
    used = append(room, append(room, used, find_sanitizer(start)), ":");
    used = append(room, append(room, used, find_preloads(start)), ":");
    return append(room, used, library) < PATH_MAX;
}

bool start_lend_library(struct start *start, const char *library, char *room)
{
    if (!write_variable(start, library, room))
        return false;
    uintptr_t *word = start->stack;
    for (; word < (uintptr_t *)start->environment; word++)
        word[-2] = *word;
    word[-2] = (uintptr_t)room;
    for (; *word; word++)
        word[-1] = *word;
    word[-1] = (uintptr_t)room;
    start->stack -= 2;
    start->environment -= 2;
    return true;
}
