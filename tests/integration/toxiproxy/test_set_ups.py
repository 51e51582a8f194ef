"""Tests what set-ups of Toxiproxy rely on. `make conformance` compares more with the real one."""
import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
from pathlib import Path
from urllib.parse import quote

REQUIRES = ["unshare", "mount"]
PORT = 18474


@contextlib.contextmanager
def server(*options, name="severd", before=()):
    """Waits for the line on standard output, as a container's set-up does."""
    words = [*before, "bash", "-c", 'exec -a "$0" severd "$@"', name, f"-port={PORT}", *options]
    with subprocess.Popen(words, stdout=subprocess.PIPE) as process:
        try:
            line = json.loads(process.stdout.readline())
            assert line["message"] == "Starting Toxiproxy HTTP server"
            yield process
        finally:
            process.terminate()
    assert process.returncode == 0


def send(method, path, body=None):
    connection = http.client.HTTPConnection("127.0.0.1", PORT, timeout=60)
    connection.request(method, path, body and json.dumps(body))
    return connection


def request(method, path, body=None, status=200):
    with contextlib.closing(send(method, path, body)) as connection:
        response = connection.getresponse()
        text = response.read()
    assert response.status == status, text
    return json.loads(text or "null")


def cli(line, status=0, **variables):
    done = subprocess.run(["toxiproxy-cli", *line.split()], executable=shutil.which("severctl"),
                          env={**os.environ, "TOXIPROXY_URL": f"localhost:{PORT}", **variables},
                          capture_output=True, text=True)
    assert done.returncode == status, done
    return done.stderr if status else done.stdout


def with_own_resolver():
    """Returns a command's prefix that gives it the host `proxy`, and a name server on loopback."""
    Path("hosts").write_text("127.0.0.1 localhost\n127.0.0.5 proxy\n")
    Path("resolv.conf").write_text("nameserver 127.0.0.53\noptions timeout:30\n")
    Path("nsswitch.conf").write_text("hosts: files dns\n")
    return ["unshare", "-rm", "sh", "-ec", "for f in hosts resolv.conf nsswitch.conf; do "
            'mount --bind $f /etc/$f; done; exec "$@"', "-"]


def test_the_commands_of_the_client_print_what_scripts_read(monkeypatch):
    monkeypatch.setenv("TOXIPROXY_AUTH_TOKEN", "secret")
    with server():
        assert "HTTP 401" in cli("l", 1, TOXIPROXY_AUTH_TOKEN="")
        assert cli("--auth-token secret l", TOXIPROXY_AUTH_TOKEN="wrong") == ""
        assert cli("new -l=localhost:17000 --upstream db:1 db") == "Created new proxy db\n"
        assert "HTTP 409: proxy already exists" in cli("create -l :0 -u db:1 db", 1)
        assert cli("toxic add -t latency -u -tox 0.5 -a latency=1e6,jitter=20 db") == \
            "Added upstream latency toxic 'latency_upstream' on proxy 'db'\n"
        assert cli("inspect db") == "latency_upstream\ttype=latency\tstream=upstream\t" \
            "toxicity=0.50\tattributes=[\tjitter=20\tlatency=1e+06\t]\n"
        cli("t u -n latency_upstream -a jitter=-1 db")
        assert "toxicity=1.00\tattributes=[\tjitter=-1\t" in cli("i db")
        assert "no attribute 'jiter'; it has latency, jitter" in \
            cli("t u -n latency_upstream -a jiter=5 db", 1)
        assert "'latancy'" in cli("toxic add -t latency -a latancy=5 db", 1)
        assert "KEY=VALUE" in cli("toxic add -t latency -a latency db", 1)
        assert "--atribute" in cli("toxic add -t latency --atribute latency=5 db", 1)
        assert "'jitter=1'" in cli("toxic add -t latency db -a latency=5 jitter=1", 1)
        cli("toxic update db -n latency_upstream -a Latency=7")
        assert "\tlatency=7\t" in cli("i db")
        assert cli("toggle db") == "Proxy db is now disabled\n"
        assert cli("list") == "db\t127.0.0.1:17000\tdb:1\tdisabled\t1\n"
        cli("toxic remove -n latency_upstream db")
        assert "toxic not found" in cli("toxic remove -n latency_upstream db", 1)
        assert cli("delete db") == "Deleted proxy db\n"
        cli("delete", 1)
        cli("nonsense", 3)
    assert "Failed to retrieve proxies" in cli("list", 1)


