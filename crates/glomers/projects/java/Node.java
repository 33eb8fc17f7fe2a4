import java.io.BufferedReader;
import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;

/** A small library for the protocol: JSON lines on stdin and stdout, handlers, and requests to nodes and services. */
final class Node {
    static final int TIMEOUT = 0, NOT_SUPPORTED = 10, TEMPORARILY_UNAVAILABLE = 11, CRASH = 13;
    static final int KEY_DOES_NOT_EXIST = 20, PRECONDITION_FAILED = 22;

    /** An error reply. https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md lists the codes. */
    @SuppressWarnings("serial")
    static final class RpcError extends Exception {
        final int code;

        RpcError(int code, String text) {
            super(text);
            this.code = code;
        }
    }

    /** Handles a message on its own thread. The return value becomes the body of the reply. */
    interface Handler {
        Map<String, ?> handle(Map<String, Object> request) throws Exception;
    }

    private final Map<String, Handler> handlers = new HashMap<>();
    private final Map<Long, CompletableFuture<Map<String, Object>>> replies = new ConcurrentHashMap<>();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final AtomicLong lastId = new AtomicLong();
    private final PrintStream stdout = new PrintStream(System.out, false, StandardCharsets.UTF_8);
    private final String reportPath = System.getenv("ANTITHESIS_SDK_LOCAL_OUTPUT");
    private final Map<String, String> reported = new HashMap<>();
    private FileOutputStream reportFile;
    private final String dataDirectory = System.getenv("GLOMERS_DATA_DIR");
    private volatile String id;
    private volatile List<String> nodeIds;

    String id() {
        return id;
    }

    List<String> nodeIds() {
        return nodeIds;
    }

    List<String> peers() {
        return nodeIds.stream().filter(name -> !name.equals(id)).toList();
    }

    /** Registers the handler for a message type. */
    void on(String type, Handler handler) {
        handlers.put(type, handler);
    }

    /** Runs a task on a background thread. */
    void spawn(Runnable task) {
        threads.execute(task);
    }

    /** Sends a request and returns its reply. Throws RpcError on an error reply, or after one second. */
    Map<String, Object> rpc(String dest, String type, Map<String, ?> body) throws RpcError, InterruptedException {
        long msgId = lastId.incrementAndGet();
        CompletableFuture<Map<String, Object>> future = new CompletableFuture<>();
        replies.put(msgId, future);
        try {
            send(dest, type, "msg_id", msgId, body);
            Map<String, Object> reply = future.get(1, TimeUnit.SECONDS);
            if (reply.get("type").equals("error")) {
                throw new RpcError(((Long) reply.get("code")).intValue(), (String) reply.get("text"));
            }
            return reply;
        } catch (TimeoutException | ExecutionException error) {
            throw new RpcError(TIMEOUT, dest + " did not answer " + type + " within 1 s");
        } finally {
            replies.remove(msgId);
        }
    }

    /** Publishes the node's state, such as Map.of("term", 3), for the report's cluster view. Replaces the previous state. */
    void show(Map<String, ?> state) {
        try {
            report("glomers_state", new TreeMap<>(state));
        } catch (RuntimeException | StackOverflowError error) {
            System.err.println("cannot show the state: ".concat(error.toString()));
        }
    }

    /** Makes the run invalid if any node, in any of its starts, reports another value for this key and message. */
    void assertSame(Object key, Object value, String message) {
        Map<String, Object> content = new HashMap<>(Map.of("message", message));
        content.put("key", key);
        content.put("value", value);
        report("glomers_same", content);
    }

