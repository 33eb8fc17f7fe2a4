// The test cases and their runner. With a correct service, a request may fail, but no assertion.
#include <stdio.h>

#include "bank.h"

enum { RETRIES = 2, POLLS = 4, FIXED_ACCOUNT = 4711 };

static Format format;

// Each attempt has a new account, unless the keys are fixed or the case is `Dependent`.
static char account[WORD];

// The account's balance and total before the attempt.
static long initial_balance, initial_total;

// Where a failure is recorded: in the body or the teardown of the current attempt.
static Failure *current_failure;

static void choose_account(void) {
    snprintf(account, WORD, "%ld", has("FixedKeys") ? FIXED_ACCOUNT : random_id());
    if (has("RandomData"))
        for (char *digit = account; *digit; digit++) *digit = "aeioklmnrs"[*digit - '0'];
}

static void log_line(int line, const char *text) {
    if (has("LogLines")) format.log(line, text);
    if (has("Noise")) fprintf(stderr, "%.3f ERROR metrics: export failed\n", now());
}

// Replaces an earlier failure, as an exception in a `finally` block does.
static void fail(int line, bool is_assertion, const char *text) {
    *current_failure = (Failure){.is_assertion = is_assertion, .line = line};
    char *message = current_failure->message;
    if (has("BareAssertions")) {
        // The message hides the symptom, so the oracle needs it in the log.
        if (is_assertion) fprintf(stderr, "%s\n", text);
        current_failure->is_assertion = true;
        snprintf(message, TEXT, "False is not true");
    } else if (has("RandomData")) {
        snprintf(message, TEXT, "user %s: %s", account, text);
    } else {
        snprintf(message, TEXT, "%s", text);
    }
    if (format.fail) format.fail(line, message);
}

static const char *describe_error(const char *action, long error) {
    static char text[TEXT / 2];
    if (has("OneMessage")) return "fetch failed";
    const char *cause = error == UNAVAILABLE ? "status 503"
                        : error == TIMED_OUT ? "i/o timeout"
                                             : "connection reset by peer";
    snprintf(text, sizeof text, "/%s: %s", action, cause);
    return text;
}

static long send_once(Request request) {
    if (has("Library")) return handle_api(request);
    return http_call("api", request, has("RequestTimeout") ? 3 : 0);
}

// Fails the case if the request fails. `line` is the caller's, as with Go's `t.Helper`.
static long call(int line, const char *action, long id) {
    Request request = {action, account, id};
    long result = send_once(request);
    for (int i = 0; i < RETRIES && result < 0 && has("TestRetries"); i++) {
        char text[TEXT];
        snprintf(text, TEXT, "retrying: %s", describe_error(action, result));
        log_line(__LINE__, text);
        sleep_ms(50);
        result = send_once(request);
    }
    if (result < 0 && has("Crash")) crash(describe_error(action, result));
    if (result < 0) fail(line, false, describe_error(action, result));
    return result;
}

static void expect(int line, const char *action, long expected) {
    long actual = call(line, action, 0);
    for (int i = 1; i < POLLS && actual >= 0 && actual != expected && has("Polling"); i++) {
        sleep_ms(100);
        actual = call(line, action, 0);
    }
    if (actual < 0 || actual == expected) return;
    char text[TEXT / 2];
    snprintf(text, sizeof text, "wrong amount: got %ld, want %ld", actual, expected);
    fail(__LINE__, true, text);
}

static void deposit_with_retry(void) {
    long id = random_id();
    if (send_once((Request){"deposit", account, id}) < 0) call(__LINE__, "deposit", id);
}

// Returns whether the case can go on. A fixed account has the deposits of earlier executions.
static bool read_initial_amounts(const char *kind) {
    initial_balance = initial_total = OPENING_BALANCE;
    if (!has("FixedKeys")) return true;
    if (equal(kind, "Transfer")) initial_total = call(__LINE__, "total", 0);
    if (equal(kind, "Deposit") || equal(kind, "Balance"))
        initial_balance = call(__LINE__, "balance", 0);
    return initial_balance >= 0 && initial_total >= 0;
}

static void act(const Case *test) {
    const char *kind = test->kind;
    if (equal(kind, "Deposit")) call(__LINE__, "deposit", random_id());
    if (equal(kind, "UncheckedDeposit")) call(__LINE__, "deposit", random_id());
    if (equal(kind, "Transfer")) call(__LINE__, "transfer", random_id());
    if (equal(kind, "Balance")) expect(__LINE__, "balance", initial_balance);
    if (equal(kind, "Health")) call(__LINE__, "health", 0);
    if (equal(kind, "Offline")) sleep_ms(15);
    if (equal(kind, "OwnRoute")) call(__LINE__, test->name, random_id());
    if (equal(kind, "RetriedDeposit")) deposit_with_retry();
    if (equal(kind, "Dependent")) expect(__LINE__, "balance", OPENING_BALANCE + AMOUNT);
}

static void verify(const char *kind, bool is_acknowledged) {
    if (equal(kind, "Transfer")) expect(__LINE__, "total", initial_total);
    if (equal(kind, "Deposit") && is_acknowledged)
        expect(__LINE__, "balance", initial_balance + AMOUNT);
}

static void run_attempt(const Case *test, Attempt *attempt) {
    double start = now();
    if (format.begin_case) format.begin_case(test->name);
    if (!equal(test->kind, "Dependent")) choose_account();
    log_line(__LINE__, "opened an account");
    current_failure = &attempt->body;
    bool is_ready = read_initial_amounts(test->kind);
    if (is_ready) act(test);
    attempt->body_seconds = now() - start;
    if (has("Teardown")) current_failure = &attempt->teardown;
    if (is_ready) verify(test->kind, !has_failed(attempt));
    attempt->seconds = now() - start;
    if (format.end_case) format.end_case(test->name, attempt);
}

int run_suite(Case *cases, int count) {
    if (has("Loopback")) http_serve_in_thread("api", handle_api);
    format = chosen_format();
    if (format.begin_suite) format.begin_suite();
    for (int i = 0; i < count; i++) run_attempt(&cases[i], &cases[i].first);
    int failed = 0;
    for (int i = 0; i < count; i++) {
        if (!has_failed(&cases[i].first)) continue;
        if (has("Surefire")) run_attempt(&cases[i], &cases[i].rerun);
        failed += !has("Surefire") || has_failed(&cases[i].rerun);
    }
    format.end_suite(cases, count, failed);
    return failed > 0;
}
