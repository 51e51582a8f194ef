"""Plays the same steps with Sever's programs and with Toxiproxy's, and compares the results.

usage: compare.py BIN_DIRECTORY SEED...

TOXIPROXY_SERVER and TOXIPROXY_CLI name the real programs. Without the second, both sides use
Sever's client. Each side runs in namespaces of its own, so both have the same ports."""
import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import sequences

STEPS = 400
TOKEN = "secret"
# Each replacement hides a difference for the reason above it.
WORDING = [
    # The details of these errors come from Go's library, and no client reads them.
    (r"bad request body: .*", "bad request body"),
    (r"(listen tcp: )?(address|lookup) .*(port|host|server|refused|unreachable).*", "bad address"),
    (r"fail to request: .*", "fail to request"),
    (r"(json: cannot unmarshal number|HTTP 404: 404 page not found).*", "no such path"),
    # severd's message tells how to send the token.
    (r"missing or invalid auth token|this severd requires its token.*", "no token"),
    # severd shows an address in one spelling, and binds 0.0.0.0 for IPv4 alone.
    (r"(^|(?<=\t))(\[::\]|0\.0\.0\.0|):(?=2\d{4})", "everywhere:"),
    (r"(^|(?<=\t))localhost:(?=2\d{4})", "127.0.0.1:"),
    # severd shows a stream in lower case.
    (r"(^|(?<=stream=))UpStream", "upstream"),
]


def normalize(value):
    if isinstance(value, dict):
        # Toxiproxy's empty "Logger" is an accident.
        return {key: normalize(item) for key, item in value.items() if key != "Logger"}
    if isinstance(value, list):
        return [normalize(item) for item in value]
    for pattern, replacement in WORDING if isinstance(value, str) else []:
        value = re.sub(pattern, replacement, value)
    return value


def request(method, path, body, token=TOKEN):
    connection = http.client.HTTPConnection("127.0.0.1", 8474, timeout=60)
    connection.request(method, path, body, {"Authorization": f"Bearer {token}"})
    response = connection.getresponse()
    text = response.read().decode()
    connection.close()
    result = json.loads(text) if text.startswith(("{", "[")) else text
    if path == "/populate" and response.status != 405:
        # Toxiproxy shows a proxy as disabled if a later one of the request has replaced it.
        result["proxies"] = {proxy["name"]: proxy for proxy in result["proxies"] or []}
    return [response.status, response.getheader("Content-Type"), result]


def command(client, words):
    done = subprocess.run(["toxiproxy-cli", *words], executable=client, capture_output=True,
                          text=True, timeout=60)
    # Sever's help has its own text.
    output = "help" if "usage:" in done.stdout.lower() else done.stdout
    return [done.returncode, output, done.stderr.strip().split("\n")[-1] if done.returncode else ""]


def connect(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port))


def record(server, client, seed):
    """Prints the result of each step. This runs in the new namespaces."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory() as directory:
        for name, text in (("hosts", "127.0.0.1 localhost\n127.0.0.5 proxy\n"),
                           ("nsswitch.conf", "hosts: files\nservices: files\n")):
            Path(directory, name).write_text(text)
            subprocess.run(["mount", "--bind", f"{directory}/{name}", f"/etc/{name}"], check=True)
    os.environ.update(TOXIPROXY_AUTH_TOKEN=TOKEN, LOG_LEVEL="info")
    for name in "SEVER_TOKEN", "SEVER_TOKEN_FILE", "TOXIPROXY_URL":
        os.environ.pop(name, None)
    players = {"request": request, "command": lambda *words: command(client, words),
               "connect": connect}
    with subprocess.Popen([server], stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL) as process:
        try:
            while connect(8474):
                assert process.poll() is None, f"{server} has ended"
                os.sched_yield()
            results = [players[kind](*rest) for kind, *rest in steps_of(int(seed))]
        finally:
            process.kill()
    json.dump(normalize(results), sys.stdout)


def steps_of(seed):
    return [["request", "GET", "/version", "", "wrong"], *sequences.draw(seed, STEPS)]


def play(server, client, seed):
    return json.loads(subprocess.check_output(
        ["unshare", "-rnm", sys.executable, "-B", __file__, "--record", server, client, seed]))


def compare(directory, seed):
    """Only the first difference counts, because the two servers may have parted there."""
    client = f"{directory}/severctl"
    ours = play(f"{directory}/severd", client, seed)
    real = play(shutil.which(os.environ["TOXIPROXY_SERVER"]),
                shutil.which(os.environ.get("TOXIPROXY_CLI") or client), seed)
    for number, (step, one, other) in enumerate(zip(steps_of(int(seed)), ours, real), 1):
        if one != other:
            print(f"FAIL  seed {seed}, step {number}: {step}\n  Sever:     {one}\n"
                  f"  Toxiproxy: {other}")
            return False
    print(f"ok    seed {seed}: {len(ours)} steps have the same results as with Toxiproxy")
    return True


if __name__ == "__main__":
    if sys.argv[1] == "--record":
        record(*sys.argv[2:])
    elif not os.environ.get("TOXIPROXY_SERVER"):
        print("skip  the comparison: set TOXIPROXY_SERVER and TOXIPROXY_CLI to the real programs")
    else:
        sys.exit(not all([compare(sys.argv[1], seed) for seed in sys.argv[2:]]))
