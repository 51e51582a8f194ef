/* Compares the table of row types with the schedules and with the manual. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/nemesis.h"
#include "chaos/try/plan/fault.h"

/* Returns the page without its line breaks, and with only the words of its links. */
static struct text read_manual(void)
{
    struct text path = {}, page = {};
    text_append(&path, "%s/chaos/doc/TRY.md", getenv("SEVER_SOURCE_DIR") ?: ".");
    FILE *file = fopen(text_get(&path), "re");
    assert_non_null(file);
    bool is_address = false;
    for (int previous = 0, next; (next = fgetc(file)) != EOF; previous = next) {
        is_address |= previous == ']' && next == '(';
        if (!is_address && next != '[' && next != ']')
            text_append(&page, "%c", next == '\n' ? ' ' : next);
        is_address &= next != ')';
    }
    fclose(file);
    text_free(&path);
    return page;
}

static void every_type_is_complete_and_the_manual_has_its_sentence(void **state)
{
    (void)state;
    struct text manual = read_manual();
    for (const struct row_type *type = plan_row_types; type < plan_row_types + TRY_FAULTS; type++) {
        int forms = (type->steps[0] != NULL) + (type->compound != NULL) + (type->halfway != NULL);
        assert_true(type->name && type->file_name && type->sentence);
        assert_int_equal(forms, type->test != SAVED_NOWHERE);
        assert_int_equal(type->steps[0] != NULL, type->seconds > 0);
        if (forms && !strstr(text_get(&manual), type->sentence))
            fail_msg("TRY.md lacks the sentence of '%s': %s", type->name, type->sentence);
    }
    text_free(&manual);
}

static enum row_harm find_harm(bool loses_power, bool kills, bool pauses)
{
    if (loses_power || kills)
        return loses_power ? HARM_POWER_LOSS : HARM_KILL;
    return pauses ? HARM_PAUSE : HARM_NONE;
}

static void a_row_declares_the_harm_that_its_schedule_does(void **state)
{
    (void)state;
    for (const struct row_type *type = plan_row_types; type < plan_row_types + TRY_FAULTS; type++) {
        unsigned kinds = type->compound ? compound_find_kinds(type->compound) : 0;
        if (type->compound)
            assert_int_equal(type->harm,
                             find_harm(kinds >> NEMESIS_POWER_OFF & 1, kinds >> NEMESIS_KILL & 1,
                                       kinds >> NEMESIS_PAUSE & 1));
        if (!type->halfway)
            continue;
        assert_int_equal(type->harm, find_harm(halfway_has_stage(type->halfway, HALFWAY_POWER_OFF),
                                               halfway_has_stage(type->halfway, HALFWAY_KILL),
                                               halfway_has_stage(type->halfway, HALFWAY_PAUSE)));
        assert_int_equal(type->harm, plan_row_types[type->prerequisite.fault].harm);
        assert_int_equal(type->halfway->hits_all, type->targets == TARGETS_ALL_PEERS);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_type_is_complete_and_the_manual_has_its_sentence),
        cmocka_unit_test(a_row_declares_the_harm_that_its_schedule_does),
    };
    return cmocka_run_group_tests_name("try/plan/row_types", tests, NULL, NULL);
}
