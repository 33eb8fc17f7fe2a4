// The futex system call: which waiters a wake-up reaches, and its errors.
#include "harness.h"

#include <linux/futex.h>
#include <semaphore.h>
#include <sys/shm.h>

#define PAGE_BYTES ((size_t)getpagesize())

typedef struct {
    atomic_int *word;
    int flags;
    uint32_t bits;
    pthread_t thread;
    atomic_bool is_woken;
} Waiter;

static atomic_int first, second;

static long futex(void *word, int operation, int value, const void *timeout, void *other,
                  uint32_t last) {
    return syscall(SYS_futex, word, operation, value, timeout, other, last);
}

static long wait_on(void *word, int flags) { return futex(word, FUTEX_WAIT | flags, 0, 0, 0, 0); }

static long wake(void *word, int flags, int count) {
    return futex(word, FUTEX_WAKE | flags, count, NULL, NULL, 0);
}

static long requeue(int operation, void *from, int woken, long moved, void *to, int expected) {
    return futex(from, operation, woken, (void *)moved, to, expected);
}

// Requeuing a futex's waiters to the same futex counts them, and changes nothing.
static long waiter_count(atomic_int *word, int flags) {
    return MUST(requeue(FUTEX_CMP_REQUEUE | flags, word, 0, INT_MAX, word, *word));
}

static void *run_waiter(void *pointer) {
    Waiter *waiter = pointer;
    int operation = FUTEX_WAIT_BITSET | waiter->flags;
    MUST(futex(waiter->word, operation, *waiter->word, NULL, NULL, waiter->bits));
    waiter->is_woken = true;
    return NULL;
}

// Starts a thread, and returns when the thread is in the futex's queue.
static Waiter *add_waiter(atomic_int *word, int flags, uint32_t bits) {
    Waiter *waiter = malloc(sizeof *waiter);
    *waiter = (Waiter){.word = word, .flags = flags, .bits = bits};
    long before = waiter_count(word, flags);
    pthread_create(&waiter->thread, NULL, run_waiter, waiter);
    UNTIL(waiter_count(word, flags) > before);
    return waiter;
}

static Waiter *add_private(atomic_int *word) { return add_waiter(word, FUTEX_PRIVATE_FLAG, ~0); }

static Waiter *add_shared(atomic_int *word) { return add_waiter(word, 0, ~0); }

static atomic_int *map(int file, int flags, size_t offset) {
    MUST(ftruncate(file, 2 * PAGE_BYTES));
    return (void *)MUST(mmap(NULL, PAGE_BYTES, PROT_READ | PROT_WRITE, flags, file, offset));
}

CASE(wake_returns_how_many_it_woke) {
    SHOW(wake(&first, FUTEX_PRIVATE_FLAG, 1));
    for (int i = 0; i < 5; i++) add_private(&first);
    SHOW(wake(&second, FUTEX_PRIVATE_FLAG, INT_MAX));
    SHOW(wake(&first, FUTEX_PRIVATE_FLAG, 2));
    // Linux wakes one waiter before it looks at the count.
    SHOW(wake(&first, FUTEX_PRIVATE_FLAG, 0));
    SHOW(wake(&first, FUTEX_PRIVATE_FLAG, INT_MAX));
    SHOW(wake(&first, FUTEX_PRIVATE_FLAG, INT_MAX));
}

CASE(timeouts) {
    int64_t began = now();
    SHOW(futex(&first, FUTEX_WAIT_PRIVATE, 0, TIMESPEC(SHORT), NULL, 0));
    CHECK(now() - began >= SHORT);
    int64_t deadline = now() + SHORT;
    SHOW(futex(&first, FUTEX_WAIT_BITSET, 0, TIMESPEC(deadline), NULL, ~0));
    CHECK(now() >= deadline);
    deadline = read_clock(CLOCK_REALTIME) + SHORT;
    SHOW(futex(&first, FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME, 0, TIMESPEC(deadline), NULL, ~0));
    CHECK(read_clock(CLOCK_REALTIME) >= deadline);
    SHOW(futex(&first, FUTEX_WAIT, 0, TIMESPEC(0), NULL, 0));
    SHOW(futex(&first, FUTEX_WAIT_BITSET, 0, TIMESPEC(1), NULL, ~0));
    SHOW(wake(&first, 0, 1));
}

