/* The schedules of halfway faults. Each comment names the mistakes that one is meant to expose. */
#include "chaos/nemesis/halfway.h"

const struct halfway_schedule halfway_schedules[HALFWAY_SCHEDULES] = {
    /* A job has had its effect but is not yet acknowledged, or the other way round. Only one of two
     * stores has been written. */
    [HALFWAY_CRASH] = {.rounds = 3,
                       .delays_ms = {300, 100, 300},
                       .stages =
                           {
                               {HALFWAY_SLOW_LINKS, .at_ms = 0, .for_ms = 2800},
                               {HALFWAY_KILL, .at_ms = 2500, .for_ms = 500},
                           }},
    /* A coordinator has not logged its decision, or a node has replied before it has saved. The
     * shorter delay suits a cluster that the longer one stops altogether. */
    [HALFWAY_CRASH_ALL] = {.hits_all = true,
                           .rounds = 3,
                           .delays_ms = {300, 100, 300},
                           .stages =
                               {
                                   {HALFWAY_SLOW_LINKS, .at_ms = 0, .for_ms = 2800},
                                   {HALFWAY_KILL, .at_ms = 2500, .for_ms = 500},
                               }},
    /* A request is repeated without an idempotency key, or the restart forgets which requests were
     * done. A pool leaks each connection that breaks. */
    [HALFWAY_LOST_REPLIES] = {.rounds = 1,
                              .delays_ms = {100},
                              .stages =
                                  {
                                      {HALFWAY_SLOW_LINKS, .at_ms = 0, .for_ms = 8200},
                                      {HALFWAY_LOSE_REPLIES, .at_ms = 1000, .for_ms = 250},
                                      {HALFWAY_LOSE_REPLIES, .at_ms = 2000, .for_ms = 250},
                                      {HALFWAY_LOSE_REPLIES, .at_ms = 3000, .for_ms = 250},
                                      {HALFWAY_LOSE_REPLIES, .at_ms = 4000, .for_ms = 250},
                                      {HALFWAY_LOSE_REPLIES, .at_ms = 5000, .for_ms = 250},
                                      {HALFWAY_LOSE_REPLIES, .at_ms = 6000, .for_ms = 250},
                                      {HALFWAY_LOSE_REPLIES, .at_ms = 7000, .for_ms = 1100},
                                      {HALFWAY_KILL, .at_ms = 8000, .for_ms = 500},
                                  }},
    /* The holder of a lock or a job outlives its lease, and then acts on an old reply. With the
     * shorter delay, the pause meets a request's second round trip, which may follow its lock. */
    [HALFWAY_FREEZE] = {.rounds = 2,
                        .delays_ms = {1100, 600},
                        .stages =
                            {
                                {HALFWAY_HOLD_REPLIES, .at_ms = 0, .for_ms = 1100},
                                {HALFWAY_PAUSE, .at_ms = 1000},
                            }},
    /* One side of a transaction or a write gives up, while the other side completes it. */
    [HALFWAY_UNPLUG] = {.rounds = 1,
                        .delays_ms = {100},
                        .stages =
                            {
                                {HALFWAY_SLOW_LINKS, .at_ms = 0, .for_ms = 2300},
                                {HALFWAY_ISOLATE, .at_ms = 2000, .for_ms = 5000},
                            }},
    /* A vote or a decision is sent before it is synced. The delays differ, or each round would
     * stop a steady exchange of messages at the same point. */
    [HALFWAY_POWER_LOSS] = {.hits_all = true,
                            .rounds = 2,
                            .delays_ms = {100, 140},
                            .stages =
                                {
                                    {HALFWAY_SLOW_LINKS, .at_ms = 0, .for_ms = 2800},
                                    {HALFWAY_POWER_OFF, .at_ms = 2500, .for_ms = 500},
                                }},
    /* A read returns a value that only a minority has, and a later read returns the older one. */
    [HALFWAY_HEAVY_LOSS] = {.hits_all = true,
                            .rounds = 1,
                            .stages = {{HALFWAY_LOSE_PACKETS, .at_ms = 0, .for_ms = 12000}}},
};
