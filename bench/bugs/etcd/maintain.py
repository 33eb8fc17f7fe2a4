"""`maintain.py HOST COMMAND` does what etcdctl does for `compact`, `defrag` and `move-leader`."""

import sys
from urllib.parse import urlsplit

from gateway import Gateway

member = Gateway(sys.argv[1])
status = member.call("maintenance/status")
match sys.argv[2]:
    case "compact":
        member.call("kv/compaction", revision=status["header"]["revision"])
    case "defragment":
        member.call("maintenance/defragment")
    case "move-leader":
        # Only the leader accepts the request. It hands over to the next member of the list.
        members = member.call("cluster/member/list")["members"]
        index = [it["ID"] for it in members].index(status["leader"])
        leader = Gateway(str(urlsplit(members[index]["clientURLs"][0]).hostname))
        leader.call("maintenance/transfer-leadership", targetID=members[(index + 1) % len(members)]["ID"])
    case unknown:
        sys.exit(f"unknown command: {unknown}")
