/* This file parses expectations, which are sentences whose words are matched from left to right.
 * The first word selects the kind of expectation, and each kind is a row of a table. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "chaos/experiment/expect/phrases.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/type.h"
#include "chaos/experiment/typing.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"

enum { WORDS_MAX = PHRASES_WORDS_MAX, SENTENCE_MAX = 400, EXAMPLE_MAX = 80 };

struct sentence {
    const struct reader *reader;
    const struct document_node *node;
    char copy[SENTENCE_MAX + 1];
    const char *words[WORDS_MAX];
    size_t count, next;
    const char *quoted; /* the text from the first quotation mark on, or NULL */
};

enum { BEGINNINGS_MAX = 2 };

/* What is absent is NULL or false. */
struct expectation_type {
    struct {
        const char *word; /* the first */
        const char *rest; /* an example of what may follow, for messages */
    } beginnings[BEGINNINGS_MAX];
    bool share;        /* the first word is a share such as 99% */
    bool whole;        /* `rest` is no example: it must follow */
    bool needs_leader; /* the cluster's line that tells who leads */
    bool needs_terms;
    const char *only;                     /* why it is for some workloads only, */
    bool workloads[EXPERIMENT_WORKLOADS]; /* which are these */
    bool needs_order;                     /* of the elements that a server tells */
    /* The words after the first. */
    int (*take)(struct sentence *sentence, struct experiment_expectation *expectation);
};

static const char *peek(const struct sentence *sentence)
{
    return sentence->next < sentence->count ? sentence->words[sentence->next] : "";
}

static bool take(struct sentence *sentence, const char *word)
{
    if (strcmp(peek(sentence), word) != 0)
        return false;
    sentence->next++;
    return true;
}

static int refuse(const struct sentence *sentence, const char *expected)
{
    if (sentence->next >= sentence->count)
        return reader_refuse(sentence->reader, sentence->node,
                             "'%.80s' is incomplete: %s must follow", sentence->node->text,
                             expected);
    return reader_refuse(sentence->reader, sentence->node,
                         "'%.60s' in '%.80s' is not understood: write %s there", peek(sentence),
                         sentence->node->text, expected);
}

static int take_duration(struct sentence *sentence, struct experiment_expectation *expectation)
{
    struct error cause = {0};
    if (sentence->next == sentence->count)
        return refuse(sentence, "a duration such as 2s");
    if (units_parse_duration(peek(sentence), &expectation->within_ns, &cause))
        return reader_refuse_as(sentence->reader, sentence->node, &cause);
    sentence->next++;
    return 0;
}

static int take_within(struct sentence *sentence, struct experiment_expectation *expectation)
{
    return take(sentence, "within") ? take_duration(sentence, expectation)
                                    : refuse(sentence, "'within' and a duration");
}

/* Takes "of reads", "of writes" or "of probes", if one of them is there. */
static void take_part(struct sentence *sentence, struct experiment_expectation *expectation)
{
    size_t begin = sentence->next;
    bool of = take(sentence, "of");
    if (of && take(sentence, "reads"))
        expectation->part = EXPERIMENT_PART_READS;
    else if (of && take(sentence, "writes"))
        expectation->part = EXPERIMENT_PART_WRITES;
    else if (of && sentence->reader->experiment->probe_count && take(sentence, "probes"))
        expectation->of_probes = true;
    else
        sentence->next = begin;
}

static int take_side(struct sentence *sentence, struct experiment_expectation *expectation)
{
    char list[READER_LIST_MAX];
    if (!take(sentence, "of"))
        return 0;
    if (take(sentence, "majority")) {
        expectation->side = EXPERIMENT_SIDE_MAJORITY;
    } else if (take(sentence, "minority")) {
        expectation->side = EXPERIMENT_SIDE_MINORITY;
    } else if (reader_is_node(sentence->reader, peek(sentence))) {
        expectation->side = EXPERIMENT_SIDE_NODE;
        snprintf(expectation->node, sizeof(expectation->node), "%s", peek(sentence));
        sentence->next++;
    } else {
        struct text text = {0};
        text_append(&text, "majority, minority or a node (%s)",
                    reader_node_list(sentence->reader, list));
        int result = refuse(sentence, text_get(&text));
        text_free(&text);
        return result;
    }
    return 0;
}

