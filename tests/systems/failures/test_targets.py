"""Faults name what people name: services, groups of nodes, leaders, followers and their machines."""

from dataclasses import replace

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.engine import Run, simulate
from sim.model import Model
from sim.systems.failures import FAULT_FORMS, MachinesForm
from sim.systems.failures.impairment import ImpairmentForm
from sim.systems.failures.slow import MachinesOrServicesForm
from sim.systems.registries import STORES
from sim.ui.page.content.moments import network_faults

FILE = """
scenario: s
run: {duration: 30s, warmup: 0s, drain: 1s}
nodes:
  app: {count: 3, memory: 8GB, disk: {access: 1ms}}
  control: {count: 3, memory: 8GB, disk: {access: 1ms, fsync: 1ms}}
network: {same_zone: {latency: 1ms}}
stores: {locks: {etcd: {nodes: control}}}
services:
  api: {nodes: app, instances: 2, cpu: 1ms}
  cron: {nodes: app, instances: 3, cpu: 1ms, leader_elected: {store: locks, lease: 3s}}
traffic: {users: {to: {api: 1, cron: 1}, from: {zone: default}, arrivals: constant(20/s), timeout: 1s}}
"""
SETTINGS = {
    "slow": "factor: 0.5",
    "slow_disk": "factor: 0.5",
    "stress": "cores: 1",
    "memory_pressure": "bytes: 1GB",
    "clock_jump": "by: 1s",
    "clock_drift": "by: 1%",
}
BUILT_IN = {kind: form for kind, form in FAULT_FORMS.items() if "python" not in form.__module__}
ON_MACHINES = [kind for kind, form in BUILT_IN.items() if issubclass(form, MachinesForm)]
IMPAIRMENTS = {"loss": "loss: 100%", "latency": "latency: 10s"}
OWN_TESTS = {"partition", "drain", "replica_lag"}
OTHER_TARGETS = {
    *("rolling_restart", "dns_outage"),  # a service
    *("outage", "link_down", "link_slow"),  # areas and links
    *("duplicate", "reorder", "intercept"),  # messages
}


def load(fault: str, *overrides: str) -> sim.Scenario:
    return sim.load_text(f"{FILE}failures: {{x: {{{fault}}}}}", "s.yaml", overrides)


def model_with(fault: str, *overrides: str) -> Model:
    return load(fault, *overrides).resolve("baseline")


def entry(kind: str, target: str, timing: str = "at: 10s, for: 10s") -> str:
    return ", ".join(filter(None, [f"{kind}: {target}", SETTINGS.get(kind), timing]))


def logged(run: Run, component: str, event: str) -> list[str]:
    return [line.subject for line in run.logged(event, component)]


def outcome(run: Run) -> object:
    journal = [line for line in run.journal if line.component != "faults"]
    return journal, [(scope.cohort.outcomes, f"{scope.latency.mean_s}") for scope in run.scopes]


@pytest.fixture(scope="module")
def roles() -> dict[str, str]:
    """Who leads and follows when the faults of these tests start, and on which nodes."""
    model = sim.load_text(FILE, "s.yaml").resolve("baseline")
    run, found = simulate(model), {}
    for service in (service for service in model.services if service.name in ("locks", "cron")):
        [name] = logged(run, service.name, "elected")
        leader, *followers = sorted(service.instances, key=lambda instance: instance.name != name)
        for role, members in (("leader", [leader]), ("follower", followers[:1]), ("followers", followers)):
            found[f"{{{role}: {service.name}}}"] = f"[{', '.join(one.name for one in members)}]"
            found[f"{{node: {{{role}: {service.name}}}}}"] = f"[{', '.join(one.node for one in members)}]"
    return found


def test_every_kind_of_fault_is_covered_here() -> None:
    assert set(BUILT_IN) == {*ON_MACHINES, *IMPAIRMENTS, *OWN_TESTS, *OTHER_TARGETS}
    assert set(IMPAIRMENTS) == {kind for kind, form in BUILT_IN.items() if issubclass(form, ImpairmentForm)}


