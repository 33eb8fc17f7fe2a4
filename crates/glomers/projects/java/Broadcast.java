import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Broadcast: each node sends its own clients' values to every peer, and retries until they are acknowledged. */
final class Broadcast {
    private final Node node = new Node();
    private final long intervalMs;
    private final List<Object> own = new ArrayList<>();
    private final Set<Object> known = new HashSet<>();

    /** `intervalMs` is the batching interval. A longer interval means fewer messages and higher latency. */
    private Broadcast(long intervalMs) {
        this.intervalMs = intervalMs;
        node.on("broadcast", request -> broadcast(request.get("message")));
        node.on("read", request -> Map.of("messages", read()));
        node.on("topology", request -> Map.of());
        node.on("gossip", request -> onGossip(Node.list(request.get("values"))));
    }

    private synchronized Map<String, ?> broadcast(Object message) {
        own.add(message);
        known.add(message);
        node.show(Map.of("values", known.size()));
        return Map.of();
    }

    private synchronized List<Object> read() {
        return List.copyOf(known);
    }

    private synchronized Map<String, ?> onGossip(List<Object> values) {
        known.addAll(values);
        node.show(Map.of("values", known.size()));
        return Map.of();
    }

    private synchronized List<Object> ownFrom(int first) {
        return List.copyOf(own.subList(first, own.size()));
    }

    private void gossipLoop(String peer) {
        int acknowledged = 0;
        while (true) {
            try {
                Thread.sleep(intervalMs);
                List<Object> values = ownFrom(acknowledged);
                if (values.isEmpty()) continue;
                node.rpc(peer, "gossip", Map.of("values", values));
                acknowledged += values.size();
            } catch (Node.RpcError error) {
                // Retry in the next round.
            } catch (InterruptedException error) {
                return;
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        Broadcast server = new Broadcast(arguments.length > 0 ? Long.parseLong(arguments[0]) : 50);
        server.node.run(() -> {
            for (String peer : server.node.peers()) server.node.spawn(() -> server.gossipLoop(peer));
        });
    }
}
