"""Runs the fault script that proves that a harness reaches a bug."""

from enum import StrEnum

from catalog import Proof, Symptom
from workspace import INVALID, VALID, Workspace, verdict


class Outcome(StrEnum):
    """The result of a script on one release. Its text reveals nothing about the bug."""

    VALID = "valid"
    UNKNOWN = "unknown"
    SYMPTOM = "invalid with the symptom"
    OTHER_FAILURE = "invalid without the symptom"


def run_proof(workspace: Workspace, proof: Proof, symptom: Symptom) -> Outcome:
    workspace.create()
    arguments = ["test", "--nemesis-script", str(proof.script), *proof.options]
    status = workspace.run_to_verdict(arguments).status
    if status != INVALID:
        return Outcome.VALID if status == VALID else Outcome.UNKNOWN
    run = workspace.latest_run()
    return Outcome.SYMPTOM if symptom.is_in(verdict(run), run) else Outcome.OTHER_FAILURE
