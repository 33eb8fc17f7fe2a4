"""A former leader of PySyncObj does not catch up. This needs only the library, and uses its default settings.

The follower rejects the first batch, and asks for an earlier entry. It rejects the second batch too, and then asks for
the entry after its last one. The leader obeys the last reply, so it never reaches the entry where their logs agree.
"""

import sys
import tempfile
import time
from collections.abc import Callable

from pysyncobj import SyncObj, SyncObjConf, replicated

ADDRESSES = [f"127.0.0.1:{port}" for port in (24321, 24322, 24323)]
# 30 entries fit into one batch, and the node catches up.
ENTRIES = int(sys.argv[1]) if sys.argv[1:] else 100


class Counter(SyncObj):
    def __init__(self, address: str) -> None:
        settings = SyncObjConf(journalFile=f"{folder}/{address}")
        super().__init__(address, [other for other in ADDRESSES if other != address], settings)
        self.count: int = 0

    @replicated
    def add(self, padding: str) -> None:
        self.count += 1


def wait(seconds: float, condition: Callable[[], bool]) -> bool:
    deadline = time.monotonic() + seconds
    while not condition() and time.monotonic() < deadline:
        time.sleep(0.05)
    return condition()


def leader_of(nodes: list[Counter]) -> Counter:
    assert wait(30, lambda: any(node._isLeader() for node in nodes)), "no leader"
    return next(node for node in nodes if node._isLeader())


with tempfile.TemporaryDirectory() as folder:
    nodes = [Counter(address) for address in ADDRESSES]
    first = leader_of(nodes)
    others = [node for node in nodes if node is not first]
    time.sleep(1)

    # The leader appends three entries that no follower receives.
    for node in others:
        node.destroy_synchronous()
    for _ in range(3):
        first.add("")
    time.sleep(0.5)
    first.destroy_synchronous()

    others = [Counter(node.selfNode.id) for node in others]
    second = leader_of(others)
    for _ in range(ENTRIES):
        second.add("x" * 1000)
    assert wait(30, lambda: second.count == ENTRIES), "no commit"

    # The next leader does not know where the logs agree.
    time.sleep(1)
    for node in others:
        node.destroy_synchronous()
    others = [Counter(node.selfNode.id) for node in others]
    leader_of(others)

    first = Counter(first.selfNode.id)
    has_caught_up = wait(60, lambda: first.count == ENTRIES)
    print(f"The former leader has applied {first.count} of {ENTRIES} entries.")
    for node in [first, *others]:
        node.destroy_synchronous()
sys.exit(0 if has_caught_up else 1)
