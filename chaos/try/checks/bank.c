/* Describes the check of a bank, whose balances must settle at their opening total. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "chaos/calibration/calibrator.h"
#include "chaos/experiment/type.h"
#include "chaos/try/checks/totals.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--transfer", "COMMAND",
     "A shell command that moves the amount {value} from the account {from} to the account {to}. "
     "--read prints the balances.",
     CHECK_CHANGE, "transfer", "move {from} {to} {value}"},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && !given->read,
                           "--transfer needs --read, with a command that prints the balances",
                           error);
}

static const char *recognize_write(const char *write)
{
    if (!strstr(write, "{from}") || !strstr(write, "{to}") || !strstr(write, "{value"))
        return nullptr;
    return "{from} and {to} are accounts: give the command to --transfer of sever try";
}

static bool has_bank(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_bank);
}

/* ---- the calibration ------------------------------------------------------------------------- */

/* A node serves if a transfer moves its amount between two of the accounts that the read shows.
 * That confirms one of the read's layouts (chaos/calibration/model/accounts.h). A read with {key}
 * is instead tried on the accounts from 0 or 1 on, and the transfer confirms the place of the
 * balance.
 *
 * Each account then receives a transfer, because a list may have entries that are no accounts. */

enum { PLACES_TRIED = 3, EXCESS = 1000, BALANCE_MAX = 1000000000 };

static bool reads_key(const struct calibration *self)
{
    return self->setup->driver->cluster->client.reads_key;
}

static struct sample *read_account(struct calibration *self, size_t node, const char *name)
{
    return calibrator_call(self, node,
                           (struct calibrated_call){.kind = CALIBRATED_READ, .key = name});
}

static bool read_balance(struct calibration *self, size_t node, const char *name, int64_t *balance)
{
    struct sample *read = read_account(self, node, name);
    if (!calibrator_is_good(read) ||
        !reply_find_number(&read->result.reply, self->draft.data_place, balance))
        return false;
    read->meaning = MEANING_SUCCESS;
    return true;
}

/* With {key}, this updates only the two accounts. */
static bool read_pair(struct calibration *self, size_t node, size_t from, size_t to)
{
    struct accounts *accounts = &self->draft.accounts;
    if (!reads_key(self))
        return calibrated_read_listing(&self->draft, &read_account(self, node, NULL)->result,
                                       accounts);
    return read_balance(self, node, accounts->names[from], &accounts->balances[from]) &&
           read_balance(self, node, accounts->names[to], &accounts->balances[to]);
}

struct transfer {
    size_t from, to;
    int64_t amount;
    uint64_t from_after, to_after; /* These wrap, so that no balance can overflow. */
    struct sample *response;
};

static void send_transfer(struct calibration *self, size_t node, struct transfer *transfer)
{
    const struct accounts *accounts = &self->draft.accounts;
    const struct calibrated_call call = {.kind = CALIBRATED_TRANSFER,
                                         .value = transfer->amount,
                                         .from_account = accounts->names[transfer->from],
                                         .to_account = accounts->names[transfer->to],
                                         .accounts = accounts};
    transfer->from_after = (uint64_t)accounts->balances[transfer->from] - (uint64_t)call.value;
    transfer->to_after = (uint64_t)accounts->balances[transfer->to] + (uint64_t)call.value;
    transfer->response = calibrator_call(self, node, call);
}

static bool await_transfer(struct calibration *self, size_t node, const struct transfer *transfer,
                           uint64_t until_ns)
{
    const int64_t *balances = self->draft.accounts.balances;
    do {
        if (!read_pair(self, node, transfer->from, transfer->to))
            return false;
        if ((uint64_t)balances[transfer->from] == transfer->from_after &&
            (uint64_t)balances[transfer->to] == transfer->to_after)
            return true;
    } while (calibrator_wait(self, until_ns));
    return false;
}

