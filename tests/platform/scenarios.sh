#!/bin/bash
# Defines the scenarios that commands.sh runs, each in an empty directory and with `set -e`.
# shellcheck disable=SC2016,SC2154

# Runs a command, whose output is then in the file `output`.
exits_with() { # STATUS COMMAND...
    local status=0
    "${@:2}" >output 2>&1 || status=$?
    cat output
    [ $status = "$1" ]
}

# Searches the last output, whose lines may be wrapped anywhere.
says() { tr -s ' \n' ' ' <output | grep -E -e "$1" >/dev/null; }

await() { # COMMAND...
    local end=$((SECONDS + 120))
    until "$@"; do
        ((SECONDS < end))
        sleep 0.1
    done
}

is_x86() { [ "$(uname -m)" = x86_64 ]; }

# Writes test.yaml, which has one raftkv server in a lab.
write_experiment() { # STEP [COMMAND]
    cat >test.yaml <<END
name: test
duration: 3s
cluster:
  nodes: 1
  network: lab
  command: ${2:-raftkv} --id {name} --bind {address} --data {dir}
  ports: {client: 6379}
  ready: {within: 60s}
workload: {kind: set, clients: 1, rate: 10, timeout: 5s}
timeline: [$1]
expect: [no acknowledged write lost]
END
}

# Writes a stack whose server needs a job's file, and does not survive a kill if $LOCK is set.
write_stack() {
    local name
    mkdir -p files/bin
    cp "$(command -v busybox)" files/bin
    for name in sh nc cat grep mkdir; do ln -s busybox files/bin/$name; done
    umoci init --layout layout
    umoci new --image layout:small
    umoci insert --rootless --image layout:small files /
    cat >compose.yaml <<'END'
name: stack
x-service: &service
  image: oci:layout:small
  volumes: [shared:/shared]
services:
  prepare:
    <<: *service
    command: sh -c 'echo ${GREETING:-hello} >/shared/greeting'
  web:
    <<: *service
    command: sh -ec '${LOCK:+mkdir /lock;} exec nc -ll -p $$PORT -e cat /shared/greeting'
    environment: [PORT=7000]
    depends_on: {prepare: {condition: service_completed_successfully}}
    healthcheck: {test: nc web 7000 | grep hello}
volumes: {shared: {}}
END
    cat >test.yaml <<'END'
name: stack
duration: 3s
cluster: {compose: compose.yaml, ready: {within: 60s}}
timeline: [{at: 1s, kill: web, for: 100ms}]
expect: [no node crashes]
END
}

# On a busy disk, a sync may take longer than an election timeout of Raft.
work_in_memory() {
    memory=$(mktemp -d -p /dev/shm) || return 0
    [ -n "${SEVER_KEEP-}" ] || trap 'rm -rf "$memory"' EXIT
    cd "$memory"
}

# Writes test.yaml with a load and with expectations that a busy machine can meet. test_documents
# runs the unchanged examples.
write_relaxed_example() { # FILE
    sed 's/^  rate: .*/  rate: 20\n  timeout: 2s/; /- availability /d; s/- recovers within .*/- serves again/
        s/at: 2s/at: 4s/; s/at: 7s/at: 9s/; s/^duration: .*/duration: 13s/' \
        "$top/examples/split-brain/$1" >test.yaml
}

require_fuse() {
    [ -w /dev/fuse ] || skip_because 'this needs permission to open /dev/fuse'
}

test_doctor_finds_labs_and_disks() {
    require_namespaces
    require_fuse
    exits_with 0 sever doctor --verbose
    says 'namespaces ok .* veth ok .* disk faults ok '
    if is_x86; then says 'replaced vDSO ok'; else says 'replaced vDSO: use an x86-64 machine'; fi
}

test_init_writes_what_validate_accepts() {
    exits_with 0 sever init --client shell --port 6379 -- raftkv --id '{name}'
    exits_with 0 sever validate raftkv
    echo 'colour: red' >>raftkv/experiment.yaml
    exits_with 2 sever validate raftkv
    says colour
}

test_run_finds_the_writes_that_a_power_loss_discards() {
    require_namespaces
    require_fuse
    write_experiment '{at: 1500ms, power-off: all, for: 100ms}'
    exits_with 0 sever run test.yaml
    exits_with 1 sever run test.yaml -- --bug ack-before-fsync
    says 'FAIL no acknowledged write lost'
}

