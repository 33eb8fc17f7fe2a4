#include "bank.h"

int main(int argc, char **argv) {
    static Case cases[MAX_CASES];
    int count = start_process(argc, argv, cases);
    if (equal(argv[1], "store")) run_store();
    if (equal(argv[1], "state")) return print_state();
    if (equal(argv[1], "api")) http_serve(handle_api);
    return run_suite(cases, count);
}
