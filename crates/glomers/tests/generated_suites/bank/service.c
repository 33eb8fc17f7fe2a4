// A correct store, and an API with all the bugs. Each account has a balance and savings.
#include <assert.h>
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "bank.h"

// The results of a write.
enum { DUPLICATE, APPLIED };

enum { MAX_ENTRIES = 4096, POOL_SIZE = 3 };

typedef struct {
    char account[WORD];
    long id, balance, savings;
    double time;
} Entry;

static Entry entries[MAX_ENTRIES];
static int entry_count, ledger;

static long append(Request request, long balance, long savings) {
    for (int i = 0; i < entry_count; i++)
        if (entries[i].id == request.id) return DUPLICATE;
    Entry entry = {.id = request.id, .balance = balance, .savings = savings, .time = now()};
    strcpy(entry.account, request.account);
    off_t end = entry_count * sizeof entry;
    if (pwrite(ledger, &entry, sizeof entry, end) != sizeof entry || fsync(ledger))
        err(1, "can't write the ledger");
    assert(entry_count < MAX_ENTRIES);
    entries[entry_count++] = entry;
    return APPLIED;
}

// The sum of an account's entries, with the time of the last one.
static Entry summarize(const char *account) {
    Entry sum = {.balance = OPENING_BALANCE};
    for (int i = 0; i < entry_count; i++) {
        if (!equal(entries[i].account, account)) continue;
        sum.balance += entries[i].balance;
        sum.savings += entries[i].savings;
        sum.time = entries[i].time;
    }
    return sum;
}

static long handle_store(Request request) {
    if (equal(request.action, "transfer")) return append(request, -AMOUNT, AMOUNT);
    if (equal(request.action, "debit")) return append(request, -AMOUNT, 0);
    if (equal(request.action, "credit")) return append(request, 0, AMOUNT);
    if (request.id) return append(request, AMOUNT, 0);
    Entry sum = summarize(request.account);
    if (equal(request.action, "total")) return sum.balance + sum.savings;
    bool is_stale = has("Polling") && now() < sum.time + 0.1;
    return is_stale ? OPENING_BALANCE : sum.balance;
}

void run_store(void) {
    ledger = open("ledger", O_RDWR | O_CREAT, 0600);
    ssize_t size = read(ledger, entries, sizeof entries);
    if (size < 0 || fsync(ledger) || fsync(open(".", O_RDONLY))) err(1, "can't open the ledger");
    entry_count = size / sizeof(Entry);
    // A power failure may have torn the last entry, which was not acknowledged then.
    if (entry_count && !entries[entry_count - 1].time) entry_count--;
    http_serve(handle_store);
}

int print_state(void) {
    int file = open("ledger", O_RDONLY);
    if (file < 0) err(1, "can't open the ledger");
    for (Entry entry; read(file, &entry, sizeof entry) == sizeof entry;)
        printf("entries %s %ld %ld\n", entry.account, entry.balance, entry.savings);
    return 0;
}

// When a request to the store last failed, or 0.
static double last_error_time;
static int error_count;

static long call_store(Request request) { return http_call("store", request, 1); }

static long transfer_in_two_steps(Request request) {
    long result = call_store((Request){"debit", request.account, request.id});
    if (result != APPLIED) return result;
    return call_store((Request){"credit", request.account, request.id + 1});
}

static long write_to_store(Request request) {
    static long last_id;
    if (has("Lost") && request.id == last_id) return DUPLICATE;
    last_id = request.id;
    if (has("Doubled")) request.id = random_id();
    return has("HalfDone") ? transfer_in_two_steps(request) : call_store(request);
}

static long forward(Request request) {
    if (last_error_time && has("Hang")) {
        fputs("waiting for the lock\n", stderr);
        for (;;) pause();
    }
    if ((last_error_time && has("NoRecovery")) || (error_count >= POOL_SIZE && has("Leak"))) {
        fputs("the pool is closed\n", stderr);
        return UNAVAILABLE;
    }
    if (error_count >= POOL_SIZE && has("Breaker") && now() < last_error_time + 60)
        return UNAVAILABLE;
    long result = request.id ? write_to_store(request) : call_store(request);
    if (result >= 0) return result;
    last_error_time = now();
    error_count++;
    return has("SwallowedError") ? 0 : result;
}

long handle_api(Request request) {
    if (equal(request.action, "health")) return now() < last_error_time + 1 ? UNAVAILABLE : 0;
    if (request.id && has("ExtraRequest")) call_store((Request){"prefetch", request.account, 0});
    long result = forward(request);
    return result < 0 && has("ApiRetries") ? forward(request) : result;
}
