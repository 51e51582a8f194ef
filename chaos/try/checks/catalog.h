/* Names all checks, and the kinds of findings that they bring. check.h explains how to add one. */
#ifndef SEVER_CHAOS_TRY_CHECKS_CATALOG_H
#define SEVER_CHAOS_TRY_CHECKS_CATALOG_H

/* Each of these checks decides the load. A try has the first one that fits. */
#define LOAD_CHECK_LIST(CHECK)                                                                     \
    CHECK(leased_lock), CHECK(lasting_lock), CHECK(lock), CHECK(ids), CHECK(counter), CHECK(bank), \
        CHECK(register), CHECK(unique_keys), CHECK(collection), CHECK(plain_load), CHECK(probes)

/* These add to a load. A try has all that fit, and their columns have this order. */
#define ADDED_CHECK_LIST(CHECK) CHECK(once), CHECK(deletes), CHECK(invariant), CHECK(service)

/* Each of these kinds is defined in the file of its check. The audit looks for them in this
 * order. findings.h has the common kinds. */
#define OWN_FINDING_LIST(FINDING)                                                                  \
    FINDING(DUPLICATE, duplicate), FINDING(UNDONE_DELETE, undone_delete),                          \
        FINDING(WRONG_TOTAL, wrong_total), FINDING(INVARIANT, invariant),                          \
        FINDING(OVERLAP, overlap)

#endif
