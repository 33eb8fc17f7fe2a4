// Timers that are descriptors. A timer belongs to the open file, not to a number or a process.
#include "harness.h"

#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <sys/uio.h>

static int create(void) { return MUST(timerfd_create(CLOCK_MONOTONIC, 0)); }

static int set(int timer, int flags, int64_t value, int64_t interval) {
    struct itimerspec setting = {to_timespec(interval), to_timespec(value)};
    return timerfd_settime(timer, flags, &setting, NULL);
}

CASE(a_timer_is_never_writable) { SHOW(events_of(create())); }

CASE(a_timer_rejects_a_write) { SHOW(write(create(), &(uint64_t){1}, 8)); }

static int create_armed(int64_t value) {
    int timer = create();
    MUST(set(timer, 0, value, 0));
    return timer;
}

static int64_t left_of(int timer) {
    struct itimerspec setting;
    return timerfd_gettime(timer, &setting) ? -1 : from_timespec(setting.it_value);
}

static long expirations(int timer) {
    uint64_t count;
    return read(timer, &count, sizeof count) == sizeof count ? (long)count : -1;
}

static int await_readable(int timer) { return poll(&(struct pollfd){timer, POLLIN, 0}, 1, -1); }

static int wait_ms(int epoll, int timeout) {
    return epoll_wait(epoll, &(struct epoll_event){0}, 1, timeout);
}

CASE(one_expiration) {
    int64_t began = now();
    int timer = create_armed(SHORT);
    SHOW(expirations(timer));
    CHECK(now() - began >= SHORT);
    SHOW(left_of(timer));
    SHOW(input_of(timer));
    set_nonblocking(timer, true);
    SHOW(expirations(timer));
}

CASE(deadlines_on_each_clock) {
    clockid_t clocks[] = {CLOCK_MONOTONIC, CLOCK_REALTIME, CLOCK_BOOTTIME};
    for (int i = 0; i < COUNT(clocks); i++) {
        int timer = MUST(timerfd_create(clocks[i], TFD_NONBLOCK | TFD_CLOEXEC));
        SHOW(fcntl(timer, F_GETFD));
        SHOW(expirations(timer));
        int64_t deadline = read_clock(clocks[i]) + SHORT;
        MUST(set(timer, TFD_TIMER_ABSTIME, deadline, 0));
        SHOW(await_readable(timer));
        CHECK(read_clock(clocks[i]) >= deadline);
        CHECK(input_of(timer) == POLLIN);
        uint64_t count;
        SHOW(readv(timer, &(struct iovec){&count, sizeof count}, 1));
        SHOW(count);
    }
}

CASE(expirations_accumulate) {
    int timer = create();
    int64_t began = now();
    MUST(set(timer, 0, MILLISECOND, MILLISECOND));
    sleep_for(SHORT);
    long count = expirations(timer);
    CHECK(count >= SHORT / MILLISECOND && count <= (now() - began) / MILLISECOND);
    count += expirations(timer);
    CHECK(count > SHORT / MILLISECOND && count <= (now() - began) / MILLISECOND);
    RECORD(count);
}

CASE(a_tiny_interval) {
    int timer = create();
    MUST(set(timer, 0, 1, 1));
    sleep_for(SHORT);
    CHECK(expirations(timer) >= SHORT);
}

CASE(a_start_in_the_past) {
    int timer = MUST(timerfd_create(CLOCK_REALTIME, 0));
    MUST(set(timer, TFD_TIMER_ABSTIME, 1, 0));
    SHOW(expirations(timer));
    MUST(set(timer, TFD_TIMER_ABSTIME, read_clock(CLOCK_REALTIME) - 10 * HOUR - HOUR / 2, HOUR));
    SHOW(expirations(timer));
    CHECK(left_of(timer) > 0 && left_of(timer) <= HOUR / 2);
}

// Asio's event loop does this while its next timer is less than a microsecond away.
CASE(time_passes_in_a_loop_over_a_due_timer) {
    int timer = create(), epoll = watch(timer, EPOLLIN);
    int64_t deadline = now() + MILLISECOND / 20;
    do {
        MUST(set(timer, TFD_TIMER_ABSTIME, 1, 0));
        MUST(wait_ms(epoll, -1));
    } while (now() < deadline);
    SHOW(expirations(timer));
}

