/* Like the kernel's vDSO, the image is one segment that begins with the ELF header (image.h). */
ENTRY(image_entry)
PHDRS {
    all PT_LOAD FILEHDR PHDRS FLAGS(5);
    dynamic PT_DYNAMIC FLAGS(4);
    frames PT_GNU_EH_FRAME;
}
SECTIONS {
    . = SIZEOF_HEADERS;
    .hash : { *(.hash) } :all
    .gnu.hash : { *(.gnu.hash) }
    .dynsym : { *(.dynsym) }
    .dynstr : { *(.dynstr) }
    .gnu.version : { *(.gnu.version) }
    .gnu.version_d : { *(.gnu.version_d) }
    .dynamic : { *(.dynamic) } :all :dynamic
    .eh_frame_hdr : { *(.eh_frame_hdr) } :all :frames
    .eh_frame : { KEEP(*(.eh_frame)) } :all
    .data : { *(.rodata*) *(.data*) *(.bss*) *(.got*) *(.igot*) } :all
    .rela : { *(.rela*) }
    .text : { *(.text*) *(.plt*) *(.iplt) } :all
    /DISCARD/ : { *(.note*) *(.comment) }
}
ASSERT(SIZEOF(.rela) == 0, "nothing relocates the image: it must hold no address")
ASSERT(ADDR(.text) + SIZEOF(.text) <= 4 * 4096, "the image reaches beyond IMAGE_CONFIG_AT")
VERSION {
    LINUX_2.6 { global: __vdso_*; clock_gettime; gettimeofday; time; clock_getres; getcpu; getrandom; __sever_*; local: *; };
}
