// Steps on signals, futexes and children.
#include "steps.h"

#include <linux/futex.h>

static pid_t process;
static int chosen;

// The first step that uses a signal gives it a handler, so that it does not end the process.
static int choose_signal(void) {
    int signal = ONE_OF(SIGUSR1, SIGUSR2, SIGRTMIN, SIGRTMIN + 1);
    printf("signal %d\n", signal);
    struct sigaction action;
    MUST(sigaction(signal, NULL, &action));
    if (action.sa_handler == SIG_DFL) handle(signal, 0);
    return signal;
}

static void show_signal(int signal) {
    SHOW(handled[signal]);
    SHOW(is_blocked(signal));
    SHOW(is_pending(signal));
}

STEP(change_a_disposition, 2) {
    int number = choose_signal();
    if (below(3)) handle(number, ONE_OF(0, SA_RESTART));
    else signal(number, SIG_IGN);
    show_signal(number);
}

STEP(change_the_mask, 4) {
    int signal = choose_signal();
    if (below(2)) block(signal);
    else unblock(signal);
    show_signal(signal);
}

STEP(send_a_signal, 5) {
    int signal = choose_signal(), way = below(4);
    union sigval value = {.sival_int = below(100)};
    if (way == 0) MUST(kill(getpid(), signal));
    if (way == 1) MUST(raise(signal));
    if (way == 2) MUST(sigqueue(getpid(), signal, value));
    if (way == 3) reap(IN_CHILD(MUST(sigqueue(getppid(), signal, value))));
    show_signal(signal);
}

STEP(accept_a_pending_signal, 3) {
    int signal = choose_signal();
    if (!is_blocked(signal)) return;
    siginfo_t info;
    if (SHOW(sigtimedwait(ONLY(signal), &info, TIMESPEC(below(2) * MILLISECOND / 4))) < 0) return;
    SHOW(info.si_code);
    SHOW(info.si_pid == getpid());
    if (info.si_code == SI_QUEUE) SHOW(info.si_value.sival_int);
}

static void send_the_chosen_signal(void) { MUST(kill(process, chosen)); }

// The signal is blocked outside the wait, so it does not matter when it is sent.
STEP(await_a_signal, 4) {
    chosen = choose_signal();
    process = getpid();
    handle(chosen, ONE_OF(0, SA_RESTART));
    unblock(chosen);
    block(chosen);
    sigset_t others;
    sigfillset(&others);
    sigdelset(&others, chosen);
    int way = below(4), result = 0;
    start_helper(send_the_chosen_signal, true);
    if (way == 0) result = sigsuspend(&others);
    if (way == 1) result = ppoll(NULL, 0, NULL, &others);
    if (way == 2) result = pselect(0, NULL, NULL, NULL, TIMESPEC(HOUR), &others);
    if (way == 3) result = sigwaitinfo(ONLY(chosen), NULL);
    int error = result < 0 ? errno : 0;
    join_helper();
    SHOW_ERROR(error);
    show_signal(chosen);
}

STEP(await_an_alarm, 1) {
    block(SIGALRM);
    int64_t began = now();
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){.it_value = to_timeval(MILLISECOND)}, NULL));
    SHOW(accept_signal(SIGALRM).si_signo);
    CHECK(now() - began >= MILLISECOND);
}

static atomic_int *word;
static int futex_flags;

static long futex(int operation, int value, struct timespec *timeout) {
    return syscall(SYS_futex, word, operation | futex_flags, value, timeout, NULL, ~0);
}

// Returns whether the word is in memory that children share.
static bool choose_futex(void) {
    static atomic_int own, *shared;
    if (!shared) shared = shared_memory(sizeof *shared);
    word = below(2) ? &own : shared;
    futex_flags = ONE_OF(0, FUTEX_PRIVATE_FLAG);
    return word == shared && futex_flags == 0;
}

STEP(use_a_futex_alone, 3) {
    choose_futex();
    *word = below(2);
    SHOW(futex(FUTEX_WAIT, 0, TIMESPEC(MILLISECOND / 4)));
    SHOW(futex(FUTEX_WAKE, INT_MAX, NULL));
}

static void wake_the_waiter(void) {
    while (MUST(futex(FUTEX_WAKE, 1, NULL)) == 0) sleep_for(MILLISECOND / 4);
}

STEP(await_a_futex, 4) {
    bool is_shared = choose_futex();
    int operation = ONE_OF(FUTEX_WAIT, FUTEX_WAIT_BITSET);
    bool has_timeout = below(2);
    start_helper(wake_the_waiter, is_shared);
    long result = futex(operation, *word, has_timeout ? TIMESPEC(now() + HOUR) : NULL);
    join_helper();
    SHOW(result);
}

STEP(await_a_child, 3) {
    int status = below(256), signal = ONE_OF(0, 0, SIGTERM, SIGKILL), delay = below(2);
    pid_t child = IN_CHILD({
        if (signal) wait_forever();
        sleep_for(delay * MILLISECOND / 4);
        _exit(status);
    });
    if (signal) {
        SHOW(waitpid(child, NULL, WNOHANG));
        MUST(kill(child, signal));
    }
    if (below(2)) {
        siginfo_t info;
        MUST(waitid(ONE_OF(P_ALL, P_PID), child, &info, WEXITED | WNOWAIT));
        CHECK(info.si_pid == child);
        SHOW(info.si_status);
    }
    SHOW_END(ONE_OF(-1, child));
    SHOW(waitpid(-1, NULL, WNOHANG));
}
