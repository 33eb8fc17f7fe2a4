import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.io.IOException;
import java.net.Socket;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BankTest {
    static void add(String word) throws IOException {
        try (Socket connection = new Socket("store", 7000)) {
            connection.getOutputStream().write(("add " + word + "\n").getBytes());
            assertNotEquals(-1, connection.getInputStream().read());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"first", "second"})
    void names(String word) throws IOException {
        add(word);
    }

    @Test
    @DisplayName("/ (GET)")
    void pay() throws IOException {
        add("third");
    }
}
