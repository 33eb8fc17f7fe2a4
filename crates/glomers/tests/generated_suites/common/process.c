// The command line, the clock, random numbers and crashes.
#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "common.h"

static char **arguments;

bool equal(const char *a, const char *b) { return strcmp(a, b) == 0; }

bool has(const char *option) {
    for (char **argument = arguments; *argument; argument++)
        if (equal(*argument, option)) return true;
    return false;
}

double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

void sleep_ms(int milliseconds) { usleep(milliseconds * 1000); }

long random_id(void) {
    unsigned bits;
    ssize_t size = getrandom(&bits, sizeof bits, 0);
    assert(size == sizeof bits);
    return 1000000000L + bits;
}

void crash(const char *message) {
    fprintf(stderr, "fatal: %s\n", message);
    exit(EXIT_FAILURE);
}

int start_process(int argc, char **argv, Case cases[MAX_CASES]) {
    assert(argc > 1);
    arguments = argv + 2;
    signal(SIGPIPE, SIG_IGN);
    setvbuf(stdout, NULL, _IOLBF, 0);

    int count = 0;
    const char *only = has("--only") ? argv[argc - 1] : NULL;
    for (int i = 2; i < argc; i++) {
        char *name = strchr(argv[i], '=');
        if (!name || (only && !equal(name + 1, only))) continue;
        *name++ = '\0';
        assert(count < MAX_CASES);
        cases[count++] = (Case){.kind = argv[i], .name = name};
    }
    return count;
}