CASE(errors) {
    SHOW(futex(&first, FUTEX_WAIT, 1, NULL, NULL, 0));
    SHOW(futex(&first, FUTEX_WAIT, 1, TIMESPEC(0), NULL, 0));
    SHOW(futex(&first, FUTEX_WAIT, 1, &(struct timespec){0, SECOND}, NULL, 0));
    SHOW(futex(&first, FUTEX_WAIT, 0, &(struct timespec){-1, 0}, NULL, 0));
    SHOW(futex(&first, FUTEX_WAIT, 0, (void *)8, NULL, 0));
    SHOW(wait_on((char *)&first + 1, 0));
    SHOW(wake((char *)&first + 1, FUTEX_PRIVATE_FLAG, 1));
    SHOW(wait_on(NULL, FUTEX_PRIVATE_FLAG));
    SHOW(wake(NULL, FUTEX_PRIVATE_FLAG, 1));
    SHOW(wake(NULL, 0, 1));
    SHOW(futex(&first, FUTEX_WAIT_BITSET, 0, NULL, NULL, 0));
    SHOW(futex(&first, FUTEX_WAKE_BITSET, 1, NULL, NULL, 0));
    SHOW(wake(&first, FUTEX_CLOCK_REALTIME, 1));
    SHOW(futex(&first, 99, 0, NULL, NULL, 0));
    SHOW(requeue(FUTEX_CMP_REQUEUE, &first, 1, 1, &second, 1));
    SHOW(requeue(FUTEX_CMP_REQUEUE, &first, -1, 1, &second, 0));
    SHOW(requeue(FUTEX_REQUEUE, &first, 1, -1, &second, 0));
    SHOW(futex(&first, FUTEX_WAKE_OP, 1, NULL, NULL, 0));
    SHOW(futex(&first, FUTEX_WAKE_OP, 1, NULL, &second, FUTEX_OP(7, 0, FUTEX_OP_CMP_EQ, 0)));
}

CASE(private_and_shared_waiters_are_separate) {
    atomic_int *words[] = {&first, shared_memory(sizeof first)};
    for (int i = 0; i < COUNT(words); i++) {
        add_private(words[i]);
        SHOW(wake(words[i], 0, 1));
        add_shared(words[i]);
        SHOW(wake(words[i], FUTEX_PRIVATE_FLAG, INT_MAX));
        SHOW(wake(words[i], 0, INT_MAX));
    }
}

CASE(private_memory_is_not_shared_with_a_child) {
    add_private(&first);
    add_shared(&first);
    reap(IN_CHILD(SHOW(wake(&first, FUTEX_PRIVATE_FLAG, 1)), SHOW(wake(&first, 0, 1))));
    SHOW(wake(&first, FUTEX_PRIVATE_FLAG, 1));
    SHOW(wake(&first, 0, 1));
}

CASE(a_child_waits_in_shared_memory) {
    atomic_int *word = shared_memory(sizeof *word);
    pid_t child = IN_CHILD(SHOW(wait_on(word, 0)));
    UNTIL(wake(word, 0, 1) == 1);
    SHOW_END(child);
}

CASE(a_waiter_is_older_than_the_second_process) {
    Waiter *waiter = add_shared(shared_memory(sizeof first));
    reap(IN_CHILD(SHOW(wake(waiter->word, 0, 1))));
    join(waiter->thread);
}

CASE(a_waiter_outlives_the_second_process) {
    pid_t child = IN_CHILD(wait_forever());
    Waiter *waiter = add_shared(shared_memory(sizeof first));
    kill(child, SIGKILL);
    reap(child);
    SHOW(wake(waiter->word, 0, 1));
}

CASE(a_killed_waiter_leaves_the_queue) {
    atomic_int *word = shared_memory(sizeof *word);
    pid_t child = IN_CHILD(wait_on(word, 0));
    UNTIL(waiter_count(word, 0) == 1);
    kill(child, SIGKILL);
    SHOW_END(child);
    SHOW(wake(word, 0, 1));
}

CASE(two_mappings_of_a_file) {
    int file = open_file("file");
    add_shared(map(file, MAP_SHARED, PAGE_BYTES) + 1);
    SHOW(wake(map(file, MAP_SHARED, 0) + 1, 0, 1));
    SHOW(wake(map(open_file("other"), MAP_SHARED, PAGE_BYTES) + 1, 0, 1));
    atomic_int *copy = map(file, MAP_PRIVATE, PAGE_BYTES);
    copy[1] = 0;
    SHOW(wake(copy + 1, 0, 1));
    SHOW(wake(map(open_file("file"), MAP_SHARED, PAGE_BYTES) + 1, 0, 1));
}

CASE(an_address_is_mapped_again) {
    int file = MUST(memfd_create("first", 0));
    atomic_int *word = map(file, MAP_SHARED, 0);
    add_shared(word);
    int flags = MAP_SHARED | MAP_ANONYMOUS | MAP_FIXED;
    MUST(mmap(word, PAGE_BYTES, PROT_READ | PROT_WRITE, flags, -1, 0));
    SHOW(wake(word, 0, 1));
    SHOW(wake(map(file, MAP_SHARED, 0), 0, 1));
}

