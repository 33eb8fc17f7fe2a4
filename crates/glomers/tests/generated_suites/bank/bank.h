// A bank and its test suite, in one program with the roles `store`, `state`, `api` and `suite`.
//
// An option is a `Bug`, a `Format` or a `Variation` of scenario.rs. A case's kind is a `Case`.
// special_cases.rs describes the other options and kinds.
#include "../common/common.h"

enum { OPENING_BALANCE = 100, AMOUNT = 10 };

// service.c

_Noreturn void run_store(void);
int print_state(void);
long handle_api(Request request);

// suite.c

int run_suite(Case *cases, int count);
