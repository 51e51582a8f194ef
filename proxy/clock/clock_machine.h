/* Holds all of the tracer's processor-specific code. Another architecture, such as aarch64, needs a
 * section here, a vdso/entry_NAME.S, and the symbols and version of its kernel's vDSO in vdso/.
 * Without these, its programs get only the preload library. */
#ifndef SEVER_CLOCK_MACHINE_H
#define SEVER_CLOCK_MACHINE_H

#include <linux/audit.h>
#include <stdint.h>
#include <sys/user.h>

#if defined(__x86_64__)
#define MACHINE_ARCHITECTURE AUDIT_ARCH_X86_64
#define MACHINE_CALL_INSTRUCTION 0x050fL /* syscall */

static inline uintptr_t machine_instruction_pointer(const struct user_regs_struct *registers)
{
    return registers->rip;
}

static inline long machine_result(const struct user_regs_struct *registers)
{
    return (long)registers->rax;
}

static inline void machine_set_result(struct user_regs_struct *registers, long result)
{
    registers->rax = (unsigned long)result;
}

/* Returns one of the first four arguments of the system call. */
static inline unsigned long machine_argument(const struct user_regs_struct *registers, int index)
{
    return (unsigned long[]){registers->rdi, registers->rsi, registers->rdx, registers->r10}[index];
}

static inline void machine_prepare_call(struct user_regs_struct *registers, unsigned long number,
                                        const unsigned long arguments[6])
{
    registers->rax = number;
    registers->rdi = arguments[0];
    registers->rsi = arguments[1];
    registers->rdx = arguments[2];
    registers->r10 = arguments[3];
    registers->r8 = arguments[4];
    registers->r9 = arguments[5];
}

/* Redirects a thread at the end of a system call to an entry point of the image, and passes it the
 * call's number and the return address. The kernel does not restart the call. */
static inline void machine_enter(struct user_regs_struct *registers, uintptr_t entry)
{
    registers->rcx = registers->rip;
    registers->rip = entry;
    registers->rax = registers->orig_rax;
    registers->orig_rax = ~0ULL;
}

/* Returns the number of the thread's current system call, or a negative value for none. */
static inline long machine_call_number(const struct user_regs_struct *registers)
{
    return (long)registers->orig_rax;
}
#else
#define MACHINE_ARCHITECTURE 0
#endif

#endif
