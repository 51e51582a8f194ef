#!/usr/bin/env python3
"""Measures what a point of `sever with --sweep --server` costs beyond the user's own commands.

It sweeps the example shop with one fault and with four, none of which makes the shop wait. The
difference between the two leaves out the start and the listing. The user's commands are charged
with the time that they take without Sever, so the shop's own retries count against Sever."""
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SHOP = Path(__file__).resolve().parents[2] / "examples/shop"
PORT, ORDERS, ROUNDS = 3000, 3, 5
SETUP, CHECK = "echo >>runs", "true"
COMMAND = ["curl", "-fsS", "--noproxy", "*", *[f"127.0.0.1:{PORT}/checkout"] * ORDERS]
SERVER = ["node", str(SHOP / "app.js")]


def time_own_commands() -> float:
    began = time.monotonic()
    for words in ["sh", "-c", SETUP], COMMAND, ["sh", "-c", CHECK]:
        subprocess.run(words, check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - began


def measure_own_commands(bank_port: str) -> float:
    with subprocess.Popen(SERVER, env={**os.environ, "BANK_PORT": bank_port},
                          stdout=subprocess.DEVNULL) as server:
        try:
            subprocess.run([*COMMAND, "--retry", "5", "--retry-connrefused"], check=True,
                           capture_output=True)
            return statistics.median(time_own_commands() for _ in range(20))
        finally:
            server.kill()


def sweep(bank_port: str, faults: str, own_s: float) -> tuple[int, float]:
    """Returns the number of points, and the seconds that the user's commands do not explain."""
    Path("runs").write_text("")
    result = json.loads(subprocess.run(
        ["sever", "with", "--port", f"bank={bank_port}", "--sweep", "--json", "--faults", faults,
         "--server", f"BANK_PORT={{port.bank}} node '{SERVER[1]}'", "--setup", SETUP,
         "--check", CHECK, "--", *COMMAND], check=True, capture_output=True).stdout)
    runs = len(Path("runs").read_text())
    return len(result["points"]), result["duration_ns"] / 1e9 - runs * own_s


def measure_point_ms(bank_port: str, own_s: float) -> float:
    few, short_s = sweep(bank_port, "request-lost", own_s)
    many, long_s = sweep(bank_port, "request-lost,reply-lost,half-reply,close", own_s)
    return 1000 * (long_s - short_s) / (many - few)


def main() -> None:
    with tempfile.TemporaryDirectory() as directory, subprocess.Popen(
            [sys.executable, SHOP / "bank.py", "0"], cwd=directory, stdout=subprocess.PIPE,
            text=True) as bank:
        try:
            assert bank.stdout
            os.chdir(directory)
            bank_port = bank.stdout.readline().split()[-1]
            own_s = measure_own_commands(bank_port)
            costs = sorted(measure_point_ms(bank_port, own_s) for _ in range(ROUNDS))
        finally:
            bank.kill()
    print(f"The user's commands take {1000 * own_s:.0f} ms. A point adds "
          f"{statistics.median(costs):.0f} ms (from {costs[0]:.0f} to {costs[-1]:.0f}).")


if __name__ == "__main__":
    main()
