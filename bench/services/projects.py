"""Installs the projects that the benchmark sweeps."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent


def execute(folder: Path, *command: str | Path, **variables: str) -> None:
    result = subprocess.run(
        command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, check=False
    )
    if result.returncode:
        words = " ".join(map(str, command))
        sys.exit(f"`{words}` failed in {folder}:\n{result.stdout}{result.stderr}")


def install_django(folder: Path) -> None:
    python = folder / ".venv/bin/python"
    if not python.exists():
        execute(folder, sys.executable, "-m", "venv", ".venv")
    execute(folder, python, "-m", "pip", "install", "--requirement", "requirements.txt")
    # This folder has no socket, so Django can't connect to a database of the real machine.
    variables = {"DJANGO_SETTINGS_MODULE": "shop.settings", "PGHOST": str(folder)}
    execute(folder, python, "-m", "django", "makemigrations", "shop", **variables)


def install_express(folder: Path) -> None:
    # The date pins the indirect dependencies.
    execute(folder, "npm", "install", "--no-audit", "--ignore-scripts", "--before", "2025-01-15")


SHOPS = {"django": install_django, "express": install_express}


def install_shop(name: str, folder: Path, *, has_bug: bool) -> None:
    shutil.copytree(HERE / name, folder, dirs_exist_ok=True)
    SHOPS[name](folder)
    cluster = (folder / "cluster.toml").read_text()
    if has_bug:
        cluster = cluster.replace('BUG = "0"', 'BUG = "1"')
    (folder / "cluster.toml").write_text(cluster)


def install_wallet(glomers: Path, parent: Path) -> Path:
    """Creates the example of this build, and returns its folder."""
    execute(parent, "python3", "-c", "import psycopg2, pytest")
    execute(parent, glomers, "new", "wallet", "--cluster", "service")
    return parent / "wallet"
