import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.DynamicContainer.dynamicContainer;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import java.io.IOException;
import java.net.Socket;
import java.util.List;
import org.junit.jupiter.api.DynamicNode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BankTest {
    static void send(String word) throws IOException {
        try (Socket connection = new Socket("localhost", 6379)) {
            connection.getOutputStream().write(("INCR " + word + "\r\n").getBytes());
            assertNotEquals(-1, connection.getInputStream().read(new byte[9]));
        }
    }

    static void add(String word) throws IOException {
        try {
            send(word);
        } catch (IOException error) {
            if (System.getenv("RETRY") == null) {
                throw error;
            }
            send(word);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "first"})
    void names(String word) throws IOException {
        if (!word.isEmpty()) {
            add(word);
        }
    }

    @TestFactory
    DynamicNode pay() {
        DynamicNode empty = dynamicTest("nothing", () -> {});
        return dynamicContainer("by card", List.of(empty, dynamicTest("/ (GET)", () -> add("second"))));
    }

    @Test
    void payTwice() {}
}