CASE(setting_returns_the_old_setting) {
    int timer = create();
    MUST(set(timer, 0, HOUR, 2 * HOUR));
    nap();
    struct itimerspec old;
    SHOW(timerfd_settime(timer, 0, &(struct itimerspec){0}, &old));
    CHECK(from_timespec(old.it_value) > HOUR / 2 && from_timespec(old.it_value) < HOUR);
    CHECK(from_timespec(old.it_interval) == 2 * HOUR);
    RECORD(from_timespec(old.it_value));
    SHOW(left_of(timer));
}

CASE(setting_discards_expirations) {
    int timer = create_armed(1);
    SHOW(await_readable(timer));
    MUST(set(timer, 0, HOUR, 0));
    SHOW(input_of(timer));
    MUST(set(timer, 0, 1, 0));
    SHOW(await_readable(timer));
    MUST(set(timer, 0, 0, 0));
    SHOW(input_of(timer));
}

CASE(a_copy_outlives_the_first_descriptor) {
    int timer = create_armed(SHORT), copy = MUST(dup(timer));
    close(timer);
    SHOW(expirations(copy));
    MUST(set(copy, 0, SHORT, 0));
    SHOW(expirations(MUST(fcntl(copy, F_DUPFD_CLOEXEC, 100))));
}

CASE(a_number_is_used_again) {
    int timer = create_armed(MILLISECOND);
    close(timer);
    CHECK(create() == timer);
    sleep_for(SHORT);
    SHOW(input_of(timer));
    MUST(set(timer, 0, MILLISECOND, 0));
    MUST(dup2(new_pipe().reader, timer));
    sleep_for(SHORT);
    SHOW(input_of(timer));
    SHOW(left_of(timer));
}

CASE(shared_with_a_child) {
    int timer = create_armed(SHORT);
    reap(IN_CHILD(SHOW(expirations(timer))));
    SHOW(input_of(timer));
    pid_t child = IN_CHILD(nap(), set(timer, 0, SHORT, 0));
    SHOW(expirations(timer));
    reap(child);
}

PROGRAM(read_the_timer) { SHOW(expirations(argument)); }

CASE(inherited_by_a_program) { execute("read_the_timer", create_armed(SHORT)); }

CASE(outlives_its_creator) {
    Channel done = new_pipe();
    reap(IN_CHILD({
        int timer = create_armed(SHORT);
        IN_CHILD(SHOW(expirations(timer)), put(done.writer));
    }));
    take(done.reader);
}

CASE(in_an_epoll_set) {
    int timer = create(), level = watch(timer, EPOLLIN), edge = watch(timer, EPOLLIN | EPOLLET);
    for (int i = 0; i < 2; i++) {
        MUST(set(timer, 0, SHORT, 0));
        SHOW(wait_ms(edge, -1));
        SHOW(wait_ms(edge, 1));
        SHOW(wait_ms(level, -1));
        SHOW(wait_ms(level, -1));
    }
    SHOW(expirations(timer));
    SHOW(wait_ms(level, 1));
}

CASE(errors) {
    int timer = create_armed(HOUR);
    SHOW(timerfd_create(99, 0));
    SHOW(timerfd_create(CLOCK_MONOTONIC_RAW, 0));
    SHOW(timerfd_create(CLOCK_MONOTONIC, 1));
    SHOW(set(timer, 4, HOUR, 0));
    SHOW(timerfd_settime(timer, 0, &(struct itimerspec){.it_value = {0, SECOND}}, NULL));
    SHOW(timerfd_settime(timer, 0, &(struct itimerspec){.it_interval = {-1, 0}}, NULL));
    SHOW(syscall(SYS_timerfd_settime, timer, 0, 8, NULL));
    SHOW(syscall(SYS_timerfd_gettime, timer, 8));
    SHOW(set(-1, 0, HOUR, 0));
    SHOW(set(new_pipe().reader, 0, HOUR, 0));
    SHOW(read(timer, &(uint32_t){0}, 4));
}
