/* Applies --only. Its words select the rows whose names begin with them. If there are none, they
 * may describe a row of their own: a fault of the table, and any nodes, groups or selectors. */
#include <errno.h>
#include <string.h>

#include "chaos/try/plan/internal.h"

#define ALL_HALFWAY "halfway" /* This word selects all rows that interrupt work halfway. */

static bool selects(const char *words, const struct plan_row *row)
{
    struct text name = {0}, plain = {0};
    size_t length = strlen(words);
    plan_append_name(row->fault, text_get(&row->target), &name);
    plan_append_plain_name(row->fault, text_get(&row->target), &plain);
    bool matches = strncmp(name.data, words, length) == 0 &&
                   (name.data[length] == '\0' || name.data[length] == ' ');
    matches |= strcmp(plain.data, words) == 0;
    matches |=
        plan_find_schedule(row->fault) && strcmp(words, plan_row_types[TRY_COMPOUND].name) == 0;
    matches |= plan_find_halfway(row->fault) && strcmp(words, ALL_HALFWAY) == 0;
    text_free(&name);
    text_free(&plain);
    return matches;
}

/* ---- a row of the user's own ----------------------------------------------------------------- */

/* Returns whether the words fit the pattern, and appends what stands for its @. What follows the
 * target may be left out, unless it is all that names the fault. */
static bool match_pattern(const char *pattern, const char *words, struct text *target)
{
    const char *mark = pattern ? strchr(pattern, '@') : NULL;
    size_t before = mark ? (size_t)(mark - pattern) : 0;
    if (!mark || strncmp(words, pattern, before) != 0)
        return false;
    size_t length = strlen(words + before), after = strlen(mark + 1);
    if (length >= after && strcmp(words + before + length - after, mark + 1) == 0)
        length -= after;
    else if (!before)
        return false;
    text_append(target, "%.*s", (int)length, words + before);
    return true;
}

/* A name goes before a plain name, so that "kill slow" is about a node that is called "slow". */
static enum try_fault read_fault(const char *words, struct text *target)
{
    for (enum try_fault fault = 0; fault < TRY_FAULTS; fault++)
        if (match_pattern(plan_row_types[fault].name, words, target))
            return fault;
    for (enum try_fault fault = 0; fault < TRY_FAULTS; fault++)
        if (match_pattern(plan_row_types[fault].plain_name, words, target))
            return fault;
    return TRY_FAULTS;
}

static void explain_word(const char *word, int length, struct text *problem)
{
    if (strncmp(word, "leader", 6) == 0 || strncmp(word, "follower", 8) == 0)
        text_append(problem, ", and Sever knows no %.*s in this cluster", length, word);
    else if (strncmp(word, "minority", 8) == 0 || strncmp(word, "majority", 8) == 0)
        text_append(problem, ", and a %.*s needs three voters", length, word);
    else
        text_append(problem, ", and no node is called '%.*s'", length, word);
}

/* A step knows no groups, so the target lists their nodes. */
static void expand_target(const struct cluster_facts *facts, const char *written,
                          struct text *target, struct text *problem)
{
    node_set named = 0;
    for (size_t length; *(written += strspn(written, ", ")); written += length) {
        length = strcspn(written, ", ");
        node_set nodes = plan_find_name(facts, written, length);
        if (length == 3 && strncmp(written, "all", length) == 0)
            nodes = node_set_all(facts->node_count);
        named |= nodes;
        if (!nodes && plan_find_selector(facts, written, length))
            text_append(target, "%s%.*s", target->length ? "," : "", (int)length, written);
        else if (!nodes && !problem->length)
            explain_word(written, (int)length, problem);
    }
    if (named && target->length)
        text_append(target, ",");
    plan_append_nodes(facts, named, target);
    if (!target->length && !problem->length)
        text_append(problem, ", and it names no node");
}

static void check_target(const struct cluster_facts *facts, enum try_fault fault,
                         const char *target, struct text *problem)
{
    const struct row_type *type = &plan_row_types[fault];
    bool needs_rest = type->is_partition || type->halfway || type->targets == TARGETS_EACH_SERVICE;
    node_set spared = plan_find_candidates(facts, target) & ~plan_find_victims(facts, fault);
    if (needs_rest && plan_find_named(facts, target) == node_set_all(facts->node_count))
        text_append(problem, ", and this fault needs a node on its other side");
    else if (spared)
        text_append(problem, ", and --spare keeps %s running",
                    facts->nodes[node_set_first(spared)].name);
}

