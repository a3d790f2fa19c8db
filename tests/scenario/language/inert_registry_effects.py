"""Cases for effects, idempotency keys, outboxes, sagas and two-phase commits."""

from tests.scenario.language.inert_cases import Case, case

SYSTEM = """\
scenario: s
run: {duration: 2s, warmup: 0s, drain: 3s}
stores: {db: {postgres: {replicas: 0}}, slow: {postgres: {replicas: 0, write_cpu: 3ms}}}
services:
  api: {steps: [%s, {call: db.read}, {call: slow.read}, {fail: 20%%}]}
  %s
traffic: {users: {to: api, arrivals: poisson(40/s), timeout: 30ms, retry: {attempts: 3}}}
effects: {at_most_once: a}
"""
WORK = "[{io: exponential(20ms)}, {effect: a}]"
PLAIN = SYSTEM % (
    "{effect: a}, {effect: a}, {choose: [{weight: 1, steps: [{effect: b}, {undo: a}]}, {weight: 1, steps: []}]}",
    "",
)
COMMIT = SYSTEM % (f"{{transaction: {{store: db, steps: {WORK}}}}}", "")
KEY = COMMIT.replace("transaction", "idempotent")
OUTBOX = SYSTEM % (
    "{transaction: {store: db, steps: [{outbox: r.one}, {outbox: r.one}, {outbox: r.two}]}}",
    "r: {endpoints: {one: [{relay: {store: db, steps: [{effect: a}]}}], two: [{relay: {store: db, steps: []}}]}}",
)
SAGA = SYSTEM % ("{saga: {stages: [{steps: [{effect: a}, {fail: 50%}], compensate: [{fail: 50%}, {undo: a}]}]}}", "")
BOTH = f"[{{transaction: {{store: db, steps: {WORK}}}}}, {{transaction: {{store: slow, steps: []}}}}]"
TWO_PHASE = SYSTEM % (f"{{two_phase_commit: {{stores: [db], steps: {BOTH}}}}}", "")
STEP, UNDO, RELAY = "services.api.steps.0", "services.api.steps.2.choose.0.steps.1", "services.r.endpoints.one.0"


def cases(form: str, text: str, at: str, shows: str = "effects", **values: str) -> dict[str, Case]:
    return {f"{form}.{key}": case(text, f"{at}.{key}", value, shows=shows) for key, value in values.items()}


ONLY = "[{effect: a}]"
CASES: dict[str, Case] = {
    "ScenarioForm.effects": case(PLAIN, "effects", "{exactly_once: b}", shows="effects"),
    **cases("EffectsForm", PLAIN, "effects", at_most_once="b", at_least_once="b", exactly_once="b"),
    **cases("EffectsForm", PLAIN, "effects", all_or_none="[a, b]"),
    **cases("EffectsForm", COMMIT, "effects", within="10ms"),
    **cases("EffectForm", PLAIN, STEP, effect="b"),
    **cases("UndoForm", PLAIN, UNDO, undo="b", barrier="true"),
    **cases("TransactionForm", COMMIT, STEP, transaction=f"{{store: db, steps: {ONLY}}}"),
    **cases("TransactionSettingsForm", COMMIT, f"{STEP}.transaction", store="slow", steps=ONLY),
    **cases("IdempotentForm", KEY, STEP, idempotent=f"{{steps: {ONLY}}}"),
    **cases("IdempotentSettingsForm", KEY, f"{STEP}.idempotent", store="slow", ttl="1us", concurrent="run", steps=ONLY),
    **cases("OutboxForm", OUTBOX, f"{STEP}.transaction.steps.0", outbox="r.two"),
    **cases("RelayForm", OUTBOX, RELAY, relay=f"{{store: db, mode: tail, steps: {ONLY}}}"),
    **cases("RelaySettingsForm", OUTBOX, f"{RELAY}.relay", mode="tail", every="100ms", batch="2", steps=WORK),
    **cases("RelaySettingsForm", OUTBOX, f"{RELAY}.relay", "numbers", checkpoint="10s"),
    **cases(
        "RelaySettingsForm",
        OUTBOX.replace(", {outbox: r.two}", ""),
        "services.r.endpoints.two.0.relay",
        "numbers",
        store="slow",
    ),
    **cases("SagaForm", SAGA, STEP, saga=f"{{stages: [{{steps: {ONLY}}}]}}"),
    **cases(
        "SagaSettingsForm", SAGA, f"{STEP}.saga", stages=f"[{{steps: {ONLY}}}]", log="db", attempts="1", backoff="9ms"
    ),
    **cases("StageForm", SAGA, f"{STEP}.saga.stages.0", steps=ONLY, compensate="[]"),
    **cases("TwoPhaseCommitForm", TWO_PHASE, STEP, two_phase_commit=f"{{stores: [slow], steps: {BOTH}}}"),
    **cases(
        "TwoPhaseSettingsForm",
        TWO_PHASE,
        f"{STEP}.two_phase_commit",
        stores="[slow]",
        log="db",
        steps=BOTH.replace("20ms", "5ms"),
    ),
}
