#include "tests/lib/test.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proxy/base/minmax.h"
#include "proxy/base/random.h"
#include "proxy/io/pool.h"

static void blocks_are_distinct_and_aligned(void **state)
{
    (void)state;
    struct pool *pool;
    unsigned char *blocks[64];
    assert_int_equal(pool_create(8 << 20, &pool, NULL), 0);
    for (int i = 0; i < 64; i++) {
        size_t size = (size_t)(i + 1) * 1000;
        blocks[i] = pool_take(pool, size);
        assert_non_null(blocks[i]);
        assert_int_equal((uintptr_t)blocks[i] % 64, 0);
        assert_compare(pool_bytes_of(pool, blocks[i]), >=, size);
        assert_int_equal(pool_bytes_of(pool, blocks[i]), pool_block_bytes(size));
        memset(blocks[i], i, size);
    }
    for (int i = 0; i < 64; i++) {
        assert_int_equal(blocks[i][0], i);
        assert_int_equal(blocks[i][(size_t)(i + 1) * 1000 - 1], i);
        pool_give(pool, blocks[i]);
    }
    assert_int_equal(pool_used_bytes(pool), 0);
    pool_destroy(pool);
}

static void the_pool_never_exceeds_its_limit(void **state)
{
    (void)state;
    static const size_t sizes[] = {1, 256, 257, 4096, 16384, POOL_BLOCK_MAX};
    for (size_t s = 0; s < sizeof(sizes) / sizeof(sizes[0]); s++) {
        struct pool *pool;
        void *first = NULL;
        assert_int_equal(pool_create(5 << 20, &pool, NULL), 0);
        uint64_t available = pool_available(pool, sizes[s]);
        for (uint64_t i = 0; i < available; i++) {
            void *block = pool_take(pool, sizes[s]);
            assert_non_null(block);
            first = first ? first : block;
            assert_int_equal(pool_available(pool, sizes[s]), available - i - 1);
        }
        assert_null(pool_take(pool, sizes[s]));
        assert_compare(pool_used_bytes(pool), <=, pool_limit_bytes(pool));
        assert_compare(pool_used_bytes(pool), >=, pool_limit_bytes(pool) / 10 * 9);
        pool_give(pool, first);
        assert_int_equal(pool_available(pool, sizes[s]), 1);
        assert_ptr_equal(pool_take(pool, sizes[s]), first);
        pool_destroy(pool);
    }
}

static void freed_slabs_become_available_to_other_size_classes(void **state)
{
    (void)state;
    struct pool *pool;
    void **blocks = calloc(100000, sizeof(*blocks));
    size_t count = 0;
    assert_int_equal(pool_create(20 << 20, &pool, NULL), 0);
    uint64_t large = pool_available(pool, POOL_BLOCK_MAX);
    while ((blocks[count] = pool_take(pool, 200)))
        count++;
    assert_int_equal(pool_available(pool, POOL_BLOCK_MAX), 0);
    assert_null(pool_take(pool, 5000));
    while (count > 0)
        pool_give(pool, blocks[--count]);
    assert_int_equal(pool_available(pool, POOL_BLOCK_MAX), large);
    assert_non_null(pool_take(pool, POOL_BLOCK_MAX));
    pool_destroy(pool);
    free(blocks);
}

