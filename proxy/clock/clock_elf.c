/* Tells the kind of a program from its file. The library that observes checks has this file too. */
#include <link.h>
#include <string.h>
#include <unistd.h>

#include "proxy/clock/clock_program.h"

enum { SEARCHED_MAX = 4096, DYNAMIC_MAX = 128 };

static bool has_bytes(int fd, uint64_t offset, uint64_t size, const char *wanted, size_t length)
{
    char bytes[SEARCHED_MAX];
    ssize_t got =
        pread(fd, bytes, size < sizeof(bytes) ? (size_t)size : sizeof(bytes), (off_t)offset);
    return got > 0 && memmem(bytes, (size_t)got, wanted, length);
}

static bool has_go_note(int fd, const ElfW(Phdr) * segment)
{
    static const char note[] = "\4\0\0\0Go\0"; /* note type 4 (build ID) with the name "Go" */
    return has_bytes(fd, segment->p_offset, segment->p_filesz, note, sizeof(note));
}

/* Recognizes Go by a section name, which survives strip. Reproducible builds omit the note
 * (-buildid=). */
static bool has_go_section(int fd, const ElfW(Ehdr) * header)
{
    static const char name[] = ".go.buildinfo";
    ElfW(Shdr) names;
    off_t offset = (off_t)(header->e_shoff + header->e_shstrndx * sizeof(names));
    return header->e_shoff && pread(fd, &names, sizeof(names), offset) == sizeof(names) &&
           has_bytes(fd, names.sh_offset, names.sh_size, name, sizeof(name));
}

/* Distinguishes a position-independent executable from a shared library. Without this, ld.so would
 * be taken for a static program, because it has no interpreter. */
static bool is_marked_as_program(int fd, const ElfW(Phdr) * segment)
{
    ElfW(Dyn) entries[DYNAMIC_MAX] = {0};
    if (pread(fd, entries, sizeof(entries), (off_t)segment->p_offset) < 0)
        return false;
    for (size_t i = 0; i < DYNAMIC_MAX && entries[i].d_tag != DT_NULL; i++)
        if (entries[i].d_tag == DT_DEBUG ||
            (entries[i].d_tag == DT_FLAGS_1 && entries[i].d_un.d_val & DF_1_PIE))
            return true;
    return false;
}

struct clock_program clock_program_inspect(int fd)
{
    ElfW(Ehdr) header;
    ElfW(Phdr) segment;
    if (pread(fd, &header, sizeof(header), 0) != sizeof(header) ||
        memcmp(header.e_ident, ELFMAG, SELFMAG) != 0 ||
        header.e_ident[EI_CLASS] != (sizeof(long) == 8 ? ELFCLASS64 : ELFCLASS32))
        return (struct clock_program){0};
    struct clock_program program = {
        .is_static = true, .is_go = has_go_section(fd, &header), .entry = header.e_entry};
    for (size_t i = 0; i < header.e_phnum; i++) {
        off_t offset = (off_t)(header.e_phoff + i * sizeof(segment));
        if (pread(fd, &segment, sizeof(segment), offset) != (ssize_t)sizeof(segment))
            break;
        program.is_static &= segment.p_type != PT_INTERP;
        program.is_go |= segment.p_type == PT_NOTE && has_go_note(fd, &segment);
        if (segment.p_type == PT_DYNAMIC && header.e_type == ET_DYN) {
            program.is_movable = is_marked_as_program(fd, &segment);
            program.is_static &= program.is_movable;
        }
    }
    return program;
}