test_run_skews_the_clock_of_a_dynamic_program() {
    require_namespaces
    printf '#!/bin/sh\n(while sleep 0.2; do date +%%s; done >>times) &\nexec raftkv "$@"\n' >node
    chmod +x node
    write_experiment '{at: 0s, clock: {node: n1, offset: +1000h}}' ./node
    exits_with 0 sever run test.yaml --out out
    (($(sort -n out/n1/data/times | tail -1) > EPOCHSECONDS + 999 * 3600))
}

test_run_skews_the_clock_of_a_static_program_or_refuses() {
    require_namespaces
    printf '#!/bin/sh\nbusybox sleep 1000 &\nexec raftkv "$@"\n' >node
    chmod +x node
    write_experiment '{at: 1s, clock: {node: n1, offset: +1h}}' ./node
    if is_x86; then
        exits_with 0 sever run test.yaml
    else
        exits_with 2 sever run test.yaml
        says 'busybox .* is not shifted .* use an x86-64 machine .* except'
        write_experiment '{at: 1s, clock: {node: n1, offset: +1h, except: [busybox]}}' ./node
        exits_with 0 sever run test.yaml
    fi
}

test_run_and_debug_use_virtual_time_or_refuse() {
    require_namespaces
    write_experiment '{at: 1s, kill: n1, for: 100ms}'
    if is_x86; then
        exits_with 0 sever run test.yaml --virtual --out out
        exits_with 0 sever debug out --quiet -- hostname
        says '^n1 $'
    else
        exits_with 2 sever run test.yaml --virtual
        says 'virtual time needs an x86-64 machine'
        exits_with 0 sever run test.yaml --out out
        exits_with 2 sever debug out
        says 'on an x86-64 machine, or inspect a real cluster with --hold'
    fi
}

test_run_starts_a_compose_stack_and_images_lists_its_image() {
    require_namespaces
    write_stack
    exits_with 0 sever run test.yaml
    LOCK=yes exits_with 1 sever run test.yaml
    says 'FAIL no node crashes'
    exits_with 0 sever images
    says small
}

test_sim_check_diff_report_and_shrink_examine_a_split_brain() {
    sed 's/rate: 200/rate: 50/' "$top/examples/split-brain/three.yaml" >test.yaml
    exits_with 0 sever sim test.yaml --out good
    exits_with 1 sever sim test.yaml --out bad -- --bug half-quorum
    exits_with 0 sever check good
    exits_with 1 sever check bad
    exits_with 0 sever diff good bad
    says linearizable
    rm bad/report.html
    sever report bad
    grep -q linearizable bad/report.html
    exits_with 2 sever debug bad
    says virtual
    exits_with 0 sever shrink bad
    exits_with 1 sever sim bad/shrunk.yaml
}

test_test_runs_a_partition_on_routes() {
    work_in_memory
    cat >test.yaml <<'END'
name: partition
duration: 6s
cluster:
  nodes: 3
  network: routes
  command: raftkv --id {name} --bind {address} -p {port.client} --peer-port {port.peer}
    --peers {peers} --data {dir}
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
  ready: {within: 60s}
workload: {kind: register, clients: 3, keys: 1, rate: 20}
timeline: [{at: 1s, isolate: follower, for: 2s}]
expect: [linearizable]
END
    exits_with 0 sever test test.yaml --no-skips --out out
    grep -q 'failures="0"' out/junit.xml
}

test_try_pauses_a_node() {
    require_namespaces
    exits_with 0 sever try --only 'pause n1' --check 'curl -f localhost:{port}' -- \
        "$top/examples/gossip/start.sh"
    says 'back after'
}

test_the_readme_wraps_a_program() {
    require_namespaces
    sever wrap --port 8000 --peers '{address}' --out out --json -- \
        python3 "$top/examples/gossip/server.py" '{peers}' >started &
    await test -s started
    export SEVER_URL=unix:$PWD/out/severd.sock no_proxy='*'
    severctl wait ready
    severctl isolate n1
    curl -sS -d apple 127.77.0.1:8000 | grep apple
    curl -sS -d pear 127.77.0.3:8000 | grep pear
    await sh -c 'curl -sS 127.77.0.2:8000 | grep pear'
    curl -sS 127.77.0.2:8000 >words
    exits_with 1 grep apple words
    severctl heal
    await sh -c 'curl -sS 127.77.0.2:8000 | grep apple'
    kill $!
    wait $!
    test -s out/report.html
}

