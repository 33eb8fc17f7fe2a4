import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.fail;

import org.junit.jupiter.api.*;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Cases that end in each way that JUnit and Surefire can report. */
class BankTest {
    static int attempts;
    boolean isMoneyMissing;

    @AfterEach
    void audit() {
        if (isMoneyMissing) fail("money is missing");
    }

    @Test
    void passes() {}

    @Test
    void flaky() {
        assertEquals(2, ++attempts);
    }

    @Test
    void failsTwice() {
        isMoneyMissing = true;
        throw new IllegalStateException("no reply");
    }

    @ParameterizedTest
    @ValueSource(strings = "Ann Lee")
    void names(String name) {}

    @Test
    @Timeout(1)
    void hangs() throws InterruptedException {
        Thread.sleep(60_000);
    }

    @Test
    @Disabled
    void skipped() {}
}
