// Timers that send signals: alarm, setitimer and POSIX timers.
#include "harness.h"

static int set_interval_timer(int64_t value, int64_t interval, struct itimerval *old) {
    struct itimerval setting = {to_timeval(interval), to_timeval(value)};
    return setitimer(ITIMER_REAL, &setting, old);
}

static int64_t interval_timer_left(void) {
    struct itimerval setting;
    MUST(getitimer(ITIMER_REAL, &setting));
    return from_timeval(setting.it_value);
}

CASE(an_alarm_ends_a_wait) {
    handle(SIGALRM, 0);
    block(SIGALRM);
    int64_t began = now();
    SHOW(alarm(1));
    SHOW(sigsuspend(NO_SIGNALS));
    CHECK(now() - began >= SECOND);
    SHOW(last_signal.si_code);
    SHOW(last_signal.si_pid);
    SHOW(alarm(0));
}

CASE(alarm_and_setitimer_are_one_timer) {
    int64_t began = now();
    SHOW(alarm(3600));
    nap();
    int64_t left = interval_timer_left();
    CHECK(left < HOUR && left >= HOUR - (now() - began) - 1000);
    RECORD(left);
    MUST(set_interval_timer(2 * HOUR, HOUR, NULL));
    unsigned seconds = alarm(0);
    CHECK(seconds > 3600 && seconds <= 7200);
    SHOW(interval_timer_left());
}

CASE(an_alarm_without_a_handler_kills) {
    SHOW_END(IN_CHILD(set_interval_timer(SHORT, 0, NULL), wait_forever()));
}

CASE(an_interval_timer_repeats) {
    block(SIGALRM);
    int64_t began = now();
    MUST(set_interval_timer(SHORT, SHORT / 2, NULL));
    for (int i = 0; i < 3; i++) accept_signal(SIGALRM);
    CHECK(now() - began >= 2 * SHORT);
    struct itimerval old;
    SHOW(set_interval_timer(0, 0, &old));
    CHECK(from_timeval(old.it_interval) == SHORT / 2 && from_timeval(old.it_value) <= SHORT / 2);
}

PROGRAM(check_the_alarm) { CHECK(interval_timer_left() > 0); }

CASE(an_alarm_survives_exec_but_not_fork) {
    alarm(3600);
    reap(IN_CHILD(SHOW(interval_timer_left())));
    execute("check_the_alarm", 0);
}

static void set_an_alarm(void) { MUST(set_interval_timer(SHORT, 0, NULL)); }

CASE(an_alarm_outlives_its_thread) {
    block(SIGALRM);
    join(start(set_an_alarm));
    SHOW(accept_signal(SIGALRM).si_code);
}

CASE(setitimer_errors) {
    SHOW(setitimer(99, &(struct itimerval){0}, NULL));
    SHOW(getitimer(99, &(struct itimerval){0}));
    SHOW(setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {0, 1000000}}, NULL));
    SHOW(setitimer(ITIMER_REAL, &(struct itimerval){.it_interval = {-1, 0}}, NULL));
    SHOW(syscall(SYS_setitimer, ITIMER_REAL, 8, NULL));
    SHOW(syscall(SYS_getitimer, ITIMER_REAL, 8));
}

static timer_t create(clockid_t clock, struct sigevent *event) {
    timer_t timer;
    MUST(timer_create(clock, event, &timer));
    return timer;
}

// A timer that sends SIGRTMIN with a value. The signal is blocked.
static timer_t create_signaling(clockid_t clock, int value) {
    block(SIGRTMIN);
    struct sigevent event = {.sigev_signo = SIGRTMIN, .sigev_value.sival_int = value};
    return create(clock, &event);
}

static int set(timer_t timer, int flags, int64_t value, int64_t interval) {
    struct itimerspec setting = {to_timespec(interval), to_timespec(value)};
    return timer_settime(timer, flags, &setting, NULL);
}

