#include "chaos/cli/lessons.h"

#include "chaos/cli/embed.h"

EMBED(lesson_three, "split-brain/three.yaml");
EMBED(lesson_five, "split-brain/five.yaml");
EMBED(lesson_shutdown, "split-brain/shutdown.yaml");
EMBED(lesson_split, "apkv/split.yaml");
EMBED(lesson_counter, "apkv/counter.yaml");
EMBED(lesson_cart, "apkv/cart.yaml");
EMBED(lesson_clocks, "apkv/clocks.yaml");
EMBED(lesson_ledger, "ledger/clocks.yaml");
EMBED(lesson_log, "ledger/raft.yaml");
EMBED(lesson_picture, "clients/cache.yaml");
EMBED(lesson_cache, "clients/cache.py");
EMBED(lesson_driver, "clients/driver.py");
EMBED(lesson_storm, "storm/storm.yaml");
EMBED(lesson_backoff, "storm/backoff.yaml");
EMBED(lesson_closed, "cap/cart.yaml");
EMBED(lesson_wish, "cap/consistent.yaml");
EMBED(lesson_stale, "cap/available.yaml");
EMBED(lesson_declines, "cap/bank.yaml");
EMBED(lesson_overdraft, "cap/overdraft.yaml");
EMBED(lesson_bank, "postgres/bank.yaml");
EMBED(lesson_postgres, "postgres/postgresql.conf");
EMBED(lesson_hba, "postgres/pg_hba.conf");

