"""Draws sequences of steps, each of which is a request, a command or an attempt to connect.

The sequences avoid what "Differences from Toxiproxy" in SEVERD.md explains: a valid update that
cannot bind its address, a /populate that spells an address differently, a slicer that only severd
accepts, and packet_loss, which needs a capability. Each name and each spelling therefore has its
own port."""
import json
import random
from urllib.parse import quote

PROXIES = ["db", "cache", "a b", "ünï", "-dash", "long" * 80, "bell\a"]
TOXICS = ["", "", "t", "-t", "slow one", "long" * 80, "latency_downstream"]
UPSTREAMS = ["127.0.0.1:9", "localhost:9", ":9", "localhost:discard", "no port", "http://[::1]:9"]
HOSTS = ["127.0.0.1", "localhost", "", "0.0.0.0", "[::1]", "proxy"]
INVALID_LISTENS = ["bogus", "127.0.0.1:99999", "unknown.invalid:1", "127.0.0.1:nonsense"]
NUMBERS = [0, 1, 20, 1000, 1234567, 3600001, 2**31 - 1, 2**63 - 1, -1, -2**63]
ATTRIBUTES = {"latency": ["latency", "jitter"], "bandwidth": ["rate"], "slow_close": ["delay"],
              "timeout": ["timeout"], "reset_peer": ["timeout"], "limit_data": ["bytes"],
              "slicer": ["delay"], "noop": [], "nonsense": []}
KEYS = sorted({key for keys in ATTRIBUTES.values() for key in keys})
BODIES = ["", "{", "[]", "null", "{}", "5", '{"name": 5}', '{"enabled": "no"}', "{} and more"]
COMMAND_LINES = ["", "--help", "-v", "--version", "help", "help list", "h t", "nonsense", "toxic",
                 "toxic nonsense", "create db", "inspect", "delete", "toggle", "toxic add",
                 "toxic add db", "toxic add -t noop -u -d db", "toxic remove db", "t u -tox 2 db",
                 "-h localhost:1 list", "--host=http://127.0.0.1:8474 ls", "i -- db"]


class Drawer(random.Random):
    def some(self, fields):
        """Leaves some fields out, sets some to null, and changes the case of some keys."""
        return {self.choice([key, key, key.title()]): None if self.random() < 0.03 else value
                for key, value in fields.items() if self.random() < 0.9}

    def port(self, name, spelling):
        return 20000 + 10 * PROXIES.index(name) + spelling

    def listen(self, name):
        spelling = self.randrange(len(HOSTS))
        return f"{HOSTS[spelling]}:{self.port(name, spelling)}"

    def new_proxy(self, name, listen):
        return {"listen": listen, **self.some({"name": name, "upstream": self.choice(UPSTREAMS),
                                               "enabled": self.random() < 0.7, "unknown": 1})}

    def new_toxic(self):
        kind = self.choice(list(ATTRIBUTES))
        attributes = self.some({key: self.choice(NUMBERS) for key in ATTRIBUTES[kind]})
        if kind == "slicer":
            attributes.update(average_size=self.choice([5, 2**40]), size_variation=5)
        return {"attributes": attributes, **self.some({
            "name": self.choice(TOXICS), "type": kind, "toxicity": self.toxicity(),
            "stream": self.choice(["upstream", "downstream"] * 4 + ["UpStream", "sideways"])})}

    def toxicity(self):
        return self.choice([1, 1, 0, 0.3, 0.123456789, 2, -1, 1.5])

    def request(self):
        name = self.choice(PROXIES)
        proxy = f"/proxies/{quote(name)}"
        toxic = f"{proxy}/toxics/{quote(self.choice(TOXICS[2:]))}"
        update = self.choice(["POST", "PATCH"])
        change = {"listen": self.listen(name), "upstream": self.choice(UPSTREAMS + [""]),
                  "enabled": self.random() < 0.5, "name": "other"}
        attributes = self.some({key: self.choice(NUMBERS + [1.5, "1"]) for key in KEYS})
        method, path, body = self.choice([
            *[("POST", "/proxies", self.new_proxy(name, self.listen(name)))] * 3,
            *[("POST", f"{proxy}/toxics", self.new_toxic())] * 6,
            *[(update, proxy, dict(self.sample(list(change.items()), 2)))] * 2,
            *[(update, toxic, self.some({"attributes": attributes,
                                         "toxicity": self.toxicity()}))] * 3,
            ("POST", "/populate", [self.new_proxy(one, f"127.0.0.1:{self.port(one, 0)}")
                                   for one in self.choices(PROXIES, k=self.randrange(4))]),
            ("POST", "/proxies", {"name": name, "upstream": ":9",
                                  "listen": self.choice(INVALID_LISTENS)}),
            (update, proxy, {"listen": self.choice(INVALID_LISTENS)}),
            (self.choice(["GET", "POST", "PATCH", "PUT"]),
             self.choice(["/proxies", "/populate", "/version", "/other", proxy, toxic]),
             self.choice(BODIES)),
            ("GET", self.choice([proxy, f"{proxy}/toxics", toxic]), ""),
            ("GET", "/proxies", ""), ("DELETE", toxic, ""),
            self.choice([("DELETE", proxy, ""), ("POST", "/reset", "")])])
        return ["request", method, path, body if isinstance(body, str) else json.dumps(body)]

    def option(self, names, value):
        word = self.choice(["-", "--"]) + self.choice(names.split())
        return self.choice([[word, value], [f"{word}={value}"]])

    def command(self):
        def word(names):
            return self.choice(names.split())

        name = self.choice(PROXIES[:4])
        kind = self.choice([kind for kind in ATTRIBUTES if kind != "slicer"])
        toxic = self.option("n toxicName", self.choice(TOXICS))
        values = self.choice([[], self.option("tox toxicity", word("0 0.255 1 .5 2 x"))])
        # Only Sever's client refuses words that it does not understand, so none are drawn. The
        # type of an updated toxic is unknown here, so an update gets no attributes.
        pairs = [f"{key}={word('0 7 1e3 2.0 1000000 1234567 -3')}" for key in ATTRIBUTES[kind]]
        attributes = self.choice([[], self.option("a attribute", ", ".join(pairs)) if pairs else [],
                                  [part for pair in pairs for part in ("-a", pair)]])
        stream = self.choice([[], ["-u"], ["--downstream"], ["--upstream=false"]])
        return ["command", *self.choice([
            [word("list l li ls")], *[[word("inspect i ins"), name]] * 2,
            [word("create c new"), *self.option("l listen", self.listen(name)),
             *self.option("u upstream", self.choice(UPSTREAMS)), name],
            [word("toggle tog toggle tog delete d"), name],
            *[[word("toxic t"), word("add a"), *self.option("t type", kind), *toxic, *stream,
               *values, *attributes, name]] * 2,
            [word("toxic t"), word("update u"), *toxic, *values, name],
            [word("toxic t"), word("remove r delete d"), *toxic, name],
            self.choice(COMMAND_LINES).split()])]

    def step(self):
        draw = self.random()
        if draw < 0.05:
            return ["connect", self.port(self.choice(PROXIES), self.randrange(4))]
        return self.command() if draw < 0.25 else self.request()


def draw(seed, count):
    drawer = Drawer(seed)
    return [drawer.step() for _ in range(count)] + [["request", "GET", "/proxies", ""]]