    /** Appends a record to the node's file, and returns once it is on disk. Under Maelstrom, nothing is stored. */
    void save(Map<String, ?> record) {
        if (dataDirectory == null) return;
        try (FileOutputStream file = new FileOutputStream(new File(dataDirectory, "records.jsonl"), true)) {
            file.write(Json.write(record).concat("\n").getBytes(StandardCharsets.UTF_8));
            file.getFD().sync();
        } catch (IOException error) {
            // A node that can't keep its promises must stop.
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    /** Returns the records that were saved before the restart, oldest first. Call it once, at startup. */
    List<Map<String, Object>> load() {
        // A reply to a request from before the restart may still arrive, and must not match a new request.
        lastId.set((long) (Math.random() * (1L << 48)));
        if (dataDirectory == null) return List.of();
        try (RandomAccessFile file = new RandomAccessFile(new File(dataDirectory, "records.jsonl"), "rw")) {
            byte[] data = new byte[(int) file.length()];
            file.readFully(data);
            // A power failure can leave an incomplete last line, and zeros in place of unsynced data.
            int end = 0;
            while (end < data.length && data[end] != 0) end++;
            while (end > 0 && data[end - 1] != '\n') end--;
            file.setLength(end);
            return new String(data, 0, end, StandardCharsets.UTF_8).lines().map(line -> map(Json.read(line))).toList();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** Handles messages until stdin closes. Calls `start` once the node knows its ID and its peers. */
    void run(Runnable start) throws IOException {
        BufferedReader stdin = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = stdin.readLine(); line != null; line = stdin.readLine()) {
            Map<String, Object> message = map(Json.read(line));
            String src = (String) message.get("src");
            Map<String, Object> body = map(message.get("body"));
            if (body.get("type").equals("init")) {
                id = (String) body.get("node_id");
                nodeIds = list(body.get("node_ids"));
                start.run();
                send(src, "init_ok", "in_reply_to", body.get("msg_id"), Map.of());
            } else if (body.containsKey("in_reply_to")) {
                CompletableFuture<Map<String, Object>> future = replies.get(body.get("in_reply_to"));
                if (future != null) future.complete(body);
            } else {
                threads.execute(() -> dispatch(src, body));
            }
        }
        System.exit(0);
    }

    private void dispatch(String src, Map<String, Object> body) {
        String type = (String) body.get("type");
        Map<String, ?> reply;
        try {
            if (!handlers.containsKey(type)) {
                String text = id + " has no handler for `" + type + "`";
                System.err.println(text);
                throw new RpcError(NOT_SUPPORTED, text);
            }
            reply = Objects.requireNonNullElse(handlers.get(type).handle(body), Map.of());
            type += "_ok";
        } catch (RpcError error) {
            reply = Map.of("code", error.code, "text", String.valueOf(error.getMessage()));
            type = "error";
        } catch (Exception error) {
            error.printStackTrace();
            reply = Map.of("code", CRASH, "text", error.toString());
            type = "error";
        }
        // A one-way message gets no reply.
        if (body.containsKey("msg_id")) send(src, type, "in_reply_to", body.get("msg_id"), reply);
    }

    private void send(String dest, String type, String idKey, Object id, Map<String, ?> rest) {
        Map<String, Object> body = new HashMap<>(rest);
        body.put("type", type);
        body.put(idKey, id);
        String line = Json.write(Map.of("src", this.id, "dest", dest, "body", body));
        synchronized (stdout) {
            stdout.print(line + "\n");
            stdout.flush();
        }
    }

    /** Appends a line to the file that Glomers reads, unless it repeats the last one. Maelstrom has no such file. */
    private void report(String kind, Object content) {
        if (reportPath == null || reportPath.isEmpty()) return;
        String line = Json.write(Map.of(kind, content)).concat("\n");
        synchronized (reported) {
            if (line.equals(reported.put(kind, line))) return;
            try {
                if (reportFile == null) reportFile = new FileOutputStream(reportPath, true);
                reportFile.write(line.getBytes(StandardCharsets.UTF_8));
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }
    }

    /** Casts a JSON value to a map. */
    @SuppressWarnings("unchecked")
    static Map<String, Object> map(Object value) {
        return (Map<String, Object>) value;
    }

    /** Casts a JSON value to a list. */
    @SuppressWarnings("unchecked")
    static <T> List<T> list(Object value) {
        return (List<T>) value;
    }
}
