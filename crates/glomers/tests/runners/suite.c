// A suite whose first case has a name that a shell and make would execute. An argument selects a case.
#include "shop.h"

int main(int count, char **arguments) {
    const char *names[] = {"balance > marker $(error executed)", "balance"};
    int number = 0;
    for (int i = 0; i < 2; i++) {
        if (count > 1 && !is(arguments[1], names[i])) continue;
        int has_failed = ask("store", i ? "get second" : "add first") == FAILED;
        dprintf(1, "%sok %d - %s\n", has_failed ? "not " : "", ++number, names[i]);
    }
    printf("1..%d\n", number);
}
