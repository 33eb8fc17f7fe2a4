#include "shop.h"

Case cases[MAX_CASES];
int case_count;

int main(int argc, char **argv) {
    case_count = start_process(argc, argv, cases);
    if (equal(argv[1], "store")) run_store();
    if (equal(argv[1], "provider")) run_provider();
    if (equal(argv[1], "api")) http_serve(handle_api);
    if (equal(argv[1], "worker")) run_worker();
    return equal(argv[1], "state") ? print_state() : run_suite();
}
