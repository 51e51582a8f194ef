#!/bin/bash
# Starts a test cluster, runs pytest on it with the image of `make image`, and stops the cluster.
#   usage: tests/kubernetes/run.sh BUILD PYTEST-ARGUMENT...
#
# To repeat tests on a cluster that stays up, with a quickly built image:
#   tests/kubernetes/cluster.sh up
#   tests/kubernetes/cluster.sh run build/python/bin/pytest tests/kubernetes -k replaced
set -euo pipefail
here=$(dirname "$(realpath "$0")")
SEVER_BUILD_DIR=$(realpath "$1")
shift
export SEVER_BUILD_DIR SEVER_CLUSTER_DIR=$SEVER_BUILD_DIR/kubernetes/cluster PYTHONDONTWRITEBYTECODE=1
export SEVER_IMAGE=$SEVER_BUILD_DIR/sever-image.tar

"$here/../python.sh"
# A cluster that was running before is refused here, and is not stopped.
"$here/cluster.sh" up
trap '"$here/cluster.sh" down' EXIT
"$here/../../.ci/image" "$SEVER_BUILD_DIR" >/dev/null
"$here/cluster.sh" run env PYTHONPATH="$here/../lib" "$here/../../build/python/bin/pytest" -v --durations=0 --durations-min=10 \
    -p rotation --basetemp "$SEVER_BUILD_DIR/kubernetes/results" "$@"
