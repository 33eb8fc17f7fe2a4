// A till with two bugs, and its test. It charges a retried order twice, and keeps no stock on disk.
#include "shop.h"

static long till(char *order) {
    printf("charging %s\n", strtok(order, " ")), fflush(stdout);
    FILE *charges = fopen("charges", "a");
    fputc('x', charges);
    long count = ftell(charges);
    fclose(charges);
    return nap(100), count;
}

static long stock(char *item) {
    static long last;
    long was = last;
    return last = atol(item), was;
}

int main(int count, char **arguments) {
    if (is(arguments[1], "till")) serve(till);
    if (is(arguments[1], "stock")) serve(stock);
    for (long order = 1; order <= 6; order++) {
        printf("buying item-%ld\n", order), fflush(stdout);
        long charges = insist("till", "order-%ld pin-4711 \033[2J", order);
        if (charges > order) return printf("%ld charges for %ld orders\n", charges, order), 1;
        if (insist("stock", "%ld", order) < order - 1) return printf("item %ld is lost\n", order), 1;
    }
    return 0;
}
