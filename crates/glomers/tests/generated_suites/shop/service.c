// Each design of an operation, as design.rs describes it: its handler, and its worker's job.
#include <err.h>
#include <stdio.h>

#include "shop.h"

// An expiry is shorter than the time that a sweep allows for a recovery.
enum { EXPIRY_SECONDS = 5, BACKOFF_MS = 100, POLL_INTERVAL_MS = 700 };

enum { POLLS_PER_HEARTBEAT = 6 };

// The reconciler needs much longer than a sweep allows for a recovery.
enum { RECONCILE_INTERVAL_SECONDS = 45 };

// The price in the store is 1.
enum { DEFAULT_PRICE = 9, FEE = 7 };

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

static long retry_renewal(Request request) {
    return execute_with_retries(request, (Command){"RENEW"});
}

static long retry_extension(Request request) {
    return execute_with_retries(request, (Command){"EXTEND"});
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

static long read_price(void) { return execute((Request){"prices", "1"}, (Command){"GET"}); }

static long write_price_or_default(Request request) {
    long price = read_price();
    return execute(request, (Command){"SET", .value = price < 0 ? DEFAULT_PRICE : price});
}

static long write_price_or_fail(Request request) {
    long price = read_price();
    return price < 0 ? UNAVAILABLE : execute(request, (Command){"SET", .value = price});
}

static long call_provider(Request request) { return http_call("provider", request, 1); }

static long charge_with_new_keys(Request request) {
    if (call_provider(request) >= 0) return 0;
    request.id = random_id();
    return call_provider(request);
}

static long charge_with_one_key(Request request) {
    return call_provider(request) >= 0 ? 0 : call_provider(request);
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

// The job is a note for the reconciler, which finishes the work after an error.
static long write_with_note(Request request) {
    if (enqueue(request) < 0 || write_with_key(request) < 0) return UNAVAILABLE;
    execute(request, DELETE_JOB);
    return 0;
}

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

static void reconcile(Request job) {
    static double last_run;
    if (!last_run) last_run = now();
    if (now() < last_run + RECONCILE_INTERVAL_SECONDS) return;
    last_run = now();
    work_exactly_once(job);
}

typedef struct {
    const char *name;
    long (*handle)(Request);
    void (*work)(Request); // May be null.
    long (*read)(Request); // If this is null, the count is in the store.
} Design;

static const Design DESIGNS[] = {
    {"NoTransaction", write_in_steps},
    {"DriverRetry", retry_increment},
    {"ApplicationRetry", retry_transaction},
    {"SwallowedError", swallow_error},
    {"RepeatedJob", enqueue, work_at_least_once},
    {"LostJob", enqueue, work_at_most_once},
    {"ExpiringCount", retry_expiring_increment},
    {"ClientRetry", write_atomically},
    {"SwallowedRead", write_price_or_default},
    {"DoubleCharge", charge_with_new_keys, .read = call_provider},
    {"ExtendedTwice", retry_extension},
    {"Transaction", write_atomically},
    {"IdempotentRetry", retry_set},
    {"TimestampRetry", retry_touch},
    {"Outbox", write_to_outbox, work_exactly_once},
    {"Compensation", write_or_compensate},
    {"Lock", write_with_lock},
    {"IdempotencyKey", write_with_key},
    {"CheckedRead", write_price_or_fail},
    {"KeyedCharge", charge_with_one_key, .read = call_provider},
    {"Renewal", retry_renewal},
    {"Reconciler", write_with_note, reconcile},
};

static const Design *find_design(const char *name) {
    for (size_t i = 0; i < sizeof DESIGNS / sizeof *DESIGNS; i++)
        if (equal(DESIGNS[i].name, name)) return &DESIGNS[i];
    errx(1, "unknown design %s", name);
}

const char *design_of(const char *operation) {
    for (int i = 0; i < case_count; i++)
        if (equal(cases[i].name, operation)) return cases[i].kind;
    return NULL;
}

bool has_job(const char *design) {
    const Design *found = find_design(design);
    return found->work && found->work != reconcile;
}

long handle_api(Request request) {
    if (has("LastSeen")) execute((Request){"users", "1"}, (Command){"TOUCH"});
    if (has("AccessLog")) retry_increment((Request){"accesses", request.account});
    if (equal(request.action, "signups")) return write_to_outbox(request);

    const char *name = design_of(request.action);
    const Design *design = name ? find_design(name) : NULL;
    if (!request.id)
        return design && design->read ? design->read(request) : execute(request, (Command){"GET"});
    if (!design) errx(1, "unknown operation %s", request.action);
    if (has("Edited")) execute((Request){"settings", "1"}, (Command){"GET"});
    return design->handle(request) < 0 ? UNAVAILABLE : 0;
}

// Each fee has an account of its own.
static void book_fee(void) {
    static long last_minute;
    long minute = now() / 60;
    char account[WORD];
    snprintf(account, WORD, "%ld", minute);
    if (last_minute && last_minute < minute)
        execute((Request){"orders", account}, (Command){"SET", "", .value = FEE});
    last_minute = minute;
}

void run_worker(void) {
    for (long polls = 0;; polls++, sleep_ms(POLL_INTERVAL_MS)) {
        if (has("Heartbeat") && polls % POLLS_PER_HEARTBEAT == 0)
            retry_increment((Request){"heartbeats", "1"});
        if (has("ScheduledJob")) book_fee();
        if (has("BackgroundJobs")) work_exactly_once((Request){"signups"});
        for (int i = 0; i < case_count; i++) {
            const Design *design = find_design(cases[i].kind);
            if (design->work) design->work((Request){cases[i].name});
        }
    }
}
