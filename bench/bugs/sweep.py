"""One plain sweep of one release by one build of Glomers, and the examination of its failures."""

import json
import re
import sys
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from catalog import Symptom
from workspace import INTERRUPTED, VERDICTS, Workspace, verdict

LAST_SEED = 100_000
# The file of `--out`. It has the probe, which a sweep that resumes does not repeat.
RESULTS = "results.jsonl"


@dataclass
class Finding:
    seed: int
    # The CPU seconds of the sweep up to the end of this seed.
    cpu: float
    strategy: str
    kinds: list[str]
    sentence: str
    # The stored run and its shrunk version, once they exist.
    run: str | None = None
    shrunk: str | None = None


@dataclass
class Progress:
    seeds: int = 0
    unknown: int = 0
    cpu: float = 0.0
    findings: list[Finding] = field(default_factory=list)


def sweep_arguments(first_seed: int, end_seed: int) -> list[str]:
    return ["sweep", "--seeds", f"{first_seed}..{end_seed}", "--jobs", "1", "--format", "json", "--quiet"]


def invalid_runs(report: dict[str, Any], folder: Path) -> list[str]:
    """The path of each invalid run that a sweep has stored."""
    return [
        run
        for failure in report["failures"]
        if (run := failure.get("directory"))
        and json.loads((folder / run / "results.json").read_text())["valid?"] is False
    ]


class Sweep:
    """Its state is in the workspace's `progress.json`."""

    def __init__(self, workspace: Workspace, first_seed: int) -> None:
        self.workspace, self.folder = workspace, workspace.folder
        self.first_seed, self.progress = first_seed, Progress()
        if (saved := self.folder / "progress.json").exists():
            fields = json.loads(saved.read_text())
            self.progress = Progress(**{**fields, "findings": [Finding(**it) for it in fields["findings"]]})
        else:
            workspace.create()

    def findings(self, budget: float) -> list[Finding]:
        """The failed seeds within this many CPU seconds."""
        if self.progress.cpu < budget:
            self.run(budget)
        return [finding for finding in self.progress.findings if finding.cpu <= budget]

    def run(self, budget: float) -> None:
        progress, cpu_before = self.progress, self.progress.cpu
        arguments = [*sweep_arguments(self.first_seed, LAST_SEED), "--out", RESULTS]
        execution = self.workspace.execute(
            arguments, budget - cpu_before, watch=lambda cpu: self.add_results(cpu_before + cpu)
        )
        # The CPU time of an interrupted seed counts too, although the seed runs again.
        progress.cpu = cpu_before + execution.cpu
        self.add_results(progress.cpu)
        self.save()

        if execution.is_canceled:
            raise KeyboardInterrupt
        if execution.status not in (*VERDICTS, INTERRUPTED) or progress.cpu < budget - 1:
            sys.exit(f"the sweep ended early, with status {execution.status}; see {self.folder / 'log'}")

    def add_results(self, cpu: float) -> None:
        """Counts the seeds that have ended since the last call."""
        progress = self.progress
        for result in self.lines(lambda line: "validity" in line)[progress.seeds :]:
            progress.seeds += 1
            progress.unknown += result["validity"] == "unknown"
            if result["validity"] == "invalid":
                kinds = [kind.removeprefix("workload: ") for kind in result["failure"]]
                progress.findings.append(Finding(result["seed"], cpu, result["strategy"], kinds, result["sentence"]))

    def lines(self, is_wanted: Callable[[dict[str, Any]], bool]) -> list[dict[str, Any]]:
        """The complete lines of the results."""
        path = self.folder / RESULTS
        texts = path.read_text().split("\n")[:-1] if path.exists() else []
        return list(filter(is_wanted, map(json.loads, texts)))

    def stored_run(self, finding: Finding) -> str | None:
        """Runs the seed again, because a sweep stores only one run of each failure. `None` if it then passes."""
        if finding.run is None:
            arguments = sweep_arguments(finding.seed, finding.seed + 1)
            # The header and any one result spare it the probe. Only a cluster's runs are stored with `--out`.
            passed = self.lines(lambda line: line.get("validity") == "valid")[:1]
            if passed and (self.folder / "cluster.toml").exists():
                lines = self.lines(lambda line: "argv" in line)[:1] + passed
                (self.folder / "probe.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
                arguments += ["--out", "probe.jsonl"]
            report = json.loads(self.workspace.run_to_verdict(arguments).output)
            finding.run = next(iter(invalid_runs(report, self.folder)), None)
            self.save()
        if finding.run is None:
            print(f"warning: seed {finding.seed} did not fail again in {self.folder}", file=sys.stderr)
        return finding.run

    def shows(self, finding: Finding, symptom: Symptom, max_runs: int) -> bool:
        """Whether the shrunk run of a finding has the symptom."""
        if not any(re.search(symptom.finding, f"{kind}: {finding.sentence}", re.DOTALL) for kind in finding.kinds):
            return False
        run = self.stored_run(finding)
        if run is None or not symptom.may_be_in(verdict(self.folder / run), self.folder / run):
            return False

        if finding.shrunk is None:
            arguments = ["shrink", run, "--max-runs", str(max_runs), "--jobs", "1"]
            if self.workspace.execute(arguments).is_canceled:
                raise KeyboardInterrupt
            shrunk = self.workspace.latest_run()
            name = str(shrunk.relative_to(self.folder))
            if not (shrunk / "shrunk.txt").exists() or name in [it.shrunk for it in self.progress.findings]:
                print(f"warning: can't shrink {self.folder / run}", file=sys.stderr)
                return False
            finding.shrunk = name
            self.save()
        return symptom.is_in(verdict(self.folder / finding.shrunk), self.folder / finding.shrunk)

    def save(self) -> None:
        self.workspace.save("progress.json", asdict(self.progress))
