/* The schedules of compound faults. Each comment names the mistakes that one is meant to expose. */
#include "chaos/nemesis/compound.h"

const struct compound_schedule compound_schedules[COMPOUND_SCHEDULES] = {
    /* A node wins an election without the latest writes, or a deposed leader still answers
     * reads. */
    [COMPOUND_STALE_FOLLOWER] = {.elections = 2,
                                 .stages =
                                     {
                                         {STAGE_ISOLATE, ACTOR_B, .writes = 4},
                                         {STAGE_ISOLATE, ACTOR_A, .writes = COMPOUND_READ_BACK},
                                         {STAGE_ISOLATE, ACTOR_C, .writes = COMPOUND_READ_BACK,
                                          .leader = ACTOR_C},
                                     }},
    /* Writes pile up in the log of an isolated leader, and a vote prefers that longer log to a
     * newer one. */
    [COMPOUND_CHASE] = {.elections = 5,
                        .stages =
                            {
                                {STAGE_ISOLATE, ACTOR_A, .writes = 1},
                                {STAGE_ISOLATE, ACTOR_B, .writes = 1, .leader = ACTOR_B},
                                {STAGE_ISOLATE, ACTOR_C, .writes = 1, .leader = ACTOR_C},
                                {STAGE_ISOLATE, ACTOR_A, .writes = 1, .leader = ACTOR_A},
                                {STAGE_ISOLATE, ACTOR_B, .writes = COMPOUND_READ_BACK,
                                 .leader = ACTOR_B},
                            }},
    /* A former leader replaces its uncommitted entries only in memory, or not at all. */
    [COMPOUND_DIVERGENCE] = {.elections = 2,
                             .restarts = 1,
                             .stages =
                                 {
                                     {STAGE_ISOLATE, ACTOR_A, .writes = 4},
                                     {STAGE_ISOLATE, ACTOR_C, .writes = 25, .leader = ACTOR_B},
                                     {STAGE_ISOLATE, ACTOR_C, .writes = 2,
                                      .extra = EXTRA_RESTART_A},
                                     {STAGE_ISOLATE, ACTOR_B, .writes = COMPOUND_READ_BACK},
                                 }},
    /* A follower needs a snapshot, which is never sent or never loaded. */
    [COMPOUND_LONG_LAG] = {.elections = 2,
                           .stages =
                               {
                                   {STAGE_ISOLATE, ACTOR_B, .writes = 220},
                                   {STAGE_ISOLATE, ACTOR_C, .writes = 2},
                                   {STAGE_ISOLATE, ACTOR_A, .writes = COMPOUND_READ_BACK},
                               }},
    /* The term is not saved, so the old log of the node that starts last looks newer. */
    [COMPOUND_STAGGERED_RESTART] =
        {.elections = 5,
         .restarts = 2,
         .stages =
             {
                 {STAGE_ISOLATE, ACTOR_A, .writes = 2},
                 {STAGE_ISOLATE, ACTOR_B, .writes = 2, .leader = ACTOR_B},
                 {STAGE_KILL, ACTOR_C, .writes = 4, .extra = EXTRA_RESTART_REST},
                 {STAGE_ISOLATE, ACTOR_A, .writes = 2, .leader = ACTOR_A},
                 {STAGE_ISOLATE, ACTOR_B, .writes = COMPOUND_READ_BACK},
             }},
    /* A leader takes a late reply for the confirmation of entries that it has appended since. */
    [COMPOUND_SLOW_REPLIES] = {.elections = 3,
                               .stages =
                                   {
                                       {STAGE_MUTE, ACTOR_A, .writes = 2},
                                       {STAGE_MUTE, ACTOR_B, .writes = 2, .leader = ACTOR_B},
                                       {STAGE_ISOLATE, ACTOR_C, .writes = COMPOUND_READ_BACK,
                                        .leader = ACTOR_C},
                                   }},
    /* A node confirms a write before it has synced it. B is first a follower, and then the
     * leader. */
    [COMPOUND_MAJORITY_POWER_LOSS] = {.elections = 2,
                                      .restarts = 2,
                                      .stages =
                                          {
                                              {STAGE_ISOLATE, ACTOR_C, .writes = 10},
                                              {STAGE_ISOLATE, ACTOR_A, .writes = 10,
                                               .extra = EXTRA_POWER_LOSS},
                                              {STAGE_ISOLATE, ACTOR_C, .writes = COMPOUND_READ_BACK,
                                               .leader = ACTOR_B, .extra = EXTRA_POWER_LOSS},
                                          }},
    /* A node cannot start from a half-written record, or appends new ones behind it. */
    [COMPOUND_TORN_WRITES] = {.elections = 1,
                              .restarts = 7,
                              .stages =
                                  {
                                      {STAGE_TEAR, ACTOR_B, .writes = 2},
                                      {STAGE_TEAR, ACTOR_C, .writes = 2},
                                      {STAGE_TEAR, ACTOR_B, .writes = 2},
                                      {STAGE_TEAR, ACTOR_C, .writes = 2},
                                      {STAGE_TEAR, ACTOR_B, .writes = 2},
                                      {STAGE_TEAR, ACTOR_C, .writes = 2},
                                      {STAGE_TEAR, ACTOR_A, .writes = COMPOUND_READ_BACK},
                                  }},
};
