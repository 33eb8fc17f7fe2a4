#!/usr/bin/env python3
"""Puts typical mistakes into the solved starters, and reports which ones fail their challenge.

Each TOML file in this folder has one table per mistake. Its `edits` replace text in the starter's
main source file. A file's top-level `edits` apply to all of its mistakes. C++ has no starter, so
its mistakes edit `node.cpp` from this folder.

A mistake's `causes` are the values of `trail.cause-kind` in results.json that are true of it. Its
`conditions` are those that it may need, as in "fails with late replies". Derive both from the
mistake's code, not from its report. A report may state no cause.

`naive.toml` lists correct designs. The exit status is 1 if one of them does not pass, or if a
report states a cause or a condition that its mistake does not list.
"""

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

FAILURES = ("official", "search")
OUTCOMES = (*FAILURES, "passed", "unknown")
SEARCH_FAILURE = re.compile(
    r"^Challenge .* fails (?:with (?P<conditions>.+)|its search: .*)\.$", re.MULTILINE
)


@dataclass
class Language:
    sources: str  # A glob that matches the main source file, and otherwise only SUPPORT_FILES.
    build: list[str]  # In this command, {} is the main source file.


LANGUAGES = {
    "cpp": Language("node.cpp", ["c++", "-std=c++17", "-O2", "-g", "-pthread", "-o", "node", "{}"]),
    "go": Language("main.go", ["make", "build"]),
    "java": Language("*.java", ["make", "build"]),
    "javascript": Language("*.js", ["node", "--check", "{}"]),
    "python": Language("*.py", [sys.executable, "-m", "py_compile", "{}"]),
    "rust": Language("src/*.rs", ["make", "build"]),
}
SUPPORT_FILES = {"Json.java", "Node.java", "main.rs", "node.js", "node.py"}


@dataclass
class Variant:
    name: str
    is_correct: bool
    challenge: str
    language: str
    description: str
    edits: list[dict[str, str]]
    causes: list[str] = field(default_factory=list)
    conditions: list[str] = field(default_factory=list)


@dataclass
class Result:
    outcome: str
    cpu_seconds: float
    cause: str | None = None
    # The cause and the conditions that the report states, but the mistake does not list.
    mismatches: list[str] = field(default_factory=list)

    def __str__(self) -> str:
        cause = f": {self.cause}" if self.cause else ""
        mismatches = f" (WRONG: {', '.join(self.mismatches)})" if self.mismatches else ""
        return self.outcome + cause + mismatches


def load() -> Iterator[Variant]:
    for path in Path(__file__).parent.glob("*.toml"):
        tables = tomllib.loads(path.read_text())
        shared = tables.pop("edits", [])
        for name, table in tables.items():
            yield Variant(name, path.stem == "naive", **{**table, "edits": shared + table["edits"]})


def execute(folder: Path, *command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command, cwd=folder, text=True, check=False,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    )


def build(glomers: str, variant: Variant, project: Path) -> None:
    def require(*command: str) -> None:
        if (result := execute(project, *command)).returncode:
            sys.exit(f"{variant.name}: `{' '.join(command)}` failed:\n{result.stdout}")

    if (project / "glomers.toml").exists():
        shutil.rmtree(project)
    project.mkdir(parents=True, exist_ok=True)
    if variant.language == "cpp":
        shutil.copy(Path(__file__).with_name("node.cpp"), project)
        settings = f'[project]\nchallenge = "{variant.challenge}"\nbin = "./node"\n'
        (project / "glomers.toml").write_text(settings)
    else:
        require(glomers, "new", ".", "-c", variant.challenge, "--language", variant.language)
    language = LANGUAGES[variant.language]
    [source] = (path for path in project.glob(language.sources) if path.name not in SUPPORT_FILES)
    text = source.read_text()
    for edit in variant.edits:
        if (count := text.count(edit["old"])) != 1:
            sys.exit(f"{variant.name}: {edit['old']!r} occurs {count} times in {source.name}")
        text = text.replace(edit["old"], edit["new"])
    source.write_text(text)
    require(*(word.replace("{}", source.name) for word in language.build))


def judge(glomers: str, variant: Variant, project: Path, seed: int) -> Result:
    # A challenge begins with the last failure in its store, so each seed gets a new one.
    store = f"store/seed-{seed}"
    options = ["--virtual", "--seed", str(seed), "--store", store]
    start = cpu_seconds()
    process = execute(project, glomers, "challenge", variant.challenge, *options)
    seconds = cpu_seconds() - start
    (project / f"seed-{seed}.txt").write_text(process.stdout)
    if process.returncode != 1:
        return Result("passed" if process.returncode == 0 else "unknown", seconds)

    cause = stated_cause(project / store / "latest")
    mismatches = [cause] if cause and cause not in variant.causes else []
    search = SEARCH_FAILURE.search(process.stdout)
    if search and search["conditions"]:
        conditions = search["conditions"].split(" and ")
        mismatches += [it for it in conditions if it not in variant.conditions]
    return Result("search" if search else "official", seconds, cause, mismatches)


