"""A number that the files hide is reported, and is never replaced by a default that it overrides."""

import json
from pathlib import Path

import pytest

from sim.importers.fitting.inputs.sources import read_sources
from tests.importers.manifests.test_platforms import Fitted, project, write_files


def warnings_of(*files: Path) -> str:
    return " ".join(text for facts in read_sources(files).known for text in facts.warnings)


def server(folder: Path, command: str, **variables: str) -> tuple[Fitted, str]:
    web = json.dumps({"image": "shop", "ports": [80], "command": command, "environment": variables, "links": ["db"]})
    return project(folder, f"web: {web}, db: {{image: postgres}}"), warnings_of(folder / "compose.yaml")


@pytest.mark.parametrize(
    "command, variables, setting, least",
    [
        ("gunicorn -w ${N} --threads 8 app:app", {}, "-w", 8),
        ("gunicorn --workers=$$N app:app", {"WEB_CONCURRENCY": "4"}, "--workers", 1),
        ("sh -c 'gunicorn -w $$((2 * $$(nproc) + 1)) app:app'", {}, "-w", 1),
        ('gunicorn -w 3 --threads "$N" app:app', {}, "--threads", 3),
        ("gunicorn app:app", {"WEB_CONCURRENCY": "${N}"}, "WEB_CONCURRENCY", 1),
        ("gunicorn app:app", {"GUNICORN_CMD_ARGS": "--workers ${N}"}, "--workers", 1),
        ("gunicorn -w $${W:-2} app:app", {"W": "${N}"}, "-w", 1),
        ("uwsgi --processes `nproc`", {}, "--processes", 1),
        ("puma -w 2 -t 5:$N", {}, "-t", 2),
        ("puma", {"WEB_CONCURRENCY": "auto"}, "WEB_CONCURRENCY", 5),
    ],
)
def test_an_unknown_worker_count_becomes_a_range(tmp_path, command, variables, setting, least) -> None:
    fitted, warning = server(tmp_path, command, **variables)
    assert f"left out: {setting} at " in warning and "concurrency" not in fitted.services["web"]
    assert fitted.tree["unknowns"]["services.web.concurrency"]["pessimistic"] == {"threads": {"workers": least}}


@pytest.mark.parametrize(
    "command, variables",
    [
        ("gunicorn -w 4 -b $ADDRESS --timeout $T app:app", {"WEB_CONCURRENCY": "${N}", "WORKER_NAME": "a"}),
        ("gunicorn -w ${N:-4} app:app", {"POOL": "gevent", "SESSION_TIMEOUT": "$T", "TIMEOUT": "0s"}),
        ("puma -t $MIN:4", {}),
        ("gunicorn --access-logformat '%(h)s | %(s)s' -w 4 app", {}),
        (["gunicorn", "--access-logformat", "%(h)s; %(s)s", "-w", "4"], {}),
        ("uwsgi --http ${BIND} --threads 4", {}),
        ("sh -c 'nc -w $T db 5432 && gunicorn -w 4 app:app'", {}),
    ],
)
def test_unknown_values_without_an_effect_are_not_reported(tmp_path, command, variables) -> None:
    fitted, warning = server(tmp_path, command, **variables)
    assert not warning and fitted.services["web"]["concurrency"] == {"threads": {"workers": 4}}


@pytest.mark.parametrize("name", ["DB_POOL_SIZE", "DB_TIMEOUT_MS", "MAX_RETRIES", "GOMAXPROCS"])
def test_an_invalid_variable_is_named_without_its_value(tmp_path, name) -> None:
    fitted, warning = server(tmp_path, "", **{name: "hunter2"})
    assert f"{name} at " in warning and "hunter2" not in warning + fitted.text


@pytest.mark.parametrize("command", ["uvicorn app:app --workers $N", "pm2-runtime app.js -i max"])
def test_event_loops_with_an_unknown_count_are_not_one_process(tmp_path, command) -> None:
    fitted, warning = server(tmp_path, command)
    assert warning and "concurrency" not in fitted.services["web"]
    assert read_sources([tmp_path / "compose.yaml"]).known[0].parts["web"].server.processes is None