/* Returns whether the read shows the transfer, whose accounts must be up to date. */
static bool move(struct calibration *self, size_t node, struct transfer *transfer)
{
    send_transfer(self, node, transfer);
    if (!calibrator_is_good(transfer->response))
        return false;
    if (await_transfer(self, node, transfer,
                       calibrator_find_deadline_ns(self, transfer->response))) {
        transfer->response->meaning = MEANING_SUCCESS;
        return true;
    }
    return calibrator_fail(self,
                           "a transfer of %lld from '%.20s' to '%.20s' returned '%.60s', but the "
                           "balances did not follow it: the read returned '%.80s'",
                           (long long)transfer->amount, self->draft.accounts.names[transfer->from],
                           self->draft.accounts.names[transfer->to],
                           transfer->response->result.response.quote,
                           self->samples[self->sample_count - 1]->result.response.quote);
}

static size_t find_richest(const struct accounts *accounts)
{
    size_t richest = 0;
    for (size_t i = 1; i < accounts->count; i++)
        if (accounts->balances[i] > accounts->balances[richest])
            richest = i;
    return richest;
}

/* The account after the richest one exists, unless the order counts from another number. */
static struct transfer plan_transfer(const struct accounts *accounts, size_t distance)
{
    size_t from = find_richest(accounts);
    assert(accounts->count > 0);
    return (struct transfer){.from = from, .to = (from + distance) % accounts->count, .amount = 1};
}

static bool try_accounts(struct calibration *self, size_t node)
{
    const struct accounts *accounts = &self->draft.accounts;
    if (accounts->is_too_many)
        return calibrator_fail(self, "the bank has more than %d accounts: start it with fewer",
                               ACCOUNTS_MAX);
    for (size_t distance = 1; distance < accounts->count && distance <= 2; distance++) {
        struct transfer transfer = plan_transfer(accounts, distance);
        if (move(self, node, &transfer))
            return true;
        if (self->draft.layout.form != ACCOUNTS_AS_MEMBERS)
            break;
    }
    return false;
}

static bool find_layout(struct calibration *self, size_t node)
{
    struct account_layout layouts[ACCOUNT_LAYOUTS_MAX];
    const struct sample *read = read_account(self, node, NULL);
    if (!calibrator_is_good(read))
        return false;
    size_t count = accounts_propose(&read->result.reply, layouts);
    if (!count)
        return calibrator_fail(
            self,
            "the read shows fewer than two accounts ('%.120s'): create them first, "
            "and make it print their names and balances",
            read->result.response.quote);
    self->draft.listing_signs = read->result.reply.error_signs;
    for (size_t i = 0; i < count; i++) {
        read = i ? read_account(self, node, NULL) : read;
        self->draft.layout = layouts[i];
        accounts_extract(&layouts[i], &read->result.reply, &self->draft.accounts);
        if (try_accounts(self, node))
            return true;
    }
    return false;
}

/* A service may report 0 for any unknown account, so a run of empty ones ends the list too. */
static void list_numbered_accounts(struct calibration *self, size_t node)
{
    enum { EMPTY_RUN = 5 };
    struct accounts *accounts = &self->draft.accounts;
    size_t empty = 0;
    *accounts = (struct accounts){0};
    for (unsigned number = 0; empty < EMPTY_RUN && !accounts->is_too_many; number++) {
        char name[ACCOUNT_NAME_MAX];
        int64_t balance = 0;
        snprintf(name, sizeof(name), "%u", number);
        bool exists = read_balance(self, node, name, &balance);
        if (number == 0 && !balance)
            continue;
        if (!exists)
            return;
        empty = balance ? 0 : empty + 1;
        accounts->is_too_many = accounts->count == ACCOUNTS_MAX;
        if (!accounts->is_too_many) {
            memcpy(accounts->names[accounts->count], name, sizeof(name));
            accounts->balances[accounts->count++] = balance;
        }
    }
    accounts->count -= empty - (accounts->count == empty + 1);
}

