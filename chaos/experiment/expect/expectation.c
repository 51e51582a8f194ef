/* Reads the section `expect`. The first words of a sentence select its kind, whose descriptor
 * (type.h) parses the others. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "chaos/experiment/advice.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/phrases.h"
#include "chaos/experiment/expect/sentence.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/shorthand.h"
#include "chaos/experiment/type.h"
#include "proxy/base/text.h"

enum { EXAMPLE_MAX = 80 };

/* Returns whether the type applies to the experiment's workload. */
static bool suits(const struct sentence *sentence, const struct expectation_type *type)
{
    return !type->only || type->workloads[sentence->reader->experiment->workload.kind];
}

/* Reports the error `wrong`, followed by as many suitable expectations as the message holds. */
[[nodiscard]]
static int refuse_form(const struct sentence *sentence, const char *wrong)
{
    char examples[EXPERIMENT_EXPECTATIONS][EXAMPLE_MAX];
    const char *choice[EXPERIMENT_EXPECTATIONS];
    size_t count = 0, length = strlen(wrong) + sizeof(": write  or ");
    for (enum experiment_expectation_kind i = 0; i < EXPERIMENT_EXPECTATIONS; i++) {
        const struct expectation_type *type = expectation_type_of(i);
        /* Only simulated runs can check node state, and a `check` step implies its expectation. */
        if (!suits(sentence, type) || type->input == INPUT_NODE_STATE ||
            type->input == INPUT_CHECKS || type->input == INPUT_INVARIANT)
            continue;
        if (type->needs_terms) /* These would take the room of more common ones. */
            continue;
        snprintf(examples[count], EXAMPLE_MAX, "'%s%s'", type->beginnings[0].word,
                 type->beginnings[0].rest);
        length += strlen(examples[count]) + strlen(", ");
        if (length > ERROR_MESSAGE_MAX)
            break;
        choice[count] = examples[count];
        count++;
    }
    struct text list = {0};
    int result = reader_refuse(sentence->reader, sentence->node, "%s: write %s", wrong,
                               reader_append_choice(&list, choice, count));
    text_free(&list);
    return result;
}

[[nodiscard]]
static int refuse_unknown(const struct sentence *sentence)
{
    const char *words[EXPERIMENT_EXPECTATIONS * EXPECTATION_BEGINNINGS_MAX];
    size_t count = 0;
    for (enum experiment_expectation_kind i = 0; i < EXPERIMENT_EXPECTATIONS; i++) {
        const struct expectation_type *type = expectation_type_of(i);
        for (size_t j = 0; j < EXPECTATION_BEGINNINGS_MAX && type->beginnings[j].word; j++)
            /* Shorter words would give false suggestions. */
            if (strlen(type->beginnings[j].word) > 3)
                words[count++] = type->beginnings[j].word;
    }
    const char *nearest = reader_nearest(sentence_peek(sentence), words, count);
    if (nearest)
        return reader_refuse(sentence->reader, sentence->node,
                             "unknown expectation '%.60s': did you mean '%s'?",
                             sentence_peek(sentence), nearest);
    char wrong[100];
    snprintf(wrong, sizeof(wrong), "unknown expectation '%.60s'", sentence->node->text);
    return refuse_form(sentence, wrong);
}

[[nodiscard]]
static int check_cluster(const struct sentence *sentence, const struct expectation_type *type)
{
    const struct experiment_cluster *cluster = &sentence->reader->experiment->cluster;
    if (type->needs_leader && !cluster->leader_line)
        return reader_refuse(sentence->reader, sentence->node,
                             "'%.80s' needs 'leader' in the cluster, such as \"role:leader\"",
                             sentence->node->text);
    if (type->needs_terms && !system_type_of(cluster->system)->has_terms)
        return reader_refuse(sentence->reader, sentence->node,
                             "%s does not report election terms: remove this expectation",
                             system_type_of(cluster->system)->name);
    if (type->needs_leader && type->needs_terms && system_type_of(cluster->system)->has_late_terms)
        return reader_refuse(sentence->reader, sentence->node,
                             "a new leader of etcd reports its old term until it has applied an "
                             "entry: remove this expectation");
    if (type->needs_order && system_type_of(cluster->system)->unordered_sets)
        return reader_refuse(sentence->reader, sentence->node,
                             "%s returns the elements of a set in no particular order: remove this "
                             "expectation, or write 'no acknowledged write lost'",
                             system_type_of(cluster->system)->name);
    return 0;
}