CASE(two_attachments_of_a_segment) {
    int segment = MUST(shmget(IPC_PRIVATE, PAGE_BYTES, 0600));
    atomic_int *one = (void *)MUST(shmat(segment, NULL, 0));
    atomic_int *other = (void *)MUST(shmat(segment, NULL, 0));
    MUST(shmctl(segment, IPC_RMID, NULL));
    add_shared(one);
    SHOW(wake(other, 0, 1));
}

PROGRAM(wake_through_a_descriptor) { SHOW(wake(map(argument, MAP_SHARED, 0), 0, 1)); }

CASE(another_program_maps_the_file) {
    int file = MUST(memfd_create("futex", 0));
    Waiter *waiter = add_shared(map(file, MAP_SHARED, 0));
    reap(IN_CHILD(execute("wake_through_a_descriptor", file)));
    join(waiter->thread);
}

CASE(a_named_semaphore) {
    sem_t *semaphore = sem_open(unique_name(), O_CREAT | O_EXCL, 0600, 0);
    MUST(semaphore == SEM_FAILED ? -1 : 0);
    pid_t child = IN_CHILD({
        sem_close(semaphore);
        semaphore = sem_open(unique_name(), 0);
        sem_unlink(unique_name());
        nap();
        sem_post(semaphore);
    });
    SHOW(sem_wait(semaphore));
    SHOW(sem_trywait(semaphore));
    SHOW_END(child);
}

CASE(bitsets) {
    Waiter *low = add_waiter(&first, 0, 1), *high = add_waiter(&first, 0, 2);
    Waiter *both = add_waiter(&first, 0, 3);
    SHOW(futex(&first, FUTEX_WAKE_BITSET, INT_MAX, NULL, NULL, 4));
    SHOW(futex(&first, FUTEX_WAKE_BITSET, INT_MAX, NULL, NULL, 2));
    join(high->thread);
    join(both->thread);
    CHECK(!low->is_woken);
    SHOW(wake(&first, 0, INT_MAX));
}

CASE(requeue) {
    for (int i = 0; i < 6; i++) add_private(&first);
    SHOW(requeue(FUTEX_CMP_REQUEUE_PRIVATE, &first, 1, 2, &second, 0));
    SHOW(requeue(FUTEX_REQUEUE_PRIVATE, &first, 0, 1, &second, 99));
    SHOW(wake(&second, FUTEX_PRIVATE_FLAG, INT_MAX));
    SHOW(wake(&first, FUTEX_PRIVATE_FLAG, INT_MAX));
}

CASE(requeue_between_processes) {
    atomic_int *words = shared_memory(2 * sizeof *words);
    pid_t child = IN_CHILD(_exit(wait_on(words, 0)));
    UNTIL(requeue(FUTEX_CMP_REQUEUE, words, 0, 1, words + 1, 0) == 1);
    SHOW(wake(words, 0, 1));
    SHOW(wake(words + 1, 0, 1));
    SHOW_END(child);
}

static long wake_op(uint32_t operation) {
    return futex(&first, FUTEX_WAKE_OP_PRIVATE, 1, (void *)1, &second, operation);
}

CASE(wake_op_computes) {
    for (int operation = FUTEX_OP_SET; operation <= FUTEX_OP_XOR; operation++) {
        int arguments[][2] = {{operation, 6}, {operation, -2}, {operation | 8, 4}};
        for (int i = 0; i < COUNT(arguments); i++) {
            second = 12;
            MUST(wake_op(FUTEX_OP((unsigned)arguments[i][0], arguments[i][1], 0, 0)));
            SHOW(second);
        }
    }
}

CASE(wake_op_compares) {
    second = -1;
    for (int comparison = FUTEX_OP_CMP_EQ; comparison <= FUTEX_OP_CMP_GE; comparison++) {
        add_private(&first);
        add_private(&second);
        SHOW(wake_op(FUTEX_OP(FUTEX_OP_ADD, 0, comparison, 1)));
        SHOW(wake(&second, FUTEX_PRIVATE_FLAG, INT_MAX));
    }
}

static void exit_with_an_address_to_clear(void) {
    syscall(SYS_set_tid_address, &first);
    UNTIL(waiter_count(&first, 0) == 1);
    syscall(SYS_exit, 0);
}

CASE(an_exiting_thread_clears_its_address) {
    first = 1;
    start(exit_with_an_address_to_clear);
    SHOW(futex(&first, FUTEX_WAIT, 1, NULL, NULL, 0));
    SHOW(first);
}

CASE(a_waiter_is_requeued_to_an_inheriting_mutex) {
    SHOW(requeue(FUTEX_CMP_REQUEUE_PI_PRIVATE, &first, 1, 1, &second, 0));
}
