// The test cases and their runner. A case without assertions fails only if a request fails.
#include <stdio.h>
#include <stdlib.h>

#include "shop.h"

// A worker has the time to try a job twice.
enum { JOB_WAIT_MS = 1600, RETRIES = 2, POLLS = 4 };

enum { FIRST_FIXED_ACCOUNT = 100 };

static Format format;

// Each case has its own account, which is new in each execution unless the keys are fixed.
static char account[WORD];

// Where a failure is recorded: in the body or the teardown of the current case.
static Failure *current_failure;

static void fail(int line, bool is_assertion, const char *text) {
    bool is_bare = has("BareAssertions");
    *current_failure = (Failure){.is_assertion = is_assertion || is_bare};
    current_failure->line = line + has("Edited");
    if (is_bare) snprintf(current_failure->message, TEXT, "False is not true");
    else snprintf(current_failure->message, TEXT, "account %s: %s", account, text);
    if (format.fail) format.fail(current_failure->line, current_failure->message);
}

static bool require_success(int line, long result) {
    if (result < 0 && has("Crash")) crash("the request failed");
    if (result < 0) fail(line, false, "the request failed");
    return result >= 0;
}

// All operations have the same message, so it can't tell their bugs apart.
static void expect_one(int line, long count) {
    if (require_success(line, count) && count != 1) fail(line, true, "wrong count");
}

static long call(const char *table, long id) {
    Request request = {table, account, id};
    if (has("Library")) return marked_call(handle_api, request);
    return http_call("api", request, has("RequestTimeout") ? 5 : 0);
}

static long post(const Case *test) {
    bool retries = equal(test->kind, "IdempotencyKey") || equal(test->kind, "ClientRetry");
    long id = has("FixedKeys") ? atol(account) : random_id();
    long result = call(test->name, id);
    for (int i = 0; i < RETRIES && result < 0 && retries; i++) result = call(test->name, id);
    return result;
}

static void assert_done(const Case *test) {
    long count = call(test->name, 0);
    for (int i = 1; i < POLLS && count == 0 && has_job(test->kind); i++) {
        sleep_ms(JOB_WAIT_MS);
        count = call(test->name, 0);
    }
    expect_one(__LINE__, count);
}

static void assert_all_or_nothing(const Case *test) {
    char items[WORD];
    snprintf(items, WORD, "%s_items", test->name);
    if (call(items, 0) > 0) expect_one(__LINE__, call(test->name, 0));
}

static bool has_assertions(const Case *test) {
    char option[WORD];
    snprintf(option, WORD, "assert-%s", test->name);
    return has(option);
}

static long set_up(const Case *test) {
    long fixed = FIRST_FIXED_ACCOUNT + (test->name[0] - 'a');
    snprintf(account, WORD, "%ld", has("FixedKeys") ? fixed : random_id());
    // The case does not wait for this job, which is still queued during its own request.
    if (has("BackgroundJobs") && call("signups", random_id()) < 0) return UNAVAILABLE;
    if (!has("Fixture")) return 0;
    return execute_with_retries((Request){"credits", account}, (Command){"INCR"});
}

static long tear_down(void) {
    return has("Flush") ? execute_with_retries((Request){0}, (Command){"FLUSH"}) : 0;
}

static void run_body(const Case *test) {
    if (require_success(__LINE__, post(test))) {
        if (has_job(test->kind)) sleep_ms(JOB_WAIT_MS);
        if (has_assertions(test)) assert_done(test);
    } else if (has_assertions(test) && !has_job(test->kind)) {
        assert_all_or_nothing(test);
    }
}

static void run_case(Case *test) {
    Attempt *attempt = &test->first;
    double start = now();
    if (format.begin_case) format.begin_case(test->name);
    current_failure = &attempt->body;
    if (require_success(__LINE__, set_up(test))) run_body(test);
    attempt->body_seconds = now() - start;
    current_failure = &attempt->teardown;
    require_success(__LINE__, tear_down());
    attempt->seconds = now() - start;
    if (format.end_case) format.end_case(test->name, attempt);
}

int run_suite(void) {
    if (has("Loopback")) http_serve_in_thread("api", handle_api);
    format = chosen_format();
    if (format.begin_suite) format.begin_suite();
    int failed = 0;
    for (int i = 0; i < case_count; i++) {
        run_case(&cases[i]);
        failed += has_failed(&cases[i].first);
    }
    format.end_suite(cases, case_count, failed);
    return failed > 0;
}
