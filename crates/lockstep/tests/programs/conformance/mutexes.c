// Priority-inheriting and robust mutexes, whose futexes hold the id of their owner.
#include "harness.h"

#include <linux/futex.h>

enum { INHERITING = 1, ROBUST = 2, SHARED = 4 };

static struct {
    pthread_mutex_t mutex;
    atomic_bool is_held;
    int count;
} *state;

static pthread_mutex_t *mutex;

static void create_mutex(int kind) {
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_settype(&attributes, PTHREAD_MUTEX_ERRORCHECK);
    if (kind & INHERITING) pthread_mutexattr_setprotocol(&attributes, PTHREAD_PRIO_INHERIT);
    if (kind & ROBUST) pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
    if (kind & SHARED) pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    state = shared_memory(sizeof *state);
    mutex = &state->mutex;
    SHOW_ERROR(pthread_mutex_init(mutex, &attributes));
}

static void lock(void) { MUST((errno = pthread_mutex_lock(mutex)) ? -1 : 0); }

static void unlock(void) { MUST((errno = pthread_mutex_unlock(mutex)) ? -1 : 0); }

static void increment_slowly(void) {
    for (int i = 0; i < 3; i++) {
        lock();
        int count = state->count;
        nap();
        state->count = count + 1;
        unlock();
    }
}

static void check_exclusion(int kind) {
    create_mutex(kind);
    pid_t child = kind & SHARED ? IN_CHILD(increment_slowly()) : 0;
    pthread_t thread = start(increment_slowly);
    increment_slowly();
    join(thread);
    if (child) SHOW_END(child);
    SHOW(state->count);
}

CASE(a_shared_mutex_excludes) { check_exclusion(SHARED); }
CASE(an_inheriting_mutex_excludes) { check_exclusion(INHERITING); }
CASE(a_shared_inheriting_mutex_excludes) { check_exclusion(INHERITING | SHARED); }
CASE(a_shared_robust_mutex_excludes) { check_exclusion(ROBUST | SHARED); }

static void fail_to_lock(void) {
    SHOW_ERROR(pthread_mutex_trylock(mutex));
    SHOW_ERROR(pthread_mutex_unlock(mutex));
    int64_t deadline = read_clock(CLOCK_REALTIME) + SHORT;
    SHOW_ERROR(pthread_mutex_timedlock(mutex, TIMESPEC(deadline)));
    CHECK(read_clock(CLOCK_REALTIME) >= deadline);
    deadline = now() + SHORT;
    // Linux has this timeout since 5.14.
    int error = pthread_mutex_clocklock(mutex, CLOCK_MONOTONIC, TIMESPEC(deadline));
    CHECK(error == EINVAL || (error == ETIMEDOUT && now() >= deadline));
}

CASE(an_inheriting_mutex_times_out) {
    create_mutex(INHERITING);
    lock();
    SHOW_ERROR(pthread_mutex_lock(mutex));
    join(start(fail_to_lock));
    SHOW_ERROR(pthread_mutex_unlock(mutex));
    SHOW_ERROR(pthread_mutex_trylock(mutex));
}

static atomic_uint word;

static long futex(int operation) { return syscall(SYS_futex, &word, operation, 0, NULL, NULL, 0); }

static pid_t owner(void) { return word & FUTEX_TID_MASK; }

CASE(an_inheriting_futex_holds_its_owner) {
    SHOW(futex(FUTEX_UNLOCK_PI_PRIVATE));
    SHOW(futex(FUTEX_LOCK_PI_PRIVATE));
    CHECK(owner() == gettid());
    SHOW(futex(FUTEX_LOCK_PI_PRIVATE));
    SHOW(futex(FUTEX_TRYLOCK_PI_PRIVATE));
    SHOW(futex(FUTEX_UNLOCK_PI_PRIVATE));
    SHOW(word);
    SHOW(futex(FUTEX_TRYLOCK_PI_PRIVATE));
    CHECK(owner() == gettid());
}

static atomic_bool has_tried;

