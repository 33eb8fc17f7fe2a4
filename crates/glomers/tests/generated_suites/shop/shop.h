// A shop and its test suite, in one program with the roles `store`, `state`, `provider`, `api`,
// `worker` and `suite`. An option is a `Format` or a `Variation`.
//
// Each case tests one operation, whose `Design` is the case's kind. The operation `orders` has the
// route `POST /orders/ACCOUNT`, and changes the record `orders:ACCOUNT` from 0 to 1. Its other
// tables have a suffix, as in `orders_items`. The option `assert-orders` gives its case assertions.
#include "../common/common.h"

// main.c

extern Case cases[MAX_CASES];
extern int case_count;

// store.c

_Noreturn void run_store(void);
int print_state(void);

// provider.c

_Noreturn void run_provider(void);

// driver.c

typedef struct {
    const char *verb, *suffix;
    int expiry_seconds;
    long value; // Of a `SET`. The default is 1.
} Command;

// The command's key consists of the request's action, the suffix and the request's account.
// Without an action, the command has no key. With `SharedTable`, the table of every operation is
// `events`, and only those with a suffix remain its own.
long execute(Request request, Command command);
// Reconnects and retries at once, as the drivers of Redis do.
long execute_with_retries(Request request, Command command);
long transact(Request request, Command first, Command second);

// service.c

// Returns null if the name is not that of an operation.
const char *design_of(const char *operation);
// Whether a request only queues its work.
bool has_job(const char *design);
long handle_api(Request request);
_Noreturn void run_worker(void);

// suite.c

int run_suite(void);
