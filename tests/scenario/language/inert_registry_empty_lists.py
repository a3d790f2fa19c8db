"""Cases for `ignore_empty`, which every kind of registry has."""

from tests.scenario.language.inert_cases import Case, case
from tests.systems.registries.test_empty_lists import REGISTRIES, scenario_text

CLASSES = {"go_micro": "GoMicro"}
CASES: dict[str, Case] = {
    f"{CLASSES.get(kind, kind.title())}.ignore_empty": case(
        scenario_text(kind), f"registry.{kind}.ignore_empty", "true"
    )
    for kind in REGISTRIES
}
CASES |= {f"{base}.ignore_empty": CASES["Etcd.ignore_empty"] for base in ("Registry", "ConsensusRegistry")}
