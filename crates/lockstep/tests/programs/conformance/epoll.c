// Epoll's modes of triggering, and changes to its set during a wait.
#include "harness.h"

#include <sys/epoll.h>

static struct epoll_event events[4];
static Channel channel;
static int epoll;

static int change(int operation, int descriptor, uint32_t interest, uint64_t data) {
    return epoll_ctl(epoll, operation, descriptor, &(struct epoll_event){interest, {.u64 = data}});
}

static int wait_ms(int timeout) { return epoll_wait(epoll, events, COUNT(events), timeout); }

static void watch_a_pipe(uint32_t interest) {
    channel = new_pipe();
    epoll = watch(channel.reader, interest);
}

CASE(level_triggered) {
    watch_a_pipe(EPOLLIN);
    SHOW(wait_ms(0));
    pid_t child = IN_CHILD(nap(), put(channel.writer));
    SHOW(wait_ms(-1));
    SHOW(wait_ms(-1));
    take(channel.reader);
    SHOW(wait_ms(1));
    reap(child);
    close(channel.writer);
    SHOW(wait_ms(-1));
    CHECK(events[0].events == EPOLLHUP);
}

CASE(edge_triggered) {
    watch_a_pipe(EPOLLIN | EPOLLET);
    for (int i = 0; i < 2; i++) {
        pid_t child = IN_CHILD(nap(), put(channel.writer));
        SHOW(wait_ms(-1));
        reap(child);
        SHOW(wait_ms(1));
    }
}

CASE(one_shot) {
    watch_a_pipe(EPOLLIN | EPOLLONESHOT);
    put(channel.writer);
    SHOW(wait_ms(-1));
    SHOW(wait_ms(1));
    MUST(change(EPOLL_CTL_MOD, channel.reader, EPOLLIN | EPOLLONESHOT, 7));
    SHOW(wait_ms(-1));
    SHOW(events[0].data.u64);
}

CASE(ready_descriptors_take_turns) {
    epoll = MUST(epoll_create1(0));
    for (int i = 0; i < 3; i++) MUST(change(EPOLL_CTL_ADD, new_pipe().writer, EPOLLOUT, i));
    for (int i = 0; i < 5; i++) {
        MUST(epoll_wait(epoll, events, 1, -1));
        SHOW(events[0].data.u64);
    }
}

static void add_a_ready_descriptor(void) {
    nap();
    MUST(change(EPOLL_CTL_ADD, channel.writer, EPOLLOUT, 7));
}

CASE(a_descriptor_is_added_during_a_wait) {
    watch_a_pipe(EPOLLIN);
    pthread_t thread = start(add_a_ready_descriptor);
    SHOW(wait_ms(-1));
    SHOW(events[0].data.u64);
    join(thread);
}

static atomic_int woken;

static void count_an_event(void) { woken += epoll_wait(epoll, &(struct epoll_event){0}, 1, -1); }

CASE(an_edge_wakes_one_of_two_threads) {
    watch_a_pipe(EPOLLIN | EPOLLET);
    pthread_t threads[] = {start(count_an_event), start(count_an_event)};
    for (int i = 1; i <= 2; i++) {
        nap();
        put(channel.writer);
        UNTIL(woken >= i);
        nap();
        SHOW(woken);
    }
    join(threads[0]);
    join(threads[1]);
}

CASE(an_entry_lasts_as_long_as_its_open_file) {
    watch_a_pipe(EPOLLIN);
    int copy = MUST(dup(channel.reader));
    put(channel.writer);
    close(channel.reader);
    SHOW(wait_ms(-1));
    close(copy);
    SHOW(wait_ms(1));
}

CASE(nested_in_epoll_and_poll) {
    watch_a_pipe(EPOLLIN | EPOLLET);
    int outer = watch(epoll, EPOLLIN);
    pid_t child = IN_CHILD(nap(), put(channel.writer));
    SHOW(poll(&(struct pollfd){outer, POLLIN, 0}, 1, -1));
    SHOW(epoll_wait(outer, events, 1, -1));
    SHOW(wait_ms(-1));
    SHOW(epoll_wait(outer, events, 1, 1));
    reap(child);
}

CASE(shared_with_a_child) {
    watch_a_pipe(EPOLLIN | EPOLLET);
    pid_t child = IN_CHILD(SHOW(wait_ms(-1)));
    nap();
    put(channel.writer);
    reap(child);
    SHOW(wait_ms(0));
}

CASE(timeouts_in_nanoseconds) {
    watch_a_pipe(EPOLLIN);
    int64_t began = now();
    SHOW(MUST(syscall(SYS_epoll_pwait2, epoll, events, 1, TIMESPEC(SHORT + 1), NULL, 0)));
    CHECK(now() - began > SHORT);
    SHOW(syscall(SYS_epoll_pwait2, epoll, events, 1, &(struct timespec){0, -1}, NULL, 0));
}

CASE(errors) {
    watch_a_pipe(EPOLLIN);
    SHOW(epoll_wait(epoll, events, 0, -1));
    SHOW(epoll_wait(channel.reader, events, 1, -1));
    SHOW(epoll_wait(-1, events, 1, -1));
    SHOW(change(EPOLL_CTL_ADD, channel.reader, EPOLLIN, 0));
    SHOW(change(EPOLL_CTL_MOD, channel.writer, EPOLLIN, 0));
    SHOW(change(EPOLL_CTL_ADD, epoll, EPOLLIN, 0));
    SHOW(change(EPOLL_CTL_ADD, open_file("file"), EPOLLIN, 0));
    put(channel.writer);
    SHOW(syscall(SYS_epoll_pwait, epoll, 8, 1, -1, NULL, 0));
}
