import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** The counter: each node keeps its own part in seq-kv, under its name, so that no two ever write the same key. */
final class GCounter {
    private final Node node = new Node();
    private final AtomicLong fence = new AtomicLong();

    private GCounter() {
        node.on("add", request -> add((Long) request.get("delta")));
        node.on("read", request -> Map.of("value", read()));
    }

    /** A plain write that timed out could arrive later and replace a newer part. A compare-and-set can't. */
    private Map<String, ?> add(long delta) throws Exception {
        while (true) {
            long part = partOf(node.id());
            try {
                node.rpc("seq-kv", "cas", Map.of("key", node.id(), "from", part, "to", part + delta, "create_if_not_exists", true));
                return Map.of();
            } catch (Node.RpcError error) {
                // After a timeout the addition may have been made, so it must not be repeated.
                if (error.code != Node.PRECONDITION_FAILED) throw error;
            }
        }
    }

    private long read() throws Exception {
        // A sequentially consistent store may answer from the past, but not from before what this node last did there.
        // A write of something new happens now, so the reads after it are of now, too.
        node.rpc("seq-kv", "write", Map.of("key", "fence of " + node.id(), "value", fence.incrementAndGet()));
        long total = 0;
        for (String name : node.nodeIds()) total += partOf(name);
        return total;
    }

    private long partOf(String name) throws Exception {
        try {
            return (Long) node.rpc("seq-kv", "read", Map.of("key", name)).get("value");
        } catch (Node.RpcError error) {
            if (error.code != Node.KEY_DOES_NOT_EXIST) throw error;
            return 0;
        }
    }

    public static void main(String[] arguments) throws Exception {
        new GCounter().node.run(() -> {});
    }
}
