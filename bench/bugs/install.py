"""Installs a release of a system from its package registries, with their own clients."""

import hashlib
import os
import shutil
import subprocess
import sys
from pathlib import Path

from catalog import System

POM = """<project>
  <modelVersion>4.0.0</modelVersion><groupId>glomers</groupId><artifactId>bugs</artifactId><version>0</version>
  <dependencies>{}</dependencies>
</project>
"""
DEPENDENCY = "<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>"


def install(system: System, release: str, cache: Path) -> Path:
    """Returns a folder with Python packages, `node_modules`, `jars`, or the Go `program`."""
    packages = system.packages(release)
    sources = sorted(system.harness.glob("*.go"))
    stamp = hashlib.sha256(repr([packages, *map(Path.read_bytes, sources)]).encode()).hexdigest()
    folder = cache / f"{system.name}-{release}"
    if (folder / "stamp").exists() and (folder / "stamp").read_text() == stamp:
        return folder
    print(f"installing {system.name} {release}", file=sys.stderr)
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)

    def execute(*command: str) -> None:
        environment = {**os.environ, "CGO_ENABLED": "0"}
        result = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
        if result.returncode:
            sys.exit(f"`{' '.join(command)}` failed in {folder}:\n{result.stdout}{result.stderr}")

    if names := packages.get("pip"):
        execute(sys.executable, "-m", "pip", "install", "--target", ".", *names)
    if names := packages.get("npm"):
        execute("npm", "install", "--prefix", ".", "--ignore-scripts", "--omit=optional", "--no-audit", *names)
    if names := packages.get("maven"):
        (folder / "pom.xml").write_text(POM.format("".join(DEPENDENCY.format(*name.split(":")) for name in names)))
        execute("mvn", "--batch-mode", "dependency:copy-dependencies", "-DoutputDirectory=jars")
    if names := packages.get("go"):
        for source in sources:
            shutil.copy(source, folder)
        execute("go", "mod", "init", "harness")
        execute("go", "get", *names)
        # Without sources, the harness runs the first module's own program.
        main = "." if sources else names[0].partition("@")[0]
        execute("go", "build", "-mod=mod", "-trimpath", "-buildvcs=false", "-o", "program", main)
        package, _, version = names[0].partition("@")
        # The package is either a module or one of a module's folders.
        modules = package, package.rpartition("/")[0]
        if not any(f"{module} {version}" in (folder / "go.mod").read_text() for module in modules):
            sys.exit(f"Go replaced {names[0]} by another version in {folder}")
    (folder / "stamp").write_text(stamp)
    return folder
