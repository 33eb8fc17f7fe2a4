import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** Grow-only counter: each node stores its own subtotal in seq-kv under its ID, so nodes never write the same key. */
final class GCounter {
    private final Node node = new Node();
    private final AtomicLong fence = new AtomicLong();

    private GCounter() {
        node.on("add", request -> add((Long) request.get("delta")));
        node.on("read", request -> Map.of("value", read()));
    }

    /** Use compare-and-set, because a plain write that timed out could arrive late and overwrite a newer subtotal. */
    private Map<String, ?> add(long delta) throws Exception {
        while (true) {
            long subtotal = subtotalOf(node.id());
            try {
                node.rpc("seq-kv", "cas", Map.of("key", node.id(), "from", subtotal, "to", subtotal + delta, "create_if_not_exists", true));
                return Map.of();
            } catch (Node.RpcError error) {
                // After a timeout the add may have taken effect, so retrying could count it twice.
                if (error.code != Node.PRECONDITION_FAILED) throw error;
            }
        }
    }

    private long read() throws Exception {
        // Reads from seq-kv may be stale, but are never older than this node's last change.
        // Writing a new value first therefore makes the following reads current.
        node.rpc("seq-kv", "write", Map.of("key", "fence of " + node.id(), "value", fence.incrementAndGet()));
        long total = 0;
        for (String name : node.nodeIds()) total += subtotalOf(name);
        return total;
    }

    private long subtotalOf(String name) throws Exception {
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
