# Each service runs observe.sh with other settings. test_docker.py builds the image.
name: observed
x-observer: &observer
  image: observer
  depends_on:
    plain: {condition: service_healthy}
    prepare: {condition: service_completed_successfully}
services:
  prepare:
    image: busybox
    command: sh -c 'sleep 0.5; echo prepared >/shared/file'
    volumes: [shared:/shared]
  plain:
    image: observer
    container_name: named-container
    networks: {default: {aliases: [nickname]}}
    healthcheck: {test: "nc 127.0.0.1 80 </dev/null", interval: 200ms, retries: 300}
  changed:
    <<: *observer
    command: one "two words" '{name}' $$HOME ""
    hostname: chosen
    working_dir: /created/here
    stop_signal: SIGUSR1
    environment: {REPLACED: by Compose, EMPTY: "", FROM_FILE: "${FROM_FILE}", JSON: '{"a": "$${b}"}'}
    volumes: [shared:/shared, ./settings:/settings, owned:/srv/owned]
    secrets: [token]
  named:
    <<: *observer
    user: app
    entrypoint: [bash, /observe.sh]
    volumes: ["shared:/shared:ro", "./settings/file:/settings/file:ro"]
  numbered:
    <<: *observer
    user: "1234"
    group_add: [staff, "77"]
  sealed:
    <<: *observer
    user: app:nogroup
    read_only: true
    tmpfs: [/scratch, /tmp]
volumes: {shared: {}, owned: {}}
secrets: {token: {file: settings/file}}
