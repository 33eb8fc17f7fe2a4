import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Kafka-style log: each key has one owner, and the other nodes forward requests to it. */
final class Kafka {
    private final Node node = new Node();
    private final Map<String, List<Object>> logs = new HashMap<>();
    private final Map<String, Object> committed = new HashMap<>();

    private Kafka() {
        node.on("send", request -> Map.of("offset", send((String) request.get("key"), request.get("msg"))));
        node.on("poll", request -> Map.of("msgs", poll(Node.map(request.get("offsets")))));
        node.on("commit_offsets", request -> commit(Node.map(request.get("offsets"))));
        node.on("list_committed_offsets", request -> Map.of("offsets", list(Node.list(request.get("keys")))));
    }

    /** The node that owns a key. Every node computes the same owner. */
    private String owner(String key) {
        int sum = 0;
        for (byte next : key.getBytes(StandardCharsets.UTF_8)) sum += next & 0xff;
        return node.nodeIds().get(sum % node.nodeIds().size());
    }

    private Map<String, List<String>> byOwner(Collection<String> keys) {
        Map<String, List<String>> shares = new HashMap<>();
        for (String key : keys) shares.computeIfAbsent(owner(key), name -> new ArrayList<>()).add(key);
        return shares;
    }

    private static Map<String, Object> pick(Map<String, Object> offsets, List<String> keys) {
        Map<String, Object> picked = new HashMap<>(offsets);
        picked.keySet().retainAll(keys);
        return picked;
    }

    private Object send(String key, Object msg) throws Exception {
        if (!owner(key).equals(node.id())) {
            return node.rpc(owner(key), "send", Map.of("key", key, "msg", msg)).get("offset");
        }
        synchronized (this) {
            List<Object> log = logs.computeIfAbsent(key, name -> new ArrayList<>());
            log.add(msg);
            return log.size() - 1;
        }
    }

    private Map<String, Object> poll(Map<String, Object> offsets) throws Exception {
        Map<String, Object> msgs = new HashMap<>();
        for (Map.Entry<String, List<String>> share : byOwner(offsets.keySet()).entrySet()) {
            if (!share.getKey().equals(node.id())) {
                Map<String, Object> requested = Map.of("offsets", pick(offsets, share.getValue()));
                msgs.putAll(Node.map(node.rpc(share.getKey(), "poll", requested).get("msgs")));
                continue;
            }
            for (String key : share.getValue()) msgs.put(key, from(key, ((Long) offsets.get(key)).intValue()));
        }
        return msgs;
    }

    /** At most ten messages of a log, each with its offset. */
    private synchronized List<Object> from(String key, int first) {
        List<Object> log = logs.getOrDefault(key, List.of());
        List<Object> found = new ArrayList<>();
        for (int offset = first; offset < Math.min(first + 10, log.size()); offset++) {
            found.add(List.of(offset, log.get(offset)));
        }
        return found;
    }

    private Map<String, ?> commit(Map<String, Object> offsets) throws Exception {
        for (Map.Entry<String, List<String>> share : byOwner(offsets.keySet()).entrySet()) {
            if (!share.getKey().equals(node.id())) {
                node.rpc(share.getKey(), "commit_offsets", Map.of("offsets", pick(offsets, share.getValue())));
                continue;
            }
            synchronized (this) {
                for (String key : share.getValue()) {
                    committed.merge(key, offsets.get(key), (known, given) -> Math.max((Long) known, (Long) given));
                }
            }
        }
        return Map.of();
    }

    private Map<String, Object> list(List<String> requested) throws Exception {
        Map<String, Object> offsets = new HashMap<>();
        for (Map.Entry<String, List<String>> share : byOwner(requested).entrySet()) {
            if (!share.getKey().equals(node.id())) {
                Map<String, Object> keys = Map.of("keys", share.getValue());
                offsets.putAll(Node.map(node.rpc(share.getKey(), "list_committed_offsets", keys).get("offsets")));
                continue;
            }
            synchronized (this) {
                offsets.putAll(pick(committed, share.getValue()));
            }
        }
        return offsets;
    }

    public static void main(String[] arguments) throws Exception {
        new Kafka().node.run(() -> {});
    }
}