@pytest.mark.parametrize("timing", ["at: 10s, for: 10s", "mtbf: 5s, mttr: 1s, common_cause: 10%"])
@pytest.mark.parametrize("kind", ON_MACHINES)
def test_a_service_or_group_is_the_list_of_its_members(kind: str, timing: str) -> None:
    form = FAULT_FORMS[kind]
    assert issubclass(form, MachinesForm)
    instances, nodes = "[api-1, api-2]", "[app-1, app-2]"
    service = instances if "instance" in form.target_kinds else nodes
    lists = {"api-*": service, "control": "[locks-1, locks-2, locks-3]"}
    if "node" in form.target_kinds:
        control = "[control-1, control-2, control-3]"
        lists |= {"control": control, "{nodes: control}": control, "control-*": control, "{nodes: api}": nodes}
    if not issubclass(form, MachinesOrServicesForm):
        lists |= {"api": service, "{service: api}": service}
    for name, members in lists.items():
        assert model_with(entry(kind, name, timing)) == model_with(entry(kind, members, timing)), name


@pytest.mark.parametrize("kind", ["slow", "errors"])
def test_a_slow_or_failing_service_stays_one_target(kind: str) -> None:
    for name in ("api", "{service: api}"):
        assert [(one.target_kind, one.target) for one in model_with(entry(kind, name)).faults] == [("service", "api")]


def test_each_variant_has_its_own_members() -> None:
    scenario = sim.load_text(
        """
scenario: consumers-down
stores: {events: {kafka: {topics: {bookings: {partitions: 12}}}}}
services:
  shop: {steps: [{publish: events.bookings}]}
  labels: {io: 40ms, consume: {events.bookings: {}}}
traffic: {users: {to: shop, arrivals: poisson(10/s)}}
failures: {consumers are down: {at: 10s, crash: labels, for: 10s}}
variants: {one: {}, four: {services.labels.instances: 4}, twelve: {services.labels.instances: 12}}
""",
        "s.yaml",
    )
    for variant, count in zip(scenario.variants, (1, 4, 12), strict=True):
        assert len(logged(simulate(scenario.resolve(variant)), "truth", "down")) == count


@pytest.mark.quick
@pytest.mark.parametrize("fault", ["crash: api", "restart: api", "restart: api, graceful: true", "pause: api"])
def test_a_service_includes_the_instances_that_its_autoscaler_adds(fault: str) -> None:
    scaled = "services.api={nodes: app, cores: 1, cpu: 80ms, autoscale: {kubernetes: {min: 1, max: 5, cpu: 50%}}}"
    run = simulate(model_with(f"{fault}, at: 100s, for: 20s", scaled, "run={duration: 150s, window: 10s, warmup: 0s}"))
    assert 0 < len([line for line in run.logged("starting") if line.time_s < 100.0]) < 4
    served = dict(run.windows.columns_of_kind("service"))["api"]["ok"]
    assert served[9] > 0 and served[11] == 0 and served[14] > 0


@pytest.mark.quick
def test_the_events_name_only_instances_that_were_running() -> None:
    scaled = "services.api={nodes: app, cores: 1, cpu: 1ms, autoscale: {kubernetes: {min: 2, max: 9, cpu: 50%}}}"
    results = sim.run(load(entry("crash", "api"), scaled, "traffic.users.to=api"), replications=1, workers=1)
    assert "api-1 and api-2 crash" in str(results)


def test_a_sharded_store_means_all_shards() -> None:
    sharded = "stores.db={postgres: {shards: 2, replicas: 1}}", "services.api={steps: [{call: db.read}]}"
    sharded += ("traffic.users.key=uniform(10)",)

    def targets(target: str) -> list[str]:
        return [fault.target for fault in model_with(entry("crash", target), *sharded).faults]

    assert targets("db") == ["db-s1-1", "db-s1-2", "db-s2-1", "db-s2-2"]
    assert targets("{leader: db}") == ["the leader of db-s1", "the leader of db-s2"]


