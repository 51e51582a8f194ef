# Prints the tables and the goals of the section `raft`, for report.awk.
function raft_row(title, metric, format) {
    printf "%-44s %9s %9s %7s", title, cell("raft", "raftkv", metric, format, 1), cell("raft", "etcd", metric, format, 1), \
        ratio("raft", "raftkv", "etcd", metric)
}
function raft_load_cells(metric, format, scale) {
    printf "  %7s %7s", cell("raft", "raftkv", metric, format, scale), cell("raft", "etcd", metric, format, scale)
}
function raft_goal(title, metric, at_most, factor) {
    if (has("raft", "raftkv", metric) && has("raft", "etcd", metric))
        goal(title ": " factor " x etcd", median("raft", "raftkv", metric), at_most, factor * median("raft", "etcd", metric), "%.0f")
}
function endurance_goal(title, metric, limit) {
    if (has("raft", "raftkv", metric)) goal("10 million writes: " title, median("raft", "raftkv", metric), 1, limit, "%.1f")
}
BEGIN {
    raft_load_count = split("write_1 write_64 write_shared read_1 read_64 read_shared write_large read_large", raft_loads, " ")
    split("writes/s, 1 client;writes/s, 64 clients;writes/s, 64 on one connection;reads/s, 1 client;reads/s, 64 clients;" \
        "reads/s, 64 on one connection;writes/s of 1 MB;reads/s of 1 MB", raft_titles, ";")
}
function print_raft(    i) {
    printf "\n%-72s  %15s  %15s  %15s\n", "", "p99, ms", "servers' cores", "client's cores"
    printf "%-44s %9s %9s %7s", "three nodes", "raftkv", "etcd", "ratio"
    for (i = 1; i <= 3; i++) printf "  %7s %7s", "raftkv", "etcd"
    print ""
    for (i = 1; i <= raft_load_count; i++) {
        raft_row(raft_titles[i], raft_loads[i] "_per_s", "%.0f")
        raft_load_cells(raft_loads[i] "_p99_us", "%.1f", 0.001)
        raft_load_cells(raft_loads[i] "_server_cores", "%.2f", 1)
        raft_load_cells(raft_loads[i] "_generator_cores", "%.2f", 1)
        print ""
    }
    raft_row("snapshot of 100 MB, ms", "snapshot_ms", "%.0f"); print ""
    raft_row("  longest write during it, ms", "snapshot_pause_ms", "%.1f"); print ""
    raft_row("  longest write before it, ms", "ordinary_pause_ms", "%.1f"); print ""
    raft_row("leader's death to the next write, ms", "failover_ms", "%.0f"); print ""
    if (has("raft", "raftkv", "endurance_per_s")) { raft_row("10 million pipelined writes, 1/s", "endurance_per_s", "%.0f"); print "" }
    if (has("note", "etcd", "absent")) print "etcd is not installed."
    if (has("raft", "raftkv", "failed") || has("raft", "etcd", "failed")) print "A part has failed, so some rounds are missing."
}
function print_raft_goals(    i) {
    for (i = 1; i <= raft_load_count; i++)
        raft_goal(raft_titles[i], raft_loads[i] "_per_s", 0, raft_loads[i] ~ /large/ ? 1 : 2)
    raft_goal("longest write during a snapshot, ms", "snapshot_pause_ms", 1, 1)
    raft_goal("leader's death to the next write, ms", "failover_ms", 1, 1)
    endurance_goal("peak memory, MB", "peak_memory_mb", 30)
    endurance_goal("peak disk space, MB", "peak_disk_mb", 64)
    endurance_goal("restart, ms", "restart_ms", 200)
    endurance_goal("restart just before a snapshot, ms", "worst_restart_ms", 200)
}
