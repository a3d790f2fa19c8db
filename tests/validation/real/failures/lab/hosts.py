"""Hosts in network namespaces, around a router or a bridge that has no route outside. Needs root and nftables."""

import os
import subprocess
import tempfile
from contextlib import ExitStack


class Hosts(ExitStack):
    """All processes, namespaces and files are removed on exit."""

    def __init__(self, names, shares_subnet=False):
        super().__init__()
        self.prefix = f"dsim{os.getpid()}-"
        self.folder = self.enter_context(tempfile.TemporaryDirectory())
        self.address = {name: f"10.77.0.{number}" for number, name in enumerate(names, 1)}
        for name in ("hub", *names):
            subprocess.run(["ip", "netns", "add", self.prefix + name], check=True)
            self.callback(subprocess.run, ["ip", "netns", "del", self.prefix + name])
        self.run("hub", "sysctl -q net.ipv4.ip_forward=1")
        self.run("hub", "ip link add lan up type bridge")
        for name, address in self.address.items():
            self.run("hub", f"ip link add to-{name} up type veth peer name eth0 netns {self.prefix}{name}")
            self.run(name, "ip link set lo up")
            self.run(name, "ip link set eth0 up gso_max_segs 1")  # so that segments are dropped one by one
            if shares_subnet:
                self.run("hub", f"ip link set to-{name} master lan")
                self.run(name, f"ip address add {address}/24 dev eth0")
            else:
                self.run("hub", f"ip address add 10.77.0.254/32 dev to-{name}")
                self.run("hub", f"ip route add {address} dev to-{name}")
                self.run(name, f"ip address add {address}/32 dev eth0")
                self.run(name, "ip route add 10.77.0.0/24 via 10.77.0.254 dev eth0 onlink")

    def run(self, host, command, **options):
        words = ["ip", "netns", "exec", self.prefix + host, *command.split()]
        return subprocess.run(words, check=True, text=True, stdout=subprocess.PIPE, **options).stdout

    def start(self, host, *command, **pipes):
        environment = {"PATH": os.environ["PATH"], "HOME": self.folder, "CHECKPOINT_DISABLE": "1", "GOMAXPROCS": "1"}
        pipes = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL} | pipes
        words = ["ip", "netns", "exec", self.prefix + host, *map(str, command)]
        process = subprocess.Popen(words, env=environment, cwd=self.folder, text=True, **pipes)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def drop(self, *conditions):
        """Let the router drop the packets that meet one of these conditions of nftables, and no others."""
        rules = "".join(f"{condition} drop\n" for condition in conditions)
        table = f"flush ruleset\ntable ip lab {{ chain forward {{ type filter hook forward priority 0;\n{rules}}}\n}}\n"
        self.run("hub", "nft -f -", input=table)

    def cut(self, host, others=None):
        """Drop all packets between a host and some others, by default all."""
        peers = ", ".join(self.address[name] for name in others or self.address if name != host)
        self.drop(f"iifname to-{host} ip daddr {{ {peers} }}", f"oifname to-{host} ip saddr {{ {peers} }}")