static void accounting_stays_correct_under_random_use(void **state)
{
    (void)state;
    enum { SLOTS = 500 };
    struct pool *pool;
    struct random_stream random = {.key = 12};
    unsigned char *blocks[SLOTS] = {0};
    size_t sizes[SLOTS] = {0};
    uint64_t used = 0;
    assert_int_equal(pool_create(6 << 20, &pool, NULL), 0);
    for (int step = 0; step < 50000; step++) {
        size_t i = (size_t)random_below(random_next(&random), SLOTS);
        if (blocks[i]) {
            assert_int_equal(blocks[i][0], (unsigned char)i);
            assert_int_equal(blocks[i][sizes[i] - 1], (unsigned char)i);
            used -= pool_bytes_of(pool, blocks[i]);
            pool_give(pool, blocks[i]);
            blocks[i] = NULL;
        } else {
            size_t size = 1 + (size_t)random_below(random_next(&random),
                                                   random_next(&random) % 3 ? 500 : POOL_BLOCK_MAX);
            bool promised = pool_available(pool, size) > 0;
            blocks[i] = pool_take(pool, size);
            assert_int_equal(promised, (blocks[i] != NULL));
            if (!blocks[i])
                continue;
            sizes[i] = size;
            memset(blocks[i], (int)i, size);
            used += pool_block_bytes(size);
        }
        assert_int_equal(pool_used_bytes(pool), used);
    }
    pool_destroy(pool);
}

static void an_impossible_size_is_refused(void **state)
{
    (void)state;
    struct pool *pool;
    struct error error = {0};
    assert_compare(pool_create(UINT64_C(1) << 62, &pool, &error), <, 0);
    assert_compare(strlen(error.message), >, 0);
}

static size_t count_resident(void **blocks, size_t count)
{
    size_t total = 0;
    for (size_t i = 0; i < count; i++) {
        unsigned char resident;
        char *page = (char *)blocks[i] - (uintptr_t)blocks[i] % (uintptr_t)getpagesize();
        assert_int_equal(mincore(page, 1, &resident), 0);
        total += resident & 1;
    }
    return total;
}

static void a_busy_pool_keeps_its_pages_and_an_idle_one_returns_them(void **state)
{
    (void)state;
    enum { PER_SLAB = POOL_SLAB_BYTES / POOL_BLOCK_MAX, BLOCKS = 80 * PER_SLAB };
    void *blocks[BLOCKS];
    struct pool *pool;
    assert_int_equal(pool_create(UINT64_C(80) * POOL_SLAB_BYTES, &pool, NULL), 0);
    for (size_t i = 0; i < BLOCKS; i++)
        blocks[i] = memset(pool_take(pool, POOL_BLOCK_MAX), 1, 1);
    for (size_t i = 0; i < BLOCKS / 2; i++)
        pool_give(pool, blocks[i]);
    assert_int_equal(count_resident(blocks, BLOCKS), BLOCKS);
    for (size_t i = BLOCKS / 2; i < BLOCKS; i++)
        pool_give(pool, blocks[i]);
    assert_compare(count_resident(blocks, BLOCKS), <, BLOCKS / 4);
    pool_destroy(pool);
}

/* The pool fits nowhere, so a limit that leaves room for a sanitizer is enough. */
static void a_limit_on_the_address_space_is_named(void **state)
{
    (void)state;
    struct pool *pool;
    struct error error;
    struct rlimit before;
    assert_int_equal(getrlimit(RLIMIT_AS, &before), 0);
    struct rlimit lower = {min_uint64(before.rlim_cur, UINT64_C(1) << 48), before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_AS, &lower), 0);
    int code = pool_create(UINT64_C(1) << 49, &pool, &error);
    assert_int_equal(setrlimit(RLIMIT_AS, &before), 0);
    assert_int_equal(code, -ENOMEM);
    assert_non_null(strstr(error.message, "`ulimit -v` allows only"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_pool_keeps_its_pages_and_an_idle_one_returns_them),
        cmocka_unit_test(blocks_are_distinct_and_aligned),
        cmocka_unit_test(the_pool_never_exceeds_its_limit),
        cmocka_unit_test(freed_slabs_become_available_to_other_size_classes),
        cmocka_unit_test(accounting_stays_correct_under_random_use),
        cmocka_unit_test(a_limit_on_the_address_space_is_named),
        cmocka_unit_test(an_impossible_size_is_refused),
    };
    return cmocka_run_group_tests_name("proxy/io pool", tests, NULL, NULL);
}
