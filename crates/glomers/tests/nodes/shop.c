// A shop with a store and an API, and its test. TRAITS has the words that make either deviate.
#include "shop.h"

enum { TRY_LATER = 503 };

static int has(const char *trait) { return strstr(TRAITS, trait) != NULL; }

// Charges for an order, and replies how often it was charged. Tries the store for 20 s.
static long api(char *order) {
    static int has_given_up;
    if (is(order, "ticket")) {
        long last = insist("store", "get ticket");
        return insist("store", "add ticket"), last;
    }
    // Recognizes a retry only if no other order came in between.
    static long last_id;
    int is_new = has("remembers-one") && last_id != atol(order);
    last_id = atol(order);
    for (int attempt = 0; attempt < 20 && !has_given_up; attempt++) {
        const char *add = has("renamed") ? "app %s;" : "add %s;";
        int is_blind = has("charges-twice") || (is_new && attempt == 0);
        long charges = ask("store", is_blind ? add : "put %s;", order);
        if (charges != FAILED) return charges;
        if (has("hides-errors") && attempt == 3) return 1;
        sleep(1);
    }
    has_given_up = has("never-recovers");
    return TRY_LATER;
}

// Returns whether an order was charged once. Unless the test is fragile, it retries for 5 s.
static int order(FILE *orders) {
    long id = fresh_id(), charges = ask("api-1", "%ld", id);
    for (int retry = 0; retry < 10 && charges == FAILED && !has("fragile"); retry++)
        nap(500), charges = ask("api-1", "%ld", id);
    if (charges == 1) fprintf(orders, "%ld\n", id), fflush(orders);
    else puts(charges == FAILED ? "no answer" : charges == TRY_LATER ? "try later" : "overcharged");
    return charges == 1;
}

// Two cases that begin with the same write. The store does not know what it means.
static void run_cases_with_hook(FILE *orders) {
    for (int i = 0; i < 2; i++) {
        printf("=== RUN   Test%d\n", i), fflush(stdout);
        insist("store", "put empty;");
        printf("--- %s: Test%d\n", order(orders) ? "PASS" : "FAIL", i), fflush(stdout);
    }
}

static int run(FILE *orders) {
    if (has("flushes")) insist("store", "FLUSHDB");
    if (has("fills")) {
        long id = fresh_id();
        if (insist("store", "add stock %ld;", id) != 1) return puts("too much stock"), 1;
    }
    if (has("tickets")) {
        long ticket = insist(fresh_id() % 2 ? "api-1" : "api-2", "ticket");
        return fprintf(orders, "%ld\n", ticket) < 0;
    }
    if (has("exclusive") && !fopen("fixture", "wx")) return puts("the fixture exists"), 1;
    if (has("hook")) return run_cases_with_hook(orders), unlink("fixture");
    if (has("renamed")) nap(200);
    int failures = 0;
    for (int i = 0; i < 3 && (failures == 0 || has("suite")); i++) failures += !order(orders);
    if (failures == 0) unlink("fixture");
    return failures > 0;
}

static int check(FILE *orders) {
    static char holders[1 << 16];
    for (long id; fscanf(orders, "%ld", &id) == 1;) {
        if (has("tickets") && holders[id]++) return puts("a ticket was issued twice"), 1;
        if (!has("tickets") && !insist("store", "get %ld;", id)) return puts("an order is lost"), 1;
    }
    return 0;
}

int main(int count, char **arguments) {
    store_syncs = !has("never-syncs");
    if (is(arguments[1], "store")) serve(store);
    if (is(arguments[1], "api")) serve(api);
    return (is(arguments[1], "run") ? run : check)(fopen("orders", "a+"));
}
