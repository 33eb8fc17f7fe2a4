#!/usr/bin/env python3
"""Puts typical mistakes into the solved starters, and reports which ones fail their challenge.

Each TOML file in this folder has one table per mistake. Its `edits` replace text in the starter's
main source file. A file's top-level `edits` apply to all of its mistakes. C++ has no starter, so
its mistakes edit `node.cpp` from this folder.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

OUTCOMES = ("official", "search", "MISSED", "unknown")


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
class Mistake:
    name: str
    challenge: str
    language: str
    description: str
    edits: list[dict[str, str]]


def load() -> Iterator[Mistake]:
    for path in Path(__file__).parent.glob("*.toml"):
        tables = tomllib.loads(path.read_text())
        shared = tables.pop("edits", [])
        for name, table in tables.items():
            yield Mistake(name, **{**table, "edits": shared + table["edits"]})


def execute(folder: Path, *command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command, cwd=folder, text=True, check=False,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    )


def build(glomers: str, mistake: Mistake, project: Path) -> None:
    def require(*command: str) -> None:
        if (result := execute(project, *command)).returncode:
            sys.exit(f"{mistake.name}: `{' '.join(command)}` failed:\n{result.stdout}")

    if (project / "glomers.toml").exists():
        shutil.rmtree(project)
    project.mkdir(parents=True, exist_ok=True)
    if mistake.language == "cpp":
        shutil.copy(Path(__file__).with_name("node.cpp"), project)
        settings = f'[project]\nchallenge = "{mistake.challenge}"\nbin = "./node"\n'
        (project / "glomers.toml").write_text(settings)
    else:
        require(glomers, "new", ".", "-c", mistake.challenge, "--language", mistake.language)
    language = LANGUAGES[mistake.language]
    [source] = (path for path in project.glob(language.sources) if path.name not in SUPPORT_FILES)
    text = source.read_text()
    for edit in mistake.edits:
        if (count := text.count(edit["old"])) != 1:
            sys.exit(f"{mistake.name}: {edit['old']!r} occurs {count} times in {source.name}")
        text = text.replace(edit["old"], edit["new"])
    source.write_text(text)
    require(*(word.replace("{}", source.name) for word in language.build))


def judge(glomers: str, challenge: str, project: Path, seed: int) -> str:
    result = execute(project, glomers, "challenge", challenge, "--virtual", "--seed", str(seed))
    (project / f"seed-{seed}.txt").write_text(result.stdout)
    if result.returncode == 1 and "passes the official test" in " ".join(result.stdout.split()):
        return "search"
    return {0: "MISSED", 1: "official"}.get(result.returncode, "unknown")


def cpu_seconds() -> float:
    times = os.times()
    return times.children_user + times.children_system


def row(*cells: str) -> None:
    print("|", " | ".join(cells), "|", flush=True)


def measure(glomers: str, mistakes: list[Mistake], root: Path, seeds: list[int]) -> None:
    row("mistake", *(f"seed {seed}" for seed in seeds), "mean CPU seconds")
    row(*["---"] * (len(seeds) + 1), "--:")
    results = []
    for mistake in mistakes:
        project, start = root / mistake.name, cpu_seconds()
        results.append([judge(glomers, mistake.challenge, project, seed) for seed in seeds])
        row(mistake.name, *results[-1], f"{(cpu_seconds() - start) / len(seeds):.1f}")
    print()
    for seed, counts in zip(seeds, map(Counter, zip(*results))):
        print(f"- Seed {seed}:", ", ".join(f"{counts[outcome]} {outcome}" for outcome in OUTCOMES))
    caught = sum(set(outcomes) <= {"official", "search"} for outcomes in results)
    print(f"\n{caught} of {len(mistakes)} mistakes fail their challenge with every seed.")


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
    mistakes = [mistake for mistake in load() if mistake.name.startswith(tuple(args.prefixes))]
    mistakes.sort(key=lambda mistake: mistake.name)
    for prefix in args.prefixes:
        if not any(mistake.name.startswith(prefix) for mistake in mistakes):
            parser.error(f"no mistake's name starts with {prefix}")
    with tempfile.TemporaryDirectory() as temporary:
        root = Path(args.keep or temporary)
        # Rust projects share a target folder, so that their dependencies are built once.
        os.environ["CARGO_TARGET_DIR"] = str(root.resolve() / "target")
        for mistake in mistakes:
            build(glomers, mistake, root / mistake.name)
            if args.build_only:
                print(f"{mistake.name}: {mistake.description}", flush=True)
        if not args.build_only:
            measure(glomers, mistakes, root, args.seeds)


if __name__ == "__main__":
    main()