def stated_cause(run: Path) -> str | None:
    results = json.loads((run / "results.json").read_text())
    cause: str | None = results.get("trail", {}).get("cause-kind")
    return cause


def cpu_seconds() -> float:
    times = os.times()
    return times.children_user + times.children_system


def row(*cells: str) -> None:
    print("|", " | ".join(cells), "|", flush=True)


def measure(
    glomers: str, variants: list[Variant], root: Path, seeds: list[int]
) -> list[list[Result]]:
    """Prints a table, and returns its rows."""
    title = "naive solution" if variants[0].is_correct else "mistake"
    row(title, *(f"seed {seed}" for seed in seeds), "mean CPU seconds")
    row(*["---"] * (len(seeds) + 1), "--:")
    rows = []
    for variant in variants:
        results = [judge(glomers, variant, root / variant.name, seed) for seed in seeds]
        mean = statistics.mean(result.cpu_seconds for result in results)
        row(variant.name, *map(str, results), f"{mean:.1f}")
        rows.append(results)
    print()
    return rows


def summarize_mistakes(rows: list[list[Result]], seeds: list[int]) -> None:
    for seed, column in zip(seeds, zip(*rows)):
        counts = Counter(result.outcome for result in column)
        print(f"- Seed {seed}:", ", ".join(f"{counts[outcome]} {outcome}" for outcome in OUTCOMES))
    caught = sum(all(result.outcome in FAILURES for result in results) for results in rows)
    print(f"\n{caught} of {len(rows)} mistakes fail their challenge with every seed.")
    if failures := [it for results in rows for it in results if it.outcome in FAILURES]:
        summarize_failures(failures)
    print()


def summarize_failures(failures: list[Result]) -> None:
    median = statistics.median(failure.cpu_seconds for failure in failures)
    print(f"The median CPU time to a failure is {median:.1f} s.")
    wrong = sum(bool(failure.mismatches) for failure in failures)
    true = sum(failure.cause is not None and not failure.mismatches for failure in failures)
    print(
        f"Of {len(failures)} failures, {true} state the true cause, {len(failures) - true - wrong} "
        f"state none, and {wrong} state another cause or condition."
    )


def report(glomers: str, variants: list[Variant], root: Path, seeds: list[int]) -> bool:
    """Returns whether all reports are true, and all naive solutions pass."""
    has_mismatch = has_false_alarm = False
    if mistakes := [variant for variant in variants if not variant.is_correct]:
        rows = measure(glomers, mistakes, root, seeds)
        summarize_mistakes(rows, seeds)
        has_mismatch = any(result.mismatches for results in rows for result in results)
    if solutions := [variant for variant in variants if variant.is_correct]:
        rows = measure(glomers, solutions, root, seeds)
        passed = sum(all(result.outcome == "passed" for result in results) for results in rows)
        print(f"{passed} of {len(rows)} naive solutions pass their challenge with every seed.")
        has_false_alarm = passed < len(rows)
    return not (has_mismatch or has_false_alarm)


def integers(text: str) -> list[int]:
    return [int(number) for number in text.split(",")]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("glomers", metavar="GLOMERS", help="the program to measure")
    parser.add_argument("prefixes", metavar="NAME-PREFIX", nargs="*", default=[""])
    parser.add_argument("--seeds", type=integers, default="1,2,3", help="default: %(default)s")
    parser.add_argument("--keep", metavar="DIR", help="keep projects and outputs; replace old ones")
    parser.add_argument("--build-only", action="store_true", help="run no challenges")
    args = parser.parse_intermixed_args()
    glomers = os.path.abspath(shutil.which(args.glomers) or sys.exit(f"cannot run {args.glomers}"))
    variants = [variant for variant in load() if variant.name.startswith(tuple(args.prefixes))]
    variants.sort(key=lambda variant: variant.name)
    for prefix in args.prefixes:
        if not any(variant.name.startswith(prefix) for variant in variants):
            parser.error(f"no name starts with {prefix}")
    with tempfile.TemporaryDirectory() as temporary:
        root = Path(args.keep or temporary)
        # Rust projects share a target folder, so that their dependencies are built once.
        os.environ["CARGO_TARGET_DIR"] = str(root.resolve() / "target")
        for variant in variants:
            build(glomers, variant, root / variant.name)
            if args.build_only:
                print(f"{variant.name}: {variant.description}", flush=True)
        if args.build_only:
            return
        is_success = report(glomers, variants, root, args.seeds)
    sys.exit(0 if is_success else 1)


if __name__ == "__main__":
    main()
