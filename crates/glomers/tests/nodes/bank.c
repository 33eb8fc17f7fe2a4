// A bank with a store, an API and a mailer, and a suite that prints TAP and never retries.
// TRAITS has the words that make one of them deviate.
#include <sys/stat.h>

#include "shop.h"

// A refusal reads as 0, so the API adds OK to each result.
enum { REFUSED = 0, APOLOGY = 7, OK = 100, SLOTS = 20 };

static int has(const char *trait) { return strstr(TRAITS, trait) != NULL; }

static char current[LINE];

static void flush_and_exit(int signal) {
    if (*current) ask("store", "%s", current);
    _exit(0);
}

// The number of a socket's inode comes from the real machine, so this run does not repeat.
static void jitter(void) {
    struct stat status;
    fstat(socket(AF_UNIX, SOCK_STREAM, 0), &status);
    usleep(status.st_ino % 500000);
}

static long forward(char *request) {
    static int leaked;
    if (is(request, "overdraw") || leaked == SLOTS) return REFUSED;
    if (has("defers") && *request == 'a') return strcpy(current, request), OK + 1;
    if (has("jitters")) jitter();
    if (has("counts")) insist("store", "add requests");
    time_t start = time(0);
    long result = ask("store", "%s", strcpy(current, request));
    const char *retry = time(0) - start > 5 ? "retries-timeouts" : "retries-resets";
    if (result == FAILED && has(retry)) result = ask("store", "%s", request);
    *current = 0;
    if (result != FAILED) return OK + result;
    leaked += has("leaks");
    return has("apologizes") ? APOLOGY : has("guesses") ? OK : REFUSED;
}

static void api(void) {
    if (has("locks") && !fopen("lock", "wx")) puts("stale lock"), exit(1);
    if (has("flushes")) signal(SIGTERM, flush_and_exit);
    if (has("ignores-sigterm")) signal(SIGTERM, SIG_IGN);
    puts("listening"), fflush(stdout);
    for (int server = listener(), fd;; close(fd)) {
        char line[LINE];
        set_timeout(fd = accept(server, 0, 0), 3);
        if (!receive(fd, line)) continue;
        long reply = forward(line);
        dprintf(fd, reply != REFUSED ? "%ld\n" : *line == 'o' ? "-LIMIT\n" : "-DOWN\n", reply);
        if (*current) nap(1500), insist("store", "put%s", current + 3), *current = 0;
    }
}

// Sends a letter for each order. A hasty mailer takes the order off the list before that.
static void mailer(void) {
    for (;; nap(200)) {
        long next = insist("store", has("hasty") ? "get taken" : "get letter");
        if (insist("store", "get order") == next) continue;
        insist("store", "put taken %ld;", next);
        nap(100);
        insist("store", "put letter %ld;", next);
    }
}

static char failure[LINE];

static int expect(long expected, const char *request, long id) {
    static int is_locked;
    if (is_locked && !*failure) return sleep(2), strcpy(failure, "timed out"), 0;
    char line[LINE];
    int fd = dial("api");
    int is_answered = fd != FAILED && dprintf(fd, request, id) > 0 && receive(fd, line);
    close(fd);
    if (!*failure && !is_answered) strcpy(failure, "no answer");
    if (!*failure && atol(line) != expected) {
        int length = has("names") ? sprintf(failure, "account %ld: ", id) : 0;
        sprintf(failure + length, "got %s, not %ld", line, expected);
    }
    is_locked = *failure && has("keeps-mutex");
    return !*failure;
}

static void deposit(void) {
    long id = fresh_id();
    fprintf(fopen("deposits", "a"), "%ld\n", id);
    expect(OK + 1, "add %ld;\n", id);
    if (has("defers")) sleep(2), expect(OK + 1, "get %ld;\n", id);
    expect(REFUSED, "overdraw\n", 0);
}

static void balance(void) { expect(OK, "get %ld;\n", fresh_id()); }

static void letter(void) {
    long orders = insist("store", "put order %ld;", fresh_id()) * insist("store", "get order");
    nap(500);
    if (insist("store", "get letter") < orders) strcpy(failure, "no letter");
}

// It cleans up only if it passes.
static void session(void) {
    if (!fopen("session", "wx")) strcpy(failure, "the session exists");
    else if (expect(OK + 1, "put %ld;\n", fresh_id())) unlink("session");
}

static int audit(FILE *deposits) {
    for (long id; fscanf(deposits, "%ld", &id) == 1;)
        if (insist("store", "get %ld;", id) > 1) return puts("deposited twice"), 1;
    return 0;
}

int main(int count, char **arguments) {
    if (is(arguments[1], "store")) serve(store);
    if (is(arguments[1], "api")) api();
    if (is(arguments[1], "mailer")) mailer();
    if (is(arguments[1], "audit")) return audit(fopen("deposits", "r"));
    for (int i = 1; i < count; i++, *failure = 0) {
        char *name = arguments[i];
        (*name == 'd' ? deposit : *name == 'b' ? balance : *name == 'l' ? letter : session)();
        if (*failure && has("quits")) return 0;
        dprintf(1, "%sok %d - %s\n# %s\n", *failure ? "not " : "", i, name, failure);
    }
    if (!has("unplanned")) printf("1..%d\n", count - 1);
}
