/* Embeds the linked image in the programs that start tracers (../clock_inject.c). */
    .section .rodata
    .globl clock_image, clock_image_bytes
    .balign 8
clock_image:
    .incbin IMAGE_FILE
    .balign 4
clock_image_bytes:
    .long . - clock_image

    .section .note.GNU-stack, "", %progbits