def test_a_proxy_listens_on_a_host_name():
    proxies = [{"name": "db", "listen": "proxy:17000", "upstream": ":16000"},
               {"name": "off", "listen": "proxy:17001", "upstream": ":16000", "enabled": False}]
    Path("proxies.json").write_text(json.dumps(proxies))
    with server("-config=proxies.json", before=with_own_resolver()), \
            socket.create_server(("127.0.0.1", 16000)) as upstream, \
            socket.create_connection(("127.0.0.5", 17000)) as client, upstream.accept()[0] as peer:
        shown = request("POST", "/populate", proxies, 201)["proxies"]
        assert [proxy["listen"] for proxy in shown] == ["127.0.0.5:17000", "proxy:17001"]
        client.send(b"x")
        assert peer.recv(1) == b"x"
        request("POST", "/reset", status=204)
        assert request("GET", "/proxies/off")["listen"] == "127.0.0.5:17001"


def test_a_silent_name_server_delays_only_its_own_request():
    proxy = {"name": "db", "listen": "slow.test:17000", "upstream": "db:1"}
    with socket.socket(type=socket.SOCK_DGRAM) as silent, server(before=with_own_resolver()):
        silent.bind(("127.0.0.53", 53))
        waiting = send("POST", "/proxies", proxy)
        silent.recv(512)
        request("POST", "/proxies", {**proxy, "listen": "proxy:17000"}, 201)
        request("DELETE", "/proxies/db", status=204)
        assert b"lookup slow.test: no name server" in waiting.getresponse().read()
        waiting = send("POST", "/proxies", {**proxy, "listen": "last.test:1"})
        while b"last" not in silent.recv(512):  # severd must exit while this request waits.
            pass


def test_odd_names_and_values_are_shown_as_given_and_the_ruleset_stays_valid():
    name = "-\a" + "ü" * 1000
    path = f"/proxies/{quote(name)}"
    toxic = {"name": name, "type": "latency", "stream": "upstream", "toxicity": 2,
             "attributes": {"latency": 2**31 - 1, "jitter": -5}}
    with server():
        request("POST", "/proxies", {"name": name, "upstream": "no port"}, 201)
        assert request("POST", f"{path}/toxics", toxic) == toxic
        toxic["attributes"]["jitter"] = 7
        assert request("PATCH", f"{path}/toxics/{quote(name)}", {"attributes": {"jitter": 7}}) \
            == toxic
        ruleset = request("GET", "/v1/ruleset")
        request("PUT", "/v1/ruleset", ruleset)
        shown = request("GET", "/proxies")[name]
        assert (shown["name"], shown["upstream"], shown["toxics"]) == (name, "no port", [toxic])
        with socket.create_connection(("127.0.0.1", shown["listen"].rsplit(":")[-1])) as client:
            assert client.recv(1) == b""
        fault = quote(ruleset["faults"][0]["name"], safe="")
        request("PATCH", f"/v1/faults/{fault}", {"delay_ns": 5 * 10**6})
        assert request("GET", f"{path}/toxics")[0]["attributes"] == {"latency": 5, "jitter": 7}
        request("DELETE", path, status=204)


def test_the_metrics_show_a_proxy_as_its_client_wrote_it():
    name = "n" * 100
    proxy = {"name": name + "\n", "listen": "localhost:17000", "upstream": ":1"}
    with server("-proxy-metrics"):
        request("POST", "/proxies", proxy, 201)
        with contextlib.closing(send("GET", "/metrics")) as connection:
            lines = connection.getresponse().read().decode().splitlines()
    assert 'toxiproxy_proxy_sent_bytes_total{direction="downstream",listener="127.0.0.1:17000",' \
        f'proxy="{name}\\n",upstream=":1"}} 0' in lines


def test_the_line_never_shares_a_file_with_the_ready_report():
    for redirection in "--ready-fd 1", "--ready-fd 3 3>&1":
        with subprocess.Popen(["bash", "-c", f"exec severd --optional-token {redirection}"],
                              stdout=subprocess.PIPE) as process:
            first = process.stdout.readline()
            process.terminate()
            assert "url" in json.loads(first) and process.stdout.read() == b""


def test_the_programs_of_the_image_start_despite_a_bad_configuration():
    Path("proxies.json").write_text(json.dumps([
        {"name": name, "listen": "localhost:17000", "upstream": "db:1"} for name in "ab"]))
    with server("-host=0.0.0.0", "-config=proxies.json", "-seed=-1", name="/toxiproxy"):
        assert list(request("GET", "/proxies")) == ["a"]
    with server("word", "-config=missing.json", name="toxiproxy-server"):
        assert request("GET", "/proxies") == {}


def test_the_health_check_finds_the_port_of_a_containers_first_process():
    script = f"""
        (until severd --healthcheck; do sleep 0.05; done; echo healthy; kill 1) &
        exec severd -port={PORT} >/dev/null"""
    done = subprocess.run(["unshare", "--map-root-user", "--pid", "--kill-child", "--mount-proc",
                           "sh", "-c", script], stdout=subprocess.PIPE, text=True, timeout=60)
    assert done.stdout == "healthy\n"
