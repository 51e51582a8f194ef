#include "tests/lib/test.h"

#include "chaos/run/episode_record.h"

static const char entry_text[] =
    "{\"steps\": [\"isolate n1\"], \"total_writes\": 90, \"begin_ns\": 5, \"length_ns\": 7,"
    " \"stages\": [{\"step\": \"isolate n1\", \"nodes\": [\"n1\"], \"wanted\": 4, \"writes\": 1,"
    "               \"complete\": false}],"
    " \"others\": {\"service\": \"serve\", \"after_ns\": 3, \"phases\": [], \"response\": null},"
    " \"affected\": {\"service\": \"block\", \"after_ns\": 0, \"reads\": \"refuse\","
    "                \"stale_reads\": 2, \"phases\": [{\"service\": \"serve\", \"length_ns\": 6}]},"
    " \"exits\": [{\"node\": \"n1\", \"after_ns\": 4, \"status\": 3, \"excused\": false,"
    "              \"without_quorum\": true}],"
    " \"back_after_ns\": 0, \"writes_missing\": 0, \"lagging\": [], \"lacking\": [\"n2\"],"
    " \"converged\": false, \"ended_well\": true}";

static void an_entry_becomes_a_structure(void **state)
{
    (void)state;
    json_t *entry = json_loads(entry_text, 0, NULL);
    struct episode_record record;
    assert_true(episode_record_decode(entry, &record));
    json_decref(entry);
    assert_true(record.is_back && record.has_ended_well &&
                !record.tally.kinds[FINDING_LOSS].is_counted);
    assert_int_equal(record.others.after_ns, 3);
    assert_false(record.others.has_writes);
    assert_int_equal(record.affected.reads, EFFECT_REFUSES);
    assert_int_equal(record.affected.phases[0].length_ns, 6);
    assert_string_equal(record.exits[0].node, "n1");
    assert_true(record.exits[0].lacked_quorum && !record.exits[0].is_excused);
    assert_int_equal(record.stages[0].wanted, 4);
    assert_int_equal(record.lacking.count, 1);
    episode_record_free(&record);
}

static void a_missing_or_mistyped_member_is_refused(void **state)
{
    static const char *const keys[] = {"total_writes", "length_ns", "others",    "exits",
                                       "lagging",      "converged", "ended_well"};
    (void)state;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        json_t *entry = json_loads(entry_text, 0, NULL);
        struct episode_record record;
        json_object_set_new(entry, keys[i], json_string("text"));
        assert_false(episode_record_decode(entry, &record));
        json_object_del(entry, keys[i]);
        assert_false(episode_record_decode(entry, &record));
        assert_false(record.was_played);
        json_decref(entry);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_entry_becomes_a_structure),
        cmocka_unit_test(a_missing_or_mistyped_member_is_refused),
    };
    return cmocka_run_group_tests_name("run/episode_record", tests, NULL, NULL);
}