static int take_phase(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (take(sentence, "before"))
        expectation->phase = EXPERIMENT_PHASE_BEFORE;
    else if (take(sentence, "during"))
        expectation->phase = EXPERIMENT_PHASE_DURING;
    else if (take(sentence, "after"))
        expectation->phase = EXPERIMENT_PHASE_AFTER;
    else
        return 0;
    return take(sentence, "faults") ? 0 : refuse(sentence, "'faults'");
}

static int take_count(struct sentence *sentence, struct experiment_expectation *expectation)
{
    struct error cause = {0};
    int64_t number = 0;
    if (sentence->next == sentence->count)
        return refuse(sentence, "a number");
    if (units_parse_integer(peek(sentence), 0, INT64_MAX, "number", &number, &cause))
        return reader_refuse_as(sentence->reader, sentence->node, &cause);
    sentence->next++;
    expectation->count = (uint64_t)number;
    return 0;
}

/* "at least" or "at most". */
static int take_bound(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!take(sentence, "at"))
        return refuse(sentence, "'at least' or 'at most'");
    expectation->at_most = take(sentence, "most");
    return expectation->at_most || take(sentence, "least") ? 0
                                                           : refuse(sentence, "'least' or 'most'");
}

/* Two kinds begin with "minority". The second word selects the kind. */
static int take_minority(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (take(sentence, "stops"))
        expectation->kind = EXPECT_MINORITY_STOPS;
    else if (take(sentence, "shuts") && take(sentence, "down"))
        expectation->kind = EXPECT_SHUTS_DOWN;
    else
        return refuse(sentence, "'stops within' or 'shuts down within' and a duration");
    return take_within(sentence, expectation);
}

static int take_steps_down(struct sentence *sentence, struct experiment_expectation *expectation)
{
    return take(sentence, "steps") && take(sentence, "down")
               ? take_within(sentence, expectation)
               : refuse(sentence, "'steps down within' and a duration");
}

static int take_new_leader(struct sentence *sentence, struct experiment_expectation *expectation)
{
    return take(sentence, "leader") ? take_within(sentence, expectation)
                                    : refuse(sentence, "'leader within' and a duration");
}

static int take_terms(struct sentence *sentence, struct experiment_expectation *expectation)
{
    expectation->at_most = true;
    if (!(take(sentence, "rise") && take(sentence, "by") && take(sentence, "at") &&
          take(sentence, "most")))
        return refuse(sentence, "'rise by at most' and a number");
    int result = take_count(sentence, expectation);
    return result ? result : take_phase(sentence, expectation);
}

static int take_come_back(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!(take(sentence, "nodes") && take(sentence, "come") && take(sentence, "back")))
        return refuse(sentence, "'nodes come back'");
    return take(sentence, "within") ? take_duration(sentence, expectation) : 0;
}

static int take_lost(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (strcmp(sentence->words[0], "no") == 0) {
        expectation->at_most = true;
        return take(sentence, "acknowledged") && take(sentence, "write") && take(sentence, "lost")
                   ? 0
                   : refuse(sentence, "'no acknowledged write lost'");
    }
    if (!(take(sentence, "writes") && take(sentence, "lost")))
        return refuse(sentence, "'acknowledged writes lost at least|most' and a number");
    int result = take_bound(sentence, expectation);
    return result ? result : take_count(sentence, expectation);
}

static int take_writes_wait(struct sentence *sentence, struct experiment_expectation *expectation)
{
    return take(sentence, "wait") ? take_within(sentence, expectation)
                                  : refuse(sentence, "'wait within' and a duration");
}

