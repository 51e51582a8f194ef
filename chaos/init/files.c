#include "chaos/init/files.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static const char raftkv_three[] = {
#embed "examples/split-brain/three.yaml" suffix(, 0)
};
static const char etcd_isolated[] = {
#embed "examples/etcd/leader-isolated.yaml" suffix(, 0)
};
static const char redis_replicas[] = {
#embed "examples/redis/min-replicas.yaml" suffix(, 0)
};
static const char redis_master[] = {
#embed "examples/redis/redis-min.conf" suffix(, 0)
};
static const char redis_replica[] = {
#embed "examples/redis/replica-min.conf" suffix(, 0)
};
static const char redis_sentinel[] = {
#embed "examples/redis/sentinel.conf" suffix(, 0)
};
static const char postgres_standby[] = {
#embed "examples/postgres/sync-standby.yaml" suffix(, 0)
};
static const char postgres_conf[] = {
#embed "examples/postgres/postgresql.conf" suffix(, 0)
};
static const char postgres_hba[] = {
#embed "examples/postgres/pg_hba.conf" suffix(, 0)
};
static const char zookeeper_read[] = {
#embed "examples/zookeeper/stale-read.yaml" suffix(, 0)
};
static const char zookeeper_client[] = {
#embed "examples/zookeeper/client.py" suffix(, 0)
};
static const char zookeeper_cfg[] = {
#embed "examples/zookeeper/zoo.cfg" suffix(, 0)
};
static const char zookeeper_myid[] = {
#embed "examples/zookeeper/myid" suffix(, 0)
};
static const char galera_isolated[] = {
#embed "examples/galera/node-isolated.yaml" suffix(, 0)
};
static const char galera_cnf[] = {
#embed "examples/galera/galera.cnf" suffix(, 0)
};
static const char patroni_failover[] = {
#embed "examples/patroni/failover.yaml" suffix(, 0)
};
static const char patroni_yml[] = {
#embed "examples/patroni/patroni.yml" suffix(, 0)
};
static const char rabbitmq_partition[] = {
#embed "examples/rabbitmq/partition.yaml" suffix(, 0)
};
static const char rabbitmq_conf[] = {
#embed "examples/rabbitmq/rabbitmq.conf" suffix(, 0)
};
static const char driver_py[] = {
#embed "examples/clients/driver.py" suffix(, 0)
};
static const unsigned char schema_json[] = {
#embed "chaos/experiment/experiment.schema.json" suffix(, 0)
};

const struct init_file init_schema = {"experiment.schema.json", (const char *)schema_json, false};

const struct init_system init_systems[] = {
    {"raftkv",
     "partitions three servers of Sever's reference Raft cluster",
     {{"three.yaml", raftkv_three, false}}},
    {"etcd", "isolates the leader", {{"leader-isolated.yaml", etcd_isolated, false}}},
    {"redis",
     "isolates a master that runs with Sentinel and min-replicas-to-write",
     {{"min-replicas.yaml", redis_replicas, false},
      {"redis-min.conf", redis_master, false},
      {"replica-min.conf", redis_replica, false},
      {"sentinel.conf", redis_sentinel, false}}},
    {"postgres",
     "isolates the synchronous standby",
     {{"sync-standby.yaml", postgres_standby, false},
      {"postgresql.conf", postgres_conf, false},
      {"pg_hba.conf", postgres_hba, false}}},
    {"patroni",
     "forces a PostgreSQL failover, with or without synchronous mode",
     {{"failover.yaml", patroni_failover, false}, {"patroni.yml", patroni_yml, false}}},
    {"galera",
     "isolates a node, with or without a quorum",
     {{"node-isolated.yaml", galera_isolated, false}, {"galera.cnf", galera_cnf, false}}},
    {"rabbitmq",
     "isolates a node of a quorum queue or a mirrored queue",
     {{"partition.yaml", rabbitmq_partition, false}, {"rabbitmq.conf", rabbitmq_conf, false}}},
    {"zookeeper",
     "shows stale reads without sync; the client is a program",
     {{"stale-read.yaml", zookeeper_read, false},
      {"client.py", zookeeper_client, true},
      {"zoo.cfg", zookeeper_cfg, false},
      {"myid", zookeeper_myid, false}}},
};
const size_t init_system_count = sizeof(init_systems) / sizeof(init_systems[0]);

const struct init_client init_clients[] = {
    {"program",
     "a Python program, driver.py (the default)",
     "    # Adapt driver.py to your system. As written, it speaks the Redis protocol.\n"
     "    command: [./driver.py, \"{address}\", \"@PORT@\"]\n"
     "    # Add ready and setup if you have adapted them in driver.py.\n"
     "    answers: [role]\n",
     6379,
     {"driver.py", driver_py, true}},
    {"shell",
     "one shell command for each operation",
     "    # Replace these commands with your own. Exit status 0 means success.\n"
     "    read: redis-cli -e -h {address} -p @PORT@ get k{key}\n"
     "    write: redis-cli -e -h {address} -p @PORT@ set k{key} {value}\n"
     "    # Output that matches this pattern proves that an operation had no effect.\n"
     "    refused: \"NOQUORUM|Connection refused\"\n"
     "    # Optional: the error with which read reports that a key does not exist.\n"
     "    # missing: \"No key exists\"\n"
     "    # Optional: succeeds when the node can serve clients.\n"
     "    # ready: redis-cli -e -h {address} -p @PORT@ get ready\n"
     "    # Optional: creates tables or buckets before the workload starts.\n"
     "    # setup: redis-cli -e -h {address} -p @PORT@ set created 1\n"
     "    # This prints \"leader\" or another word. `isolate: leader` needs it.\n"
     "    role: redis-cli -h {address} -p @PORT@ info | sed -n 's/master/leader/; s/^role://p'\n",
     6379,
     {0}},
    {"http",
     "one HTTP request for each operation",
     "    # Replace these requests with your own. 2xx means success, and 404 no value.\n"
     "    read: {get: \"http://{address}:@PORT@/keys/{key}\"}\n"
     "    write: {put: \"http://{address}:@PORT@/keys/{key}\", body: \"{value}\"}\n"
     "    # To read a field of a JSON response, end the URL with a pointer such as #/value.\n"
     "    # A response that matches this pattern proves that an operation had no effect.\n"
     "    refused: \"[Nn]ot[ _-]?(the )?[Ll]eader\"\n"
     "    # Optional: succeeds when the node can serve clients.\n"
     "    # ready: {get: \"http://{address}:@PORT@/health\"}\n"
     "    # Optional: creates tables or buckets before the workload starts.\n"
     "    # setup: {put: \"http://{address}:@PORT@/buckets/test\"}\n"
     "    # This returns \"leader\" or another word, or JSON with a role. `isolate: leader` needs "
     "it.\n"
     "    role: {get: \"http://{address}:@PORT@/role\"}\n",
     8080,
     {0}},
};
const size_t init_client_count = sizeof(init_clients) / sizeof(init_clients[0]);

int init_write_file(int directory_fd, const struct init_file *file, struct error *error)
{
    size_t length = strlen(file->content);
    int fd = openat(directory_fd, file->name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC,
                    file->executable ? 0755 : 0644);
    int code = fd < 0 || write(fd, file->content, length) != (ssize_t)length ? -errno : 0;
    if (fd >= 0 && close(fd) < 0 && code == 0)
        code = -errno;
    return code ? error_set_at(error, code, file->name, "can't be written: %s", strerror(-code))
                : 0;
}