def test_a_slow_shard_means_its_instances_even_if_it_has_one() -> None:
    sharded = "services.api={shards: 2, cpu: 1ms}", "traffic.users.key=uniform(10)"
    assert model_with(entry("slow", "api-s1"), *sharded) == model_with(entry("slow", "api-s1-1"), *sharded)


def test_services_may_share_nodes() -> None:
    assert model_with(entry("stress", "[api, cron]")) == model_with(entry("stress", "app"))


def test_a_drain_of_a_service_drains_its_nodes() -> None:
    runs = (simulate(model_with(entry("drain", target))) for target in ("api", "[app-1, app-2]"))
    assert [logged(run, "drain", "drained") for run in runs] == [["app-1", "app-2"]] * 2


@pytest.mark.parametrize("kind", sorted(set(ON_MACHINES) - {"clock_drift"}))
def test_a_role_is_the_member_that_has_it(kind: str, roles: dict[str, str]) -> None:
    form = FAULT_FORMS[kind]
    assert issubclass(form, MachinesForm)
    for role, members in roles.items():
        if ("node" if role.startswith("{node") else "instance") in form.target_kinds:
            by_role, by_name = (simulate(model_with(entry(kind, target))) for target in (role, members))
            assert by_role.faults or (kind == "errors" and "locks" in role), "etcd serves no requests here"
            assert outcome(by_role) == outcome(by_name), role


@pytest.mark.parametrize("kind", [name for name, store in STORES.items() if store.has_leader])
def test_every_store_with_a_leader_has_a_follower_and_a_machine(kind: str) -> None:
    settings, step = {
        "kafka": ("{topics: {t: {}}}", "publish: db.t"),
        "postgres": ("{replicas: 2}", "call: db.read"),
        "redis": ("{replicas: 2}", "call: db.get"),
    }.get(kind, ("{}", "call: db.get"))
    store = f"stores.db={{{kind}: {settings}}}", f"services.api={{steps: [{{{step}}}]}}"
    store += ("services.reader={cpu: 1ms, consume: {db.t: {}}}",) if kind == "kafka" else ()

    def dead(target: str) -> list[str]:
        run = simulate(model_with(entry("crash", target), *store))
        return [name for name in logged(run, "truth", "down") if name in ("db-1", "db-2", "db-3")]

    leader, follower = dead("{leader: db}"), dead("{follower: db}")
    assert len(leader) == len(follower) == 1 and leader != follower
    assert dead("{node: {leader: db}}") == leader
    assert sorted(leader + dead("{followers: db}")) == ["db-1", "db-2", "db-3"]


def test_a_follower_in_a_redis_cluster_is_a_replica_of_the_same_shard() -> None:
    store = "stores.db={redis: {shards: 3, replicas: 1}}", "services.api={steps: [{call: db.get}]}"
    run = simulate(model_with(entry("crash", "{followers: db}"), *store, "traffic.users.key=uniform(10)"))
    assert logged(run, "truth", "down") == ["db-4"]


@pytest.mark.quick
def test_a_second_fault_finds_a_follower_that_is_up() -> None:
    run = simulate(model_with(entry("crash", "{follower: locks}"), "failures.y={at: 11s, crash: {follower: locks}}"))
    assert len(set(logged(run, "truth", "down"))) == 2


def test_a_follower_can_lag() -> None:
    store = "stores.db={postgres: {replicas: 2}}", "services.api={steps: [{call: db.write}, {call: db.read_stale}]}"
    runs = [simulate(model_with(f"at: 5s, by: 2s, replica_lag: {one}", *store)) for one in ("{follower: db}", "db-2")]
    healthy = simulate(replace(model_with("at: 5s, by: 2s, replica_lag: db", *store), faults=()))
    assert runs[0].events == runs[1].events != healthy.events


