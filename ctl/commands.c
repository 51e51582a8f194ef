/* What each command is called, takes, says in its --help, and runs. */
#include "ctl/command.h"
#include "ctl/fault_words.h"

enum { FAULT_WORDS = 32 }; /* positional, at most */

/* All but the verbs of faults, which are rows of their types. */
static const struct command others[] = {
    {"status", "", "what severd is, and what is in force",
     "Shows the version of the ruleset, the partitions, how a cut is made on routes and in a lab, "
     "the connections, and how late timers are.",
     "severctl status", 0, 0, 0, run_status},
    {"doctor", "", "what this machine allows, and what to do about the rest",
     "severd tries everything: what it needs (MISSING: the exit code is 5), and what a feature "
     "needs (no: the feature is not there, or is less than it could be). It leaves nothing behind.",
     "severctl doctor", 0, 0, 0, run_doctor},
    {"nodes", "[add NAME [--address A] [--client] | remove NAME]", "list, add or remove nodes",
     "A node is a member of the cluster under test, or a client of it (--client). Its addresses "
     "are those it dials from: they tell the routes who is calling. A node can't be removed while "
     "a route, partition, fault or clock names it.",
     "severctl nodes add n1 --address 127.0.1.1", OPTION_ADDRESS | OPTION_CLIENT, 0, 2, run_nodes},
    {"links", "[NODE]", "every link, open or cut, and what has crossed it",
     "A link is a directed pair of nodes; with NODE only its own links are shown. UNITS are chunks "
     "of a stream, datagrams, or packets of a lab; DROPPED counts those that a cut, a fault or a "
     "full queue has "
     "taken; "
     "HELD is what arrived while the link was cut and continues when it heals; REFUSED counts "
     "dials to an upstream that failed.",
     "severctl links n1", 0, 0, 1, run_links},
    {"routes", "[add NAME LISTEN UPSTREAM | remove|enable|disable NAME]",
     "list, add, remove, disable or enable routes",
     "A route is a listener in front of an upstream address; both are host:port, [v6]:port or "
     "unix:/path, which begins where severd was started if it is relative. Port 0 listens on a "
     "free port, which the answer names. Removing or disabling a route closes its connections; a "
     "disabled one refuses new ones.",
     "severctl routes add n2 127.0.1.102:7001 127.0.1.2:7001 --to n2",
     OPTION_FROM | OPTION_TO | OPTION_UDP | OPTION_SPREAD | OPTION_CLOSE_UNREACHED, 0, 4,
     run_routes},
    {"cut", "A B | 'A->B'", "cut the link between two nodes",
     "A B cuts both ways, 'A->B' one way. What arrives when the command has returned does not "
     "cross. Cuts overlap: a link is open only while no partition holds it. severctl heal takes a "
     "cut back, and --for has severd do it.",
     "severctl cut n1 n2 --for 30s", OPTION_NAME | OPTION_FOR, 1, 2, run_cut},
    {"split", "A,B / C,D[ / ...]", "cut every link between groups of nodes",
     "Groups stand apart by a slash, nodes by commas or blanks. Nodes in no group keep all their "
     "links. The whole split comes into force in one step. severctl heal takes it back.",
     "severctl split n1,n2 / n3,n4,n5", OPTION_NAME | OPTION_FOR, 1, ARGUMENTS_WORDS_MAX,
     run_split},
    {"isolate", "NODE", "cut a node from every other member",
     "Its links to clients stay: cut those by name. severctl heal takes it back.",
     "severctl isolate n3", OPTION_NAME | OPTION_FOR, 1, 1, run_isolate},
    {"heal", "[NAME]", "take a partition back, or all of them",
     "Without NAME everything is healed: cuts, splits and isolated nodes. Faults and clocks stay.",
     "severctl heal cut-1", 0, 0, 1, run_heal},
    {"partitions", "", "the partitions in force, and who set them",
     "Each line is one cut, split or isolation, by its name.", "severctl partitions", 0, 0, 0,
     run_partitions},
    {"faults", "[add TYPE LINK ... | set NAME ... | remove NAME | clear]",
     "list, add, change or remove faults",
     "TOUCHED counts what a fault has delayed, shaped or dropped since it was set; APPLIES TO says "
     "what it really does where it is. add does what the verb of that type does, with every "
     "parameter by its name. set changes a fault while it acts; what isn't named stays.",
     "severctl faults set latency-1 delay=120ms toxicity=50%",
     OPTION_NAME | OPTION_FOR | OPTION_ROUTE | OPTION_DIRECTION | OPTION_TOXICITY | OPTION_FIRST |
         OPTION_AFTER | OPTION_MATCH | OPTION_JITTER | OPTION_DISTRIBUTION | OPTION_TABLE |
         OPTION_CORRELATION | OPTION_REORDER | OPTION_BURST | OPTION_QUEUE | OPTION_SHARED,
     0, FAULT_WORDS, run_faults},
    {"tables", "[add NAME FILE | remove NAME]", "list, add or remove tables of numbers",
     "FILE has whole numbers: a distribution of jitter, as netem's .dist files, or a link trace, "
     "as "
     "mahimahi's. Which of the two it is shows when a fault draws from it; a table that one does "
     "can't be removed.",
     "severctl tables add lte lte.up", 0, 0, 3, run_tables},
    {"regions", "FILE | clear", "set the delays between regions, from a file",
     "FILE names regions and their nodes (region eu: n1 n2), then has a matrix of their delays, "
     "one-way or round-trip; severctl(1) shows one. Each pair of nodes has a delay of its own, "
     "region/..., in place of those that an earlier file made, in one step. clear takes them all "
     "back; - is standard input.",
     "severctl regions examples/regions/clouds.txt", 0, 1, 1, run_regions},
    {"clock", "[NODE [RULE... | reset [slew DRIFT]]]", "show or shift the clocks of nodes",
     "RULE is an offset such as +2ms or -1s, and any of: drift 50ppm (or 1.5x), freeze, strobe "
     "±200ms every 10ms, step +5s after 10s, slew 500ppm (to the offset without a jump); what is "
     "not said is zero. The clock "
     "steps by the change of the offset and keeps what its drift has gained; reset gives true time "
     "back. It reaches the programs that were started under the node's clock (severctl exec), at "
     "their next clock read.",
     "severctl clock n1 +2ms drift 50ppm", 0, 0, 15, run_clock},
    {"lab", "[up|add|remove|restart|exec|port|status|connections|down]",
     "nodes with a network each: any program, every packet",
     "In a lab each node has a network of its own, and every packet between them crosses severd: a "
     "cut is a cut cable, and faults act on packets. lab up 3 makes n1 to n3, lab up a b --clients "
     "c these. lab exec NODE -- COMMAND runs any program in a node, where the others have their "
     "names. lab add NODE [--client] and lab remove NODE change it while it runs. Under sever "
     "wrap, lab status shows the nodes whose process has exited, and lab restart NODE starts such "
     "a process again. lab port NODE "
     "PORT [--listen ADDRESS] leads a port of this host to one of a node, lab port remove ADDRESS "
     "no more. lab port --out PORT [ADDRESS] leads gateway:PORT to a service of this host. With "
     "lab up --host or lab add --host, programs of this host reach the nodes at their own "
     "addresses; without root, run them by lab exec NODE --host-port PORTS. lab connections shows "
     "the TCP connections of all nodes, and which of them a cut "
     "holds. lab down ends it with all that runs in it, and so does the end of severd. No "
     "privilege is needed where user namespaces are allowed (severctl doctor).",
     "severctl lab up 3",
     OPTION_CLIENT | OPTION_CLIENTS | OPTION_SUBNET | OPTION_SUBNET6 | OPTION_MTU | OPTION_LISTEN |
         OPTION_ANYWAY | OPTION_PRIVILEGED | OPTION_PRIVATE | OPTION_HOST | OPTION_HOST_PORT |
         OPTION_OUT,
     0, ARGUMENTS_WORDS_MAX, run_lab},
    {"adopt", "[[NODE=]WHAT...]", "containers that already run as nodes",
     "From now on each packet of them crosses severd, with their addresses, names and ports as "
     "they were, and cuts, faults and captures work as in a lab. WHAT is a container of Docker or "
     "podman, a compose service or project, a PID, or a network namespace. What is not adopted is "
     "the node host, peers (on the same network) or world. When severd ends or hangs, all is whole "
     "again within a second. Without arguments it lists what is adopted.",
     "severctl adopt web db cache", 0, 0, RULESET_NODES_MAX, run_adopt},
    {"release", "[NODE...]", "give adopted nodes back",
     "The packets of these adopted nodes, or of all, no longer cross severd. Their cuts and faults "
     "go with them. A container, a compose service or a project stands for its nodes.",
     "severctl release db", 0, 0, ARGUMENTS_WORDS_MAX, run_release},
    {"capture", "[NODE | LINK] [FILTER...]", "see a lab's packets, each with what became of it",
     "The packets of a node, of a LINK (n1 n2: both ways, or 'n1->n2'), or of the whole lab. "
     "FILTER "
     "is such as tcp port 2379 (pcap-filter(7)); it sees IP packets, and a name of the lab's nodes "
     "in front of it is a node. -w FILE writes them as pcapng, for Wireshark and tcpdump; the fate "
     "of a packet is its comment there. -w - is for a pipe: severctl capture -w - | wireshark -k "
     "-i -. Without -w each packet is a line. It ends with --count packets, after --duration, with "
     "Ctrl-C, or with the lab, and says how many packets were captured, and lost because they were "
     "not read fast enough.",
     "severctl capture n1 -w n1.pcapng tcp port 2379",
     OPTION_WRITE | OPTION_COUNT | OPTION_DURATION | OPTION_SNAPLEN, 0, ARGUMENTS_WORDS_MAX,
     run_capture},
    {"watch", "", "follow what changes, live",
     "On a terminal: the links with what crosses them now, the busiest first, what is dropped of "
     "it "
     "and why, the delay that was asked for, and the last changes; drawn each second in the window "
     "that there is. Elsewhere: a line for each change, with --json one JSON object a line.",
     "severctl watch --json", 0, 0, 0, run_watch},
    {"apply", "FILE", "put a whole ruleset in force",
     "FILE is JSON as severctl save writes it; - is standard input. A version in it must be the "
     "one in force, so that nobody's change is lost; --force goes without.",
     "severctl apply ruleset.json", OPTION_FORCE, 1, 1, run_apply},
    {"save", "[FILE]", "write the ruleset in force",
     "Writes JSON to standard output, or into FILE: a regular file is replaced in one step, a pipe "
     "or device written into.",
     "severctl save ruleset.json", 0, 0, 1, run_save},
    {"exec", "NODE -- COMMAND...", "run a command under a node's clock",
     "Sets LD_PRELOAD to the clock library, SEVER_CLOCK_PAGE to the node's page and SEVER_NODE to "
     "its name, then becomes COMMAND, on severd's machine. A static or Go command gets a replaced "
     "vDSO; for a script that starts one, set SEVER_CLOCK=vdso. A program that would keep true "
     "time (set-user-ID, ...) is refused, "
     "with the reason; --anyway runs it. severctl clock tells what has reached each process.",
     "severctl exec n1 -- date", OPTION_ANYWAY, 1, 1, run_exec},
    {"help", "[COMMAND]", "this list, or what one command does", "The same as --help.",
     "severctl help cut", 0, 0, 1, NULL},
};

static struct command command_of(enum ruleset_fault_type type)
{
    const struct fault_verb *verb = &fault_type_of(type)->verb;
    return (struct command){.name = verb->word,
                            .arguments = verb->arguments,
                            .summary = verb->summary,
                            .details = verb->details,
                            .example = verb->example,
                            .options = fault_words_options(type),
                            .maximum = FAULT_WORDS,
                            .run = run_fault};
}

enum { OTHERS = sizeof(others) / sizeof(others[0]) };

/* The verbs of faults stand before `faults`. */
static size_t list_all(struct command *all)
{
    size_t count = 0;
    for (size_t i = 0; i < OTHERS; i++) {
        for (int t = 0; others[i].run == run_faults && t < RULESET_FAULT_TYPES; t++)
            if (fault_type_of((enum ruleset_fault_type)t)->verb.summary)
                all[count++] = command_of((enum ruleset_fault_type)t);
        all[count++] = others[i];
    }
    return count;
}

const struct command *command_at(size_t index)
{
    static struct command all[OTHERS + RULESET_FAULT_TYPES];
    static size_t count;
    if (count == 0)
        count = list_all(all);
    return index < count ? &all[index] : NULL;
}