static int take_availability(struct sentence *sentence, struct experiment_expectation *expectation)
{
    struct error cause = {0};
    take_part(sentence, expectation);
    int result = take_side(sentence, expectation);
    if (!result)
        result = take_phase(sentence, expectation);
    if (result)
        return result;
    if (!take(sentence, "at"))
        return refuse(sentence, expectation->phase == EXPERIMENT_PHASE_ALL
                                    ? "'of ...', 'before|during|after faults' or 'at least|most'"
                                    : "'at least' or 'at most'");
    if (take(sentence, "most"))
        expectation->at_most = true;
    else if (!take(sentence, "least"))
        return refuse(sentence, "'least' or 'most'");
    if (sentence->next == sentence->count)
        return refuse(sentence, "a percentage such as 80%");
    if (units_parse_share(peek(sentence), &expectation->share_ppb, &cause))
        return reader_refuse_as(sentence->reader, sentence->node, &cause);
    sentence->next++;
    return 0;
}

static int take_transactions(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!take(sentence, "fit"))
        return refuse(sentence, "'fit' and a consistency model");
    if (sentence->next == sentence->count)
        return refuse(sentence, "a consistency model such as serializable");
    snprintf(expectation->model, sizeof(expectation->model), "%s", peek(sentence));
    sentence->next++;
    return 0;
}

static int take_latency(struct sentence *sentence, struct experiment_expectation *expectation)
{
    struct error cause = {0};
    size_t begin = sentence->next;
    if (units_parse_share(sentence->words[0], &expectation->share_ppb, &cause))
        return reader_refuse_as(sentence->reader, sentence->node, &cause);
    take_part(sentence, expectation);
    if (sentence->next == begin && !(take(sentence, "of") && take(sentence, "operations")))
        return refuse(sentence, "'of reads', 'of writes' or 'of operations'");
    int result = take_side(sentence, expectation);
    if (!result)
        result = take_within(sentence, expectation);
    return result ? result : take_phase(sentence, expectation);
}

static int take_adds_up(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!(take(sentence, "adds") && take(sentence, "up")))
        return refuse(sentence, "'adds up'");
    int result = strcmp(peek(sentence), "within") == 0 ? take_within(sentence, expectation) : 0;
    if (!result)
        result = take_phase(sentence, expectation);
    if (!result && expectation->within_ns && expectation->phase != EXPERIMENT_PHASE_AFTER)
        return refuse(sentence, "'after faults' ('within' counts from the end of the faults)");
    return result;
}

static int take_seen(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!take(sentence, "seen"))
        return refuse(sentence, "'seen within' and a duration");
    int result = take_within(sentence, expectation);
    return result ? result : take_phase(sentence, expectation);
}

static int take_behind(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!(take(sentence, "at") && take(sentence, "most")))
        return refuse(sentence, "'at most' and a duration");
    int result = take_duration(sentence, expectation);
    return result || take(sentence, "behind") ? result : refuse(sentence, "'behind'");
}

static const struct expectation_type linearizable = {
    .beginnings = {{"linearizable", ""}},
    .only = "'linearizable' applies only to the workloads register and kv",
    .workloads = {[EXPERIMENT_REGISTER] = true, [EXPERIMENT_KV] = true},
};

static const struct expectation_type minority_stops = {
    .beginnings = {{"minority", " stops within 2s"}},
    .take = take_minority,
};

static const struct expectation_type shuts_down = {
    .beginnings = {{"minority", " shuts down within 2s"}},
    .take = take_minority,
};

static int take_recovers(struct sentence *sentence, struct experiment_expectation *expectation)
{
    expectation->of_probes = strcmp(sentence->words[0], "probes") == 0;
    if (expectation->of_probes && !take(sentence, "recover"))
        return refuse(sentence, "'recover within' and a duration");
    return take_within(sentence, expectation);
}

static const struct expectation_type recovers = {
    .beginnings = {{"recovers", " within 5s"}, {"probes", " recover within 5s"}},
    .take = take_recovers,
};

static const struct expectation_type availability = {
    .beginnings = {{"availability", " at least 80%"}},
    .take = take_availability,
};

