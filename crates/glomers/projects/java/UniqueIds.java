import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** Unique IDs: the node's ID and a counter, which need no coordination. */
final class UniqueIds {
    public static void main(String[] arguments) throws Exception {
        Node node = new Node();
        AtomicLong count = new AtomicLong();
        node.on("generate", request -> Map.of("id", node.id() + "-" + count.incrementAndGet()));
        node.run(() -> {});
    }
}