static bool find_balance(struct calibration *self, size_t node)
{
    struct places balances = {0};
    const struct sample *read = read_account(self, node, "1");
    if (!calibrator_is_good(read) && !read->result.response.http_status)
        return false;
    if (calibrator_is_good(read))
        places_list_totals(&read->result.reply, &balances);
    if (!balances.count)
        return calibrator_fail(
            self,
            "the read of the account 1 shows no balance ('%.120s'): number the "
            "accounts from 0 or 1, or use a read without {key} that lists them all",
            read->result.response.quote);
    for (size_t i = 0; i < balances.count && i < PLACES_TRIED; i++) {
        self->draft.data_place = balances.items[i];
        list_numbered_accounts(self, node);
        if (try_accounts(self, node))
            return true;
    }
    return false;
}

/* A node that lags must first show the earlier transfers. */
static void await_earlier_transfers(struct calibration *self, size_t node, struct transfer next)
{
    next.from_after = (uint64_t)self->draft.accounts.balances[next.from];
    next.to_after = (uint64_t)self->draft.accounts.balances[next.to];
    await_transfer(self, node, &next, calibrate_now_ns(self) + CALIBRATOR_REPLICATION_NS);
}

static bool prove(struct calibration *self, size_t node)
{
    const struct knowledge earlier = self->draft;
    bool serves;
    if (self->proven_outline) {
        struct transfer transfer = plan_transfer(&self->draft.accounts, 1);
        transfer.to = transfer.from ? 0 : 1;
        await_earlier_transfers(self, node, transfer);
        serves = move(self, node, &transfer);
    } else {
        serves = reads_key(self) ? find_balance(self, node) : find_layout(self, node);
    }
    if (!serves)
        self->draft = earlier;
    return serves;
}

/* A bank that allows the overdraft gets its money back. Returns whether the transfer has been
 * declined with a response of its own. */
static bool cause_decline(struct calibration *self, size_t node)
{
    struct transfer transfer = plan_transfer(&self->draft.accounts, 1);
    int64_t balance = self->draft.accounts.balances[transfer.from];
    if (balance < 0 || balance > BALANCE_MAX)
        return false;
    transfer.amount = balance + EXCESS;
    send_transfer(self, node, &transfer);
    bool looks_successful =
        meaning_of(&self->draft.change, &transfer.response->result.reply) == MEANING_SUCCESS;
    uint64_t until_ns = looks_successful ? calibrator_find_deadline_ns(self, transfer.response) : 0;
    if (await_transfer(self, node, &transfer, until_ns)) {
        struct transfer back = {
            .from = transfer.to, .to = transfer.from, .amount = transfer.amount};
        transfer.response->meaning = MEANING_SUCCESS;
        move(self, node, &back);
        return false;
    }
    self->draft.forbids_overdrafts = true;
    if (looks_successful || calibrator_is_vague(transfer.response))
        return false;
    transfer.response->meaning = MEANING_REFUSAL;
    return true;
}

/* Dropping a true account would be wrong if it had got the money. */
static bool is_rejected(const struct calibration *self, const struct sample *transfer)
{
    return !calibrator_is_vague(transfer) && transfer->result.reply.outline != self->proven_outline;
}

static bool confirm_accounts(struct calibration *self, size_t node)
{
    struct accounts *accounts = &self->draft.accounts;
    for (size_t round = 0; round < accounts->count || round < CALIBRATOR_ROUNDS;) {
        struct transfer transfer = plan_transfer(accounts, 1);
        if (round % accounts->count != transfer.from)
            transfer.to = round % accounts->count;
        transfer.amount += round % 2 && accounts->balances[transfer.from] > 1;
        if (move(self, node, &transfer))
            round++;
        else if (self->draft.layout.form == ACCOUNTS_AS_MEMBERS && accounts->count > 2 &&
                 is_rejected(self, transfer.response))
            accounts_remove(accounts, transfer.to);
        else
            return false;
    }
    return true;
}