static const struct expectation_type steps_down = {
    .beginnings = {{"leader", " steps down within 3s"}},
    .needs_leader = true,
    .take = take_steps_down,
};

static const struct expectation_type new_leader = {
    .beginnings = {{"new", " leader within 3s"}},
    .needs_leader = true,
    .take = take_new_leader,
};

static const struct expectation_type terms = {
    .beginnings = {{"terms", " rise by at most 2"}},
    .needs_terms = true,
    .take = take_terms,
};

static const struct expectation_type lost = {
    .beginnings = {{"no", " acknowledged write lost"}, {"acknowledged", " writes lost at most 5"}},
    .only = "lost writes are counted only for the workloads set and queue",
    .workloads = {[EXPERIMENT_SET] = true, [EXPERIMENT_QUEUE] = true},
    .take = take_lost,
};

static const struct expectation_type writes_wait = {
    .beginnings = {{"writes", " wait within 1s"}},
    .take = take_writes_wait,
};

static const struct expectation_type transactions = {
    .beginnings = {{"transactions", " fit serializable"}, {"operations", " fit causal"}},
    .only = "consistency models apply only to transactional workloads and to registers",
    .workloads = {[EXPERIMENT_LIST_APPEND] = true,
                  [EXPERIMENT_RW_REGISTER] = true,
                  [EXPERIMENT_LONG_FORK] = true,
                  [EXPERIMENT_REGISTER] = true},
    .take = take_transactions,
};

static const struct expectation_type latency = {
    .beginnings = {{"99%", " of reads within 50ms"}},
    .share = true,
    .take = take_latency,
};

static const struct expectation_type adds_up = {
    .beginnings = {{"counter", " adds up"}},
    .only = "this expectation applies only to the workload counter",
    .workloads = {[EXPERIMENT_COUNTER] = true},
    .take = take_adds_up,
};

static const struct expectation_type balances = {
    .beginnings = {{"balances", " add up"}},
    .only = "this expectation applies only to the workload bank",
    .workloads = {[EXPERIMENT_BANK] = true},
    .whole = true,
};

static const struct expectation_type seen = {
    .beginnings = {{"elements", " seen within 2s"}},
    .only = "this expectation applies only to the workload set",
    .workloads = {[EXPERIMENT_SET] = true},
    .take = take_seen,
};

static const struct expectation_type once = {
    .beginnings = {{"messages", " arrive once"}},
    .only = "this expectation applies only to the workload queue",
    .workloads = {[EXPERIMENT_QUEUE] = true},
    .whole = true,
};

static const struct expectation_type offsets = {
    .beginnings = {{"offsets", " agree"}},
    .only = "this expectation applies only to the workload log",
    .workloads = {[EXPERIMENT_LOG] = true},
    .whole = true,
};

static const struct expectation_type unique = {
    .beginnings = {{"ids", " are unique"}},
    .only = "this expectation applies only to the workload unique-ids",
    .workloads = {[EXPERIMENT_UNIQUE_IDS] = true},
    .whole = true,
};

static const struct expectation_type echoes = {
    .beginnings = {{"echoes", " match"}},
    .only = "this expectation applies only to the workload echo",
    .workloads = {[EXPERIMENT_ECHO] = true},
    .whole = true,
};

static const struct expectation_type order = {
    .beginnings = {{"additions", " stand in order"}},
    .only = "this expectation applies only to the workload set",
    .workloads = {[EXPERIMENT_SET] = true},
    .whole = true,
    .needs_order = true,
};

static const struct expectation_type behind = {
    .beginnings = {{"reads", " at most 1s behind"}},
    .only = "this expectation applies only to the workload register",
    .workloads = {[EXPERIMENT_REGISTER] = true},
    .take = take_behind,
};

static const struct expectation_type no_crash = {
    .beginnings = {{"no", " node crashes"}},
    .whole = true,
};

static const struct expectation_type come_back = {
    .beginnings = {{"all", " nodes come back"}},
    .take = take_come_back,
};

