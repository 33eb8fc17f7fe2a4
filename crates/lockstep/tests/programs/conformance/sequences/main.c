// Generates a sequence of system calls from a seed, and prints the result of each.
//
// Usage: sequences run SEED, in an empty directory. The other files here define the steps.
//
// On Linux, the seed determines the output, because each step keeps these rules:
//
// - It blocks only where it has arranged for the wait to end.
// - It joins its helper, and reaps its children.
// - It leaves each timer disarmed, expired or an hour away.
#include "steps.h"

#include <sys/epoll.h>

enum { LENGTH = 150, LENGTH_IN_CHILD = 8 };

typedef struct {
    const char *name;
    int weight;
    void (*run)(void);
} Step;

static Step steps[64];
static int step_count, total_weight;
static uint64_t random_state;

Slot slots[SLOTS];

void add_step(const char *name, int weight, void (*run)(void)) {
    if (step_count == COUNT(steps)) abort();
    steps[step_count++] = (Step){name, weight, run};
    total_weight += weight;
}

// SplitMix64.
int below(int limit) {
    uint64_t bits = random_state += 0x9e3779b97f4a7c15;
    bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
    bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
    return (bits ^ bits >> 31) % limit;
}

static void run_steps(int count) {
    while (count-- > 0) {
        Step *step = steps;
        for (int rest = below(total_weight); rest >= step->weight; step++) rest -= step->weight;
        printf("%s\n", step->name);
        step->run();
    }
}

static int compare_names(const void *one, const void *other) {
    return strcmp(((const Step *)one)->name, ((const Step *)other)->name);
}

PROGRAM(run) {
    // The order of registration depends on the linker.
    qsort(steps, step_count, sizeof *steps, compare_names);
    random_state = argument;
    signal(SIGPIPE, SIG_IGN);
    run_steps(LENGTH);
}

// The child changes the open files that it shares with its parent, and its own copy of the rest.
STEP(continue_in_a_child, 2) {
    int status = below(256), seed = below(INT_MAX);
    static bool is_child;
    if (is_child) return;
    SHOW_END(IN_CHILD({
        is_child = true;
        random_state = seed;
        run_steps(LENGTH_IN_CHILD);
        _exit(status);
    }));
}

Slot *choose(unsigned kinds) {
    int first = below(SLOTS);
    for (int i = 0; i < SLOTS; i++) {
        int index = (first + i) % SLOTS;
        if (kinds & 1u << slots[index].kind) {
            printf("slot %d\n", index);
            return &slots[index];
        }
    }
    return NULL;
}

void keep(Kind kind, int descriptor) {
    int index = below(SLOTS);
    printf("into slot %d\n", index);
    if (slots[index].kind != FREE) MUST(close(slots[index].descriptor));
    slots[index] = (Slot){kind, descriptor};
}

static struct {
    void (*action)(void);
    int64_t delay;
    pid_t child;
    pthread_t thread;
} helper;

static void help(void) {
    if (helper.delay) sleep_for(helper.delay);
    helper.action();
}

void start_helper(void (*action)(void), bool may_be_a_child) {
    helper.action = action;
    helper.delay = below(2) * MILLISECOND / 4;
    helper.child = 0;
    if (may_be_a_child && below(2)) helper.child = IN_CHILD(help());
    else helper.thread = start(help);
}

void join_helper(void) {
    if (helper.child) SHOW_END(helper.child);
    else join(helper.thread);
}

int await_events(int descriptor, short events, int64_t timeout) {
    struct pollfd entry = {descriptor, events, 0};
    fd_set set = {0};
    FD_SET(descriptor, &set);
    fd_set *reads = events & POLLIN ? &set : NULL, *writes = events & POLLOUT ? &set : NULL;
    switch (below(5)) {
    case 0: return poll(&entry, 1, timeout / MILLISECOND);
    case 1: return ppoll(&entry, 1, TIMESPEC(timeout), NULL);
    case 2: return select(descriptor + 1, reads, writes, NULL, TIMEVAL(timeout));
    case 3: return pselect(descriptor + 1, reads, writes, NULL, TIMESPEC(timeout), NULL);
    }
    int epoll = watch(descriptor, events);
    int count = epoll_wait(epoll, &(struct epoll_event){0}, 1, timeout / MILLISECOND);
    close(epoll);
    return count;
}
