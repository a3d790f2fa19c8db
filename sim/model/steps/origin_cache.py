"""The last step of a service with `origin` and `hits` whose instances start with an empty cache."""

from dataclasses import dataclass, field

from sim.model.steps import choose
from sim.model.steps.program import JUMP_CODE, KINDS, StepProgramBuilder
from sim.model.steps.refill import CacheName, emit_entry_count, emit_refill_check


@dataclass(frozen=True, slots=True)
class OriginCache(choose.Choose):
    """A choice between a hit, whose branch is empty, and a miss."""

    cache: CacheName = field(kw_only=True)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        first, hits = program.reserve_branches(self.weights), self.weights[0]
        program.emit(choose.CODE, path, a=first, c=2, kept=self.draw == "request")
        program.set_branch(first, len(program.rows))
        emit_refill_check(program, path, hits)
        hit = program.emit(JUMP_CODE)
        program.set_branch(first + 1, program.emit_sequence(self.branches[1], f"{path}/choose/1", level))
        emit_entry_count(program, hits)
        program.rows[hit]["a"] = len(program.rows)


KINDS[OriginCache] = OriginCache
