// A shop and its test suite, in one program with the roles `store`, `state`, `api`, `worker` and
// `suite`. An option is a `Format`, a `Variation` of scenario.rs, or the store's `NoSync`.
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

// driver.c

typedef struct {
    const char *verb, *suffix;
    int expiry_seconds;
} Command;

// The command's key consists of the request's action, the suffix and the request's account.
// Without an action, the command has no key.
long execute(Request request, Command command);
// Reconnects and retries at once, as the drivers of Redis do.
long execute_with_retries(Request request, Command command);
long transact(Request request, Command first, Command second);

// service.c

bool has_job(const char *design);
long handle_api(Request request);
_Noreturn void run_worker(void);

// suite.c

int run_suite(void);
