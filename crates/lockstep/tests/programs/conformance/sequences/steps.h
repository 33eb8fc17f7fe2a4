// What the parts of the generator of random sequences share. main.c describes it.
#pragma once
#include "../harness.h"

typedef enum { FREE, PIPE_READER, PIPE_WRITER, SOCKET, EVENTFD, EPOLL, TIMER, REGULAR } Kind;

// Output refers to descriptors by their slots, since their numbers depend on what was inherited.
typedef struct {
    Kind kind;
    int descriptor;
} Slot;

enum { SLOTS = 12 };
extern Slot slots[SLOTS];

// Defines a step, which is chosen with a probability in proportion to its weight.
#define STEP(name, weight)                                                                         \
    static void step_##name(void);                                                                 \
    __attribute__((constructor)) static void add_##name(void) {                                    \
        add_step(#name, weight, step_##name);                                                      \
    }                                                                                              \
    static void step_##name(void)

void add_step(const char *name, int weight, void (*run)(void));

// A random number below `limit`. Only the thread that runs the steps may call this, at most once
// per expression, because C does not define the order in which it evaluates arguments.
int below(int limit);
#define ONE_OF(...) ((int[]){__VA_ARGS__}[below(COUNT(((int[]){__VA_ARGS__})))])

#define ANY_KIND (~(1u << FREE))
// A random slot whose kind is in a set of bits, or NULL if there is none.
Slot *choose(unsigned kinds);
// Puts a descriptor into a random slot, and closes the one that was there.
void keep(Kind kind, int descriptor);

// Runs `action` in a thread or in a child, at about the time at which the caller begins to wait.
// Its effect must not depend on that order. There is one helper at a time.
void start_helper(void (*action)(void), bool may_be_a_child);
void join_helper(void);

// Waits for `events` by a randomly chosen call, and returns the call's result.
int await_events(int descriptor, short events, int64_t timeout);