@pytest.mark.parametrize(
    "fault",
    [
        "partition: {leader: locks}",
        "partition: [{leader: locks}, {followers: locks}]",
        "partition: [{service: locks}, {node: {leader: locks}}]",
        "partition: [{leader: locks}, {zone: default}]",
        "partition: {from: {leader: locks}, to: {nodes: control}}",
        *(f"{harm}, between: [{{leader: locks}}, {{nodes: control}}]" for harm in IMPAIRMENTS.values()),
        *(f"{harm}, from: {{leader: locks}}" for harm in IMPAIRMENTS.values()),
    ],
)
def test_a_leader_that_is_cut_off_is_replaced(fault: str) -> None:
    run = simulate(model_with(f"{fault}, at: 10s, for: 10s"))
    assert len(set(logged(run, "locks", "elected"))) == 2 and not logged(run, "truth", "down")


@pytest.mark.quick
def test_a_role_in_a_partition_is_the_node_that_has_it(roles: dict[str, str]) -> None:
    leader, followers = (roles[f"{{node: {{{role}: locks}}}}"] for role in ("leader", "followers"))
    by_role = model_with(entry("partition", "[{leader: locks}, {service: locks}]"))
    by_name = model_with(entry("partition", f"[{{node: {leader}}}, {{node: {followers}}}]"))
    runs = simulate(by_role), simulate(by_name)
    assert outcome(runs[0]) == outcome(runs[1])
    assert network_faults(runs[0], by_role) == network_faults(runs[1], by_name)


def test_a_follower_that_is_cut_off_causes_no_election() -> None:
    run = simulate(model_with(entry("partition", "{follower: locks}")))
    assert len(logged(run, "locks", "elected")) == len(logged(run, "faults", "targeted")) == 1


def test_an_elected_instance_that_is_cut_off_is_replaced() -> None:
    assert len(set(logged(simulate(model_with(entry("partition", "{leader: cron}"))), "cron", "elected"))) == 2


def test_a_service_in_a_partition_is_its_nodes() -> None:
    sides = "{service: api}", "{instance: [api-1, api-2]}", "{node: [app-1, app-2]}"
    faults = [model_with(entry("partition", f"[{side}, {{nodes: control}}]")).faults[0] for side in sides]
    assert len({replace(fault, target="") for fault in faults}) == 1


@pytest.mark.parametrize(
    "fault, overrides, message",
    [
        ("crash: app", ["services.app={instances: 2, cpu: 1ms}"], "write {service: app} or {nodes: app}"),
        ("crash: {service: apy}", [], "did you mean api"),
        ("crash: crom-*", [], "did you mean cron"),
        ("crash: {leader: api}", [], "got api, which elects no leader"),
        ("crash: {node: {follower: lock}}", [], r"x.crash.node.follower: .*did you mean locks"),
        ("crash: {node: {zone: a}}", [], "must be a name, a leader or a follower"),
        ("restart: {node: {leader: locks}}", [], "must be an instance; write {leader: locks}"),
        ("restart: idle", ["nodes.idle={count: 2}"], "on whose nodes nothing runs"),
        ("partition: [{follower: locks}, {followers: locks}]", [], "must not overlap"),
        ("replica_lag: {leader: locks}, by: 1s", [], "must be a replica"),
        ("crash: api", ["chaos={every: 5s, lasting: 1s, targets: {leader: locks}}"], "before the run"),
    ],
)
def test_a_wrong_target_is_refused(fault: str, overrides: list[str], message: str) -> None:
    with pytest.raises(ScenarioErrors, match=message):
        load(f"{fault}, at: 1s, for: 1s", *overrides)


@pytest.mark.parametrize("kind", ["crash", "partition"])
def test_a_role_that_nobody_can_have_is_noted(kind: str) -> None:
    alone = load(entry(kind, "{follower: locks}"), "stores.locks.etcd.members=1")
    assert any("no follower" in str(note) for note in alone.notes)
    without_registry = load(entry(kind, "{leader: registry}"))
    assert any("has no leader" in str(note) for note in without_registry.notes)
    assert not simulate(without_registry.resolve("baseline")).faults
