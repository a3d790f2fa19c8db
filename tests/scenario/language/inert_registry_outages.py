"""Cases for the keys of `outages`."""

from tests.scenario.language.inert_cases import Case, entry
from tests.scenario.language.inert_registry_effects import cases

OUTAGE_FILES = {
    "outages.csv": "start,end\n500ms,900ms\n1.2s,2s\n",
    "later.csv": "start,end\n1s,1.1s\n1.9s,2s\n",
    "spans.csv": "start,end,seen,fixed,took,host,rack\n500,900,600,1000,100,h1,r1\n1200,1500,1300,1600,200,h2,r1\n",
    "events.csv": "time,logged,event,alert\n500,600,down,up\n900,1000,up,down\n1200,1300,down,up\n1500,1600,up,down\n",
    "weeks.csv": "start,end\n1s,13d\n14d,28d\n",
}
SPANS = entry("crash: [app-1, app-2], outages: {file: spans.csv, unit: ms}")
EVENTS = entry("crash: app-1, outages: {file: events.csv, unit: ms}")
ONE_EVENT = entry("crash: app-1, outages: {file: events.csv, unit: ms, length: 2s, where: {time: TIME}}")
WEEKS = entry("crash: app-1, outages: {file: weeks.csv}")
KEYS = "failures.x.outages"

CASES: dict[str, Case] = {
    **cases("OutagesForm", SPANS, KEYS, "numbers", file="later.csv", start="seen", end="fixed", duration="took"),
    **cases("OutagesForm", SPANS, KEYS, "numbers", target="rack", unit="s", where="{host: h1}", length="1.3s"),
    **cases("OutagesForm", SPANS, KEYS, "numbers", **{"from": "200ms"}),
    **cases("OutagesForm", EVENTS, KEYS, "numbers", time="logged", event="alert"),
    **cases("OutagesForm", ONE_EVENT.replace("TIME", "900"), KEYS, "numbers", start_event="up"),
    **cases("OutagesForm", ONE_EVENT.replace("TIME", "500"), KEYS, "numbers", end_event="down"),
    **cases("OutagesForm", WEEKS, KEYS, "numbers", resample="true"),
}