static const struct expectation_type one_leader = {
    .beginnings = {{"one", " leader per term"}},
    .whole = true,
    .needs_leader = true,
    .needs_terms = true,
};

static int take_logs(struct sentence *sentence, struct experiment_expectation *expectation)
{
    (void)expectation;
    return take(sentence, "never") && take(sentence, "match") && sentence->quoted
               ? 0
               : refuse(sentence, "'never match' and a regular expression in quotes");
}

static const struct expectation_type logs = {
    .beginnings = {{"logs", " never match \"panic\""}},
    .take = take_logs,
};

static int take_invariants(struct sentence *sentence, struct experiment_expectation *expectation)
{
    if (!take(sentence, "hold"))
        return refuse(sentence, "'hold' or 'hold in simulation'");
    expectation->in_simulation = take(sentence, "in");
    return !expectation->in_simulation || take(sentence, "simulation")
               ? 0
               : refuse(sentence, "'simulation'");
}

static const struct expectation_type invariants = {
    .beginnings = {{"invariants", " hold"}},
    .take = take_invariants,
};

static const struct expectation_type command = {
    .beginnings = {{"command", " succeeds"}},
    .only = "this expectation applies only to a workload with a 'command'",
    .workloads = {[EXPERIMENT_COMMAND] = true},
    .whole = true,
};

#define ROW(NAME, name) [EXPECT_##NAME] = &name
static const struct expectation_type *const types[EXPERIMENT_EXPECTATIONS] = {
    EXPERIMENT_EXPECTATION_LIST(ROW)};

/* Whether this experiment's workload can be put to it. */
static bool suits(const struct sentence *sentence, const struct expectation_type *type)
{
    return !type->only || type->workloads[sentence->reader->experiment->workload.kind];
}

/* "WRONG: write 'linearizable', ... or 'writes wait within 1s'" */
static int refuse_form(const struct sentence *sentence, const char *wrong)
{
    char examples[EXPERIMENT_EXPECTATIONS][EXAMPLE_MAX];
    const char *choice[EXPERIMENT_EXPECTATIONS];
    size_t count = 0;
    for (size_t i = 0; i < EXPERIMENT_EXPECTATIONS; i++) {
        if (!suits(sentence, types[i]) || i == EXPECT_INVARIANTS) /* Few clusters have them. */
            continue;
        snprintf(examples[count], EXAMPLE_MAX, "'%s%s'", types[i]->beginnings[0].word,
                 types[i]->beginnings[0].rest);
        choice[count] = examples[count];
        count++;
    }
    struct text list = {0};
    int result = reader_refuse(sentence->reader, sentence->node, "%s: write %s", wrong,
                               reader_append_choice(&list, choice, count));
    text_free(&list);
    return result;
}

static int refuse_unknown(const struct sentence *sentence)
{
    const char *words[EXPERIMENT_EXPECTATIONS * BEGINNINGS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < EXPERIMENT_EXPECTATIONS; i++)
        for (size_t j = 0; j < BEGINNINGS_MAX && types[i]->beginnings[j].word; j++)
            if (strlen(types[i]->beginnings[j].word) > 3) /* others are near to everything */
                words[count++] = types[i]->beginnings[j].word;
    const char *nearest = reader_nearest(peek(sentence), words, count);
    if (nearest)
        return reader_refuse(sentence->reader, sentence->node,
                             "unknown expectation '%.60s': did you mean '%s'?", peek(sentence),
                             nearest);
    char wrong[100];
    snprintf(wrong, sizeof(wrong), "unknown expectation '%.60s'", sentence->node->text);
    return refuse_form(sentence, wrong);
}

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
    if (type == &one_leader && cluster->system == EXPERIMENT_ETCD)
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

static int check_workload(const struct sentence *sentence, const struct expectation_type *type)
{
    enum experiment_workload_kind kind = sentence->reader->experiment->workload.kind;
    return suits(sentence, type)
               ? 0
               : reader_refuse(sentence->reader, sentence->node, "%s: write '%s'", type->only,
                               workload_type_of(kind)->main_expectation);
}