const struct lesson lessons[] = {
    {"quorum",
     "a network partition, and the side with a quorum keeps serving",
     "A partition isolates one of three servers, and both sides have clients. Which side keeps "
     "serving?",
     {{"quorum.yaml", lesson_three, false}},
     {NULL},
     REPORT_PASS,
     "The side with two servers, because two of three are a majority (a quorum). The isolated "
     "server cannot know what they decide, so it refuses requests."},
    {"five",
     "a leader with one follower has no quorum among five",
     "A partition separates the leader and one follower from three other servers. Which side keeps "
     "serving?",
     {{"five.yaml", lesson_five, false}},
     {NULL},
     REPORT_PASS,
     "The side with three. A quorum is a majority of all five servers, so two are too few, even if "
     "one of them is the leader."},
    {"shutdown",
     "the minority shuts itself down (self-fencing)",
     "Five servers are partitioned into three and two, and each exits when it loses the majority. "
     "Which servers exit, and is any acknowledged write lost?",
     {{"shutdown.yaml", lesson_shutdown, false}},
     {NULL},
     REPORT_PASS,
     "Only the two exit, and nothing is lost. A write is acknowledged only when three servers have "
     "stored it, so the majority has every write, and the restarted servers copy what they "
     "missed."},
    {"half",
     "a wrong quorum size causes a split brain",
     "One server is isolated, and all three have a bug: they count one of three as a majority. "
     "What do clients see on the two sides?",
     {{"half.yaml", lesson_three, false}},
     {"--bug", "half-quorum"},
     REPORT_FAIL,
     "Each side had a leader and accepted its own writes. This is a split brain. No single order "
     "of the operations explains all responses, so the history is not linearizable."},
    {"available",
     "an available store responds on both sides of a partition",
     "These servers respond even when they cannot reach each other. Does any client wait, and are "
     "the responses up to date?",
     {{"available.yaml", lesson_split, false}},
     {NULL},
     REPORT_PASS,
     "No client waited, but neither side saw the other's writes during the partition. Add "
     "'linearizable' to the expectations and run it again to see a stale read."},
    {"likes",
     "a counter that merges without loss (CRDT)",
     "Both sides of a partition count likes. Is the total correct after it heals?",
     {{"likes.yaml", lesson_counter, false}},
     {NULL},
     REPORT_PASS,
     "Yes, because the counter stores a separate count for each server. During the partition the "
     "two sides read different totals, and both were too low."},
    {"cart",
     "a shopping cart that stays open (eventual consistency)",
     "Customers change one cart on both sides of a partition. What does it contain after the "
     "partition heals?",
     {{"cart.yaml", lesson_cart, false}},
     {NULL},
     REPORT_PASS,
     "It contains every item that was added and not removed. For a while each side saw only its "
     "own changes. A removed item is gone on both sides, and an item that was added elsewhere in "
     "the meantime stays."},
    {"closed",
     "the same cart on a linearizable store",
     "This store refuses requests when it has no quorum. For whom is the shop closed, and for how "
     "long?",
     {{"closed.yaml", lesson_closed, false}},
     {NULL},
     REPORT_FAIL,
     "It is closed for all customers of the isolated server, until the partition heals. Each of "
     "their failed writes is a lost sale."},
    {"clock",
     "a clock jumps back in a last-write-wins store",
     "The write with the latest timestamp wins, and a server's clock is set back by an hour. What "
     "happens to the next write?",
     {{"clock.yaml", lesson_clocks, false}},
     {"--clock", "wall"},
     REPORT_FAIL,
     "It looks older than the stored value, so it is lost, although it was acknowledged. A logical "
     "clock never goes back: run the file without '--clock wall' to see that."},
    {"ledger",
     "2 ms of clock skew reorder a ledger",
     "Two servers order one ledger by their clocks, and one clock falls 2 ms behind. Does any "
     "client notice?",
     {{"ledger.yaml", lesson_ledger, false}},
     {"--clock", "wall"},
     REPORT_FAIL,
     "Yes. If a client replies to an entry within 2 ms, the reply is sorted before the entry. The "
     "lessons 'hybrid', 'vector' and 'log' show three solutions."},
    {"hybrid",
     "the same ledger with a hybrid logical clock",
     "One clock falls 2 ms behind, but a server gives each entry a later timestamp than any that "
     "it has seen. Can a reply come before the entry that it replies to?",
     {{"hybrid.yaml", lesson_ledger, false}},
     {"--clock", "hybrid"},
     REPORT_PASS,
     "No. The server had seen the entry, so the reply gets a later timestamp, whatever the wall "
     "clock says. This is a hybrid logical clock."},
    {"vector",
     "the same ledger with vector clocks",
     "One clock falls 2 ms behind, but each entry records how many entries from each server came "
     "before it. Can a reply come before the entry that it replies to?",
     {{"vector.yaml", lesson_ledger, false}},
     {"--clock", "vector"},
     REPORT_PASS,
     "No. The reply's counts include that entry, so the reply is ordered after it. This is a "
     "vector clock, and it does not use the time at all."},
    {"log",
     "the same ledger in Raft's replicated log",
     "One clock falls 2 ms behind, but a leader appends all entries to one log. Can a reply come "
     "before the entry that it replies to?",
     {{"log.yaml", lesson_log, false}},
     {NULL},
     REPORT_PASS,
     "No. The entry was already in the log when it was read, and the reply is appended after it. "
     "The price is a round trip to a quorum for each entry."},
    {"picture",
     "stale reads from a cache with a time to live (needs python3)",
     "Caches keep each value for 2 s. For how long can a user see the old picture?",
     {{"picture.yaml", lesson_picture, false},
      {"cache.py", lesson_cache, true},
      {"driver.py", lesson_driver, true}},
     {NULL},
     REPORT_FAIL,
     "For almost the whole time to live. This is bounded staleness, and you can test it: change "
     "'at most 1s' to 'at most 3s' and run the file again."},
    {"storm",
     "a retry storm keeps a restarted database down",
     "A database crashes, and a thousand clients retry every second. How many are served after it "
     "restarts?",
     {{"storm.yaml", lesson_storm, false}},
     {NULL},
     REPORT_FAIL,
     "A few at first, and soon none. The queue grows until every request times out before its "
     "turn. The lesson 'backoff' has the same crash with better clients."},
    {"backoff",
     "the same crash with exponential backoff and jitter",
     "A database crashes, and a thousand clients wait up to twice as long after each failure. Are "
     "they served sooner or later than if they retried every second?",
     {{"backoff.yaml", lesson_backoff, false}},
     {NULL},
     REPORT_PASS,
     "Sooner. Few clients retry at the same time, so the queue stays short, and almost every "
     "request succeeds after the restart."},
    {"wish",
     "the CAP theorem on a consistent store",
     "A store that needs a quorum is expected to stay both consistent and available during a "
     "partition. Which expectation fails?",
     {{"wish.yaml", lesson_wish, false}},
     {NULL},
     REPORT_FAIL,
     "Availability fails. The isolated server cannot know what the others decide, so it refuses "
     "requests. The lesson 'stale' tests a store that always responds."},
    {"stale",
     "the CAP theorem on an available store",
     "A store whose servers respond on their own is expected to stay both consistent and available "
     "during a partition. Which expectation fails?",
     {{"stale.yaml", lesson_stale, false}},
     {NULL},
     REPORT_FAIL,
     "Consistency fails. A client read a value that had been overwritten, because its server had "
     "not received the write. No store provides both during a partition."},
    {"bank",
     "a consistent bank declines payments during a partition",
     "One of a bank's three servers is isolated. Which cash machines pay, and is all the money "
     "still there?",
     {{"bank.yaml", lesson_declines, false}},
     {NULL},
     REPORT_PASS,
     "The machines on the majority side pay, and the isolated one declines. The total is the same "
     "at every moment."},
    {"overdraft",
     "an available bank pays the same money twice",
     "One of a bank's three servers is isolated, and every cash machine keeps paying. What do the "
     "accounts show after the partition heals?",
     {{"overdraft.yaml", lesson_overdraft, false}},
     {NULL},
     REPORT_FAIL,
     "Both sides paid out the same money, and the negative balances show how much. Even without a "
     "partition the total is briefly wrong, because the two updates of a transfer arrive "
     "separately."},
    {"isolation",
     "lost updates in one database (needs PostgreSQL)",
     "Clients transfer money within one PostgreSQL server, without any fault. Does the total stay "
     "the same?",
     {{"isolation.yaml", lesson_bank, false},
      {"postgresql.conf", lesson_postgres, false},
      {"pg_hba.conf", lesson_hba, false}},
     {NULL},
     REPORT_FAIL,
     "No. Two transfers read the same balance, and the second overwrote the first. The default "
     "isolation level, 'read committed', allows this lost update. 'repeatable read' aborts the "
     "second transfer."},
};
const size_t lesson_count = sizeof(lessons) / sizeof(lessons[0]);
