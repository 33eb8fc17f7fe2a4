// The test double of a payment provider. It appends each charge to the file `charges`, and never
// syncs it. A charge with a known idempotency key has no effect.
#include <assert.h>
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "shop.h"

enum { MAX_CHARGES = 4096 };

static struct {
    long account, key;
} charges[MAX_CHARGES];
static int charge_count, file;

static long count_charges(long account) {
    long count = 0;
    for (int i = 0; i < charge_count; i++) count += charges[i].account == account;
    return count;
}

static long handle(Request request) {
    long account = atol(request.account);
    if (!request.id) return count_charges(account);
    for (int i = 0; i < charge_count; i++)
        if (charges[i].key == request.id) return 0;
    assert(charge_count < MAX_CHARGES);
    charges[charge_count].account = account;
    charges[charge_count++].key = request.id;
    if (dprintf(file, "%s_charges %ld\n", request.action, account) < 0) err(1, "can't charge");
    return 0;
}

void run_provider(void) {
    file = open("charges", O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (file < 0) err(1, "can't open the file of charges");
    http_serve(handle);
}
