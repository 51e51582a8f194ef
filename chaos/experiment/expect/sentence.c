#include "chaos/experiment/expect/sentence.h"

#include <stdio.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "proxy/base/units.h"

const char *sentence_peek(const struct sentence *sentence)
{
    return sentence->next < sentence->count ? sentence->words[sentence->next] : "";
}

bool sentence_take(struct sentence *sentence, const char *word)
{
    if (strcmp(sentence_peek(sentence), word) != 0)
        return false;
    sentence->next++;
    return true;
}

int sentence_refuse(const struct sentence *sentence, const char *expected)
{
    if (sentence->next >= sentence->count)
        return reader_refuse(sentence->reader, sentence->node,
                             "'%.80s' is incomplete: %s must follow", sentence->node->text,
                             expected);
    return reader_refuse(sentence->reader, sentence->node,
                         "'%.60s' in '%.80s' is not understood: write %s there",
                         sentence_peek(sentence), sentence->node->text, expected);
}

int sentence_take_duration(struct sentence *sentence, struct experiment_expectation *expectation)
{
    struct error cause = {0};
    if (sentence->next == sentence->count)
        return sentence_refuse(sentence, "a duration such as 2s");
    if (units_parse_duration(sentence_peek(sentence), &expectation->within_ns, &cause))
        return reader_refuse_as(sentence->reader, sentence->node, &cause);
    sentence->next++;
    return 0;
}

int sentence_take_within(struct sentence *sentence, struct experiment_expectation *expectation)
{
    return sentence_take(sentence, "within") ? sentence_take_duration(sentence, expectation)
                                             : sentence_refuse(sentence, "'within' and a duration");
}

int sentence_take_count(struct sentence *sentence, struct experiment_expectation *expectation)
{
    struct error cause = {0};
    int64_t number = 0;
    if (sentence->next == sentence->count)
        return sentence_refuse(sentence, "a number");
    if (units_parse_integer(sentence_peek(sentence), 0, INT64_MAX, "number", &number, &cause))
        return reader_refuse_as(sentence->reader, sentence->node, &cause);
    sentence->next++;
    expectation->count = (uint64_t)number;
    return 0;
}

/* Takes "at least" or "at most". */
int sentence_take_bound(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!sentence_take(sentence, "at"))
        return sentence_refuse(sentence, "'at least' or 'at most'");
    expectation->at_most = sentence_take(sentence, "most");
    return expectation->at_most || sentence_take(sentence, "least")
               ? 0
               : sentence_refuse(sentence, "'least' or 'most'");
}

int sentence_take_side(struct sentence *sentence, struct experiment_expectation *expectation)
{
    char list[READER_LIST_MAX];
    if (!sentence_take(sentence, "of"))
        return 0;
    if (sentence_take(sentence, "majority")) {
        expectation->side = EXPERIMENT_SIDE_MAJORITY;
    } else if (sentence_take(sentence, "minority")) {
        expectation->side = EXPERIMENT_SIDE_MINORITY;
    } else if (reader_is_node(sentence->reader, sentence_peek(sentence)) ||
               reader_is_group(sentence->reader, sentence_peek(sentence))) {
        expectation->side = EXPERIMENT_SIDE_NODE;
        const char *name = sentence_peek(sentence);
        snprintf(expectation->node, sizeof(expectation->node), "%s", name);
        sentence->next++;
        if (reader_is_group(sentence->reader, name))
            return reader_add_group(sentence->reader, sentence->node, name, &expectation->nodes);
    } else {
        struct text text = {0};
        text_append(&text, "majority, minority or a node (%s)",
                    reader_node_list(sentence->reader, list));
        int result = sentence_refuse(sentence, text_get(&text));
        text_free(&text);
        return result;
    }
    return 0;
}

int sentence_take_phase(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (sentence_take(sentence, "before"))
        expectation->phase = EXPERIMENT_PHASE_BEFORE;
    else if (sentence_take(sentence, "during"))
        expectation->phase = EXPERIMENT_PHASE_DURING;
    else if (sentence_take(sentence, "after"))
        expectation->phase = EXPERIMENT_PHASE_AFTER;
    else
        return 0;
    return sentence_take(sentence, "faults") ? 0 : sentence_refuse(sentence, "'faults'");
}

/* Consumes an optional "of reads", "of writes" or "of probes". */
void sentence_take_part(struct sentence *sentence, struct experiment_expectation *expectation)
{
    size_t begin = sentence->next;
    bool of = sentence_take(sentence, "of");
    if (of && sentence_take(sentence, "reads"))
        expectation->part = EXPERIMENT_PART_READS;
    else if (of && sentence_take(sentence, "writes"))
        expectation->part = EXPERIMENT_PART_WRITES;
    else if (of && sentence->reader->experiment->probe_count && sentence_take(sentence, "probes"))
        expectation->of_probes = true;
    else
        sentence->next = begin;
}