[[nodiscard]]
static int check_workload(const struct sentence *sentence, const struct expectation_type *type)
{
    enum experiment_workload_kind kind = sentence->reader->experiment->workload.kind;
    if (sentence->reader->experiment->workload.is_absent &&
        type->demand != DEMAND_EVENTUAL_SERVICE &&
        (type->only || type->input == INPUT_REQUESTS || type->input == INPUT_WRITES))
        return reader_refuse(sentence->reader, sentence->node,
                             "the experiment needs the key 'workload'%s for '%.80s'",
                             type->input == INPUT_REQUESTS ? " or 'probes'" : "",
                             sentence->node->text);
    if (type->input == INPUT_INVARIANT && !sentence->reader->experiment->audit.invariant)
        return reader_refuse(sentence->reader, sentence->node,
                             "'%.80s' needs a command: add 'audit: {invariant: COMMAND}'",
                             sentence->node->text);
    return suits(sentence, type)
               ? 0
               : reader_refuse(sentence->reader, sentence->node, "%s: write '%s'", type->only,
                               workload_type_of(kind)->main_expectation);
}

/* Without Sever's clients, the probes are the only operations that there are. */
[[nodiscard]]
static int check_probes(const struct sentence *sentence, struct experiment_expectation *expectation)
{
    enum expectation_input input = expectation_type_of(expectation->kind)->input;
    const struct experiment *experiment = sentence->reader->experiment;
    expectation->of_probes |= (input == INPUT_REQUESTS || input == INPUT_WRITES) &&
                              !experiment_workload_has_clients(&experiment->workload) &&
                              !experiment->workload.is_absent;
    if (!expectation->of_probes)
        return 0;
    if (input == INPUT_WRITES || expectation->part == EXPERIMENT_PART_WRITES)
        return reader_refuse(sentence->reader, sentence->node,
                             "'%.80s' needs writes: give the workload a 'kind' and 'clients'",
                             sentence->node->text);
    if (expectation->part == EXPERIMENT_PART_READS)
        expectation->part = EXPERIMENT_PART_ALL; /* Every probe is a read, even one that is late. */
    return experiment->probe_count ? 0
                                   : reader_refuse(sentence->reader, sentence->node,
                                                   "'%.80s' needs probes: add the section 'probes'",
                                                   sentence->node->text);
}

/* Returns the example of what follows this first word, or NULL if the type begins differently. */
static const char *find_rest(const struct expectation_type *type, const char *first)
{
    if (type->begins_with_share && first[strspn(first, "0123456789.")] == '%')
        return type->beginnings[0].rest;
    for (size_t i = 0; i < EXPECTATION_BEGINNINGS_MAX && type->beginnings[i].word; i++)
        if (strcmp(first, type->beginnings[i].word) == 0)
            return type->beginnings[i].rest;
    return NULL;
}

/* If several kinds begin with the same word, the second word decides. Returns
 * EXPERIMENT_EXPECTATIONS if no kind fits. */
static enum experiment_expectation_kind find_kind(const struct sentence *sentence)
{
    enum experiment_expectation_kind found = EXPERIMENT_EXPECTATIONS;
    const char *second = sentence->count > 1 ? sentence->words[1] : "";
    for (enum experiment_expectation_kind kind = 0; kind < EXPERIMENT_EXPECTATIONS; kind++) {
        const char *rest = find_rest(expectation_type_of(kind), sentence_peek(sentence));
        if (rest && *rest && strncmp(second, rest + 1, strcspn(rest + 1, " ")) == 0)
            return kind;
        if (rest && found == EXPERIMENT_EXPECTATIONS)
            found = kind;
    }
    return found;
}

/* Takes the words of `rest`, each of which has a space before it. */
[[nodiscard]]
static int take_whole(struct sentence *sentence, const char *rest)
{
    char wanted[EXAMPLE_MAX], word[EXAMPLE_MAX];
    snprintf(wanted, sizeof(wanted), "'%s'", rest + strspn(rest, " "));
    for (const char *at = rest; *at; at += 1 + strlen(word)) {
        snprintf(word, sizeof(word), "%.*s", (int)strcspn(at + 1, " "), at + 1);
        if (!sentence_take(sentence, word))
            return sentence_refuse(sentence, wanted);
    }
    return 0;
}

[[nodiscard]]
static int take_expectation(struct sentence *sentence, struct experiment_expectation *expectation)
{
    expectation->kind = find_kind(sentence);
    if (expectation->kind == EXPERIMENT_EXPECTATIONS)
        return refuse_unknown(sentence);
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    sentence->next++;
    int result = check_cluster(sentence, type);
    if (!result)
        result = type->parse ? type->parse(sentence, expectation)
                             : take_whole(sentence, type->beginnings[0].rest);
    if (!result)
        result = check_workload(sentence, type);
    return result ? result : check_probes(sentence, expectation);
}

