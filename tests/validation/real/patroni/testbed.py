"""A Patroni cluster in network namespaces: one for each server, each member of etcd, and the clients with HAProxy."""

import json
import os
import shutil
import signal
import subprocess
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.validation.real.patroni.questions import Question

CLIENTS, ETCD = "clients", ("etcd1", "etcd2", "etcd3")
USER = "nobody"
"""PostgreSQL refuses to run as root."""
DROP_ALL = """
table inet silence {
    chain input { type filter hook input priority 0; policy drop; }
    chain output { type filter hook output priority 0; policy drop; }
}
"""
HAPROXY = """
global
    maxconn 1000
defaults
    mode tcp
    retries 2
    timeout client 30m
    timeout connect 4s
    timeout server 30m
    timeout check 5s
    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
frontend writes
    bind 127.0.0.1:5000
    default_backend primary
frontend reads
    bind 127.0.0.1:5001
    use_backend primary if {{ nbsrv(replicas) eq 0 }}
    default_backend replicas
backend primary
    option httpchk OPTIONS /primary
{servers}
backend replicas
    option httpchk OPTIONS /replica
{servers}
"""
"""The timers are those of Patroni's `haproxy.tmpl`. Reads go to the primary if there is no replica."""


class Testbed(ExitStack):
    """The hosts of one trial. Leaving the context kills their processes, and deletes their namespaces and files."""

    def __init__(self, name: str, question: Question) -> None:
        super().__init__()
        self.name, self.question = name, question
        self.servers = tuple(f"db{number + 1}" for number in range(1 + question.replicas))
        self.addresses = {host: f"10.99.0.{n + 1}" for n, host in enumerate((CLIENTS, *ETCD, *self.servers))}
        self.folder = Path(self.enter_context(TemporaryDirectory(dir="/dev/shm")))
        shutil.chown(self.folder, USER)

    def inside(self, host: str, *command: object) -> list[str]:
        return ["ip", "netns", "exec", f"{self.name}-{host}", *map(str, command)]

    def run(self, host: str, *command: object, text: str | None = None) -> str:
        return subprocess.run(self.inside(host, *command), input=text, text=True, capture_output=True).stdout

    def launch(self, host: str, *command: object) -> None:
        as_user = "setpriv", f"--reuid={USER}", "--regid=nogroup", "--clear-groups"
        with (self.folder / f"{host}.log").open("ab") as log:
            subprocess.Popen(self.inside(host, *as_user, *command), cwd=self.folder, stdout=log, stderr=log)

    def log(self, host: str) -> str:
        return (self.folder / f"{host}.log").read_text("utf-8")

    def kill(self, host: str) -> None:
        listed = subprocess.run(["ip", "netns", "pids", f"{self.name}-{host}"], capture_output=True, check=True)
        for pid in listed.stdout.split():
            with suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)

    def silence(self, host: str) -> None:
        subprocess.run(self.inside(host, "nft", "-f", "-"), input=DROP_ALL, text=True, check=True)

    def restore_etcd(self, host: str) -> None:
        self.run(host, "nft", "flush", "ruleset")
        self.start_etcd(host)

    def start(self) -> None:
        """Start everything, and wait until all replicas stream and the table exists."""
        self.connect_hosts()
        for host in ETCD:
            self.start_etcd(host)
        self.start_patroni(self.servers[0])
        while self.sql("CREATE TABLE IF NOT EXISTS writes (id serial); SELECT 1") != "1":
            time.sleep(1.0)
        for host in self.servers[1:]:
            self.start_patroni(host)
        state = "quorum" if self.question.is_synchronous else "async"
        streaming = f"SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = '{state}'"
        while self.sql(f"{streaming} AND application_name LIKE 'db%'") != str(self.question.replicas):
            time.sleep(2.0)
        servers = "\n".join(f"    server {host} {self.addresses[host]}:5432 check port 8008" for host in self.servers)
        (self.folder / "haproxy.cfg").write_text(HAPROXY.format(servers=servers), "utf-8")
        self.launch(CLIENTS, "haproxy", "-db", "-f", "haproxy.cfg")

    def sql(self, statement: str) -> str:
        return self.run(CLIENTS, "psql", "-XAtq", "-h", self.addresses["db1"], "-Upostgres", "-c", statement).strip()

    def connect_hosts(self) -> None:
        """Join all hosts by a bridge in the clients' namespace. Nothing leads out of the namespaces."""
        for host, address in self.addresses.items():
            namespace = f"{self.name}-{host}"
            subprocess.run(["ip", "netns", "add", namespace], check=True)
            self.callback(subprocess.run, ["ip", "netns", "delete", namespace], check=True)
            self.callback(self.kill, host)
            if host == CLIENTS:
                self.run(host, "ip", "link", "add", "lan", "type", "bridge")
            else:
                pair = f"link add {host} master lan up type veth peer name lan netns {namespace}"
                self.run(CLIENTS, "ip", "-batch", "-", text=pair)
            self.run(host, "ip", "-batch", "-", text=f"link set lo up\nlink set lan up\naddr add {address}/24 dev lan")

    def start_etcd(self, host: str) -> None:
        peer, client = (f"http://{self.addresses[host]}:{port}" for port in (2380, 2379))
        members = ",".join(f"{member}=http://{self.addresses[member]}:2380" for member in ETCD)
        urls = [f"--{flag}-peer-urls={peer}" for flag in ("listen", "initial-advertise")]
        urls += [f"--{flag}-client-urls={client}" for flag in ("listen", "advertise")]
        self.launch(host, "etcd", f"--name={host}", f"--initial-cluster={members}", *urls)

    def start_patroni(self, host: str) -> None:
        address = self.addresses[host]
        ttl_s, loop_wait_s, retry_timeout_s = self.question.timers_s
        cluster_settings = {
            "ttl": ttl_s,
            "loop_wait": loop_wait_s,
            "retry_timeout": retry_timeout_s,
            "maximum_lag_on_failover": 1 << 20,
            "synchronous_mode": "quorum" if self.question.is_synchronous else False,
            "postgresql": {"use_pg_rewind": True},
        }
        settings = {
            "scope": "db",
            "name": host,
            "restapi": {"listen": f"{address}:8008", "connect_address": f"{address}:8008"},
            "etcd3": {"hosts": [f"{self.addresses[member]}:2379" for member in ETCD]},
            "bootstrap": {"dcs": cluster_settings, "initdb": ["data-checksums", {"wal-segsize": "1"}]},
            "postgresql": {
                "listen": f"{address}:5432",
                "connect_address": f"{address}:5432",
                "data_dir": str(self.folder / host),
                "pgpass": str(self.folder / f"{host}.pgpass"),
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "postgres"}},
                "pg_hba": ["host all all all trust", "host replication all all trust"],
                "parameters": {"unix_socket_directories": "", "shared_buffers": "16MB"},
                "basebackup": [{"checkpoint": "fast"}],
            },
        }
        (self.folder / f"{host}.yaml").write_text(json.dumps(settings), "utf-8")
        self.launch(host, "patroni", f"{host}.yaml")
