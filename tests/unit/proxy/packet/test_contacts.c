#include "tests/lib/test.h"

#include "proxy/packet/contacts.h"

static void a_full_set_updates_its_addresses_and_notes_any_other(void **state)
{
    static struct contacts contacts;
    size_t updated = 0;
    (void)state;
    for (uint64_t now_ns = 1; now_ns <= 2; now_ns++)
        for (uint32_t i = 0; i < CONTACTS_MAX; i++) {
            struct packet_key key = packet_key_of(&i, sizeof(i));
            contacts_add(&contacts, &key, now_ns);
        }
    assert_int_equal(contacts.overflow_ns, 0);
    contacts_add(&contacts, &(struct packet_key){{1}}, 3);
    assert_int_equal(contacts.overflow_ns, 3);
    for (size_t i = 0; i < CONTACT_SLOTS; i++)
        updated += contacts.slots[i].seen_ns == 2;
    assert_int_equal(updated, CONTACTS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_set_updates_its_addresses_and_notes_any_other),
    };
    return cmocka_run_group_tests_name("contacts", tests, NULL, NULL);
}
