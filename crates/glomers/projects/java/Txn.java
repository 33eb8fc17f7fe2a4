import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Transactions: a node executes each transaction atomically, and replicates its writes in one message. */
final class Txn {
    private static final long INTERVAL_MS = 50;

    /** The last write to a key: its Lamport timestamp (count and name) and its value. */
    private record Register(long count, String name, Object value) {
        boolean isOlderThan(Register other) {
            return count < other.count || count == other.count && name.compareTo(other.name) < 0;
        }
    }

    private final Node node = new Node();
    private final Map<String, Register> registers = new HashMap<>();
    private long latest;
    /** The writes of this node's own transactions, in order. */
    private final List<Object> own = new ArrayList<>();

    private Txn() {
        node.on("txn", request -> Map.of("txn", txn(Node.list(request.get("txn")))));
        node.on("replicate", request -> onReplicate(Node.list(request.get("writes"))));
    }

    /** The lock keeps transactions from interleaving. */
    private synchronized List<Object> txn(List<List<Object>> operations) {
        List<Object> done = new ArrayList<>();
        Map<String, Object> written = new HashMap<>();
        for (List<Object> operation : operations) {
            String key = operation.get(1).toString();
            Object value = operation.get(2);
            if (operation.get(0).equals("w")) {
                written.put(key, value);
            } else if (written.containsKey(key)) {
                value = written.get(key);
            } else if (registers.containsKey(key)) {
                value = registers.get(key).value;
            }
            done.add(Arrays.asList(operation.get(0), operation.get(1), value));
        }
        if (!written.isEmpty()) {
            Map<String, Object> writes = Map.of("count", latest + 1, "node", node.id(), "values", written);
            apply(writes);
            own.add(writes);
        }
        return done;
    }

    /** Merges a transaction's writes. The higher count wins, and the node ID breaks ties. */
    private void apply(Map<String, Object> writes) {
        long count = (Long) writes.get("count");
        latest = Math.max(latest, count);
        Node.map(writes.get("values")).forEach((key, value) -> {
            Register register = new Register(count, (String) writes.get("node"), value);
            registers.merge(key, register, (known, given) -> known.isOlderThan(given) ? given : known);
        });
    }

    private synchronized Map<String, ?> onReplicate(List<Map<String, Object>> writes) {
        writes.forEach(this::apply);
        return Map.of();
    }

    private synchronized List<Object> ownFrom(int first) {
        return List.copyOf(own.subList(first, own.size()));
    }

    private void replicateLoop(String peer) {
        int acknowledged = 0;
        while (true) {
            try {
                Thread.sleep(INTERVAL_MS);
                List<Object> writes = ownFrom(acknowledged);
                if (writes.isEmpty()) continue;
                node.rpc(peer, "replicate", Map.of("writes", writes));
                acknowledged += writes.size();
            } catch (Node.RpcError error) {
                // Retry in the next round.
            } catch (InterruptedException error) {
                return;
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        Txn server = new Txn();
        server.node.run(() -> {
            for (String peer : server.node.peers()) server.node.spawn(() -> server.replicateLoop(peer));
        });
    }
}