/* Letter case matters only in the name of a node, which follows "of", "the", "from" or "to". */
static bool keeps_case(const struct sentence *sentence, const char *word)
{
    static const char *const keywords[] = {"reads",    "writes", "operations", "majority",
                                           "minority", "the",    "probes"};
    const char *before = sentence->count ? sentence->words[sentence->count - 1] : "";
    bool is_link_end = strcmp(before, "from") == 0 || strcmp(before, "to") == 0;
    if (!is_link_end && strcmp(before, "of") != 0 && strcmp(before, "the") != 0)
        return false;
    /* Before the nodes are adopted, any word may be the name of one. */
    for (size_t i = 0; i < sizeof(keywords) / sizeof(keywords[0]); i++)
        if (reader_awaits_nodes(sentence->reader) && strcasecmp(word, keywords[i]) == 0)
            return false;
    return reader_is_node(sentence->reader, word) || reader_is_group(sentence->reader, word);
}

/* Splits a copy of the text into lower-case words, without the commas that end a phrase and without
 * a final period. A regular expression in quotes is not part of the words. */
[[nodiscard]]
static int split_words(struct sentence *sentence, const char *text)
{
    char *p = sentence->copy;
    sentence->quoted = strncasecmp(text, "logs ", 5) == 0 ? strpbrk(text, "\"'") : NULL;
    snprintf(p, sizeof(sentence->copy), "%.*s",
             sentence->quoted ? (int)(sentence->quoted - text) : SENTENCE_MAX, text);
    for (size_t i = 0; p[i]; i++)
        if ((p[i] == ',' && p[i + 1] == ' ') || (p[i] == '.' && !p[i + 1]))
            p[i] = ' ';
    shorthand_join_quantities(p);
    while (*p) {
        if (sentence->count == PHRASES_WORDS_MAX)
            return refuse_form(sentence, "the expectation has too many words");
        char *word = p;
        p += strcspn(p, " ");
        if (*p)
            *p++ = '\0';
        if (!keeps_case(sentence, word))
            for (char *letter = word; *letter; letter++)
                *letter = (char)tolower((unsigned char)*letter);
        sentence->words[sentence->count++] = word;
    }
    return 0;
}

struct attempt {
    struct sentence sentence;
    struct experiment_expectation *expectation;
};

static bool accept_words(void *context, const char *const words[], size_t count)
{
    struct attempt *attempt = context;
    struct sentence *sentence = &attempt->sentence;
    memcpy(sentence->words, words, count * sizeof(words[0]));
    sentence->count = count;
    sentence->next = 0;
    *attempt->expectation = (struct experiment_expectation){0};
    if (take_expectation(sentence, attempt->expectation))
        return false;
    if (sentence->next == count)
        return true;
    reader_refuse(sentence->reader, sentence->node,
                  "'%.60s' is not expected in '%.80s': this expectation has no such phrase",
                  sentence_peek(sentence), sentence->node->text);
    return false;
}

/* The error, if there is one, describes the words in the order in which they were written. */
[[nodiscard]]
static int take_in_any_order(const struct sentence *sentence,
                             struct experiment_expectation *expectation)
{
    struct reader silent = *sentence->reader;
    struct error ignored;
    silent.error = &ignored;
    struct attempt attempt = {
        {.reader = &silent, .node = sentence->node, .quoted = sentence->quoted}, expectation};
    if (accept_words(&attempt, sentence->words, sentence->count) ||
        phrases_try_orders(sentence->words, sentence->count, accept_words, &attempt))
        return 0;
    for (size_t i = 0; i < sentence->count; i++) {
        const struct advice *advice = advice_find(ADVICE_EXPECTATION, sentence->words[i]);
        if (advice)
            return reader_refuse(sentence->reader, sentence->node,
                                 "unknown expectation '%.60s': did you mean '%s'?",
                                 sentence->node->text, advice->key);
    }
    attempt.sentence.reader = sentence->reader;
    return accept_words(&attempt, sentence->words, sentence->count) ? 0 : -EINVAL;
}

