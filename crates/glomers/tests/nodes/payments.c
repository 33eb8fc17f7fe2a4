// An API that stores its own payments, a mock that counts them in memory, and a test that retries.
// TRAITS has the words that make the API deviate.
#include "shop.h"

static int has(const char *trait) { return strstr(TRAITS, trait) != NULL; }

static long pay(char *request) {
    static char last[LINE];
    if (has("keys-in-memory")) {
        if (is(request, last)) return 1;
        strcpy(last, request);
        memcpy(request, "add", 3);
    }
    store(request);
    return 1;
}

// Reports the number of payments to the mock, once, and long after the test has ended.
static void report(void) {
    sleep(30);
    insist("mock", "set %ld", count("/payments"));
    pause();
}

static long mock(char *request) {
    static long payments;
    sscanf(request, "set %ld", &payments);
    return payments;
}

int main(int count, char **arguments) {
    char *role = arguments[1];
    if (is(role, "api") && has("reports") && !fork()) report();
    if (is(role, "api")) serve(pay);
    if (is(role, "mock")) serve(mock);
    if (is(role, "state")) printf("reports {\"payments\": %ld}\n", insist("mock", "get"));
    long id = fresh_id();
    if (is(role, "test")) insist("api", "PUT /payments/%ld", id);
    return 0;
}
