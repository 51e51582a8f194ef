#!/usr/bin/env python3
"""Measures what `sever with --sweep --server` costs beyond the user's own commands.

It sweeps the example shop with four faults, none of which makes the shop wait. The user's commands
are charged with the time that they take without Sever, so the shop's start and its own retries
count against Sever."""
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SHOP = Path(__file__).resolve().parents[2] / "examples/shop"
PORT, ORDERS, ROUNDS = 3000, 3, 3
FAULTS = "request-lost,reply-lost,half-reply,close"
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


def sweep(bank_port: str) -> tuple[float, int, int]:
    """Returns the seconds, the number of points, and the number of runs of the command."""
    Path("runs").write_text("")
    result = json.loads(subprocess.run(
        ["sever", "with", "--port", f"bank={bank_port}", "--sweep", "--json", "--faults", FAULTS,
         "--server", f"BANK_PORT={{port.bank}} node '{SERVER[1]}'", "--setup", SETUP,
         "--check", CHECK, "--", *COMMAND], check=True, capture_output=True).stdout)
    return result["duration_ns"] / 1e9, len(result["points"]), len(Path("runs").read_text())


def main() -> None:
    with tempfile.TemporaryDirectory() as directory, subprocess.Popen(
            [sys.executable, SHOP / "bank.py", "0"], cwd=directory, stdout=subprocess.PIPE,
            text=True) as bank:
        try:
            assert bank.stdout
            os.chdir(directory)
            bank_port = bank.stdout.readline().split()[-1]
            own_s = measure_own_commands(bank_port)
            total_s, points, runs = sorted(sweep(bank_port) for _ in range(ROUNDS))[ROUNDS // 2]
        finally:
            bank.kill()
    print(f"{points} points and the final tests take {total_s:.1f} s. The user's commands run "
          f"{runs} times for {1000 * own_s:.0f} ms each, and Sever adds "
          f"{1000 * (total_s / runs - own_s):.0f} ms for each run.")


if __name__ == "__main__":
    main()