/* The expression extends to the last quotation mark, so it needs no escapes of its own. */
[[nodiscard]]
static int read_pattern(const struct sentence *sentence, struct experiment_expectation *expectation)
{
    const char *quoted = sentence->quoted;
    size_t length = strlen(quoted);
    if (length < 3 || quoted[length - 1] != quoted[0])
        return reader_refuse(sentence->reader, sentence->node,
                             "'%.80s' must end with a regular expression between two quotes",
                             sentence->node->text);
    expectation->pattern = memory_copy_text(quoted + 1);
    expectation->pattern[length - 2] = '\0';
    int result =
        experiment_check_log_pattern(sentence->reader, sentence->node, expectation->pattern);
    if (!result && cluster_type_of(sentence->reader->experiment->cluster.network)->adopts_nodes)
        return reader_refuse(sentence->reader, sentence->node,
                             "Sever does not have the logs of adopted nodes: remove this "
                             "expectation");
    return result;
}

[[nodiscard]]
static int read_expectation(const struct reader *reader, const struct document_node *node,
                            struct experiment_expectation *expectation)
{
    struct sentence sentence = {.reader = reader, .node = node};
    const char *text;
    size_t prefix_length =
        node->kind == DOCUMENT_SCALAR ? (size_t)(optional_skip_prefix(node->text) - node->text) : 0;
    int result = reader_line(reader, node, "an expectation", SENTENCE_MAX + prefix_length, &text);
    if (!result)
        result = split_words(&sentence, text + prefix_length);
    if (!result)
        result = take_in_any_order(&sentence, expectation);
    if (!result && expectation_type_of(expectation->kind)->input == INPUT_LOGS)
        result = read_pattern(&sentence, expectation);
    if (result)
        return result;
    expectation->text = memory_copy_text(text);
    if (!expectation->of_probes && experiment_workload_has_clients(&reader->experiment->workload))
        expectation->clients = reader->experiment->workload.clients;
    expectation->random_faults = reader->experiment->random_faults;
    expectation->simulates_startup = reader->experiment->cluster.simulates_startup;
    expectation->line = node->line;
    expectation->column = node->column;
    return 0;
}

bool experiment_expects(const struct experiment *experiment, enum experiment_expectation_kind kind)
{
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (experiment->expectations[i].kind == kind)
            return true;
    return false;
}

bool experiment_asks_nothing(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    for (size_t i = 0; cluster->launches && i < cluster->node_count; i++)
        if (cluster->launches[i].settings.health.is_given)
            return false;
    return experiment->workload.is_absent && !cluster->has_system && !cluster->leader_line &&
           !experiment->stack.publishes_ports;
}

void experiment_imply(struct experiment *experiment, enum experiment_expectation_kind kind)
{
    const struct expectation_type *type = expectation_type_of(kind);
    struct text text = {0};
    if (experiment_expects(experiment, kind))
        return;
    text_append(&text, "%s%s", type->beginnings[0].word, type->beginnings[0].rest);
    experiment->expectations =
        memory_resize(experiment->expectations, experiment->expectation_count + 1,
                      sizeof(*experiment->expectations));
    experiment->expectations[experiment->expectation_count++] =
        (struct experiment_expectation){.kind = kind,
                                        .text = text.data,
                                        .is_implied = true,
                                        .random_faults = experiment->random_faults};
}

int experiment_read_expectations(const struct reader *reader, const struct document_node *node)
{
    struct experiment *experiment = reader->experiment;
    int result = reader_check_list(reader, node, "expect", 1, EXPERIMENT_EXPECTATIONS_MAX);
    if (result)
        return result;
    experiment->expectations =
        memory_allocate_zeroed(node->count, sizeof(experiment->expectations[0]));
    for (size_t i = 0; i < node->count && !result; i++) {
        struct experiment_expectation *here = &experiment->expectations[i];
        experiment->expectation_count++;
        result = read_expectation(reader, node->items[i], here);
        for (size_t j = 0; j < i && !result; j++)
            if (strcmp(optional_skip_prefix(experiment->expectations[j].text),
                       optional_skip_prefix(here->text)) == 0)
                result = reader_refuse(reader, node->items[i],
                                       "duplicate expectation '%s' (first on line %u): remove one",
                                       here->text, experiment->expectations[j].line);
    }
    if (!result && workload_type_of(experiment->workload.kind)->runs_command)
        experiment_imply(experiment, EXPECT_COMMAND);
    for (size_t i = 0; i < experiment->step_count && !result; i++)
        if (step_is_check(experiment->steps[i].action))
            experiment_imply(experiment, EXPECT_CHECKS);
    if (!result && fault_policy_of(experiment)->demands_full_recovery)
        experiment_imply(experiment, EXPECT_NO_CRASH);
    if (!result && !expectation_count_required(experiment))
        return reader_refuse(reader, node,
                             "this experiment could pass without testing anything: remove 'if "
                             "tested' from one expectation");
    return result;
}
