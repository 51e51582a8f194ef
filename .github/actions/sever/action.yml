# chaos/doc/CI.md is the manual of this action. Inputs reach the scripts only through environment
# variables, so a shell never evaluates them.
name: Sever
description: Installs Sever, runs it, and publishes a summary, annotations and the result files.
inputs:
  args:
    description: The arguments of sever. Without any, the action only installs Sever.
  virtual:
    description: Set this to true if you use --virtual, which needs an x86-64 runner.
    default: "false"
  root:
    description: Set this to true to run Sever as root, with sudo.
    default: "false"
  archive:
    description: The path of an archive from make dist, to install instead of building Sever.
  artifact:
    description: The name of the artifact. The default is the job's ID with a random suffix.
runs:
  using: composite
  steps:
    - name: Compute the cache key
      id: key
      if: inputs.archive == ''
      shell: bash
      env:
        INPUT_VIRTUAL: ${{ inputs.virtual }}
        ACTION_REPOSITORY: ${{ github.action_repository }}
        ACTION_REF: ${{ github.action_ref }}
      run: '"$GITHUB_ACTION_PATH/install.sh" compute_key'
    - name: Restore the archive
      id: cache
      if: inputs.archive == ''
      uses: actions/cache/restore@v5
      with:
        key: ${{ steps.key.outputs.key }}
        path: ${{ steps.key.outputs.directory }}
    - name: Download or build the archive
      if: inputs.archive == '' && steps.cache.outputs.cache-hit != 'true'
      shell: bash
      env:
        INPUT_VIRTUAL: ${{ inputs.virtual }}
        CACHE_DIRECTORY: ${{ steps.key.outputs.directory }}
        RELEASE_URL: ${{ steps.key.outputs.release }}
      run: '"$GITHUB_ACTION_PATH/install.sh" obtain'
    # The combined cache action would save nothing if an experiment fails.
    - name: Save the archive
      if: inputs.archive == '' && steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        key: ${{ steps.key.outputs.key }}
        path: ${{ steps.key.outputs.directory }}
    - name: Unpack the archive
      shell: bash
      env:
        INPUT_ARCHIVE: ${{ inputs.archive }}
        CACHE_DIRECTORY: ${{ steps.key.outputs.directory }}
      run: '"$GITHUB_ACTION_PATH/install.sh" unpack'
    - name: Allow user namespaces
      shell: bash
      run: '"$GITHUB_ACTION_PATH/install.sh" allow_user_namespaces'
    # The runner signals only the step's own process, so the script must replace that shell.
    - name: Run Sever
      id: run
      if: inputs.args != ''
      shell: bash
      env:
        INPUT_ARGS: ${{ inputs.args }}
        INPUT_ROOT: ${{ inputs.root }}
      run: 'exec "$GITHUB_ACTION_PATH/run.sh"'
    # These steps run after a cancellation or the job's timeout. A timeout on the step that uses this
    # action cancels them too, because the runner gives all of the action's steps the same deadline.
    - name: Report the results
      if: always() && steps.run.outputs.state != ''
      shell: bash
      env:
        STATE: ${{ steps.run.outputs.state }}
      run: '"$GITHUB_ACTION_PATH/report.sh"'
    - name: Upload the results
      if: always() && steps.run.outputs.state != ''
      uses: actions/upload-artifact@v6
      with:
        name: ${{ inputs.artifact || steps.run.outputs.artifact }}
        path: ${{ steps.run.outputs.state }}/artifact
