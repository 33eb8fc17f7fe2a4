"""A plain sweep of one release by one build of Glomers. It continues past findings, and resumes after an interruption."""

import json
import sys
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from catalog import Symptom
from workspace import INTERRUPTED, VERDICTS, Workspace, verdict

LAST_SEED = 100_000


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
    # The number of earlier seeds that the sweep did not run.
    skipped: int = 0


@dataclass
class Progress:
    seeds: int = 0
    skipped: int = 0
    unknown: int = 0
    cpu: float = 0.0
    findings: list[Finding] = field(default_factory=list)


def sweep_arguments(first_seed: int, end_seed: int) -> list[str]:
    options = ["--stop-at-first", "--jobs", "1", "--format", "json", "--quiet"]
    return ["sweep", "--seeds", f"{first_seed}..{end_seed}", *options]


def invalid_runs(report: dict[str, Any], folder: Path) -> list[tuple[int, str]]:
    """The seed and the path of each invalid run that a sweep has stored."""
    return [
        (min(failure["seeds"]), run)
        for failure in report["failures"]
        if (run := failure.get("directory"))
        and json.loads((folder / run / "results.json").read_text())["valid?"] is False
    ]


def failed_strategy(report: dict[str, Any]) -> str | None:
    names = (row["name"] for row in report.get("strategies", []) if row.get("invalid-seeds"))
    return next(names, None)


class Sweep:
    """The results are in the workspace's `progress.json`."""

    def __init__(self, workspace: Workspace, first_seed: int) -> None:
        self.workspace, self.folder = workspace, workspace.folder
        self.first_seed, self.progress = first_seed, Progress()
        if (saved := self.folder / "progress.json").exists():
            fields = json.loads(saved.read_text())
            self.progress = Progress(**{**fields, "findings": [Finding(**it) for it in fields["findings"]]})
        else:
            workspace.create()

    @property
    def next_seed(self) -> int:
        return self.first_seed + self.progress.seeds + self.progress.skipped

    def findings(self, budget: float) -> Iterator[Finding]:
        """The findings within this many CPU seconds. The sweep runs only as far as the caller reads."""
        yield from [finding for finding in self.progress.findings if finding.cpu <= budget]
        while self.progress.cpu < budget and self.next_seed < LAST_SEED:
            if (finding := self.advance(budget)) and finding.cpu <= budget:
                yield finding

    def advance(self, budget: float) -> Finding | None:
        """Runs the next seeds, until one is invalid or the budget is spent."""
        progress, finding = self.progress, None
        arguments = sweep_arguments(self.next_seed, LAST_SEED)
        execution = self.workspace.execute(arguments, budget - progress.cpu)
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
            if counts["invalid"] and (runs := invalid_runs(report, self.folder)):
                seed, run = min(runs)
                # In a build with batches of faults, one can lead to a later seed than the next.
                progress.skipped += seed - self.next_seed
                text, strategy = verdict(self.folder / run), failed_strategy(report)
                finding = Finding(seed, progress.cpu, text, run, strategy, skipped=progress.skipped)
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
            arguments = ["shrink", finding.run, "--max-runs", str(max_runs), "--jobs", "1"]
            if self.workspace.execute(arguments).is_canceled:
                raise KeyboardInterrupt
            shrunk = self.workspace.latest_run()
            name = str(shrunk.relative_to(self.folder))
            if not (shrunk / "shrunk.txt").exists() or name in [it.shrunk for it in self.progress.findings]:
                print(f"warning: can't shrink {self.folder / finding.run}", file=sys.stderr)
                return False
            finding.shrunk = name
            self.save()
        return symptom.is_in(verdict(self.folder / finding.shrunk), self.folder / finding.shrunk)

    def save(self) -> None:
        self.workspace.save("progress.json", asdict(self.progress))
