/* Embeds files in a program. */
#ifndef SEVER_BASE_EMBED_H
#define SEVER_BASE_EMBED_H

#ifndef WEB_DIR /* where the build has put the bundles of pages */
#define WEB_DIR "build/web"
#endif

/* `name` is the file's content, with a NUL behind. The object needs the file as a prerequisite.
 * The symbol is global because link-time optimization can move its users to another object. */
#define EMBED_FILE(name, path)                                                                     \
    __asm__(".pushsection .rodata\n.globl " #name "\n.hidden " #name "\n" #name                    \
            ":\n.incbin \"" path "\"\n.byte 0\n.popsection");                                      \
    extern const char name[] __attribute__((visibility("hidden")))

#endif
