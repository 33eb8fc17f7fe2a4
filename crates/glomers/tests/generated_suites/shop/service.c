// Each design of an operation, as design.rs describes it: its handler, and its worker's job.
#include <err.h>
#include <stdio.h>

#include "shop.h"

// An expiry is shorter than the time that a sweep allows for a recovery.
enum { EXPIRY_SECONDS = 5, BACKOFF_MS = 100, POLL_INTERVAL_MS = 700 };

static const Command INCREMENT = {"INCR"}, ADD_ITEM = {"INCR", "_items"};
static const Command ADD_JOB = {"SET", "_jobs"}, DELETE_JOB = {"DEL", "_jobs"};

static long write_atomically(Request request) { return transact(request, ADD_ITEM, INCREMENT); }

static long write_in_steps(Request request) {
    if (execute(request, ADD_ITEM) < 0 || execute(request, (Command){"SET", "_history"}) < 0)
        return UNAVAILABLE;
    return execute(request, INCREMENT);
}

// An account has only one operation, so the account serves as the idempotency key.
static long write_with_key(Request request) {
    return transact(request, (Command){"INSERT", "_keys"}, INCREMENT);
}

static long retry_increment(Request request) { return execute_with_retries(request, INCREMENT); }

static long retry_set(Request request) { return execute_with_retries(request, (Command){"SET"}); }

static long retry_touch(Request request) {
    return execute_with_retries(request, (Command){"TOUCH"});
}

static long retry_expiring_increment(Request request) {
    return execute_with_retries(request, (Command){"INCR", .expiry_seconds = EXPIRY_SECONDS});
}

static long retry_transaction(Request request) {
    if (write_atomically(request) >= 0) return 0;
    sleep_ms(BACKOFF_MS);
    return write_atomically(request);
}

static long swallow_error(Request request) {
    retry_set(request);
    return 0;
}

static long write_or_compensate(Request request) {
    if (execute(request, ADD_ITEM) >= 0 && execute(request, INCREMENT) >= 0) return 0;
    // The failed write may have been committed too.
    while (execute(request, (Command){"DEL"}) < 0) sleep_ms(BACKOFF_MS);
    while (execute(request, (Command){"DEL", "_items"}) < 0) sleep_ms(BACKOFF_MS);
    return UNAVAILABLE;
}

static long write_with_lock(Request request) {
    if (execute(request, (Command){"INSERT", "_locks", EXPIRY_SECONDS}) <= 0) return UNAVAILABLE;
    long result = execute(request, INCREMENT);
    execute(request, (Command){"DEL", "_locks"});
    return result;
}

static long enqueue(Request request) { return execute(request, ADD_JOB); }

static long write_to_outbox(Request request) { return transact(request, ADD_ITEM, ADD_JOB); }

// Sets the job's account, and returns whether the queue had a job.
static bool fetch(Request *job, const char *verb) {
    static char account[WORD];
    long result = execute((Request){job->action, "0"}, (Command){verb, "_jobs"});
    snprintf(account, WORD, "%ld", result);
    job->account = account;
    return result > 0;
}

static void work_at_most_once(Request job) {
    while (fetch(&job, "POP")) execute(job, INCREMENT);
}

static void work_at_least_once(Request job) {
    while (fetch(&job, "PEEK"))
        if (execute(job, INCREMENT) < 0 || execute(job, DELETE_JOB) < 0) return;
}

static void work_exactly_once(Request job) {
    while (fetch(&job, "PEEK"))
        if (write_with_key(job) < 0 || execute(job, DELETE_JOB) < 0) return;
}

typedef struct {
    const char *name;
    long (*handle)(Request);
    void (*work)(Request); // May be null.
} Design;

static const Design DESIGNS[] = {
    {"NoTransaction", write_in_steps},
    {"DriverRetry", retry_increment},
    {"ApplicationRetry", retry_transaction},
    {"SwallowedError", swallow_error},
    {"RepeatedJob", enqueue, work_at_least_once},
    {"LostJob", enqueue, work_at_most_once},
    {"ExpiringCount", retry_expiring_increment},
    {"Transaction", write_atomically},
    {"IdempotentRetry", retry_set},
    {"TimestampRetry", retry_touch},
    {"Outbox", write_to_outbox, work_exactly_once},
    {"Compensation", write_or_compensate},
    {"Lock", write_with_lock},
    {"IdempotencyKey", write_with_key},
};

static const Design *find_design(const char *name) {
    for (size_t i = 0; i < sizeof DESIGNS / sizeof *DESIGNS; i++)
        if (equal(DESIGNS[i].name, name)) return &DESIGNS[i];
    errx(1, "unknown design %s", name);
}

bool has_job(const char *design) { return find_design(design)->work; }

long handle_api(Request request) {
    if (has("LastSeen")) execute((Request){"users", "1"}, (Command){"TOUCH"});
    if (!request.id) return execute(request, (Command){"GET"});
    if (has("Edited")) execute((Request){"settings", "1"}, (Command){"GET"});
    for (int i = 0; i < case_count; i++)
        if (equal(cases[i].name, request.action))
            return find_design(cases[i].kind)->handle(request) < 0 ? UNAVAILABLE : 0;
    errx(1, "unknown operation %s", request.action);
}

void run_worker(void) {
    for (;; sleep_ms(POLL_INTERVAL_MS)) {
        if (has("Heartbeat")) retry_increment((Request){"heartbeats", "1"});
        for (int i = 0; i < case_count; i++)
            if (has_job(cases[i].kind)) find_design(cases[i].kind)->work((Request){cases[i].name});
    }
}
