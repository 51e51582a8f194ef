/* Groups the additions and removals of a set by element, and matches them in O(n log n) time. */
#include "chaos/check/data/elements.h"

#include <stdlib.h>

#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

typedef const struct history_operation *operation_ref;

static int by_element(const void *left, const void *right)
{
    operation_ref a = *(const operation_ref *)left, b = *(const operation_ref *)right;
    return COMPARE(a->value, b->value) ?: COMPARE(a->invoke_ns, b->invoke_ns) ?: COMPARE(a, b);
}

/* Finds, for each addition, the first removal that may undo it. The removals are in invocation
 * order. One that ended before an addition began cannot undo any later addition either. */
static void find_removable(struct element *element, const operation_ref *removals, size_t count)
{
    size_t at = 0;
    for (size_t i = 0; i < element->count; i++) {
        struct addition *addition = &element->additions[i];
        while (at < count && removals[at]->return_ns < addition->operation->invoke_ns)
            at++;
        addition->removable_ns = at < count ? removals[at]->invoke_ns : HISTORY_NEVER;
    }
}

static operation_ref ends_first(operation_ref a, operation_ref b)
{
    return !a || (b && b->return_ns < a->return_ns) ? b : a;
}

/* Returns the first acknowledged removal that can only have found the first addition, or NULL. */
static operation_ref find_finder(const struct element *element, const operation_ref *removals,
                                 size_t count)
{
    operation_ref finder = NULL;
    for (size_t i = 0; i < count; i++)
        if (removals[i]->outcome == HISTORY_OK &&
            elements_last_addition(element, removals[i]->return_ns) == element->additions)
            finder = ends_first(finder, removals[i]);
    return finder;
}

/* first_done has room for count + 1 entries. Entry i becomes the removal that was acknowledged
 * first among those from i on. */
static void find_undoing(struct element *element, const operation_ref *removals, size_t count,
                         operation_ref finder, operation_ref *first_done)
{
    first_done[count] = NULL;
    for (size_t i = count; i-- > 0;)
        first_done[i] =
            ends_first(first_done[i + 1], removals[i]->outcome == HISTORY_OK ? removals[i] : NULL);
    for (size_t i = 0; i < element->count; i++) {
        struct addition *addition = &element->additions[i];
        size_t low =
            SORTED_SEARCH(at, 0, count, removals[at]->invoke_ns <= addition->operation->return_ns);
        operation_ref own = first_done[low];
        if (i == 0) {
            addition->undone_by = ends_first(own, finder);
        } else if (own && addition[-1].undone_by) {
            operation_ref earlier = addition[-1].undone_by;
            addition->undone_by = earlier->return_ns > own->return_ns ? earlier : own;
        }
    }
}

/* `group` has the operations of one element. Its removals are moved to its front. */
static void add_element(struct elements *elements, operation_ref *group, size_t count,
                        operation_ref *scratch)
{
    struct element *element = &elements->items[elements->count++];
    size_t removals = 0;
    *element = (struct element){.value = group[0]->value,
                                .additions = elements->additions + elements->addition_count};
    for (size_t i = 0; i < count; i++) {
        operation_ref operation = group[i];
        bool possible = operation->outcome == HISTORY_OK || operation->outcome == HISTORY_UNKNOWN;
        if (operation->function == HISTORY_ADD && possible)
            element->additions[element->count++].operation = operation;
        else if (operation->function == HISTORY_ADD)
            element->refused = operation;
        else if (possible)
            group[removals++] = operation;
    }
    elements->addition_count += element->count;
    find_removable(element, group, removals);
    find_undoing(element, group, removals,
                 elements->removals_find ? find_finder(element, group, removals) : NULL, scratch);
}

void elements_collect(struct elements *elements, const struct history *history)
{
    operation_ref *changes = memory_allocate_zeroed(history->count + 1, sizeof(*changes));
    size_t count = 0;
    for (size_t i = 0; i < history->count; i++)
        if (history->operations[i].function == HISTORY_ADD ||
            history->operations[i].function == HISTORY_REMOVE)
            changes[count++] = &history->operations[i];
    qsort(changes, count, sizeof(*changes), by_element);
    operation_ref *scratch = memory_allocate_zeroed(count + 1, sizeof(*scratch));
    *elements = (struct elements){
        .items = memory_allocate_zeroed(count + 1, sizeof(*elements->items)),
        .additions = memory_allocate_zeroed(count + 1, sizeof(*elements->additions)),
        .removals_find = !history->counted};
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && changes[end]->value == changes[first]->value)
            end++;
        add_element(elements, changes + first, end - first, scratch);
    }
    free(scratch);
    free(changes);
}

void elements_free(struct elements *elements)
{
    free(elements->items);
    free(elements->additions);
}

static int compare_value(const void *value, const void *element)
{
    int64_t a = *(const int64_t *)value, b = ((const struct element *)element)->value;
    return COMPARE(a, b);
}

const struct element *elements_find(const struct elements *elements, int64_t value)
{
    return bsearch(&value, elements->items, elements->count, sizeof(*elements->items),
                   compare_value);
}

const struct addition *elements_last_addition(const struct element *element, uint64_t time_ns)
{
    size_t low = SORTED_SEARCH(at, 0, element ? element->count : 0,
                               element->additions[at].operation->invoke_ns <= time_ns);
    return low ? &element->additions[low - 1] : NULL;
}