/* The victims are named nodes or the leader. Those of a freeze may await certain others. */
static void expand_halfway_target(const struct cluster_facts *facts, enum try_fault fault,
                                  char *written, struct text *target, struct text *problem)
{
    bool may_await = plan_row_types[fault].targets == TARGETS_AWAITING;
    char *mark = may_await ? strstr(written, PLAN_AWAITING) : NULL;
    const char *awaited = mark ? mark + strlen(PLAN_AWAITING) : PLAN_PEERS;
    struct text partners = {0};
    if (mark)
        *mark = '\0';
    expand_target(facts, written, target, problem);
    if (!problem->length)
        check_target(facts, fault, text_get(target), problem);
    node_set named = plan_find_named(facts, text_get(target));
    if (!problem->length && strcmp(text_get(target), "leader") != 0 &&
        named != plan_find_candidates(facts, text_get(target)))
        text_append(problem, ", and this fault takes only names or 'leader'");
    if (strcmp(awaited, PLAN_PEERS) != 0)
        expand_target(facts, awaited, &partners, problem);
    if (!problem->length && partners.length && !(plan_find_named(facts, partners.data) & ~named))
        text_append(problem, ", and a node can await only others that are named");
    if (mark)
        text_append(target, PLAN_AWAITING "%s", partners.length ? partners.data : PLAN_PEERS);
    text_free(&partners);
}

/* Returns the index of the row, which follows the others of its kind. */
static size_t find_or_add(const struct cluster_facts *facts, struct plan *plan,
                          enum try_fault fault, const char *target)
{
    size_t index = plan->row_count;
    for (size_t i = 0; i < plan->row_count; i++) {
        if (plan->rows[i].fault != fault)
            continue;
        if (strcmp(text_get(&plan->rows[i].target), target) == 0)
            return i;
        index = i + 1;
    }
    plan_insert(plan, index, fault, target,
                plan_find_obstacle(facts, plan_find_candidates(facts, target), fault));
    return index;
}

/* Returns NULL if the words describe no row, and may then say why. */
static struct plan_row *describe_row(const struct cluster_facts *facts, struct plan *plan,
                                     const char *words, struct text *problem)
{
    struct text written = {0}, target = {0};
    struct plan_row *row = NULL;
    enum try_fault fault = read_fault(words, &written);
    if (fault == TRY_FAULTS)
        return NULL;
    if (plan_find_halfway(fault) && written.length) {
        expand_halfway_target(facts, fault, written.data, &target, problem);
    } else {
        expand_target(facts, text_get(&written), &target, problem);
        if (!problem->length)
            check_target(facts, fault, text_get(&target), problem);
    }
    if (!problem->length) {
        size_t index = find_or_add(facts, plan, fault, text_get(&target));
        row = &plan->rows[index];
    }
    text_free(&written);
    text_free(&target);
    return row;
}

/* ---- the selection --------------------------------------------------------------------------- */

[[nodiscard]]
static int refuse(const struct cluster_facts *facts, const struct plan *plan, const char *words,
                  const char *problem, struct error *error)
{
    struct text names = {0};
    for (const struct plan_row *row = plan->rows; row < plan->rows + plan->row_count; row++) {
        text_append(&names, "%s'", names.length ? ", " : "");
        if (plan_is_application(facts))
            plan_append_plain_name(row->fault, text_get(&row->target), &names);
        else
            plan_append_name(row->fault, text_get(&row->target), &names);
        text_append(&names, "'");
    }
    error_set_at(error, -EINVAL, "--only", "no row begins with '%s'%s; the rows are %s", words,
                 problem, text_get(&names));
    text_free(&names);
    return -EINVAL;
}

[[nodiscard]]
static int mark_rows(const struct cluster_facts *facts, struct plan *plan, const char *words,
                     struct error *error)
{
    struct text problem = {0};
    bool has_match = false;
    for (struct plan_row *row = plan->rows; row < plan->rows + plan->row_count; row++) {
        if (selects(words, row))
            has_match = row->is_selected = true;
    }
    if (has_match)
        return 0;
    struct plan_row *own = describe_row(facts, plan, words, &problem);
    int code = own ? 0 : refuse(facts, plan, words, text_get(&problem), error);
    if (own)
        own->is_selected = true;
    text_free(&problem);
    return code;
}

int plan_select(const struct plan_input *input, struct plan *plan, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < input->only_count; i++)
        code = mark_rows(input->facts, plan, input->only[i], error);
    for (size_t i = plan->row_count; i-- > 0;)
        if (!plan->rows[i].is_selected)
            plan_remove(plan, i);
    return code;
}
