/* Embeds the linked library in sever (../reply_observer.c). */
    .section .rodata
    .globl observer_preload, observer_preload_bytes
    .balign 8
observer_preload:
    .incbin LIBRARY_FILE
    .balign 4
observer_preload_bytes:
    .long . - observer_preload

    .section .note.GNU-stack, "", %progbits
