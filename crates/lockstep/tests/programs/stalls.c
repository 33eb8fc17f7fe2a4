// Two workers each add 1 to a total 300 times, a millisecond apart. Prints the total.
// The first argument selects how they add, and the second what else the program does.
#include <assert.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

static long *total;
static void (*add)(long *);
static const char *setting;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static _Thread_local volatile sig_atomic_t traps;

static int is(const char *one, const char *other) { return strcmp(one, other) == 0; }

// A single instruction on x86-64.
static void unlocked(long *number) { ++*number; }

static void locked(long *number) {
    pthread_mutex_lock(&mutex);
    ++*number;
    pthread_mutex_unlock(&mutex);
}

static void relocked(long *number) {
    pthread_mutex_lock(&mutex);
    long old = *number;
    pthread_mutex_unlock(&mutex);
    pthread_mutex_lock(&mutex);
    *number = old + 1;
    pthread_mutex_unlock(&mutex);
}

static void atomic(long *number) {
#ifdef __aarch64__
    // A trap between these instructions makes the store fail.
    __asm__ volatile("1: ldxr x9, [%0]; add x9, x9, 1; stxr w10, x9, [%0]; cbnz w10, 1b"
                     : : "r"(number) : "x9", "x10", "memory");
#else
    __atomic_fetch_add(number, 1, __ATOMIC_SEQ_CST);
#endif
}

static void logged(long *number) {
    long old = *number;
    write(STDERR_FILENO, ".", 1);
    *number = old + 1;
}

static void count_trap(int number) { traps += number == SIGTRAP; }

__attribute__((noinline)) static void *work(void *first_pause_us) {
    sigset_t signals;
    sigfillset(&signals);
    if (is(setting, "blocks")) pthread_sigmask(SIG_BLOCK, &signals, NULL);
    usleep((long)first_pause_us);
    for (int round = 1; round <= 300; round++) {
        add(total);
        usleep(1000);
        if (is(setting, "blocks")) {
            pthread_sigmask(SIG_BLOCK, NULL, &signals);
            assert(sigismember(&signals, SIGTRAP));
        } else if (is(setting, "handles") && round > 100) {
            signal(SIGTRAP, count_trap);
            raise(SIGTRAP);
            assert(traps == round - 100);
        } else if (is(setting, "forks") && round % 30 == 0) {
            long own = 0;
            int status, child = fork();
            if (child == 0) {
                unlocked(&own);
                _exit(own);
            }
            waitpid(child, &status, 0);
            assert(WIFEXITED(status) && WEXITSTATUS(status) == 1);
        }
    }
    return NULL;
}

int main(int count, char **arguments) {
    assert(count == 3);
    const char *how = arguments[1];
    add = is(how, "unlocked") ? unlocked
        : is(how, "relocked") ? relocked
        : is(how, "logged")   ? logged
        : is(how, "atomic")   ? atomic
                              : locked;
    setting = arguments[2];
    total = mmap(NULL, sizeof *total, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (is(setting, "generates")) {
        int access = PROT_READ | PROT_WRITE | PROT_EXEC;
        char *code = mmap(NULL, 64, access, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        add = memcpy(code, add, 64);
        __builtin___clear_cache(code, code + 64);
    }
    if (is(setting, "alone")) {
        work(NULL);
        work(NULL);
    } else if (is(setting, "processes")) {
        int child = fork();
        work(child == 0 ? (void *)500 : NULL);
        if (child == 0) return 0;
        wait(NULL);
    } else {
        pthread_t other;
        pthread_create(&other, NULL, work, (void *)500);
        work(NULL);
        pthread_join(other, NULL);
    }
    printf("%ld", *total);
}
