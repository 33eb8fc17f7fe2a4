// What the bank and the shop share. C keeps a sweep cheap. Both have this command line:
//
//   PROGRAM ROLE [OPTION]... [KIND=NAME]... [--only NAME]
#include <stdbool.h>

enum { WORD = 32, TEXT = 256, MAX_CASES = 128 };

// http.c

// The result of a request is a number that is not negative, or one of these errors.
enum { UNAVAILABLE = -1, DISCONNECTED = -2, TIMED_OUT = -3 };

typedef struct {
    const char *action, *account;
    long id; // The idempotency key of a write. It is 0 for a read.
} Request;

struct addrinfo *resolve(const char *host);
// With a timeout of 0, the socket waits forever.
int tcp_connect(const struct addrinfo *address, int timeout_seconds);
int tcp_listen(void);
long http_call(const char *host, Request request, int timeout_seconds);
_Noreturn void http_serve(long (*handle)(Request));
// Serves on a free loopback port, as Go's httptest does. Calls to `host` then go to that port.
void http_serve_in_thread(const char *host, long (*handle)(Request));
// Calls `handle` within a mark, as the built-in runners do.
long marked_call(long (*handle)(Request), Request request);

// formats.c

typedef struct {
    char message[TEXT]; // Empty if nothing has failed.
    bool is_assertion;
    int line;
} Failure;

typedef struct {
    Failure body, teardown;
    double body_seconds, seconds;
} Attempt;

typedef struct {
    const char *kind, *name;
    Attempt first, rerun;
} Case;

static inline bool is_set(const Failure *failure) { return failure->message[0]; }

static inline bool has_failed(const Attempt *attempt) {
    return is_set(&attempt->body) || is_set(&attempt->teardown);
}

// Writes results as a real runner does. Any function may be null.
typedef struct {
    void (*begin_suite)(void);
    void (*begin_case)(const char *name);
    void (*log)(int line, const char *text);
    void (*fail)(int line, const char *text);
    void (*end_case)(const char *name, const Attempt *attempt);
    void (*end_suite)(const Case *cases, int count, int failed);
} Format;

Format chosen_format(void);

// process.c

// Stores the options, and returns the number of selected cases.
int start_process(int argc, char **argv, Case cases[MAX_CASES]);
bool equal(const char *a, const char *b);
bool has(const char *option);
double now(void);
void sleep_ms(int milliseconds);
long random_id(void);
// Ends the process as an uncaught exception does, without any further results.
_Noreturn void crash(const char *message);
