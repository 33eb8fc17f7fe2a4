"""Measures the CPU time of a sweep, including all programs that it starts."""

import json
import os
import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

INVALID = 1
POLL_SECONDS = 0.1


@dataclass
class Faults:
    """Counts of planned faults. A fault whose point was not reached is neither tried nor left."""

    known: int
    tried: int
    left: int

    @staticmethod
    def parse(counts: dict[str, int]) -> "Faults":
        known, tried = counts["known"], counts["tried"]
        return Faults(known, tried, counts.get("left", known - tried))


@dataclass
class Sample:
    """The progress of a sweep after one of its seeds."""

    cpu: float
    plan: Faults
    # Earlier builds have no first pass.
    first_pass: Faults | None
    is_invalid: bool


def is_running(pid: int) -> bool:
    return os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None


def cpu_of_tree(pid: int) -> float:
    """The CPU seconds of a process and its descendants, including those that have ended."""
    try:
        ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
        lists = [file.read_text() for file in Path(f"/proc/{pid}/task").glob("*/children")]
    except OSError:
        return 0.0
    children = map(int, " ".join(lists).split())
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + sum(map(cpu_of_tree, children))


class Meter:
    """One sweep by one build. Its log, results and store are in `folder`."""

    def __init__(self, glomers: Path, folder: Path) -> None:
        self.glomers, self.folder = glomers, folder
        self.log, self.results = folder / "log", folder / "results.jsonl"

    def start(self, project: Path, *arguments: str | Path) -> subprocess.Popen[bytes]:
        with self.log.open("w") as log:
            return subprocess.Popen(
                [self.glomers, "sweep", *arguments, "--jobs=1", "--store", self.folder / "store"],
                cwd=project,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def time_to_report(self, project: Path) -> float:
        """The CPU seconds of a whole sweep, which must find a bug."""
        with self.start(project) as sweep:
            _, status, usage = os.wait4(sweep.pid, 0)
        if os.waitstatus_to_exitcode(status) != INVALID:
            sys.exit(f"the sweep found no bug; see {self.log}")
        return usage.ru_utime + usage.ru_stime

    def progress(self, project: Path, budget: float) -> list[Sample]:
        """Sweeps to the end of the plan, or for `budget` CPU seconds after the first result."""
        with self.start(project, "cluster.toml", "--out", self.results) as sweep:
            try:
                samples = self.watch(sweep.pid, budget)
            finally:
                sweep.send_signal(signal.SIGINT)
        if not samples:
            sys.exit(f"the sweep has no result; see {self.log}")
        return samples

    def watch(self, pid: int, budget: float) -> list[Sample]:
        samples: list[Sample] = []
        seen, has_ended = b"", False
        while not has_ended:
            time.sleep(POLL_SECONDS)
            has_ended = not is_running(pid)
            if not self.results.exists() or self.results.stat().st_size == len(seen):
                continue
            seen = self.results.read_bytes()
            if sample := self.sample(seen, cpu_of_tree(pid)):
                samples.append(sample)
                if not sample.plan.left or sample.cpu >= samples[0].cpu + budget:
                    break
        return samples

    def sample(self, results: bytes, cpu: float) -> Sample | None:
        """Asks the build for its report on these results. `None` if they have no seed yet."""
        (copy := self.folder / "sample.jsonl").write_bytes(results)
        command = [str(self.glomers), "merge", str(copy), "--format", "json"]
        merge = subprocess.run(command, cwd=self.folder, capture_output=True, check=False)
        if not (coverage := json.loads(merge.stdout or "{}").get("coverage")):
            return None
        plan = Faults.parse(coverage["planned-runs"])
        first_pass = Faults.parse(coverage["first-pass"]) if "first-pass" in coverage else None
        return Sample(cpu, plan, first_pass, merge.returncode == INVALID)
