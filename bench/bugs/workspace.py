"""A folder in which one build of Glomers runs the harness of one release."""

import functools
import hashlib
import json
import math
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from catalog import System

# The exit statuses of Glomers.
VALID, INVALID, UNKNOWN, INTERRUPTED = 0, 1, 2, 130
VERDICTS = VALID, INVALID, UNKNOWN


@dataclass
class Execution:
    status: int
    output: str
    cpu: float
    is_canceled: bool


def digest(*contents: bytes) -> str:
    return hashlib.sha256(b"\0".join(contents)).hexdigest()[:8]


@functools.cache
def program_digest(glomers: Path) -> str:
    return digest(glomers.read_bytes())


@functools.cache
def has_key(glomers: Path, key: str) -> bool:
    """Whether this build accepts a key of a host. The probe has no client or test, so it never runs."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "probe.toml").write_text(f'version = 4\n[host.a]\nrun = "true"\n{key}.b = "true"\n')
        command = [str(glomers), "test", "--no-config", "--cluster", "probe.toml"]
        errors = subprocess.run(
            command, cwd=folder, capture_output=True, text=True, check=False
        ).stderr
    return f"`{key}` is not a key" not in errors


def cluster_file_for(glomers: Path, text: str) -> str:
    """An older build gets the file without operator commands, or with the default of each varied setting."""
    if not has_key(glomers, "operator"):
        text = re.sub(r"(?m)^operator\..*\n", "", text)
    if not has_key(glomers, "vary"):
        for line, name, values in re.findall(r"(?m)^(vary\.(\S+) = (.*)\n)", text):
            text = text.replace(line, "").replace(f"{{{name}}}", str(json.loads(values)[-1]))
    return text


def is_running(pid: int) -> bool:
    return os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None


def cpu_of_tree(pid: int) -> float:
    """The CPU seconds of a process and its descendants, including those that have ended."""
    try:
        ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
        children = [
            child
            for file in Path(f"/proc/{pid}/task").glob("*/children")
            for child in file.read_text().split()
        ]
    except OSError:
        return 0.0
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + sum(
        cpu_of_tree(int(child)) for child in children
    )


def verdict(run: Path) -> str:
    headline = json.loads((run / "run.json").read_text())["headline"]
    return f"{headline['kind']}: {headline['sentence']}"


class Workspace:
    """The folder has a copy of the harness, the store, and the output in `log`."""

    def __init__(
        self, glomers: Path, system: System, release: Path, results: Path, purpose: str
    ) -> None:
        self.glomers, self.release = glomers, release
        self.harness = [path for path in sorted(system.harness.iterdir()) if path.is_file()]
        inputs = digest(*map(Path.read_bytes, self.harness), (release / "stamp").read_bytes())
        self.folder = results / program_digest(glomers) / f"{release.name}-{inputs}-{purpose}"

    def create(self) -> None:
        """Creates the folder, in place of any earlier one."""
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        (self.folder / "release").symlink_to(self.release)
        for path in self.harness:
            content = path.read_bytes()
            if path.name == "cluster.toml":
                content = cluster_file_for(self.glomers, content.decode()).encode()
            (self.folder / path.name).write_bytes(content)
            shutil.copymode(path, self.folder / path.name)
        # Otherwise the first node would write these files, and its seed would not repeat.
        subprocess.run([sys.executable, "-m", "compileall", "-q", "-l", self.folder], check=True)

    def run_to_verdict(self, arguments: list[str]) -> Execution:
        """Runs Glomers without a budget, and ends the benchmark if there is no verdict."""
        execution = self.execute(arguments)
        if execution.is_canceled:
            raise KeyboardInterrupt
        if execution.status not in VERDICTS:
            log = self.folder / "log"
            sys.exit(f"`glomers {arguments[0]}` ended with status {execution.status}; see {log}")
        return execution

    def execute(
        self, arguments: list[str], budget: float = math.inf, watch: Callable[[float], None] = lambda cpu: None
    ) -> Execution:
        """Runs Glomers. At the budget or after Ctrl-C, one SIGINT makes it report and exit.

        `watch` gets the CPU seconds so far, twice per second.
        """
        # `python3` must be the interpreter that the packages were installed for.
        environment = {**os.environ, "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
        with (self.folder / "log").open("a", buffering=1) as log, tempfile.TemporaryFile(
            "w+"
        ) as output:
            print("$ glomers", *arguments, file=log)
            process = subprocess.Popen(
                [str(self.glomers), *arguments],
                cwd=self.folder,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=log,
                process_group=0,
            )
            is_canceled = False
            try:
                while is_running(process.pid) and (cpu := cpu_of_tree(process.pid)) < budget:
                    watch(cpu)
                    time.sleep(0.5)
            except KeyboardInterrupt:
                is_canceled = True
            os.kill(process.pid, signal.SIGINT)
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            output.seek(0)
            log.write(text := output.read())
        return Execution(process.returncode, text, usage.ru_utime + usage.ru_stime, is_canceled)

    def latest_run(self) -> Path:
        return (self.folder / "store/latest").resolve()

    def save(self, name: str, value: object) -> None:
        """Replaces a JSON file atomically."""
        (temporary := self.folder / f"{name}.tmp").write_text(json.dumps(value, indent=1))
        temporary.replace(self.folder / name)
