"""A plain sweep of one release by one build of Glomers. It continues past findings, and resumes after an interruption."""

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
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path

from catalog import Symptom, System

LAST_SEED = 100_000
VERDICTS, INTERRUPTED = (0, 1, 2), 130


@dataclass
class Finding:
    seed: int
    # The CPU seconds of the sweep up to the end of this seed.
    cpu: float
    # The kind and the sentence of the verdict.
    text: str
    run: str
    strategy: str | None = None
    shrunk: str | None = None


@dataclass
class Progress:
    seeds: int = 0
    unknown: int = 0
    cpu: float = 0.0
    findings: list[Finding] = field(default_factory=list)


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
def has_operator_commands(glomers: Path) -> bool:
    """Whether this build accepts the key `operator`. The file has no client or test, so it never runs."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "probe.toml").write_text('version = 2\n[host.a]\nrun = "true"\noperator.b = "true"\n')
        command = [str(glomers), "test", "--no-config", "--cluster", "probe.toml"]
        errors = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False).stderr
    return "`operator`" not in errors


def is_running(pid: int) -> bool:
    return os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None


def cpu_of_tree(pid: int) -> float:
    """The CPU seconds of a process and its descendants, including those that have ended."""
    try:
        ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
        children = [child for file in Path(f"/proc/{pid}/task").glob("*/children") for child in file.read_text().split()]
    except OSError:
        return 0.0
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + sum(cpu_of_tree(int(child)) for child in children)


def verdict(run: Path) -> str:
    headline = json.loads((run / "run.json").read_text())["headline"]
    return f"{headline['kind']}: {headline['sentence']}"


class Sweep:
    """The folder has a copy of the harness, the store, the output in `log`, and the results in `progress.json`."""

    def __init__(self, glomers: Path, system: System, release: Path, results: Path, first_seed: int) -> None:
        files = {path.name: path.read_bytes() for path in sorted(system.harness.iterdir()) if path.is_file()}
        inputs = digest(*files.values(), (release / "stamp").read_bytes())
        self.glomers, self.folder = glomers, results / program_digest(glomers) / f"{release.name}-{inputs}-{first_seed}"
        self.first_seed, self.progress = first_seed, Progress()
        if (saved := self.folder / "progress.json").exists():
            fields = json.loads(saved.read_text())
            self.progress = Progress(**{**fields, "findings": [Finding(**it) for it in fields["findings"]]})
            return
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        (self.folder / "release").symlink_to(release)
        for name, content in files.items():
            if name == "cluster.toml" and not has_operator_commands(glomers):
                content = re.sub(rb"(?m)^operator\..*\n", b"", content)
            (self.folder / name).write_bytes(content)
            shutil.copymode(system.harness / name, self.folder / name)
        # Otherwise the first node would write these files, and its seed would not repeat.
        subprocess.run([sys.executable, "-m", "compileall", "-q", "-l", self.folder], check=True)

    @property
    def next_seed(self) -> int:
        return self.first_seed + self.progress.seeds

    def findings(self, budget: float) -> Iterator[Finding]:
        """The findings within this many CPU seconds. The sweep runs only as far as the caller reads."""
        yield from [finding for finding in self.progress.findings if finding.cpu <= budget]
        while self.progress.cpu < budget and self.next_seed < LAST_SEED:
            if (finding := self.advance(budget)) and finding.cpu <= budget:
                yield finding

    def advance(self, budget: float) -> Finding | None:
        """Runs the next seeds, until one is invalid or the budget is spent."""
        progress, finding = self.progress, None
        options = ["--stop-at-first", "--seeds", f"{self.next_seed}..{LAST_SEED}", "--format", "json", "--quiet"]
        execution = self.execute(["sweep", *options], budget - progress.cpu)
        was_stopped = execution.is_canceled or execution.status == INTERRUPTED
        report = json.loads(execution.output) if execution.output else None
        if not was_stopped and not (report and report["seeds"]["count"] and execution.status in VERDICTS):
            sys.exit(f"the sweep ended with status {execution.status}; see {self.folder / 'log'}")
        # The CPU time of an interrupted seed counts too, although the seed runs again.
        progress.cpu += execution.cpu
        if report:
            counts = report["seeds"]
            progress.seeds += counts["count"] - counts["invalid"]
            progress.unknown += counts["unknown"]
            for failure in report["failures"]:
                if counts["invalid"] and failure["seeds"] == [self.next_seed] and (run := failure.get("directory")):
                    names = (row["name"] for row in report.get("strategies", []) if row.get("invalid-seeds"))
                    finding = Finding(self.next_seed, progress.cpu, verdict(self.folder / run), run, next(names, None))
            if finding:
                progress.seeds += 1
                progress.findings.append(finding)
        self.save()
        if execution.is_canceled:
            raise KeyboardInterrupt
        if not was_stopped and not finding and self.next_seed < LAST_SEED:
            sys.exit(f"the sweep ended early without a finding; see {self.folder / 'log'}")
        return finding

    def shows(self, finding: Finding, symptom: Symptom, max_runs: int) -> bool:
        """Whether the shrunk run of a finding has the symptom."""
        if not symptom.may_be_in(finding.text, self.folder / finding.run):
            return False
        if finding.shrunk is None:
            if self.execute(["shrink", finding.run, "--max-runs", str(max_runs)]).is_canceled:
                raise KeyboardInterrupt
            shrunk = (self.folder / "store/latest").resolve()
            name = str(shrunk.relative_to(self.folder))
            if not (shrunk / "shrunk.txt").exists() or name in [it.shrunk for it in self.progress.findings]:
                print(f"warning: can't shrink {self.folder / finding.run}", file=sys.stderr)
                return False
            finding.shrunk = name
            self.save()
        return symptom.is_in(verdict(self.folder / finding.shrunk), self.folder / finding.shrunk)

    def execute(self, arguments: list[str], budget: float = math.inf) -> Execution:
        """Runs Glomers. At the budget or after Ctrl-C, it is interrupted once, and reports what it has so far."""
        # `python3` must be the interpreter that the packages were installed for.
        environment = {**os.environ, "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
        with (self.folder / "log").open("a", buffering=1) as log, tempfile.TemporaryFile("w+") as output:
            print("$ glomers", *arguments, file=log)
            process = subprocess.Popen(
                [str(self.glomers), *arguments, "--jobs", "1"], cwd=self.folder, env=environment,
                stdin=subprocess.DEVNULL, stdout=output, stderr=log, process_group=0,
            )
            is_canceled = False
            try:
                while is_running(process.pid) and cpu_of_tree(process.pid) < budget:
                    time.sleep(0.5)
            except KeyboardInterrupt:
                is_canceled = True
            os.kill(process.pid, signal.SIGINT)
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            output.seek(0)
            log.write(text := output.read())
        return Execution(process.returncode, text, usage.ru_utime + usage.ru_stime, is_canceled)

    def save(self) -> None:
        (temporary := self.folder / "progress.tmp").write_text(json.dumps(asdict(self.progress), indent=1))
        temporary.replace(self.folder / "progress.json")