static int64_t left_of(timer_t timer) {
    struct itimerspec setting;
    return timer_gettime(timer, &setting) ? -1 : from_timespec(setting.it_value);
}

CASE(a_timer_sends_its_value) {
    clockid_t clocks[] = {CLOCK_MONOTONIC, CLOCK_REALTIME, CLOCK_BOOTTIME};
    for (int i = 0; i < COUNT(clocks); i++) {
        timer_t timer = create_signaling(clocks[i], 40 + i);
        int64_t deadline = read_clock(clocks[i]) + SHORT;
        MUST(set(timer, TIMER_ABSTIME, deadline, 0));
        siginfo_t info = accept_signal(SIGRTMIN);
        CHECK(read_clock(clocks[i]) >= deadline);
        CHECK(info.si_code == SI_TIMER && info.si_overrun == 0);
        SHOW(info.si_value.sival_int);
        SHOW(left_of(timer));
    }
}

CASE(a_timer_sends_sigalrm_by_default) {
    handle(SIGALRM, 0);
    int timer;
    MUST(syscall(SYS_timer_create, CLOCK_MONOTONIC, NULL, &timer));
    MUST(syscall(SYS_timer_settime, timer, 0, &(struct itimerspec){.it_value = {0, 1}}, NULL));
    UNTIL(handled[SIGALRM]);
    CHECK(last_signal.si_code == SI_TIMER && last_signal.si_timerid == timer);
    CHECK(last_signal.si_value.sival_int == timer);
}

CASE(each_timer_has_its_own_deadline) {
    int64_t deadlines[3];
    for (int i = 0; i < COUNT(deadlines); i++) {
        deadlines[i] = now() + SHORT / (i + 1);
        MUST(set(create_signaling(CLOCK_MONOTONIC, i), TIMER_ABSTIME, deadlines[i], 0));
    }
    int fired = 0;
    for (int i = 0; i < COUNT(deadlines); i++) {
        int index = accept_signal(SIGRTMIN).si_value.sival_int;
        CHECK(now() >= deadlines[index]);
        fired |= 1 << index;
    }
    CHECK(fired == 7);
}

CASE(a_start_in_the_past_counts_as_overruns) {
    timer_t timer = create_signaling(CLOCK_REALTIME, 0);
    MUST(set(timer, TIMER_ABSTIME, read_clock(CLOCK_REALTIME) - 10 * HOUR - HOUR / 2, HOUR));
    SHOW(accept_signal(SIGRTMIN).si_overrun);
    SHOW(timer_getoverrun(timer));
    CHECK(left_of(timer) > 0 && left_of(timer) <= HOUR / 2);
    CHECK(!is_pending(SIGRTMIN));
}

CASE(a_blocked_signal_counts_overruns) {
    timer_t timer = create_signaling(CLOCK_MONOTONIC, 0);
    int64_t began = now();
    MUST(set(timer, 0, MILLISECOND, MILLISECOND));
    sleep_for(SHORT);
    int overruns = accept_signal(SIGRTMIN).si_overrun;
    CHECK(overruns >= SHORT / MILLISECOND - 1 && overruns < (now() - began) / MILLISECOND);
    CHECK(timer_getoverrun(timer) == overruns);
    RECORD(overruns);
}

CASE(a_timer_without_a_signal) {
    timer_t timer = create(CLOCK_MONOTONIC, &(struct sigevent){.sigev_notify = SIGEV_NONE});
    SHOW(left_of(timer));
    MUST(set(timer, 0, HOUR, 0));
    nap();
    CHECK(left_of(timer) > HOUR / 2 && left_of(timer) < HOUR);
    MUST(set(timer, 0, MILLISECOND, 0));
    nap();
    SHOW(left_of(timer));
}

