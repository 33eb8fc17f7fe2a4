"""The systems and bugs of bugs.toml."""

import re
import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent


@dataclass(frozen=True)
class System:
    name: str
    latest: str
    table: dict[str, Any]

    @property
    def harness(self) -> Path:
        return HERE / self.name

    def packages(self, release: str) -> dict[str, list[str]]:
        """The packages of a release, by installer."""
        installers: list[str] = [name for name in ("pip", "npm", "maven", "go") if name in self.table]
        packages = {name: [it.format(release=release) for it in self.table[name]] for name in installers}
        if "pinned" in self.table and release != self.latest:
            packages["pip"] += self.table["pinned"]
        return packages


@dataclass(frozen=True)
class Symptom:
    finding: str
    faults: list[str]
    not_faults: list[str]
    logs: list[str]

    def may_be_in(self, finding: str, run: Path) -> bool:
        """Whether shrinking this run can lead to the symptom. Shrinking adds no fault, and keeps the kind of finding."""
        faults = statements(run)
        logs = "".join(log.read_text(errors="replace") for log in run.glob("node-logs/*.log"))
        return bool(
            re.search(self.finding, finding, re.DOTALL)
            and all(re.search(pattern, faults) for pattern in self.faults)
            and all(re.search(pattern, logs) for pattern in self.logs)
        )

    def is_in(self, finding: str, run: Path) -> bool:
        faults = statements(run)
        return self.may_be_in(finding, run) and not any(re.search(pattern, faults) for pattern in self.not_faults)


def statements(run: Path) -> str:
    """The fault script of a run, without comments."""
    script = run / "faults.txt"
    return re.sub("#.*", "", script.read_text()) if script.exists() else ""


@dataclass(frozen=True)
class Proof:
    """A fault script, and the options of `glomers test` with which it reproduces a bug."""

    script: Path
    options: list[str]


@dataclass(frozen=True)
class Bug:
    name: str
    system: System
    broken: str
    fixed: str | None
    symptom: Symptom
    proof: Proof | None


def load() -> list[Bug]:
    catalog = tomllib.loads((HERE / "bugs.toml").read_text())
    systems = {name: System(name, table["latest"], table) for name, table in catalog["system"].items()}
    return [parse_bug(name, table, systems[name.rpartition("-")[0]]) for name, table in catalog["bug"].items()]


def parse_bug(name: str, table: dict[str, Any], system: System) -> Bug:
    patterns = table["symptom"]
    lists = (patterns.get(key, []) for key in ("faults", "not-faults", "logs"))
    symptom = Symptom(patterns["finding"], *lists)
    proof = Proof(HERE / "proofs" / f"{name}.txt", table["proof"].split()) if "proof" in table else None
    return Bug(name, system, table["broken"], table.get("fixed"), symptom, proof)
