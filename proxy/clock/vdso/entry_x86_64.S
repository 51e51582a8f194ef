/* The two ways into the image (image.h); ../clock_machine.h sets the registers for them. */
    .text
    .globl image_entry
    .hidden image_entry
    .balign 16
image_entry:
    jmp start
    .balign 8

/* In place of a syscall instruction: rax and the six arguments as for that, rcx where to go on.
 * Keeps all other registers and the red zone. A cancelled thread is unwound through here. */
    .cfi_startproc
    .cfi_undefined %rip
    lea -128(%rsp), %rsp
    push %rcx
    pushfq
    .irp register, r9, r8, r10, rdx, rsi, rdi, rbp
    push %\register
    .endr
    mov %rsp, %rbp
    .cfi_def_cfa %rbp, 200
    .cfi_offset %rbp, -200
    .cfi_offset %rip, -136
    mov %rax, %rdi
    lea 8(%rsp), %rsi
    and $-16, %rsp
    call image_wait
    mov %rbp, %rsp
    .cfi_undefined %rip
    .irp register, rbp, rdi, rsi, rdx, r10, r8, r9
    pop %\register
    .endr
    popfq
    pop %rcx
    lea 128(%rsp), %rsp
    jmp *%rcx
    .cfi_endproc

/* The stack as execve has left it; rcx: the program's own entry. The stack may grow by two
 * words (start.h). */
start:
    mov %rsp, %rdi
    mov %rcx, %rsi
    sub $16, %rsp
    call image_start
    mov %rax, %rsp
    mov %rdx, %rcx
    .irp register, eax, edx, esi, edi, r8d, r9d, r10d, r11d
    xor %\register, %\register
    .endr
    jmp *%rcx

    .section .note.GNU-stack, "", @progbits
