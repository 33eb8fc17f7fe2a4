"""The control runs of a finding: its shrunk run and its seed, on the fixed release."""

import json
import sys
import tomllib
from pathlib import Path

from catalog import Symptom
from sweep import invalid_runs, sweep_arguments
from workspace import INVALID, Workspace, verdict


def control_with_symptom(
    fixed: Workspace, shrunk: Path, seed: int, symptom: Symptom
) -> Path | None:
    """The first control run that has the symptom. `invalid.json` caches the invalid runs."""
    if not (saved := fixed.folder / "invalid.json").exists():
        fixed.create()
        fixed.save(saved.name, [*replay_failures(fixed, shrunk), *seed_failures(fixed, seed)])
    runs: list[Path] = [fixed.folder / name for name in json.loads(saved.read_text())]
    return next((run for run in runs if symptom.may_be_in(verdict(run), run)), None)


def replay_failures(fixed: Workspace, shrunk: Path) -> list[str]:
    test = tomllib.loads((fixed.folder / "glomers.toml").read_text())["profile"]["default"]["test"]
    # Without this option, the replay would run the recorded program, which is the broken release.
    option = "cluster" if "cluster" in test else "bin"
    execution = fixed.run_to_verdict(["replay", str(shrunk), f"--{option}", test[option]])
    if execution.status != INVALID:
        return []
    return [str(fixed.latest_run().relative_to(fixed.folder))]


def seed_failures(fixed: Workspace, seed: int) -> list[str]:
    report = json.loads(fixed.run_to_verdict(sweep_arguments(seed, seed + 1)).output)
    if not report["seeds"]["count"]:
        sys.exit(f"the sweep did not run seed {seed}; see {fixed.folder / 'log'}")
    return invalid_runs(report, fixed.folder)