/* Without Sever's clients, the probes are the only operations that there are. */
static int check_probes(const struct sentence *sentence, struct experiment_expectation *expectation)
{
    static const bool needs_operations[EXPERIMENT_EXPECTATIONS] = {
        [EXPECT_AVAILABILITY] = true, [EXPECT_LATENCY] = true,        [EXPECT_RECOVERS] = true,
        [EXPECT_SHUTS_DOWN] = true,   [EXPECT_MINORITY_STOPS] = true, [EXPECT_WRITES_WAIT] = true};
    const struct experiment *experiment = sentence->reader->experiment;
    expectation->of_probes |=
        needs_operations[expectation->kind] && !workload_has_clients(&experiment->workload);
    if (!expectation->of_probes)
        return 0;
    if (expectation->kind == EXPECT_WRITES_WAIT || expectation->part == EXPERIMENT_PART_WRITES)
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

static bool take_beginning(struct sentence *sentence, const struct expectation_type *type)
{
    const char *first = peek(sentence);
    if (type->share && first[strspn(first, "0123456789.")] == '%') {
        sentence->next++;
        return true;
    }
    for (size_t i = 0; i < BEGINNINGS_MAX && type->beginnings[i].word; i++)
        if (take(sentence, type->beginnings[i].word))
            return true;
    return false;
}

/* Word by word. rest: each with a blank before it. */
static int take_whole(struct sentence *sentence, const char *rest)
{
    char wanted[EXAMPLE_MAX], word[EXAMPLE_MAX];
    snprintf(wanted, sizeof(wanted), "'%s'", rest + 1);
    for (const char *at = rest; *at; at += 1 + strlen(word)) {
        snprintf(word, sizeof(word), "%.*s", (int)strcspn(at + 1, " "), at + 1);
        if (!take(sentence, word))
            return refuse(sentence, wanted);
    }
    return 0;
}

static int take_expectation(struct sentence *sentence, struct experiment_expectation *expectation)
{
    /* Two kinds begin with "no". The second word selects the kind. */
    bool of_node = sentence->count > 1 && strcmp(sentence->words[0], "no") == 0 &&
                   strncmp(sentence->words[1], "node", 4) == 0;
    unsigned kind = of_node ? EXPECT_NO_CRASH : 0;
    while (kind < EXPERIMENT_EXPECTATIONS && !take_beginning(sentence, types[kind]))
        kind++;
    if (kind == EXPERIMENT_EXPECTATIONS)
        return refuse_unknown(sentence);
    expectation->kind = (enum experiment_expectation_kind)kind;
    int result = check_cluster(sentence, types[kind]);
    if (!result && types[kind]->whole)
        result = take_whole(sentence, types[kind]->beginnings[0].rest);
    if (!result && types[kind]->take)
        result = types[kind]->take(sentence, expectation);
    if (!result)
        result = check_workload(sentence, types[kind]);
    return result ? result : check_probes(sentence, expectation);
}

/* Letter case matters only in the name of a node, which follows "of" or "of the". */
static bool keeps_case(const struct sentence *sentence, const char *word)
{
    static const char *const keywords[] = {"reads",    "writes", "operations", "majority",
                                           "minority", "the",    "probes"};
    const char *before = sentence->count ? sentence->words[sentence->count - 1] : "";
    if (strcmp(before, "of") != 0 && strcmp(before, "the") != 0)
        return false;
    /* Before the nodes are adopted, any word may be the name of one. */
    for (size_t i = 0; i < sizeof(keywords) / sizeof(keywords[0]); i++)
        if (reader_awaits_nodes(sentence->reader) && strcasecmp(word, keywords[i]) == 0)
            return false;
    return reader_is_node(sentence->reader, word);
}

/* Splits a copy of the text into lower-case words, without the commas that end a phrase and without
 * a final period. A regular expression in quotes is not part of the words. */
static int split_words(struct sentence *sentence, const char *text)
{
    char *p = sentence->copy;
    sentence->quoted = strncasecmp(text, "logs ", 5) == 0 ? strpbrk(text, "\"'") : NULL;
    snprintf(p, sizeof(sentence->copy), "%.*s",
             sentence->quoted ? (int)(sentence->quoted - text) : SENTENCE_MAX, text);
    for (size_t i = 0; p[i]; i++)
        if ((p[i] == ',' && p[i + 1] == ' ') || (p[i] == '.' && !p[i + 1]))
            p[i] = ' ';
    typing_join_quantities(p);
    while (*p) {
        if (sentence->count == WORDS_MAX)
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
                  peek(sentence), sentence->node->text);
    return false;
}

/* The error, if there is one, describes the words in the order in which they were written. */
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
    attempt.sentence.reader = sentence->reader;
    return accept_words(&attempt, sentence->words, sentence->count) ? 0 : -EINVAL;
}

