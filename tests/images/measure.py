"""Measures what cached images add to the start of five Redis servers, and to the cost of a seed.

The images are filled to their size with files of 64 kB, half of which belong to the server's user.
The servers run with the same arguments from the host and from a Compose file, which needs Compose.
"""
import json
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from stand_ins import oci, redis

NODES = ["n1", "n2", "n3", "n4", "n5"]
COMMAND = ["redis-server", "--protected-mode", "no", "--appendonly", "yes"]
FILE_BYTES = 64_000
STARTS = 5
SEEDS = 3
KILL = {"at": "100ms", "kill": "n1", "for": "100ms"}
POWER_OFF = {"at": "100ms", "power-off": "n1", "for": "100ms"}


def build_image(megabytes):
    layers, configuration = redis()
    missing = megabytes * 10**6 - sum(len(layer.archive()) for layer in layers)
    filler, content = oci.Layer(), os.urandom(FILE_BYTES)
    for i in range(missing // FILE_BYTES):
        filler.file(f"/opt/filler/{i // 100}/{i}", content, owner=oci.APP if i % 2 else (0, 0))
    return oci.write("layout", str(megabytes), [*layers, filler], **configuration)


def write_experiment(cluster, step=KILL):
    Path("chaos.yaml").write_text(json.dumps({
        "name": "five servers", "duration": "400ms", "cluster": cluster, "timeline": [step],
        "workload": {}, "expect": ["no node crashes"]}))


def measure_start():
    """Returns the seconds from the call of `sever wrap` until all servers are ready."""
    out = Path(tempfile.mkdtemp(dir="."))
    began = time.monotonic()
    with subprocess.Popen(["sever", "wrap", "chaos.yaml", "--out", out],
                          stdout=subprocess.DEVNULL) as wrap:
        for log in (out / node / "log" for node in NODES):
            while not log.exists() or "Ready to accept" not in log.read_text():
                if wrap.poll() is not None:
                    sys.exit("The servers did not start.")
                time.sleep(0.005)
        wrap.terminate()
        return time.monotonic() - began


def measure_seed(options):
    """Returns the elapsed time and the CPU time of a search, divided by its seeds."""
    def now():
        return time.monotonic(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    before = now()
    search = subprocess.run(["sever", "run", "chaos.yaml", "--search", str(SEEDS), "--jobs", "1",
                             *options], stdout=subprocess.PIPE, text=True)
    if search.returncode:
        sys.exit(search.stdout)
    return "{:.2f} s ({:.2f})".format(*((b - a) / SEEDS for a, b in zip(before, now())))


def print_row(name, cluster):
    write_experiment(cluster)
    measure_start()  # This fills the cache.
    cells = [f"{statistics.median(measure_start() for _ in range(STARTS)):.2f} s"]
    for step, options in (KILL, []), (POWER_OFF, []), (POWER_OFF, ["--virtual"]):
        write_experiment(cluster, step)
        cells.append(measure_seed(options))
    print(f"| {name} | {' | '.join(cells)} |", flush=True)


def main():
    cluster = {"network": "lab", "nodes": NODES, "command": COMMAND, "ports": {"client": 6379}}
    print("| servers | ready | seed with a kill (CPU) | with a power loss | and in virtual time |")
    print("|---|---|---|---|---|")
    print_row("without images", cluster)
    for megabytes in 50, 500:
        service = {"image": build_image(megabytes), "command": COMMAND, "expose": [6379]}
        Path("compose.yaml").write_text(json.dumps(
            {"name": "five", "services": dict.fromkeys(NODES, service)}))
        print_row(f"Compose, {megabytes} MB", {"compose": "compose.yaml"})


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="sever-images-") as scratch:
        os.chdir(scratch)
        os.environ["SEVER_IMAGE_CACHE"] = f"{scratch}/cache"
        main()
