/* Embeds the linked library in sever (../curl_observer.c). */
    .section .rodata
    .globl curl_preload, curl_preload_bytes
    .balign 8
curl_preload:
    .incbin LIBRARY_FILE
    .balign 4
curl_preload_bytes:
    .long . - curl_preload

    .section .note.GNU-stack, "", %progbits
