// A counter that recognizes a retry by its key, and a test without cases that retries.
//
// With the option `Forgetful`, the counter ignores its log after a restart. The test's retry then
// succeeds, but returns a wrong count.
#include <assert.h>
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "../generated_suites/common/common.h"

enum { MAX_ENTRIES = 4096, ADDS = 4, PAUSE_MS = 100 };

// The retries outlast each kill.
enum { RETRIES = 15, BACKOFF_MS = 200, TIMEOUT_SECONDS = 3 };

typedef struct {
    char account[WORD];
    long key;
} Entry;

static Entry entries[MAX_ENTRIES];
static int entry_count, log_file;

static bool is_retry(long key) {
    for (int i = 0; i < entry_count; i++)
        if (entries[i].key == key) return true;
    return false;
}

static void append(Request request) {
    assert(entry_count < MAX_ENTRIES);
    Entry *entry = &entries[entry_count];
    *entry = (Entry){.key = request.id};
    strcpy(entry->account, request.account);
    off_t end = entry_count++ * sizeof *entry;
    if (pwrite(log_file, entry, sizeof *entry, end) != sizeof *entry || fsync(log_file))
        err(1, "can't write the log");
}

static long add(Request request) {
    if (!is_retry(request.id)) append(request);
    long count = 0;
    for (int i = 0; i < entry_count; i++) count += equal(entries[i].account, request.account);
    return count;
}

static _Noreturn void run_counter(void) {
    log_file = open("log", O_RDWR | O_CREAT, 0600);
    ssize_t size = read(log_file, entries, sizeof entries);
    if (size < 0 || fsync(log_file) || fsync(open(".", O_RDONLY))) err(1, "can't open the log");
    entry_count = has("Forgetful") ? 0 : size / sizeof(Entry);
    // A power failure may have torn the last entry, which was not acknowledged then.
    if (entry_count && !entries[entry_count - 1].key) entry_count--;
    http_serve(add);
}

static long add_with_retries(const char *account) {
    Request request = {"add", account, random_id()};
    long count = http_call("counter", request, TIMEOUT_SECONDS);
    for (int i = 0; i < RETRIES && count < 0; i++) {
        sleep_ms(BACKOFF_MS);
        count = http_call("counter", request, TIMEOUT_SECONDS);
    }
    return count;
}

// One assertion reports both a wrong count and a request that has failed for good.
static int run_test(void) {
    char account[WORD];
    snprintf(account, WORD, "%ld", random_id());
    for (long expected = 1; expected <= ADDS; expected++) {
        if (add_with_retries(account) != expected) errx(1, "wrong count");
        sleep_ms(PAUSE_MS);
    }
    return 0;
}

int main(int argc, char **argv) {
    start_process(argc, argv, NULL);
    if (equal(argv[1], "counter")) run_counter();
    return run_test();
}
