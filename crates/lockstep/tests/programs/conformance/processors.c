// The CPUs of a thread, and its CPU-time clock. A case must not depend on how many CPUs there are.
#include "harness.h"

#include <sched.h>
#include <sys/timex.h>

static cpu_set_t cpus;

static int count_of(pid_t id) {
    return sched_getaffinity(id, sizeof cpus, &cpus) ?: CPU_COUNT(&cpus);
}

// Restricts a thread to the last of its CPUs, and returns that CPU.
static int pin(pid_t id) {
    int last = CPU_SETSIZE - 1;
    for (MUST(count_of(id)); !CPU_ISSET(last, &cpus);) last--;
    CPU_ZERO(&cpus);
    CPU_SET(last, &cpus);
    MUST(sched_setaffinity(id, sizeof cpus, &cpus));
    return last;
}

PROGRAM(count_cpus) { SHOW(count_of(0)); }

static void count_in_thread(void) { SHOW(count_of(gettid())); }

CASE(affinity_is_inherited) {
    int cpu = pin(0);
    SHOW(count_of(getpid()));
    CHECK(CPU_ISSET(cpu, &cpus) && sched_getcpu() == cpu);
    join(start(count_in_thread));
    SHOW_END(IN_CHILD(execute("count_cpus", 0)));
}

CASE(affinity_belongs_to_one_thread) {
    int before = count_of(0);
    pid_t child = IN_CHILD(wait_forever());
    pin(child);
    SHOW(count_of(child));
    CHECK(count_of(0) == before);
    kill(child, SIGKILL);
    reap(child);
    SHOW(count_of(child));
}

CASE(affinity_errors) {
    SHOW(sched_setaffinity(0, sizeof cpus, &cpus));
    SHOW(sched_setaffinity(INT_MAX, sizeof cpus, &cpus));
    SHOW(syscall(SYS_sched_setaffinity, 0, sizeof cpus, NULL));
    SHOW(count_of(-1));
}

CASE(the_clock_of_a_process_exists_with_it) {
    clockid_t clock;
    pid_t child = IN_CHILD(wait_forever());
    SHOW_ERROR(clock_getcpuclockid(child, &clock));
    kill(child, SIGKILL);
    reap(child);
    SHOW_ERROR(clock_getcpuclockid(child, &clock));
    SHOW_ERROR(pthread_getcpuclockid(pthread_self(), &clock));
    SHOW(clock_getres(clock, &(struct timespec){0}));
}

CASE(only_the_time_of_day_can_be_adjusted) {
    SHOW(clock_adjtime(CLOCK_MONOTONIC, &(struct timex){0}));
    SHOW(clock_adjtime(99, &(struct timex){0}));
}

CASE(the_pages_of_a_process_by_its_id) {
    long by_zero = syscall(SYS_move_pages, 0, 0, NULL, NULL, NULL, 0);
    CHECK(syscall(SYS_move_pages, getpid(), 0, NULL, NULL, NULL, 0) == by_zero);
}
