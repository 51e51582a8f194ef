/* The actions of the timeline. Each needs a `step_type_NAME` in this directory and a
 * `step_player_NAME` in chaos/nemesis/step, or Sever fails to link. */
#ifndef SEVER_CHAOS_EXPERIMENT_STEP_TYPE_LIST_H
#define SEVER_CHAOS_EXPERIMENT_STEP_TYPE_LIST_H

#define STEP_TYPE_LIST(STEP)                                                                       \
    STEP(SPLIT, split), STEP(ISOLATE, isolate), STEP(CUT, cut), STEP(HEAL, heal),                  \
        STEP(CLEAR, clear), STEP(FAULT, fault), STEP(CLOCK, clock), STEP(KILL, kill),              \
        STEP(PAUSE, pause), STEP(RESUME, resume), STEP(RESTART, restart), STEP(STOP, stop),        \
        STEP(RUN, run), STEP(POWER_OFF, power_off), STEP(DISK, disk), STEP(ADD, add),              \
        STEP(REMOVE, remove), STEP(TRANSFER, transfer), STEP(SNAPSHOT, snapshot),                  \
        STEP(CHECK, check), STEP(DELETE, delete), STEP(ROLLOUT, rollout), STEP(CPU, cpu)
#define STEP_ACTION(NAME, name) EXPERIMENT_##NAME
enum experiment_action { STEP_TYPE_LIST(STEP_ACTION), EXPERIMENT_ACTIONS };

#endif
