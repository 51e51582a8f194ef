/* The systems that Sever has drivers for. type.h describes each one. */
#ifndef SEVER_CHAOS_EXPERIMENT_SYSTEM_H
#define SEVER_CHAOS_EXPERIMENT_SYSTEM_H

#define EXPERIMENT_SYSTEM_LIST(SYSTEM)                                                             \
    SYSTEM(RAFTKV, raftkv), SYSTEM(ETCD, etcd), SYSTEM(REDIS, redis), SYSTEM(POSTGRES, postgres),  \
        SYSTEM(APKV, apkv), SYSTEM(CLIENT, client)
#define EXPERIMENT_SYSTEM(NAME, name) EXPERIMENT_##NAME
enum experiment_system { EXPERIMENT_SYSTEM_LIST(EXPERIMENT_SYSTEM), EXPERIMENT_SYSTEMS };

#endif
