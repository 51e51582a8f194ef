# Sever's own workflows use this action. It is not meant for other repositories.
name: Debian 12
description: Runs a command as root in a Debian 12 container that has a copy of the checkout.
inputs:
  command:
    description: The shell command.
    required: true
  cache-kernel:
    description: Set this to false to download and build the guest's kernel in any case.
    default: "true"
runs:
  using: composite
  steps:
    - name: Allow user namespaces
      shell: bash
      run: .github/actions/sever/install.sh allow_user_namespaces
    # The kernel's build finds its own entry by a hash of the same files, and builds a missing one.
    # The cache is saved when a job has succeeded.
    - name: Cache the guest's kernel
      if: inputs.cache-kernel == 'true' && runner.arch == 'X64'
      uses: actions/cache@v5
      with:
        key: linux-debian-12-${{ hashFiles('chaos/virtual/kernel/**', '!**/README.md') }}
        path: ${{ runner.temp }}/linux
    # The tests create namespaces, mounts and cgroups. /tmp is a volume, because the container's own
    # overlay cannot hold another one. The tests use a copy of the checkout, because git refuses to
    # work in a repository that belongs to another user.
    - name: Run the command
      shell: bash
      env:
        COMMAND: ${{ inputs.command }}
      run: |
        mkdir -p "$RUNNER_TEMP/linux"
        docker build --quiet --tag sever-ci --file "$GITHUB_ACTION_PATH/Dockerfile" .ci
        docker run --rm --init --privileged --cgroupns host --shm-size 1g --volume /tmp \
          --volume "$PWD:/checkout:ro" --volume "$RUNNER_TEMP/linux:/var/cache/sever-linux" \
          --env CI --env COMMAND --env LINUX_CACHE=/var/cache/sever-linux \
          sever-ci sh -ec 'cp -r /checkout /sever; cd /sever; eval "$COMMAND"'
