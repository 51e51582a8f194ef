#include "chaos/run/lessons.h"

#include "chaos/run/embed.h"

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
     "a cable is cut, and one side goes on",
     "One of three servers is cut off, and clients are on both sides. Who gets answers?",
     {{"quorum.yaml", lesson_three, false}},
     {NULL},
     REPORT_PASS,
     "Two of three are a majority, and go on. One of three can't know what the others decide, and "
     "refuses."},
    {"five",
     "the leader keeps a follower, and still must stop",
     "The leader and one follower are cut off from three others. Which side goes on?",
     {{"five.yaml", lesson_five, false}},
     {NULL},
     REPORT_PASS,
     "The three. A majority is counted over all five servers, so two are too few, even with the "
     "leader among them."},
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
     "somebody took n/2 for a majority",
     "One server is cut off, and all three have a defect: they take 1 of 3 for a majority. What "
     "will the two sides answer?",
     {{"half.yaml", lesson_three, false}},
     {"--bug", "half-quorum"},
     REPORT_FAIL,
     "Each side had a leader, and each told a story of its own: a split brain. No order of all "
     "operations explains both."},
    {"available",
     "the other choice: everybody answers",
     "These servers answer even when they can't reach each other. Who waits, and what is an answer "
     "worth?",
     {{"available.yaml", lesson_split, false}},
     {NULL},
     REPORT_PASS,
     "Nobody waited. But neither side saw what the other wrote: add 'linearizable' to the "
     "expectations, and run it again."},
    {"likes",
     "a number that both sides add to",
     "Both sides count likes while they are apart. What is the sum after the heal?",
     {{"likes.yaml", lesson_counter, false}},
     {NULL},
     REPORT_PASS,
     "It is exact, because each server keeps what each one has counted. Until the heal the sides "
     "read different numbers, and both were too low."},
    {"cart",
     "a cart that is never closed",
     "Customers fill one cart on both sides of a cut. What is in it after the heal?",
     {{"cart.yaml", lesson_cart, false}},
     {NULL},
     REPORT_PASS,
     "All that was put in and not taken out. For a while each side saw its own part only. What "
     "somebody took out is gone on both; what was put in elsewhere meanwhile stays."},
    {"closed",
     "the same cart on a store that must be right",
     "This store refuses where it can't know. For how long is the shop closed, and to whom?",
     {{"closed.yaml", lesson_closed, false}},
     {NULL},
     REPORT_FAIL,
     "To all who ask the server that is cut off, from the cut to the heal. Each of their writes is "
     "a thing that wasn't sold."},
    {"clock",
     "the last write wins, by the clock on the wall",
     "The last write wins, and the clock of a server is put back by an hour. What becomes of the "
     "next write?",
     {{"clock.yaml", lesson_clocks, false}},
     {"--clock", "wall"},
     REPORT_FAIL,
     "It is older than what was there, and lost, though its client was told OK. A logical clock "
     "doesn't go back: run the file without '--clock wall'."},
    {"ledger",
     "two milliseconds between two clocks",
     "Two servers order one ledger by their clocks, of which one falls 2 ms behind. Who notices?",
     {{"ledger.yaml", lesson_ledger, false}},
     {"--clock", "wall"},
     REPORT_FAIL,
     "Whoever reads an entry and answers it within 2 ms: the answer stands before the entry. The "
     "lessons 'hybrid', 'vector' and 'log' show three ways out."},
    {"hybrid",
     "the same ledger by a hybrid logical clock",
     "One clock falls 2 ms behind, but a server stamps each entry later than all that it has seen. "
     "Can an answer stand before what it answers?",
     {{"hybrid.yaml", lesson_ledger, false}},
     {"--clock", "hybrid"},
     REPORT_PASS,
     "No. The server had seen the entry, so the answer gets a later stamp, whatever its clock "
     "says."},
    {"vector",
     "the same ledger by vector clocks",
     "One clock falls 2 ms behind, but each entry carries how many entries of each server came "
     "before it. Can an answer stand before what it answers?",
     {{"vector.yaml", lesson_ledger, false}},
     {"--clock", "vector"},
     REPORT_PASS,
     "No. An answer has counted the entry that it answers, and no clock is asked."},
    {"log",
     "the same ledger through Raft's log",
     "One clock falls 2 ms behind, but a leader puts all entries into one log. Can an answer stand "
     "before what it answers?",
     {{"log.yaml", lesson_log, false}},
     {NULL},
     REPORT_PASS,
     "No. What was read was in the log already, and the answer is appended behind it. The price is "
     "a round to a majority for each entry."},
    {"picture",
     "a cache with a time to live (needs python3)",
     "Caches keep what they have read for 2 s. For how long does somebody see the old picture?",
     {{"picture.yaml", lesson_picture, false},
      {"cache.py", lesson_cache, true},
      {"driver.py", lesson_driver, true}},
     {NULL},
     REPORT_FAIL,
     "Nearly as long as the cache may keep it. That can be promised, and expected: write 'at most "
     "3s' in place of 1s, and run it again."},
    {"storm",
     "a database that is back, and stays down",
     "A database crashes, and a thousand clients ask again every second. How many get an answer "
     "once it is back?",
     {{"storm.yaml", lesson_storm, false}},
     {NULL},
     REPORT_FAIL,
     "Some at first, and soon none: its queue grows until every client gives up before its turn. "
     "The lesson 'backoff' has the same crash, and clients that know better."},
    {"backoff",
     "the same crash, and clients that wait longer each time",
     "A database crashes, and a thousand clients wait up to twice as long after each failure. Are "
     "they served sooner or later than if they asked every second?",
     {{"backoff.yaml", lesson_backoff, false}},
     {NULL},
     REPORT_PASS,
     "Sooner: few ask at once, so the queue stays short, and nearly every request is answered once "
     "the database is back."},
    {"wish",
     "one story for everybody, and an answer for everybody",
     "A cable is cut, and a store that needs a majority is to stay both consistent and available. "
     "Which wish fails?",
     {{"wish.yaml", lesson_wish, false}},
     {NULL},
     REPORT_FAIL,
     "Availability: the server that is cut off can't know what the others decide, and refuses. The "
     "lesson 'stale' asks the same of a store that always answers."},
    {"stale",
     "the same wish, to a store that always answers",
     "A cable is cut, and a store whose servers answer on their own is to stay both consistent and "
     "available. Which wish fails?",
     {{"stale.yaml", lesson_stale, false}},
     {NULL},
     REPORT_FAIL,
     "Consistency: a client read a value that had been replaced, as its server had not heard of "
     "that. While a network is parted no store grants both."},
    {"bank",
     "cash machines on both sides of a cut",
     "One of a bank's three servers is cut off. Which cash machines pay, and is all the money "
     "still there?",
     {{"bank.yaml", lesson_declines, false}},
     {NULL},
     REPORT_PASS,
     "Those of the majority pay, the one that is cut off declines, and the sum is the same at "
     "every moment."},
    {"overdraft",
     "the same bank on a store that always answers",
     "One of a bank's three servers is cut off, and every cash machine goes on paying. What do the "
     "accounts show after the heal?",
     {{"overdraft.yaml", lesson_overdraft, false}},
     {NULL},
     REPORT_FAIL,
     "Both sides paid out the same money: accounts below 0 tell how much. The sum is "
     "wrong for moments, even without a cut, as a transfer is two changes that arrive one by one."},
    {"isolation",
     "money from nowhere in one database (needs Debian's postgresql-15)",
     "Clients transfer money within one PostgreSQL, and nothing is cut. Does the sum stay the "
     "same?",
     {{"isolation.yaml", lesson_bank, false},
      {"postgresql.conf", lesson_postgres, false},
      {"pg_hba.conf", lesson_hba, false}},
     {NULL},
     REPORT_FAIL,
     "No: two transfers read one balance, and the second wrote over the first. That is 'read "
     "committed', the default; 'repeatable read' refuses the second."},
};
const size_t lesson_count = sizeof(lessons) / sizeof(lessons[0]);
