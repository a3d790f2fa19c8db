"""Every role of every store and registry has a row, and its loss does harm for as long as the row's source says."""

import pytest

from sim.systems.base import System
from sim.systems.registries import REGISTRIES
from sim.systems.stores import STORES
from tests.validation.roles.harm import measure, replications_of, violations
from tests.validation.roles.holders import auxiliary_roles_in_source, holders_of, system_of
from tests.validation.roles.table import DEPLOYMENTS, LOSSES, ROWS, Deployment, Row

KINDS = {("registry", name): kind for name, kind in REGISTRIES.items()}
KINDS |= {("stores", name): kind for name, kind in STORES.items()}
CASES = [
    pytest.param(row, id=row.name, marks=pytest.mark.xfail(bool(row.known_fault), reason=row.known_fault, strict=True))
    for row in ROWS
]


def roles_of(deployment: Deployment | None) -> set[str]:
    return set(holders_of(deployment, next(replications_of(deployment)))) if deployment else set()


@pytest.mark.parametrize("row", CASES)
def test_the_harm_lasts_as_long_as_the_source_says(row: Row, tmp_path):
    assert row.because and row.sources and row.ends.keys() == row.deployment.flows.keys()
    harms = measure(row, next(replications_of(row.deployment)), tmp_path)
    assert not violations(row, harms), f"{row.because} Sources: {row.sources}"


def test_every_row_runs():
    assert len({case.id for case in CASES}) == 144


@pytest.mark.parametrize("section, name", KINDS)
def test_every_role_of_a_registered_kind_has_a_row_for_its_process_and_its_host(section, name):
    kind = KINDS[section, name]
    deployments = [one for one in DEPLOYMENTS.values() if (one.section, one.kind) == (section, name)]
    has_servers = kind.services is not System.services
    assert deployments or not has_servers, f"add tests/validation/roles/bounds/{name}.yaml"

    for deployment in deployments:
        roles = roles_of(deployment) - roles_of(deployment.variation_of)
        covered = {(row.role, row.loss) for row in ROWS if row.deployment is deployment and not row.then}
        assert not {(role, loss) for role in roles for loss in LOSSES} - covered, f"{deployment.name} lacks these rows"
        system = system_of(deployment)
        called = {step["call"].partition(".")[2] for step in deployment.flows.values() if step and "call" in step}
        endpoints = system.endpoints() if section == "stores" else ()
        unused = {one.role for one in endpoints if one.role} - {one.role for one in endpoints if one.name in called}
        assert not unused, f"no flow of {deployment.name} calls an endpoint with these roles"

    deployed = {auxiliary.role for one in deployments for auxiliary in system_of(one)._auxiliary_services()}
    assert not auxiliary_roles_in_source(kind) - deployed, f"no deployment of {name} has these services"