/* The expression extends to the last quotation mark, so it needs no escapes of its own. */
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
    /* regcomp would take Perl's \d for a plain d, and the expectation would pass unnoticed. */
    for (const char *at = expectation->pattern; (at = strchr(at, '\\')) && at[1]; at += 2)
        if (isalpha((unsigned char)at[1]) && !strchr("bBsSwW", at[1]))
            return reader_refuse(sentence->reader, sentence->node,
                                 "an extended regular expression has no '\\%c': write a class such "
                                 "as [0-9] or [[:space:]]",
                                 at[1]);
    int result = reader_check_regex(sentence->reader, sentence->node, expectation->pattern);
    if (!result && sentence->reader->experiment->cluster.network == EXPERIMENT_ADOPT)
        return reader_refuse(sentence->reader, sentence->node,
                             "Sever does not have the logs of adopted nodes: remove this "
                             "expectation");
    return result;
}

static int read_expectation(const struct reader *reader, const struct document_node *node,
                            struct experiment_expectation *expectation)
{
    struct sentence sentence = {.reader = reader, .node = node};
    const char *text;
    int result = reader_line(reader, node, "an expectation", SENTENCE_MAX, &text);
    if (!result)
        result = split_words(&sentence, text);
    if (!result)
        result = take_in_any_order(&sentence, expectation);
    if (!result && expectation->kind == EXPECT_LOGS)
        result = read_pattern(&sentence, expectation);
    if (result)
        return result;
    expectation->text = memory_copy_text(text);
    if (!expectation->of_probes && workload_has_clients(&reader->experiment->workload))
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

/* Adds an expectation unless the file has it. */
static void imply(struct experiment *experiment, enum experiment_expectation_kind kind,
                  const char *text)
{
    if (!experiment_expects(experiment, kind))
        experiment->expectations[experiment->expectation_count++] =
            (struct experiment_expectation){.kind = kind,
                                            .text = memory_copy_text(text),
                                            .random_faults = experiment->random_faults};
}

int reader_read_expectations(const struct reader *reader, const struct document_node *node)
{
    struct experiment *experiment = reader->experiment;
    int result = reader_check_list(reader, node, "expect", 1, EXPERIMENT_EXPECTATIONS_MAX);
    if (result)
        return result;
    experiment->expectations =
        memory_allocate_zeroed(node->count + 2, sizeof(experiment->expectations[0]));
    for (size_t i = 0; i < node->count && !result; i++) {
        struct experiment_expectation *here = &experiment->expectations[i];
        experiment->expectation_count++;
        result = read_expectation(reader, node->items[i], here);
        for (size_t j = 0; j < i && !result; j++)
            if (strcmp(experiment->expectations[j].text, here->text) == 0)
                result = reader_refuse(reader, node->items[i],
                                       "duplicate expectation '%s' (first on line %u): remove one",
                                       here->text, experiment->expectations[j].line);
    }
    if (!result && experiment->workload.kind == EXPERIMENT_COMMAND)
        imply(experiment, EXPECT_COMMAND, "command succeeds");
    if (!result && experiment->random_faults)
        imply(experiment, EXPECT_NO_CRASH, "no node crashes");
    return result;
}