test_the_readme_catches_a_split_brain() {
    work_in_memory
    write_relaxed_example three.yaml
    exits_with 1 sever run test.yaml --out out -- --bug half-quorum
    says 'FAIL linearizable'
    grep -q '<failure' out/junit.xml
}

test_the_readme_shuts_a_minority_down() {
    work_in_memory
    write_relaxed_example shutdown.yaml
    exits_with 0 sever run test.yaml
    says 'PASS minority shuts down'
}

test_images_reports_an_empty_cache() {
    exits_with 0 sever images
    says '^0 images'
}

test_page_says_how_to_build_a_missing_simulator() {
    install -D "$(command -v sever)" bin/sever
    exits_with 2 bin/sever page --out page.html
    says 'make page'
}

test_lesson_lists_the_lessons() {
    exits_with 0 sever lesson
    says half
}

test_page_writes_the_simulator() {
    exits_with 0 sever page --out page.html
    grep -q WebAssembly page.html
}

test_maelstrom_tests_an_echo_node() {
    cat >node <<'END'
#!/bin/sh
exec sed -uE 's/"src"/"SRC"/; s/"dest"/"src"/; s/"SRC"/"dest"/; s/"msg_id"/"in_reply_to"/
    s/("type":"[a-z]+)/\1_ok/; s/,"node_id":"n0","node_ids":\["n0"\]//'
END
    chmod +x node
    exits_with 0 sever maelstrom test -w echo --bin ./node --node-count 1 --time-limit 2
}

test_with_delays_a_request() {
    require_namespaces
    raftkv --id db --data db &
    await bash -c ': </dev/tcp/127.0.0.1/6379'
    exits_with 0 sever with --port 6379 --delay 200ms -- bash -ec '
        exec 3<>/dev/tcp/127.0.0.1/6379
        start=${EPOCHREALTIME/[.,]/}
        printf "PING\r\n" >&3
        head -1 <&3 | grep PONG
        ((${EPOCHREALTIME/[.,]/} - start >= 400000))'
}

test_wrap_starts_a_lab_that_severctl_partitions() {
    require_namespaces
    sever wrap --nodes 2 --port 7000 --out out --json -- busybox nc -ll -p 7000 -e echo hi >started &
    await test -s started
    export SEVER_URL=unix:$PWD/out/severd.sock
    local greet=(severctl lab exec n1 -- busybox nc -w 2 n2 7000)
    await exits_with 0 "${greet[@]}"
    says hi
    severctl cut n1 n2
    exits_with 1 "${greet[@]}"
    severctl heal
    await exits_with 0 "${greet[@]}"
    kill $!
    wait $!
}

test_severd_relays_a_route_to_apkv() {
    require_namespaces
    apkv --id db --data db &
    severd --listen unix:severd.sock --run-dir run &
    export SEVER_URL=unix:$PWD/severd.sock
    await severctl status
    await bash -c ': </dev/tcp/127.0.0.1/6379'
    severctl routes add db 127.0.0.1:7000 127.0.0.1:6379
    exec 3<>/dev/tcp/127.0.0.1/7000
    printf 'PING\r\n' >&3
    head -1 <&3 | grep PONG
}

# Like a container engine, this adds only the project, a few devices and the files of the resolver.
test_the_container_image_runs_a_compose_stack() {
    local device
    require_namespaces
    "$top/.ci/image-files" "$(realpath "$(dirname "$(command -v sever)")/..")" "$PWD/images"
    mkdir -p images/sever/{project,proc,sys,dev,old}
    touch images/sever/etc/{hosts,hostname,resolv.conf}
    (cd images/sever/project && write_stack)
    cd images
    mount --bind sever sever
    cd sever
    for device in null zero full random urandom tty fuse; do
        touch dev/$device && mount --bind /dev/$device dev/$device
    done
    mount -t proc proc proc
    mount --rbind /sys sys
    pivot_root . old
    hash -r
    /bin/umount -l /old
    cd /project
    /bin/env -i PATH=/usr/bin:/bin HOME=/ sh -exc '
        sever init compose.yaml
        sever run test.yaml
        LOCK=yes sever run test.yaml >output || [ $? = 1 ]
        grep "FAIL.*no node crashes" output'
}