def test_unknown_counts_of_a_procfile(tmp_path) -> None:
    app = '{"formation": {"web": {"quantity": "two"}}}'
    write_files(tmp_path, {"Procfile": "web: puma\nworker: sidekiq -c $JOBS", "app.json": app})
    warning = warnings_of(tmp_path / "Procfile")
    assert "quantity at " in warning and "-c at " in warning
    assert "is not known, so the limit was assumed to be 5" in Fitted(tmp_path / "Procfile").text


TASK = '{"family": "shop", "cpu": "512", "containerDefinitions": [{"name": "web", "memory": 256, "environment": []}]}'
SERVICE = '{"taskDefinition": "shop", "desiredCount": 3}'


@pytest.mark.parametrize("value", ["${x}", "$EC2_SIZE", "${{ env.X }}", '"{{ x }}"', '"many"', "-4"])
@pytest.mark.parametrize(
    "key, old", [("cpu", '"512"'), ("memory", "256"), ("desiredCount", "3"), ("environment", "[]")]
)
def test_ecs_reports_placeholders_and_invalid_values(tmp_path, key, old, value) -> None:
    write_files(tmp_path, {"task.json": TASK.replace(old, value), "service.json": SERVICE.replace(old, value)})
    assert f"left out: {key} at " in warnings_of(tmp_path)


@pytest.mark.parametrize("text", [f"```json\n{TASK}\n```", f"// shop\n{TASK}", TASK.replace("256", 'null, "cpu": 0')])
def test_ecs_reads_pasted_and_exported_definitions(tmp_path, text) -> None:
    write_files(tmp_path, {"task.json": text})
    assert Fitted(tmp_path / "task.json").services["web"]["cores"] == {"limit": 0.5} and not warnings_of(tmp_path)


def test_ecs_templates_are_different_families(tmp_path) -> None:
    task = TASK.replace("shop", "${FAMILY}")
    write_files(tmp_path, {"a.json": task, "b.json": task.replace("web", "cart"), "service.json": SERVICE})
    fitted = Fitted(tmp_path)
    assert fitted.services.keys() == {"web", "cart"}
    assert "a service that matches no single task definition" in " ".join(fitted.notes)


@pytest.mark.parametrize("limit, is_reported", [(0, True), (-1, False), (5, False)])
def test_terraform_reports_sizes_and_invalid_counts(tmp_path, limit, is_reported) -> None:
    values = {"memory_size": 512, "reserved_concurrent_executions": limit}
    function = {"address": "aws_lambda_function.f", "type": "aws_lambda_function", "name": "f", "values": values}
    write_files(tmp_path, {"state.json": json.dumps({"values": {"root_module": {"resources": [function]}}})})
    notes = " ".join(Fitted(tmp_path).notes)
    assert "memory_size" in notes and ("reserved_concurrent_executions" in notes) == is_reported