static void take_over(void) {
    SHOW(futex(FUTEX_TRYLOCK_PI_PRIVATE));
    SHOW(futex(FUTEX_UNLOCK_PI_PRIVATE));
    has_tried = true;
    SHOW(futex(FUTEX_LOCK_PI_PRIVATE));
    CHECK(owner() == gettid());
    SHOW(futex(FUTEX_UNLOCK_PI_PRIVATE));
}

// A handler never ends the wait for such a futex, even without `SA_RESTART`.
CASE(an_inheriting_futex_is_handed_over) {
    handle(SIGUSR1, 0);
    word = gettid();
    pthread_t thread = start(take_over);
    UNTIL(has_tried && word & FUTEX_WAITERS);
    nap();
    pthread_kill(thread, SIGUSR1);
    UNTIL(handled[SIGUSR1]);
    nap();
    MUST(futex(FUTEX_UNLOCK_PI_PRIVATE));
    join(thread);
    SHOW(word);
}

static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;

static void await_the_count(void) {
    lock();
    while (state->count == 0) pthread_cond_wait(&condition, mutex);
    state->count++;
    unlock();
}

CASE(a_condition_with_an_inheriting_mutex) {
    create_mutex(INHERITING);
    pthread_t threads[] = {start(await_the_count), start(await_the_count)};
    nap();
    lock();
    state->count = 1;
    pthread_cond_broadcast(&condition);
    nap();
    unlock();
    join(threads[0]);
    join(threads[1]);
    SHOW(state->count);
}

// Returns with the mutex locked, once another thread has begun to wait for it.
static void hold_until_contended(void) {
    lock();
    state->is_held = true;
    // The futex is the first field of a mutex.
    UNTIL(*(atomic_uint *)mutex & FUTEX_WAITERS);
}

static void recover(void) {
    SHOW_ERROR(pthread_mutex_lock(mutex));
    SHOW_ERROR(pthread_mutex_consistent(mutex));
    SHOW_ERROR(pthread_mutex_unlock(mutex));
    SHOW_ERROR(pthread_mutex_trylock(mutex));
}

CASE(the_owner_exited_earlier) {
    create_mutex(ROBUST);
    join(start(lock));
    recover();
}

CASE(a_mutex_that_is_not_recovered) {
    create_mutex(ROBUST);
    join(start(lock));
    SHOW_ERROR(pthread_mutex_trylock(mutex));
    SHOW_ERROR(pthread_mutex_unlock(mutex));
    SHOW_ERROR(pthread_mutex_lock(mutex));
}

static void check_exiting_thread(int kind) {
    create_mutex(kind);
    pthread_t thread = start(hold_until_contended);
    UNTIL(state->is_held);
    recover();
    join(thread);
}

CASE(the_owning_thread_exits) { check_exiting_thread(ROBUST); }
CASE(the_thread_that_owns_an_inheriting_mutex_exits) { check_exiting_thread(ROBUST | INHERITING); }

static void check_ending_process(int kind, void (*end)(void)) {
    create_mutex(kind | ROBUST | SHARED);
    pid_t child = IN_CHILD(hold_until_contended(), end());
    UNTIL(state->is_held);
    recover();
    kill(child, SIGKILL);
    reap(child);
}

static void exit_now(void) { _exit(0); }

static void die(void) { raise(SIGKILL); }

PROGRAM(idle) { wait_forever(); }

static void become_idle(void) { execute("idle", 0); }

CASE(the_owning_process_exits) { check_ending_process(0, exit_now); }
CASE(the_owning_process_is_killed) { check_ending_process(0, die); }
CASE(the_owning_process_executes_a_program) { check_ending_process(0, become_idle); }
CASE(the_process_that_owns_an_inheriting_mutex_is_killed) { check_ending_process(INHERITING, die); }

CASE(the_owner_is_killed_while_it_waits) {
    create_mutex(ROBUST | SHARED);
    pid_t child = IN_CHILD(lock(); state->is_held = true; wait_forever());
    UNTIL(state->is_held);
    kill(child, SIGKILL);
    recover();
    SHOW_END(child);
}