/* A declined transfer may look like any other, because only the total is checked. */
static bool learn(struct calibration *self, node_set servers)
{
    size_t node = calibrator_choose(servers, node_set_count(servers) - 1); /* It has moved last. */
    if (!confirm_accounts(self, node))
        return false;
    calibrator_learn(self, CALIBRATED_TRANSFER, "a declined one", &self->draft.change);
    for (size_t i = 0; i < MEANING_REFUSALS_MIN; i++)
        if (!cause_decline(self, node))
            break;
    if (!calibrator_learn(self, CALIBRATED_TRANSFER, "a declined one", &self->draft.change)) {
        for (size_t i = 0; i < self->sample_count; i++)
            if (self->samples[i]->meaning == MEANING_REFUSAL)
                self->samples[i]->meaning = MEANING_UNKNOWN;
        calibrator_learn(self, CALIBRATED_TRANSFER, "a declined one", &self->draft.change);
    }
    return calibrator_learn(self, CALIBRATED_READ, "a refusal", &self->draft.read);
}

static node_set find_sharers(struct calibration *self, size_t node, node_set others)
{
    struct transfer transfer = plan_transfer(&self->draft.accounts, 1);
    node_set sharers = 0;
    read_pair(self, node, transfer.from, transfer.to);
    send_transfer(self, node, &transfer);
    uint64_t until_ns = calibrator_find_deadline_ns(self, transfer.response);
    for (; others; others &= others - 1)
        node_set_put(&sharers, node_set_first(others),
                     await_transfer(self, node_set_first(others), &transfer, until_ns));
    return sharers;
}

/* Small amounts keep most transfers from being declined. Reads of single accounts would see a
 * transfer halfway, so only the audit sends those, once the load has stopped. */
static void adapt(struct experiment *experiment, const struct knowledge *knowledge)
{
    enum { AMOUNT_MAX = 5, TRANSFERS_PER_BALANCE = 20 };
    const struct accounts *accounts = &knowledge->accounts;
    struct experiment_workload *workload = &experiment->workload;
    int64_t amount = 0;
    workload->keys = (unsigned)accounts->count;
    workload->allows_overdrafts = !knowledge->forbids_overdrafts;
    for (size_t i = 0; i < accounts->count; i++) {
        amount += accounts->balances[i] / workload->keys / TRANSFERS_PER_BALANCE;
        workload->allows_overdrafts |= accounts->balances[i] < 0;
    }
    workload->largest_transfer = amount < 1            ? 1
                                 : amount < AMOUNT_MAX ? (unsigned)amount
                                                       : AMOUNT_MAX;
    for (unsigned i = 0; experiment->cluster.client.reads_key && i < EXPERIMENT_MIX_MAX; i++)
        if (experiment_workload_part_reads(workload->kind, i))
            workload->weights[i] = 0;
}

static const struct calibrator calibrator = {.lead = CALIBRATED_TRANSFER,
                                             .prove = prove,
                                             .learn = learn,
                                             .find_sharers = find_sharers,
                                             .adapt = adapt};

/* ---- the findings ---------------------------------------------------------------------------- */

static const struct load_words words = {.changes = "transfers",
                                        .checked = "requests",
                                        .harm = "the balances settled at another total",
                                        .no_harm = "the total stayed right",
                                        .broken_claim = "a read returned an impossible total"};

const struct try_check try_check_bank = {
    .options = options,
    .validate = validate,
    .recognize_write = recognize_write,
    .fits = has_bank,
    .load = {.workload = "bank",
             .has_clients = true,
             .allows_consensus = true,
             .checks_each_fault = true,
             .calibrator = &calibrator,
             .words = &words},
    .headlines = {[FINDING_LOSS] = "The balances settled at a wrong total",
                  [FINDING_STALE_READ] = "A read returned an impossible total"},
    .expectations = {[FINDING_LOSS] = "balances settle",
                     [FINDING_STALE_READ] = "balances add up",
                     [FINDING_MAJORITY_OUTAGE] = "majority serves"},
    .awaits_effects = true,
    .is_thorough = true,
    .column = "total",
    .append_cell = totals_append_cell,
};
