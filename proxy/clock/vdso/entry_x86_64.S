/* Defines the image's two entry points (image.h). ../clock_machine.h sets up their registers. */
    .text
    .globl image_entry
    .hidden image_entry
    .balign 16
image_entry:
    jmp start
    .balign 8

/* This entry replaces a syscall instruction. It takes rax and the six arguments in the same way,
 * and the return address in rcx. It preserves all other registers and the red zone. The CFI lets a
 * cancelled thread unwind through it. */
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

/* This entry starts the program. The stack is as execve left it, and rcx holds the program's own
 * entry point. The stack may grow by two words (start.h). */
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