CASE(a_disarmed_or_deleted_timer_is_silent) {
    timer_t disarmed = create_signaling(CLOCK_MONOTONIC, 0), deleted;
    bool was_in_time;
    do {
        while (sigtimedwait(ONLY(SIGRTMIN), NULL, TIMESPEC(0)) > 0) {}
        int64_t deadline = now() + SHORT;
        deleted = create_signaling(CLOCK_MONOTONIC, 0);
        MUST(set(disarmed, TIMER_ABSTIME, deadline, 0));
        MUST(set(deleted, TIMER_ABSTIME, deadline, 0));
        MUST(set(disarmed, 0, 0, SHORT));
        MUST(timer_delete(deleted));
        was_in_time = now() < deadline;
    } while (!was_in_time);
    SHOW(sigtimedwait(ONLY(SIGRTMIN), NULL, TIMESPEC(2 * SHORT)));
    SHOW(left_of(disarmed));
    SHOW(left_of(deleted));
}

static void signal_this_thread(void) {
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGUSR1};
    // Older C libraries have no other name for this field.
    event._sigev_un._tid = gettid();
    MUST(set(create(CLOCK_MONOTONIC, &event), 0, SHORT, 0));
    UNTIL(handled[SIGUSR1]);
    CHECK(last_handling_thread == gettid());
}

CASE(a_timer_signals_one_thread) {
    handle(SIGUSR1, 0);
    join(start(signal_this_thread));
}

static void write_a_byte(union sigval descriptor) { put(descriptor.sival_int); }

CASE(a_timer_starts_a_thread) {
    Channel channel = new_pipe();
    struct sigevent event = {.sigev_notify = SIGEV_THREAD, .sigev_value.sival_int = channel.writer};
    event.sigev_notify_function = write_a_byte;
    MUST(set(create(CLOCK_MONOTONIC, &event), 0, SHORT, 0));
    SHOW(read(channel.reader, &(char){0}, 1));
}

PROGRAM(look_for_the_timer) {
    SHOW(syscall(SYS_timer_gettime, argument, &(struct itimerspec){0}));
}

CASE(a_timer_survives_neither_fork_nor_exec) {
    int timer;
    MUST(syscall(SYS_timer_create, CLOCK_MONOTONIC, NULL, &timer));
    reap(IN_CHILD(SHOW(syscall(SYS_timer_delete, timer))));
    SHOW(syscall(SYS_timer_getoverrun, timer));
    execute("look_for_the_timer", timer);
}

CASE(timer_errors) {
    timer_t timer = create_signaling(CLOCK_MONOTONIC, 0), unused;
    SHOW(timer_create(99, NULL, &unused));
    SHOW(timer_create(CLOCK_MONOTONIC_RAW, NULL, &unused));
    SHOW(timer_create(CLOCK_MONOTONIC, &(struct sigevent){.sigev_signo = NSIG}, &unused));
    SHOW(timer_create(CLOCK_MONOTONIC, &(struct sigevent){.sigev_notify = 99}, &unused));
    SHOW(timer_settime(timer, 0, &(struct itimerspec){.it_value = {0, SECOND}}, NULL));
    SHOW(timer_settime(timer, 0, &(struct itimerspec){{0, -1}, {1, 0}}, NULL));
    SHOW(timer_settime(timer, 0, NULL, NULL));
    SHOW(timer_delete(timer));
    SHOW(timer_delete(timer));
    SHOW(set(timer, 0, HOUR, 0));
}

// A real clock may be coarser than its reads are quick, so a system call separates them.
MACHINE_CASE(a_fine_clock_advances_without_a_wait) {
    clockid_t clocks[] = {CLOCK_REALTIME, CLOCK_MONOTONIC, CLOCK_MONOTONIC_RAW, CLOCK_BOOTTIME};
    for (int index = 0; index < COUNT(clocks); index++) {
        int64_t first = read_clock(clocks[index]);
        struct timespec called;
        MUST(syscall(SYS_clock_gettime, clocks[index], &called));
        CHECK(first < from_timespec(called));
        reap(IN_CHILD(CHECK(from_timespec(called) < read_clock(clocks[index]))));
        RECORD(read_clock(clocks[index]));
    }
}
