"""Cold starts: an instance that comes back boots, then warms up.

While it boots its process is dead to callers. Then its bursts run at a fraction of the speed until it is warm: one
step, since warm-up of just-in-time compilers shows in measurements as segments of constant speed (Barrett et al.,
Virtual Machine Warmup Blows Hot and Cold, OOPSLA 2017). It slows requests for tens of seconds after each restart (Lion
et al., Don't Get Caught in the Cold, Warm Up Your JVM, OSDI 2016). HotSpot compiles a method when its invocation count
crosses a threshold (`Tier4InvocationThreshold`), so warm-up can be given in requests, and an idle instance stays cold.
"""

from math import inf

from sim.core.compiled.draws import stream_key
from sim.core.distributions import Distribution, draw_many
from sim.engine.clock import Environment, Process
from sim.engine.kernel_loop import loop
from sim.engine.lifecycle.boot_work import BootCpuRunner
from sim.model import Instance, Service, Start


class ColdStartRunner:
    """Runs the boot and warm-up of the instances whose service has a `start` section or probes."""

    def __init__(self, env: Environment) -> None:
        self.env = env
        self._tables = env.tables
        model = env.tables.model
        self._rules: dict[str, Start] = {}
        self._on_node: dict[str, list[str]] = {}
        self._boot_work = BootCpuRunner(env)
        for service in model.services:
            for runs, instance in service.versioned_instances:
                self.set_version(instance, runs)
        self._begun: dict[str, int] = {}
        """Number of starts of each instance so far, including those that a crash interrupted."""
        self._current: dict[str, int] = {}
        self._booting: set[str] = set()
        self.boot_s: dict[str, float] = {}
        """The duration of each instance's last boot."""
        self._began_s: dict[str, float] = {}

    def set_version(self, instance: Instance, version: Service) -> None:
        """Let an instance start by the rules of a version."""
        if instance.name not in self._rules:
            if version.start is None and not version.probes:
                return
            self._on_node.setdefault(instance.node, []).append(instance.name)
        self._rules[instance.name] = version.start or Start()

    def is_booting(self, name: str) -> bool:
        return name in self._booting

    def boot_start_time_s(self, name: str) -> float:
        """Return when an instance's latest process began to boot, or -inf if it ran from time 0."""
        return self._began_s.get(name, -inf)

    def on_node_crash(self, name: str) -> None:
        """Abort the boot or warm-up of the instances on a node that has crashed."""
        for instance in self._on_node.get(name, ()):
            self.on_instance_crash(instance)

    def on_instance_crash(self, name: str) -> None:
        """Abort the start of an instance that has crashed."""
        self._current.pop(name, None)
        if name in self._booting:
            self._booting.remove(name)
            self._boot_work.cancel_boot(name)
            self.env.apply_control_action(loop.RESTORE_INSTANCE, self._tables.instance_row[name])

    def on_node_restore(self, name: str) -> None:
        """Start the instances of a node whose last crash is about to end."""
        if self._tables.state["node"][self._tables.node_row[name]]["down"] == 1:
            for instance in self._on_node.get(name, ()):
                if self._tables.state["instance"][self._tables.instance_row[instance]]["down"] == 0:
                    self._begin_start(instance)

    def on_instance_restore(self, name: str) -> None:
        """Start an instance whose last crash is about to end."""
        instance = self._tables.state["instance"][self._tables.instance_row[name]]
        if name in self._rules and instance["down"] == 1 and self._tables.state["node"][instance["node"]]["down"] == 0:
            self._begin_start(name)

    def _begin_start(self, name: str) -> None:
        number = self._begun.get(name, 0)
        self._begun[name] = number + 1
        self._current[name], self._began_s[name] = number, self.env.now
        if self._rules[name].boot is not None or self._rules[name].boot_cpu is not None:
            self._booting.add(name)
            self.env.apply_control_action(loop.CRASH_INSTANCE, self._tables.instance_row[name])
        self.env.process(self._run_boot_and_warm_up(name, number))

    def _run_boot_and_warm_up(self, name: str, number: int) -> Process:
        start, row = self._rules[name], self._tables.instance_row[name]

        def is_current() -> bool:
            return self._current.get(name) == number

        if start.boot is not None or start.boot_cpu is not None:
            boot_s = 0.0 if start.boot is None else self._draw_phase_duration(start.boot, name, "boot", number)
            self.boot_s[name], computed_s = boot_s, 0.0
            if start.boot_cpu is not None:
                work_s, began_s = self._draw_phase_duration(start.boot_cpu, name, "boot_cpu", number), self.env.now
                yield from self._boot_work.consume_boot_cpu(name, work_s, start.boot_threads, is_current)
                computed_s = self.env.now - began_s
            yield self.env.timeout(max(boot_s - computed_s, 0.0))
            if not is_current():
                return
            self.boot_s[name] = max(boot_s, computed_s)
            self._booting.remove(name)
            self.env.apply_control_action(loop.RESTORE_INSTANCE, row)
        if (warm_up := start.warm_up) is None:
            return
        instance = self._tables.state["instance"][row]
        instance["cold_speed"], instance["cold_requests"] = warm_up.speed, warm_up.requests or 0
        self.env.apply_control_action(loop.SET_OWN_SPEED, row, amount=1.0 if warm_up.for_s is None else warm_up.speed)
        if warm_up.for_s is not None:
            yield self.env.timeout(self._draw_phase_duration(warm_up.for_s, name, "warm_up", number))
            if is_current():
                self.env.apply_control_action(loop.SET_OWN_SPEED, row, amount=1.0)

    def _draw_phase_duration(self, distribution: Distribution, name: str, phase: str, number: int) -> float:
        """Draw the duration of the boot or warm-up phase of an instance's `number`-th start."""
        plan, replication = self._tables.model.run, self._tables.replication
        key = stream_key(plan.seed, replication, f"start:{name}:{phase}")
        return float(draw_many(distribution, key, 1, number)[0])
