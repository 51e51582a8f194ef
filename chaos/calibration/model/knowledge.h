/* Holds what a calibration has learned about the responses of any workload but `unique-keys`. It
 * has no pointers, so that later runs of a try can get a copy. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_KNOWLEDGE_H
#define SEVER_CHAOS_CALIBRATION_MODEL_KNOWLEDGE_H

#include "chaos/calibration/model/accounts.h"
#include "chaos/calibration/model/meaning.h"
#include "chaos/calibration/model/places.h"

enum { KNOWLEDGE_HANDLE_MAX = 512 };

struct knowledge {
    struct meaning_model change; /* generate, acquire, add, transfer or write */
    struct meaning_model read;
    struct meaning_model release, condition; /* The second is for renew or cas. */
    struct places id;
    uint32_t data_place;  /* A read has its total, balance or value here. */
    uint32_t token_place; /* This is 0 unless a grant has a fencing token. */
    /* The handle is the part of a grant that {token} stands for. Nobody has the forged one. */
    uint32_t handle_place;
    char forged_handle[KNOWLEDGE_HANDLE_MAX];
    bool acquire_waits; /* It gets no response while the lock is busy. */
    struct account_layout layout;
    struct accounts accounts;
    bool forbids_overdrafts;
    uint32_t listing_signs; /* A list of accounts has these harmless signs of errors. */
};

#endif
