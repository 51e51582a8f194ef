#include "tests/lib/seeds.h"

static struct {
    uint64_t first, count;
    uint64_t running; /* the current seed, or 0 */
    const char *program;
} seeds;

void seeds_read(int argc, char **argv, uint64_t count)
{
    seeds.program = argv[0];
    seeds.first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    if (argc > 1)
        count = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
    seeds.count = count;
}

void seeds_run(void (*run)(uint64_t seed))
{
    for (uint64_t seed = seeds.first; seed - seeds.first < seeds.count; seed++) {
        seeds.running = seed;
        run(seed);
        seeds.running = 0;
    }
}

int seeds_print_failure(void **state)
{
    (void)state;
    if (seeds.running)
        print_error("to repeat: %s %llu\n", seeds.program, (unsigned long long)seeds.running);
    return 0;
}