@pytest.mark.parametrize(
    "script, workers",
    [
        ("N=4\nexec gunicorn -w $N app", 4),
        ('N="${N:=4}"\ngunicorn -w ${N} app', 4),
        ("N=${GIVEN:-4}\ngunicorn -w $N app", 6),
        ("export WEB_CONCURRENCY=3\ngunicorn app", 3),
        ("WEB_CONCURRENCY=3\ngunicorn app", 1),
        ('if [ -z "$GIVEN" ]; then\n  GIVEN=2\nfi\ngunicorn -w $GIVEN app', 6),
        ('[ -z "$N" ] && export N=2\ngunicorn -w $N app', 2),
        (': "${N:=4}" # N=1\nlog "with N=2"\nN=3 ./migrate\ngunicorn -w $N app', 4),
        ("N=${GIVEN:-$(( 2 * $(nproc) ))}\ngunicorn -w $N app", 6),
        ('O="-w 4"\nO="$O --threads 8"\ngunicorn $O app', 32),
        ('export PORT=80 GUNICORN_CMD_ARGS="--workers 4"\ngunicorn app', 4),
        ("until nc db 80; do sleep 1; done\nN=4\ngunicorn -w $N app", 4),
        ('if [ "$DEBUG" ]; then\nGIVEN=1\nfi\ngunicorn -w $GIVEN app', 6),
        ('if [ "$DEBUG" = 1 ]; then\nGIVEN=1\nfi\ngunicorn -w $GIVEN app', None),
        ('O="-w 1"\n[ -f /prod ] && O="-w 8"\ngunicorn $O app', None),
        ('[ -f /prod ] && O="--threads 8"\ngunicorn $O app', None),
        ('[ -f /prod ] && O="--preload"\ngunicorn -w 2 $O app', 2),
        ("if [ -f /prod ]; then gunicorn app; else python bot.py; fi", None),
        ("celery -A app worker -c 2 &\npython app.py", None),
        ('./migrate || exit $?\n[ "$ONCE" = 1 ] && exit 0\nnice gunicorn -w 4 app', None),
        ("nice gunicorn -w 4 app", 4),
        ("[ -f .env ] && . .env\ngunicorn -w $GIVEN app", 6),
        ('[ "$(id -u)" = 0 ] && exec gosu app "$0" "$@"\ngunicorn -w 4 app', 4),
        ("".join(f"[ -f x ] && export V{number}=1\n" for number in range(20)) + "gunicorn -w 4 app", 4),
        ("export $(xargs <app.env)\ngunicorn app", None),
        ("gunicorn $(cat options) app", None),
        ('[ -n "$DYNO" ] && N=8\ngunicorn -w ${N:-2} app', None),
        ("python app.py &\nexec celery worker -c 2", None),
        ("exec supervisord", None),
        ("N=2\nsource missing.env\ngunicorn -w $N app", None),
        ("N=2\n. venv/bin/activate && gunicorn -w $((N + GIVEN)) app", 8),
        ("pip install gunicorn\nrm /run/gunicorn\ngunicorn -w 3 app", 3),
        ("gunicorn --access-logformat '%(h)s | %(s)s' -w 4 app", 4),
        ("P=$(cat port | head -1)\ngunicorn -b :$P -w 4 app", 4),
        ('cat <<END\nGIVEN=2\nEND\n[ -n "$GIVEN" ] || GIVEN=3\ngunicorn -w $GIVEN app', 6),
        ("set -a\nWEB_CONCURRENCY=3\ngunicorn app", 3),
        ("N=$(nproc)\ngunicorn -w ${N:-2} app", None),
        ("N=2\nif true; then N=8; fi\ngunicorn -w $N app", 8),
    ],
)
def test_a_start_script_sets_its_own_variables(tmp_path, script, workers) -> None:
    files = {"Dockerfile": 'FROM python\nENV GIVEN=6\nCMD ["./start.sh"]', "start.sh": script}
    web = project(tmp_path, "web: {build: ., ports: [80]}", files).services["web"]
    assert web.get("concurrency") == (workers and {"threads": {"workers": workers}})
    assert bool(warnings_of(tmp_path / "compose.yaml")) == (workers is None)


def started_by(folder: Path, script: str) -> tuple[int | None, bool]:
    """Return the limit of a service with this start script, and whether there is a warning."""
    files = {"Dockerfile": 'FROM python\nCMD ["./start.sh"]', "start.sh": script}
    limit = project(folder, "web: {build: ., ports: [80]}", files).services["web"].get("concurrency")
    return limit and limit["threads"]["workers"], bool(warnings_of(folder / "compose.yaml"))


@pytest.mark.parametrize(
    "script",
    [
        '[ -n "$KEY" ] || exit 1\nSERVER',
        'if [ -z "$KEY" ]; then exit 1; else SERVER; fi',
        'if [ -n "$KEY" ]; then SERVER; else cat usage; exit 2; fi',
        'die() { exit 1; }\nfor name in a b; do [ "$KEY" ] || die; done\nSERVER',
        'case "${KEY:-change}" in change) exit 1;; esac\nSERVER',
        "SERVER &\nwait -n\nexit 1",
        "SERVER\nexit $?",
        "SERVER\nexit 1",
        '[ -n "$KEY" ] || exit 1\nSERVER || exit 1',
        "SERVER\ncode=$?\nif [ $code -ne 0 ]; then echo failed; fi\nexit $code",
        "python wait.py || { code=$?; cat log; exit $code; }\nSERVER",
        "if [ -f once ]; then python manage.py migrate; exit 0; fi\nSERVER",
        "tunnel &\nif [ ! -f key ]; then kill $!; exit 1; fi\nSERVER",
        "nginx &\n[ -f key ] || exit 1\nSERVER",
        '[ -z "$READY" ] && READY=1 exec "$0" "$@"\nSERVER',
    ],
)
def test_an_exit_before_the_server_leaves_the_limit_open(tmp_path, script) -> None:
    may_exit = "exit" in script and not script.startswith("SERVER")
    expected = (None, True) if may_exit else (4, False)
    assert started_by(tmp_path, script.replace("SERVER", "gunicorn -w 4 app")) == expected
    for command in ("gunicorn -w 4 app", "python app.py"):
        either = '[ "$ROLE" = jobs ] && exec celery worker -c 7\n' + script.replace("SERVER", command)
        assert started_by(tmp_path, either) == (None, True)


