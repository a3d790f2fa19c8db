"""Run jobs on an executor whose workers may have other files and libraries, or may remember earlier ones.

A worker gets the plugins and their modules, and loads them anew for each program that it works for. With each result it
reports the files that the code has read there, and the result is refused unless they are the same here.
"""

import importlib
import os
import pickle
import platform
from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from contextlib import contextmanager
from pathlib import Path
from threading import Condition
from typing import NamedTuple

from sim.core.errors import DsimError, PluginError
from sim.core.plugins import Plugin, _imports, forget_plugins, load_plugin, loaded_plugins, plugin_inputs
from sim.core.project.files import FileReads, file_digest, observing
from sim.core.project.libraries import library_versions
from sim.core.project.modules import PROJECT, SourceFile, locate, location_of
from sim.experiment.running.fingerprint import engine_digest
from sim.experiment.running.pool import Report, Take, Watch, Work, run_jobs
from sim.experiment.running.user_code import packages_used_by, this_process
from sim.model import Model

INSTALL_THE_SAME = "install the same ones there as here, and start the worker again"


class Project(NamedTuple):
    """The user's code as the sender of a job has it."""

    sender: tuple[str, int]
    engine: str
    plugins: tuple[Plugin, ...]
    modules: dict[str, SourceFile]
    inputs: object
    """It changes with the data files of the plugins."""
    packages: set[str]
    versions: dict[str, str]

    @classmethod
    def of(cls, models: Collection[Model]) -> Project:
        plugins, packages = loaded_plugins(), packages_used_by(models)
        modules = {name: file for plugin in plugins for name, file in _imports[plugin.path].items()}
        versions = library_versions(packages)
        return cls(this_process(), engine_digest(), plugins, modules, plugin_inputs(), packages, versions)

    def run_jobs[Job, Result](
        self, work: Work[Job, Result], jobs: Sequence[Job], take: Take[Result], executor: Executor, watch: Watch
    ) -> None:
        """Like `pool.run_jobs`. Raises: DsimError if a worker has other files or libraries."""
        import cloudpickle

        def take_checked(number: int, reply: _Reply[Result]) -> None:
            _check_files(reply.reads, reply.worker)
            take(number, reply.result)

        # A job may refer to the classes of a plugin, so it stays packed until that has been loaded.
        tasks = [(self, work, cloudpickle.dumps(job)) for job in jobs]
        run_jobs(_run_task, tasks, take_checked, executor, watch)


class _Reply[Result](NamedTuple):
    result: Result
    reads: FileReads
    worker: str


def _run_task[Job, Result](task: tuple[Project, Work[Job, Result], bytes], report: Report) -> _Reply[Result]:
    project, work, job = task
    if project.sender == this_process():
        return _Reply(work(pickle.loads(job), report), FileReads(), _worker_name())
    with _WORKER.serving(project) as reads:
        return _Reply(work(pickle.loads(job), report), reads.copy(), _worker_name())


class _Worker:
    """The threads of a worker share its modules, so they serve one project at a time."""

    def __init__(self) -> None:
        self._project: Project | None = None
        self._reads = FileReads()
        self._running_jobs, self._idle = 0, Condition()

    @contextmanager
    def serving(self, project: Project) -> Iterator[FileReads]:
        with self._idle:
            self._idle.wait_for(lambda: not self._running_jobs or self._is_current(project))
            if not self._running_jobs and not self._is_current(project):
                self._load(project)
            self._running_jobs += 1
        try:
            with observing(self._reads):
                yield self._reads
        finally:
            with self._idle:
                self._running_jobs -= 1
                self._idle.notify_all()

    def _is_current(self, project: Project) -> bool:
        return project == self._project and not self._reads.has_changed(project.modules)

    def _load(self, project: Project) -> None:
        check_engine(project.engine)
        self._project, self._reads = None, FileReads()
        importlib.invalidate_caches()
        forget_plugins(project.modules.keys() | {plugin.path.stem for plugin in project.plugins})
        PROJECT.sent = project.modules
        PROJECT.install()
        try:
            with observing(self._reads):
                for path, source in project.plugins:
                    load_plugin(path, source)
        except PluginError as error:
            raise PluginError(f"{_worker_name()}: {error}; it needs the same data files and libraries") from error
        check_versions(project.versions, library_versions(project.packages), _worker_name())
        self._project = project


_WORKER = _Worker()


def _worker_name() -> str:
    return f"a worker on {platform.node()}"


def check_engine(engine: str) -> None:
    """Raises: DsimError if this worker's engine has another digest."""
    if engine_digest() != engine:
        raise DsimError(
            f"{_worker_name()} has another version of dsim, of Python or of a package, and would compute other "
            f"numbers; {INSTALL_THE_SAME}"
        )


def check_versions(wanted: Mapping[str, str], found: Mapping[str, str], worker: str) -> None:
    """Raises: DsimError if a worker lacks one of the wanted versions."""
    differences = [
        f"{name} is {found.get(name, 'missing')} there and {version} here"
        for name, version in wanted.items()
        if found.get(name) != version
    ]
    if differences:
        raise DsimError(f"{worker} has other libraries: {', '.join(differences)}; {INSTALL_THE_SAME}")


def _check_files(reads: FileReads, worker: str) -> None:
    """Compare a worker's files with those here. Its copy of the project may lie in another folder."""
    folders: dict[Path, Path] = {}
    for name, (path, digest) in reads.modules.items():
        own = location_of(locate(name)) or path
        if file_digest(own) != digest:
            raise _other_file(worker, path)
        folders[Path(path).parent] = Path(own).parent
    for path, digest in reads.data.items():
        folder = next((parent for parent in Path(path).parents if parent in folders), None)
        own = os.path.join(folders[folder], Path(path).relative_to(folder)) if folder else path
        if file_digest(own) != digest:
            raise _other_file(worker, path)


def _other_file(worker: str, path: str) -> DsimError:
    return DsimError(
        f"{worker} has another version of {path} than this machine, and would compute other numbers; copy the "
        "project's current files there, or use a shared folder"
    )
