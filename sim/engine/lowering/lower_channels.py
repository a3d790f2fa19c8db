"""Write the clients' load balancers and connection pools into the kernel's tables."""

import numpy as np

from sim.core.memory import sparse_zeros
from sim.engine.lowering.filters import RecordTemplate
from sim.engine.lowering.lookups import reserve_lookup_table
from sim.engine.lowering.lower_state import TableBuilderState, fill_row
from sim.engine.tables.devices import check_table_capacity as _check
from sim.engine.tables.devices import store_in_arena
from sim.kernel.rpc.hooked import compiled_hook_addresses
from sim.kernel.state.codes import NONE, TCP
from sim.kernel.state.hooks import set_array
from sim.kernel.state.metric_tables import LOAD_STATS, REPORT
from sim.kernel.state.tables import CAPACITY
from sim.kernel.transport.load_reports import REPORTS, handle_load_reports
from sim.model import BalancerChoice
from sim.model.balancing.policy import POLICIES, Policy


class BalancerTableBuilder(TableBuilderState):
    """Fills the rows of balancer channels, connection pools and load reports."""

    def _fill_balancer_channels(self) -> None:
        S, next_row = self.state, 0
        for row, service in enumerate(self.model.services):
            known = S.listing[row]
            known.start, known.count = self._store_initial_view(row), len(service.instances)
            S.service[row].channel_count = len(self.balances.get(service.name, ()))
            for instance in range(len(service.all_instances)):
                S.instance[self.first_instance[service.name] + instance].channels = next_row
                next_row = self._add_client_channels(service.name, next_row)
        for row, (_, number) in enumerate(self.model.client_groups):
            S.source[row].channels = next_row
            next_row = self._add_client_channels(f"source:{self.model.sources[number].name}", next_row)

    def _store_initial_view(self, service: int) -> int:
        """Store the list of a service's instances that clients start with, and return its start index."""
        before = self.state.listing[service - 1]
        start = int(before.start + before.count) if service else 0
        count = len(self.model.services[service].instances)
        _check("member", start + count)
        self.state.member[start : start + count] = np.arange(count)
        return start

    def _add_client_channels(self, client: str, row: int) -> int:
        for service, balance, transport, by_connection in self.balances.get(client, ()):
            _check("channel", row + 1)
            pools, policy = (
                self._add_pools(service, transport, by_connection),
                self._balancing_policy_row(service, balance),
            )
            template, client_words, _, words, *_ = self._balancer_template(service, balance)
            to, known = self.state["channel"][row], self.service_row[service]
            fill_row(to, transport=transport, pools=pools, policy=policy, service=known, listing=known, listed=known)
            fill_row(to, template=template, client_words=client_words, words=words)
            uses_one_server, weights = POLICIES[balance.policy].takes_first, balance.params.get("weights")
            is_weighted = isinstance(weights, tuple | list) and len(set(weights)) > 1
            fill_row(to, ready_pool=NONE, uses_one_server=uses_one_server, is_weighted=is_weighted)
            if pools != NONE:
                self.state.pool["channel"][pools : self.pools] = row
                to["skips_failed"] = not (by_connection or self._is_sharded_store(service))
                rules, balancer = self.state.transport[transport], POLICIES[balance.policy]
                is_grpc, needs_its_server = rules.streams > 1 and rules.backoff > 0.0, balancer.goes_by_key()
                to["closes_removed"] = is_grpc and to["skips_failed"]
                to["connects_ahead"] = to["closes_removed"] and not (uses_one_server or needs_its_server)
                if to["connects_ahead"]:
                    servers = len(self.model.services[known].all_instances)
                    self.state.reserve = max(int(self.state.reserve), servers)
            row += 1
        return row

    def _is_sharded_store(self, service: str) -> bool:
        """Return whether a store prescribes its clients' balancer, so that no server can stand in for another."""
        return any(one.name == service and getattr(one.settings, "balance", "") for one in self.model.directories)

    def _add_pools(self, service: str, transport: int, is_shared: bool) -> int:
        """Add a client's connection pools, one per server. Return the first, or -1 if the transport has no
        connections."""
        if self.state.transport[transport].kind != TCP:
            return NONE
        first, count = self.pools, len(self.model.services[self.service_row[service]].all_instances)
        self.pools += max(count, 1)  # the kernel reads the first pool even if the service has no instances
        _check("pool", self.pools)
        for end in ("first", "last", "waiting_head", "waiting_tail"):
            self.state.pool[end][first : self.pools] = NONE
        self.state.pool["keeper"][first : self.pools] = first if is_shared else np.arange(first, self.pools)
        rules = self.state.transport[transport]
        self.state.pool["pinned"][first : self.pools] = is_shared
        self.state.pool["shared"][first] = is_shared and (rules.most_open != NONE or rules.least_open > 0)
        return first

    def _policy_class(self, service: str, balance: BalancerChoice) -> type[Policy]:
        count = len(self.model.services[self.service_row[service]].all_instances)
        return POLICIES[balance.policy]._implementation(balance.params, count)

    def _balancing_policy_row(self, service: str, balance: BalancerChoice) -> int:
        kind = self._policy_class(service, balance)
        if kind not in self.policy_row:
            self.policy_row[kind] = len(self.policy_row)
            for hook, address in compiled_hook_addresses(kind).items():
                self.state.policy[self.policy_row[kind]][hook] = address
        return self.policy_row[kind]

    def _balancer_template(self, service: str, balance: BalancerChoice) -> RecordTemplate:
        """Return the template for the initial state records of a load balancer."""
        key = (service, balance.policy, repr(sorted(balance.params.items())))
        if key not in self.templates:
            count = len(self.model.services[self.service_row[service]].all_instances)
            kind, params = self._policy_class(service, balance), balance.params
            if kind is not POLICIES[balance.policy]:
                params = {name: params[name] for name in kind.parameters}
            self.templates[key] = RecordTemplate.allocate(self.state, kind, params, count)
            reserve_lookup_table(self.state, POLICIES[balance.policy], balance.params, count)
            self.state.channel_words = max(self.state.channel_words, self.templates[key].words)
        return self.templates[key]

    def _enable_load_reports(self) -> tuple[np.ndarray, ...]:
        """Enable load reports if a policy needs them. Return the arrays that the caller must keep alive."""
        if not any(kind.needs_reports() for kind in self.policy_row):
            return ()
        self.state.reports = REPORTS.address(handle_load_reports)
        reports, vitals = sparse_zeros(CAPACITY["task"], REPORT), np.zeros(len(self.instances), LOAD_STATS)
        vitals["deaths"] = NONE
        set_array(self.state, "reported", reports)
        set_array(self.state, "vitals", vitals)
        subscribers: dict[str, list[int]] = {}
        for number, (_, client, row) in enumerate(self._iter_callers()):
            client_row = number if number < len(self.instances) else len(self.instances) - 1 - number
            for ordinal, (service, balance, *_) in enumerate(self.balances.get(client, ())):
                if POLICIES[balance.policy].on_idle is not None:
                    subscribers.setdefault(service, []).extend((int(row["channels"]) + ordinal, client_row))
        for name, words in subscribers.items():
            to = self.state.service[self.service_row[name]]
            to.hearers, to.hearer_count = store_in_arena(self.state, np.array(words, np.int64)), len(words) // 2
        return reports, vitals