@pytest.mark.parametrize(
    "script, expected",
    [
        ('if [ "$A" ]; then gunicorn -w 4; elif [ "$B" ]; then celery worker; else exit 1; fi', (None, True)),
        ('if [ -f a ]; then exec celery worker; elif [ -z "$KEY" ]; then exit 1; fi; gunicorn', (None, True)),
        ("if [ -f a ]; then N=4; else exit 1; fi; gunicorn -w $N", (None, True)),
        ('N=2; ([ "$LARGE" ] || exit 1) && N=8; gunicorn -w $N', (2, False)),
        ("".join(f"V={number}; check || exit 1\n" for number in range(80)) + "gunicorn -w 4", (None, True)),
        ("nginx &\n" + "".join(f"[ -f a ] && step{number}\n" for number in range(9)) + "gunicorn -w 4", (4, False)),
        (
            "[ -f a ] && O=--threads=8; [ -f b ] && B=1; [ -f c ] && C=1; [ -f d ] && D=1; gunicorn -w 4 --preload $O",
            (4, True),
        ),
    ],
    ids=["roles", "later check", "only branch", "status", "many checks", "optional steps", "merged options"],
)
def test_only_open_branches_give_a_warning(tmp_path, script, expected) -> None:
    assert started_by(tmp_path, script) == expected


@pytest.mark.parametrize(
    "command", ["gunicorn -w 4 -k", "gunicorn --worker-class", "gunicorn --config", "celery worker -c 4 --pool"]
)
def test_an_unknown_kind_of_worker_is_reported(tmp_path, command) -> None:
    assert f"left out: {command.split()[-1]} at " in server(tmp_path, f"{command} $KIND")[1]


def test_a_count_that_a_script_requires_is_not_the_default(tmp_path) -> None:
    assert started_by(tmp_path, '[ -n "$WEB_CONCURRENCY" ] || exit 1\ngunicorn app') == (None, True)


def test_an_exit_after_an_unknown_server_is_not_a_failed_check(tmp_path) -> None:
    assert started_by(tmp_path, "case web in web) node app.js; exit 1;; jobs) celery worker;; esac") == (None, True)


@pytest.mark.parametrize(
    "variables, limit", [("RAILS_ENV: production", None), ("RAILS_ENV: development", 5), ("WEB_CONCURRENCY: 2", 10)]
)
def test_puma_with_a_worker_for_each_cpu_is_not_one_process(tmp_path, variables, limit) -> None:
    settings = 'if ENV["RAILS_ENV"] == "production"\n workers ENV.fetch("WEB_CONCURRENCY") { Etc.nprocessors }\nend'
    files = {"Dockerfile": "FROM ruby\nCMD puma", "config/puma.rb": settings}
    web = project(tmp_path, f"web: {{build: ., environment: {{{variables}}}}}", files).services["web"]
    assert web.get("concurrency") == (limit and {"threads": {"workers": limit}})
    assert ("workers at " in warnings_of(tmp_path / "compose.yaml")) == (limit is None)


def test_puma_without_workers_has_one_process_although_its_file_counts_cpus(tmp_path) -> None:
    files = {"Dockerfile": "FROM ruby\nCMD puma -t 8", "config/puma.rb": "threads 1, Concurrent.processor_count"}
    assert project(tmp_path, "web: {build: .}", files).services["web"]["concurrency"] == {"threads": {"workers": 8}}
