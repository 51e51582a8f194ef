"""Tests the patches in chaos/virtual/kernel, mostly with small C programs inside a guest."""
import os
import signal
import subprocess
import time
from contextlib import suppress
from pathlib import Path

from fixture import SEVER, GuestTest, shell, write

HEADERS = """assert.h cpuid.h errno.h linux/filter.h linux/if_packet.h linux/seccomp.h stdio.h
string.h sys/mman.h sys/prctl.h sys/socket.h sys/syscall.h sys/wait.h time.h unistd.h
linux/io_uring.h pthread.h stdlib.h sys/resource.h""".split()
PRELUDE = "".join(f"#include <{name}>\n" for name in HEADERS) + """
long ns(struct timespec t) { return t.tv_sec * 1000000000 + t.tv_nsec; }
long now(int id) { struct timespec t; clock_gettime(id, &t); return ns(t); }
long kernel_now(int id) { struct timespec t; syscall(SYS_clock_gettime, id, &t); return ns(t); }
pthread_spinlock_t lock; pthread_t thread; volatile int done;
void *finish(void *unused) {
    usleep(100); pthread_spin_lock(&lock); done++; pthread_spin_unlock(&lock); return 0;
}
"""


class KernelTest(GuestTest):
    def compile(self, body, *flags):
        source = self.project / "probe.c"
        write(source, PRELUDE + 'int main(int argc, char **argv) {%s; puts("finished");}' % body)
        subprocess.run(["gcc", *flags, source, "-o", source.with_suffix("")], check=True)
        return source.with_suffix("")

    def probe(self, body):
        self.experiment(shell(f"{self.compile(body)}"))
        self.sever()
        self.assertIn("finished", self.result("run-1.log"))

    def probe_twice(self, body):
        """Checks that the program's output and the history repeat."""
        self.probe(body)
        first = self.result("run-1.log"), self.result("history.jsonl")
        self.assertNotIn("may not repeat", self.sever())
        self.assertEqual((self.result("run-1.log"), self.result("history.jsonl")), first)

    def test_a_thread_that_spins_on_a_lock_is_preempted_repeatably(self):
        self.probe_twice("""pthread_spin_init(&lock, 0);
            for (int round = 1, seen = 0; round <= 5; round++) {
                pthread_create(&thread, 0, finish, 0);
                while (seen < round) {
                    pthread_spin_lock(&lock); seen = done; pthread_spin_unlock(&lock);
                }
                printf("%ld\\n", now(CLOCK_MONOTONIC));
            }""")

    def test_a_computation_that_changes_only_memory_is_not_taken_for_a_spin(self):
        self.probe_twice("""static long left = 100000000; long start = now(CLOCK_MONOTONIC);
            asm volatile("1: decq %0; jz 2f; xor %%eax, %%eax; jmp 1b; 2:" : "+m"(left) : : "rax");
            assert(now(CLOCK_MONOTONIC) - start < 100000)""")

    def test_a_spin_that_counts_its_rounds_goes_on_with_a_warning(self):
        self.probe("""static volatile long rounds; pthread_spin_init(&lock, 0);
            pthread_create(&thread, 0, finish, 0);
            while (!done) rounds++""")
        self.assertIn("may not repeat: the program probe", self.result("report.txt"))

    def test_io_uring_repeats_with_workers_and_with_a_polling_thread(self):
        self.probe_twice("""for (int polls = 0; polls < 2; polls++) {
            struct io_uring_params p = {.flags = polls * IORING_SETUP_SQPOLL};
            int fd = syscall(SYS_io_uring_setup, 4, &p), mode = PROT_READ | PROT_WRITE;
            char *ring = mmap(0, 4096, mode, MAP_SHARED, fd, IORING_OFF_SQ_RING);
            struct io_uring_sqe *request = mmap(0, 4096, mode, MAP_SHARED, fd, IORING_OFF_SQES);
            *request = (struct io_uring_sqe){
                IORING_OP_WRITE, IOSQE_ASYNC, .fd = 1, .off = -1, .addr = (long)"ring ", .len = 5};
            ring[p.sq_off.tail] = 1;
            assert(syscall(SYS_io_uring_enter, fd, 1, 0, IORING_ENTER_SQ_WAKEUP, 0, 0) == 1);
            while (!ring[p.cq_off.tail]);
            assert(((struct io_uring_cqe *)(ring + p.cq_off.cqes))->res == 5);
            printf("%ld\\n", now(CLOCK_MONOTONIC));
        }""")
        self.assertIn("ring ring ", self.result("run-1.log"))

    def test_sanitizers_report_their_findings(self):
        body = """pthread_spin_init(&lock, 0);
            pthread_create(&thread, 0, finish, 0); done++; pthread_join(thread, 0);
            ((char *)malloc(1))[argc] = 0"""
        for name, finding in ("address", "heap-buffer-overflow"), ("thread", "data race"):
            self.experiment(shell(f"! {self.compile(body, f'-fsanitize={name}')}"))
            self.sever()
            self.assertIn(finding, self.result("run-1.log"))

    def test_a_cluster_that_does_not_start_is_told_how_the_guest_differs(self):
        program = self.compile("syscall(SYS_add_key); syscall(999); return 1")
        self.experiment(cluster={"command": [str(program)]})
        variables = {"JAVA_HOME": "swordfish", "PASSED": "1", "LANG": "C.UTF-8"}
        output = self.sever("--env", "PASSED", "--date", "2020-02-02", status=2, env=variables)
        for text in output, self.result("report.txt"):
            self.assertRegex(text, "2020-02-02.*--date today")
            self.assertIn("passes in: JAVA_HOME\n", text)
            self.assertIn("in the guest: add_key (probe), number 999 (probe)\n", text)
            self.assertNotIn("swordfish", text)

    def test_the_time_stamp_counter_is_virtual(self):
        self.probe("""unsigned core = 1;
            long before = now(CLOCK_MONOTONIC), first = __builtin_ia32_rdtsc();
            long second = __builtin_ia32_rdtscp(&core);
            assert(before < first && first < second && second < now(CLOCK_MONOTONIC) && !core)""")

    def test_cpuid_hides_hardware_random_numbers(self):
        if "cpuid_fault" not in Path("/proc/cpuinfo").read_text():
            self.skipTest("this processor cannot trap cpuid")
        self.probe("""unsigned a, b, c, d;
            __cpuid(1, a, b, c, d); assert(!(c & bit_RDRND) && (d & bit_SSE2) && b >> 24 == 0);
            __cpuid_count(7, 0, a, b, c, d); assert(!(b & bit_RDSEED))""")

    def test_clocks_advance_across_page_faults_and_system_calls(self):
        self.probe("""static char pages[3000][3 * 4096];
            long last = 0;
            for (int i = 0; i < 3000; pages[i++][0] = 1) {
                long next = i % 200 ? now(CLOCK_MONOTONIC) : kernel_now(CLOCK_MONOTONIC);
                assert(next > last);
                last = next;
            }
            for (long end = now(CLOCK_MONOTONIC_COARSE); now(CLOCK_MONOTONIC_COARSE) == end;)""")

    def test_untouched_memory_stays_zero_and_needs_no_space(self):
        self.probe("""long size = 3L << 30, step = 4096 * 1001;
            char *p = mmap(0, size, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
            for (long i = 0; i < size; i += 4096) assert(p[i] == 0);
            for (long i = 0; i < size; i += step) assert(getcwd(p + i, 4096));
            for (long i = 0; i < size; i += 4096) assert(p[i] == (i % step ? 0 : '/'))""")

    def test_a_process_may_have_more_scattered_pages_than_the_host_allows_mappings(self):
        # By default, the host allows 65530 mappings, and each of these pages needs its own.
        self.probe("""long count = 70000, step = 3 * 4096 / sizeof(long); int status;
            long *p = mmap(0, count * 3 * 4096, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
            long *fixed = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
            *fixed = 7;
            assert(mprotect(fixed, 4096, PROT_READ) == 0);
            for (long i = 0; i < count; i++) p[i * step] = i;
            struct rusage before, after;
            getrusage(RUSAGE_SELF, &before);
            for (long i = 0; i < count; i += 10) assert(p[i * step]++ == i);
            getrusage(RUSAGE_SELF, &after);
            assert(after.ru_minflt - before.ru_minflt < 5);
            if (fork() == 0) {
                for (long i = 0; i < count; i += 10) assert(p[i * step] == i + 1);
                return ++*fixed;
            }
            assert(wait(&status) > 0 && WTERMSIG(status) == SIGSEGV && *fixed == 7)""")

    def test_a_fork_keeps_a_packet_ring(self):
        self.probe("""struct tpacket_req ring = {1 << 16, 1, 4096, 16};
            int fd = socket(AF_PACKET, SOCK_RAW, 0), status;
            assert(setsockopt(fd, SOL_PACKET, PACKET_RX_RING, &ring, sizeof(ring)) == 0);
            char *p = mmap(0, 1 << 16, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
            for (int i = 0; i < 16; i++) p[4096 * i] = i + 1;
            if (fork() == 0) {
                for (int i = 0; i < 16; i++) assert(p[4096 * i] == i + 1);
                return 0;
            }
            assert(wait(&status) > 0 && status == 0)""")

    def test_a_static_program_waits_correctly_under_clock_skew(self):
        for flag in "-static", "-static-pie":
            program = self.compile("""
                while (now(CLOCK_REALTIME) < kernel_now(CLOCK_REALTIME) + 1000000000) usleep(10000);
                long end = now(CLOCK_REALTIME) + 100000000;
                struct timespec deadline = {end / 1000000000, end % 1000000000};
                assert(clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &deadline, 0) == 0);
                assert(now(CLOCK_REALTIME) >= end);
                dprintf(1, "woke up\\n");
                pause()""", flag)
            self.experiment({"at": "100ms", "clock": {"node": "n1", "offset": "+1h"}},
                            cluster={"network": "lab", "also": {"probe": [str(program)]}})
            self.sever()
            self.assertIn("woke up", "".join(log.read_text() for log in self.out.rglob("*.log")))

    def test_host_signals_and_address_randomization_change_nothing(self):
        # Like Docker, this wrapper forbids turning the randomization off.
        wrapper = self.compile("""struct sock_filter code[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
                BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_personality, 0, 1),
                BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EPERM), BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};
            struct sock_fprog filter = {4, code};
            assert(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0);
            assert(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0);
            execv(SEVER, argv)""", f'-DSEVER="{SEVER}"')
        self.experiment(shell("cat /proc/self/maps /proc/interrupts; grep MemTotal /proc/meminfo"),
                        duration="5s", seed=1)
        self.sever()
        expected = self.result("run-1.log"), self.result("history.jsonl")
        process, sent = self.start(sever=wrapper), 0
        while process.poll() is None:
            with suppress(OSError):
                for pid in children(process.pid):
                    if len(children(pid)) > 1:  # The kernel has booted.
                        for name in "WINCH", "IO", "ALRM", "CHLD", "STOP", "CONT":
                            os.kill(pid, signal.Signals["SIG" + name])
                        sent += 1
            time.sleep(0.002)
        self.finish(process, 0)
        self.assertGreater(sent, 0)
        self.assertEqual((self.result("run-1.log"), self.result("history.jsonl")), expected)


def children(pid):
    return [int(word) for word in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
