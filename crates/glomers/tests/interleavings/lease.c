// A store of invoices, two workers that pay them under a lease, and a test that submits one.
//
// Each worker checks its lease before it pays. Unless the store has the option `Fenced`, it also
// accepts a payment that arrives after that lease has ended.
#include <assert.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>

#include "../generated_suites/common/common.h"

enum { MAX_INVOICES = 4096, LEASE_SECONDS = 3, TIMEOUT_SECONDS = 1, POLL_INTERVAL_MS = 500 };

// The store is never killed. Invoices are numbered from 1, and paid in that order.
static long payments[MAX_INVOICES], invoice_count;
static long holder;
static double lease_end;

static bool holds_lease(long worker) { return worker == holder && now() < lease_end; }

static long acquire(long worker) {
    if (worker != holder && now() < lease_end) return false;
    holder = worker;
    lease_end = now() + LEASE_SECONDS;
    return true;
}

static long first_unpaid(void) {
    for (long invoice = 1; invoice <= invoice_count; invoice++)
        if (!payments[invoice]) return invoice;
    return 0;
}

// The key of a worker's write is the worker's ID.
static long handle(Request request) {
    long number = atol(request.account);
    if (equal(request.action, "acquire")) return acquire(request.id);
    if (equal(request.action, "unpaid")) return first_unpaid();
    if (equal(request.action, "check")) return holds_lease(number);
    if (equal(request.action, "payments")) return payments[number];
    if (equal(request.action, "pay"))
        return has("Fenced") && !holds_lease(request.id) ? UNAVAILABLE : ++payments[number];
    assert(invoice_count + 1 < MAX_INVOICES);
    return ++invoice_count;
}

static long call(const char *action, long number, long key) {
    char text[WORD];
    snprintf(text, WORD, "%ld", number);
    return http_call("store", (Request){action, text, key}, TIMEOUT_SECONDS);
}

static _Noreturn void run_worker(void) {
    for (long worker = random_id();; sleep_ms(POLL_INTERVAL_MS)) {
        if (call("acquire", 0, worker) <= 0) continue;
        long invoice = call("unpaid", 0, 0);
        if (invoice > 0 && call("check", worker, 0) > 0) call("pay", invoice, worker);
    }
}

// Waits until an invoice is paid, and then checks all invoices so far.
static int run_test(void) {
    long last = call("submit", 0, random_id());
    if (last < 0) errx(1, "the request failed");
    while (call("payments", last, 0) <= 0) sleep_ms(POLL_INTERVAL_MS);
    for (long invoice = 1; invoice <= last; invoice++) {
        long count = call("payments", invoice, 0);
        if (count < 0) errx(1, "the request failed");
        if (count != 1) errx(1, "an invoice was paid %ld times", count);
    }
    return 0;
}

int main(int argc, char **argv) {
    start_process(argc, argv, NULL);
    if (equal(argv[1], "store")) http_serve(handle);
    if (equal(argv[1], "worker")) run_worker();
    return run_test();
}
