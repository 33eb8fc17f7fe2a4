// Sleeps, poll, select and epoll: their timeouts, remaining times, temporary masks and errors.
#include "harness.h"

#include <sys/epoll.h>
#include <sys/select.h>

#define BAD_ADDRESS ((void *)8)
#define READABLE(descriptor) (&(struct pollfd){descriptor, POLLIN, 0})
#define DESCRIPTORS(descriptor) descriptor_set(&(fd_set){0}, descriptor)

// Shows a call that times out, and checks that it took at least `SHORT`.
#define SHOW_TIMEOUT(call)                                                                         \
    do {                                                                                           \
        int64_t began = now();                                                                     \
        show(__LINE__, #call, (errno = 0, call));                                                  \
        CHECK(now() - began >= SHORT);                                                             \
    } while (0)

static struct epoll_event event;
static Channel channel;

static fd_set *descriptor_set(fd_set *set, int descriptor) {
    FD_SET(descriptor, set);
    return set;
}

CASE(sleeps_last_as_long_as_requested) {
    SHOW_TIMEOUT(syscall(SYS_nanosleep, TIMESPEC(SHORT), NULL));
    SHOW_TIMEOUT(clock_nanosleep(CLOCK_MONOTONIC, 0, TIMESPEC(SHORT), NULL));
    SHOW_TIMEOUT(clock_nanosleep(CLOCK_REALTIME, 0, TIMESPEC(SHORT), NULL));
    SHOW_TIMEOUT(clock_nanosleep(CLOCK_BOOTTIME, 0, TIMESPEC(SHORT), NULL));
    SHOW_TIMEOUT(poll(NULL, 0, SHORT / MILLISECOND));
    SHOW_TIMEOUT(select(0, NULL, NULL, NULL, TIMEVAL(SHORT)));
    SHOW(nanosleep(TIMESPEC(0), NULL));
}

CASE(absolute_sleeps_end_at_their_deadline) {
    clockid_t clocks[] = {CLOCK_MONOTONIC, CLOCK_REALTIME, CLOCK_BOOTTIME, CLOCK_TAI};
    for (int i = 0; i < COUNT(clocks); i++) {
        int64_t deadline = read_clock(clocks[i]) + SHORT;
        SHOW_ERROR(clock_nanosleep(clocks[i], TIMER_ABSTIME, TIMESPEC(deadline), NULL));
        CHECK(read_clock(clocks[i]) >= deadline);
        SHOW_ERROR(clock_nanosleep(clocks[i], TIMER_ABSTIME, TIMESPEC(1), NULL));
    }
}

CASE(sleep_errors) {
    SHOW(nanosleep(&(struct timespec){0, SECOND}, NULL));
    SHOW(nanosleep(&(struct timespec){0, -1}, NULL));
    SHOW(nanosleep(&(struct timespec){-1, 0}, NULL));
    SHOW(syscall(SYS_nanosleep, BAD_ADDRESS, NULL));
    SHOW(syscall(SYS_nanosleep, NULL, NULL));
    SHOW(syscall(SYS_nanosleep, TIMESPEC(1), BAD_ADDRESS));
    SHOW_ERROR(clock_nanosleep(99, 0, TIMESPEC(1), NULL));
    SHOW_ERROR(clock_nanosleep(CLOCK_MONOTONIC_RAW, 0, TIMESPEC(1), NULL));
    SHOW_ERROR(clock_nanosleep(CLOCK_MONOTONIC_COARSE, 0, TIMESPEC(1), NULL));
}

CASE(clocks_agree) {
    int64_t before = read_clock(CLOCK_REALTIME_COARSE);
    struct timeval day;
    MUST(gettimeofday(&day, NULL));
    time_t seconds = time(NULL);
    struct timespec trapped;
    MUST(syscall(SYS_clock_gettime, CLOCK_REALTIME, &trapped));
    int64_t after = read_clock(CLOCK_REALTIME);
    CHECK(before / 1000 <= from_timeval(day) / 1000 && from_timeval(day) <= after);
    CHECK(before / SECOND <= seconds && seconds <= after / SECOND);
    CHECK(before <= from_timespec(trapped) && from_timespec(trapped) <= after);
    RECORD(after);
    SHOW(clock_gettime(99, &trapped));
    SHOW(clock_getres(99, &trapped));
    SHOW(clock_getres(CLOCK_MONOTONIC, NULL));
    SHOW(syscall(SYS_clock_gettime, CLOCK_MONOTONIC, BAD_ADDRESS));
}

CASE(a_timeout_clears_the_results) {
    channel = new_pipe();
    struct pollfd entry = {channel.reader, POLLIN, POLLERR};
    SHOW_TIMEOUT(poll(&entry, 1, SHORT / MILLISECOND));
    SHOW(entry.revents);
    struct timespec left = to_timespec(SHORT);
    SHOW_TIMEOUT(syscall(SYS_ppoll, &entry, 1, &left, NULL, 0));
    SHOW(from_timespec(left));
    fd_set *set = DESCRIPTORS(channel.reader);
    struct timeval timeout = to_timeval(SHORT);
    SHOW_TIMEOUT(select(channel.reader + 1, set, NULL, NULL, &timeout));
    SHOW(FD_ISSET(channel.reader, set));
    SHOW(from_timeval(timeout));
}

CASE(poll_reports_each_entry) {
    channel = new_pipe();
    int closed = MUST(dup(channel.reader));
    close(closed);
    struct pollfd entries[] = {
        {channel.reader, POLLIN, 0}, {channel.writer, POLLOUT, 0}, {-1, POLLIN, POLLIN},
        {closed, POLLIN, 0},         {channel.writer, POLLOUT, 0}, {channel.writer, 0, 0},
    };
    SHOW(poll(entries, COUNT(entries), -1));
    for (int i = 0; i < COUNT(entries); i++) SHOW(entries[i].revents);
}

CASE(a_hangup_ends_a_poll_for_no_events) {
    channel = new_pipe();
    pid_t child = IN_CHILD(nap());
    close(channel.writer);
    struct pollfd entry = {channel.reader, 0, 0};
    SHOW(poll(&entry, 1, -7));
    CHECK(entry.revents == POLLHUP);
    reap(child);
}

CASE(poll_and_select_errors) {
    int closed = MUST(dup(STDOUT_FILENO));
    close(closed);
    SHOW(syscall(SYS_ppoll, BAD_ADDRESS, 1, NULL, NULL, 0));
    SHOW(syscall(SYS_ppoll, NULL, 0, BAD_ADDRESS, NULL, 0));
    SHOW(syscall(SYS_ppoll, NULL, UINT_MAX, NULL, NULL, 0));
    SHOW(syscall(SYS_ppoll, NULL, 0, NULL, NO_SIGNALS, 7));
    SHOW(ppoll(NULL, 0, &(struct timespec){0, SECOND}, NULL));
    SHOW(select(-1, NULL, NULL, NULL, NULL));
    SHOW(select(closed + 1, DESCRIPTORS(closed), NULL, NULL, NULL));
    SHOW(select(1, BAD_ADDRESS, NULL, NULL, NULL));
    SHOW(pselect(0, NULL, NULL, NULL, &(struct timespec){-1, 0}, NULL));
}

CASE(select_counts_each_set) {
    channel = new_socket_pair(SOCK_STREAM);
    put(channel.writer);
    fd_set *reads = descriptor_set(DESCRIPTORS(channel.reader), channel.writer);
    fd_set writes = *reads, errors = *reads;
    SHOW(select(FD_SETSIZE, reads, &writes, &errors, NULL));
    CHECK(FD_ISSET(channel.reader, reads) && !FD_ISSET(channel.writer, reads));
    CHECK(FD_ISSET(channel.reader, &writes) && FD_ISSET(channel.writer, &writes));
    CHECK(!FD_ISSET(channel.reader, &errors));
}

CASE(timeouts_may_be_huge) {
    struct timespec huge = {LONG_MAX, SECOND - 1};
    channel = new_pipe();
    for (int i = 0; i < 3; i++) {
        pid_t child = IN_CHILD(nap(), put(channel.writer));
        if (i == 0) SHOW(ppoll(READABLE(channel.reader), 1, &huge, NULL));
        if (i == 1) SHOW(pselect(FD_SETSIZE, DESCRIPTORS(channel.reader), NULL, NULL, &huge, NULL));
        if (i == 2) SHOW(epoll_wait(watch(channel.reader, EPOLLIN), &event, 1, INT_MAX));
        take(channel.reader);
        reap(child);
    }
}

// Each of these waits for up to an hour, and returns the remaining time that the call reported.

static int64_t left_by_select(void) {
    struct timeval left = to_timeval(HOUR);
#ifdef SYS_select
    syscall(SYS_select, FD_SETSIZE, DESCRIPTORS(channel.reader), NULL, NULL, &left);
#else
    select(FD_SETSIZE, DESCRIPTORS(channel.reader), NULL, NULL, &left);
#endif
    return from_timeval(left);
}

static int64_t left_by_pselect(void) {
    struct timespec left = to_timespec(HOUR);
    syscall(SYS_pselect6, FD_SETSIZE, DESCRIPTORS(channel.reader), NULL, NULL, &left, NULL);
    return from_timespec(left);
}

static int64_t left_by_ppoll(void) {
    struct timespec left = to_timespec(HOUR);
    syscall(SYS_ppoll, READABLE(channel.reader), 1, &left, NULL, 0);
    return from_timespec(left);
}

static int64_t left_by_nanosleep(void) {
    struct timespec left = {0};
    syscall(SYS_nanosleep, TIMESPEC(HOUR), &left);
    return from_timespec(left);
}

static int64_t left_by_clock_nanosleep(void) {
    struct timespec left = {0};
    clock_nanosleep(CLOCK_MONOTONIC, 0, TIMESPEC(HOUR), &left);
    return from_timespec(left);
}

static void send_input(void) { put(channel.writer); }

static void send_signal(void) { kill(getppid(), SIGUSR1); }

// A child ends the wait after `SHORT`. On a busy machine the wait may begin late, so this retries
// until the call has deducted a good part of that time.
static void check_remaining_time(int64_t (*left_by_wait)(void), void (*end_wait)(void)) {
    handle(SIGUSR1, 0);
    channel = new_pipe();
    int64_t left, elapsed;
    do {
        pid_t child = IN_CHILD(for (;;) sleep_for(SHORT), end_wait());
        int64_t began = now();
        left = left_by_wait();
        elapsed = now() - began;
        kill(child, SIGKILL);
        reap(child);
        drain(channel.reader);
    } while (left > HOUR - SHORT / 2);
    // A `timeval` is rounded down to microseconds.
    CHECK(left + elapsed >= HOUR - 1000);
    RECORD(left);
}

CASE(time_left_by_select_after_input) { check_remaining_time(left_by_select, send_input); }
CASE(time_left_by_select_after_a_signal) { check_remaining_time(left_by_select, send_signal); }
CASE(time_left_by_pselect_after_input) { check_remaining_time(left_by_pselect, send_input); }
CASE(time_left_by_pselect_after_a_signal) { check_remaining_time(left_by_pselect, send_signal); }
CASE(time_left_by_ppoll_after_input) { check_remaining_time(left_by_ppoll, send_input); }
CASE(time_left_by_ppoll_after_a_signal) { check_remaining_time(left_by_ppoll, send_signal); }
CASE(time_left_by_nanosleep) { check_remaining_time(left_by_nanosleep, send_signal); }
CASE(time_left_by_clock_nanosleep) { check_remaining_time(left_by_clock_nanosleep, send_signal); }

static int masked_ppoll(int64_t timeout, sigset_t *mask) {
    return ppoll(READABLE(channel.reader), 1, TIMESPEC(timeout), mask);
}

static int masked_pselect(int64_t timeout, sigset_t *mask) {
    return pselect(FD_SETSIZE, DESCRIPTORS(channel.reader), NULL, NULL, TIMESPEC(timeout), mask);
}

static int masked_epoll(int64_t timeout, sigset_t *mask) {
    return epoll_pwait(watch(channel.reader, EPOLLIN), &event, 1, timeout / MILLISECOND, mask);
}

static void check_temporary_mask(int (*masked_wait)(int64_t timeout, sigset_t *mask)) {
    channel = new_pipe();
    handle(SIGUSR1, SA_RESTART);
    block(SIGUSR1);

    puts("the mask admits a pending signal");
    raise(SIGUSR1);
    SHOW(masked_wait(HOUR, NO_SIGNALS));
    CHECK(handled[SIGUSR1] == 1 && is_blocked(SIGUSR1));

    puts("the mask admits a later signal");
    pid_t child = IN_CHILD(nap(), send_signal());
    SHOW(masked_wait(HOUR, NO_SIGNALS));
    CHECK(handled[SIGUSR1] == 2 && is_blocked(SIGUSR1));
    reap(child);

    puts("a timeout restores the mask");
    SHOW(masked_wait(SHORT, ONLY(SIGUSR2)));
    CHECK(is_blocked(SIGUSR1) && !is_blocked(SIGUSR2));

    puts("input takes precedence over a pending signal");
    raise(SIGUSR1);
    send_input();
    SHOW(masked_wait(HOUR, NO_SIGNALS));
    CHECK(handled[SIGUSR1] == 2 && is_pending(SIGUSR1));
    take(channel.reader);
    unblock(SIGUSR1);

    puts("the mask delays a signal");
    child = IN_CHILD(nap(), send_signal(), nap(), send_input());
    SHOW(masked_wait(HOUR, ONLY(SIGUSR1)));
    CHECK(handled[SIGUSR1] == 4 && !is_blocked(SIGUSR1));
    reap(child);
}

CASE(temporary_mask_of_ppoll) { check_temporary_mask(masked_ppoll); }
CASE(temporary_mask_of_pselect) { check_temporary_mask(masked_pselect); }
CASE(temporary_mask_of_epoll_pwait) { check_temporary_mask(masked_epoll); }

// The kernel counts socket timeouts in ticks, as the coarse clock does.
CASE(socket_timeouts) {
    channel = new_socket_pair(SOCK_STREAM);
    struct timeval timeout = to_timeval(4 * SHORT);
    MUST(setsockopt(channel.reader, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout));
    MUST(setsockopt(channel.writer, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout));
    char bytes[8];
    int64_t began = read_clock(CLOCK_MONOTONIC_COARSE);
    SHOW(read(MUST(dup(channel.reader)), bytes, sizeof bytes));
    CHECK(read_clock(CLOCK_MONOTONIC_COARSE) - began >= 2 * SHORT);
    put(channel.writer);
    SHOW(recv(channel.reader, bytes, sizeof bytes, MSG_WAITALL));
    fill(channel.writer);
    began = read_clock(CLOCK_MONOTONIC_COARSE);
    SHOW(send(channel.writer, bytes, sizeof bytes, 0));
    CHECK(read_clock(CLOCK_MONOTONIC_COARSE) - began >= 2 * SHORT);
    timeout.tv_usec = 1000000;
    SHOW(setsockopt(channel.reader, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout));
}

static Channel crowd[12], answers;
static atomic_int arrivals;

static void wait_in_the_crowd(void) {
    int own = arrivals++;
    if (own % 2) MUST(poll(&(struct pollfd){crowd[own].reader, POLLIN}, 1, -1));
    MUST(read(crowd[own].reader, &(char){0}, 1));
    MUST(write(answers.writer, &own, sizeof own));
}

// So many long waits are registered with the kernel, and no longer polled.
CASE(each_of_many_long_waits_ends_by_its_own_event) {
    answers = new_pipe();
    for (int index = 0; index < COUNT(crowd); index++) crowd[index] = new_pipe();
    for (int index = 0; index < COUNT(crowd); index++) start(wait_in_the_crowd);
    for (int index = 0; index < 10; index++) nap();
    for (int index = 0, woken; index < COUNT(crowd); index++) {
        if (index % 3) put(crowd[index].writer);
        else close(crowd[index].writer);
        MUST(read(answers.reader, &woken, sizeof woken));
        CHECK(woken == index);
    }
}
