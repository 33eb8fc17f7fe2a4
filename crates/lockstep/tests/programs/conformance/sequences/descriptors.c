// Steps on pipes, socket pairs, eventfds, timers and epoll sets.
#include "steps.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#define STREAMS (1u << PIPE_READER | 1u << PIPE_WRITER | 1u << SOCKET)
#define POLLABLE (STREAMS | 1u << EVENTFD | 1u << TIMER)

static unsigned char bytes[300000];

static unsigned checksum(long size) {
    unsigned sum = 0;
    for (long i = 0; i < size; i += 61) sum = 31 * sum + bytes[i];
    return sum;
}

static void generate(long size) {
    int first = below(256);
    for (long i = 0; i < size; i += 61) bytes[i] = first + i;
}

static void keep_channel(Channel channel, Kind reader, Kind writer) {
    keep(reader, channel.reader);
    keep(writer, channel.writer);
}

STEP(open_a_pipe, 3) { keep_channel(new_pipe(), PIPE_READER, PIPE_WRITER); }

STEP(open_a_socket_pair, 3) {
    keep_channel(new_socket_pair(ONE_OF(SOCK_STREAM, SOCK_SEQPACKET)), SOCKET, SOCKET);
}

STEP(open_an_eventfd, 2) {
    int count = below(3);
    keep(EVENTFD, MUST(eventfd(count, ONE_OF(0, EFD_SEMAPHORE))));
}

STEP(open_a_timer, 3) {
    keep(TIMER, MUST(timerfd_create(ONE_OF(CLOCK_MONOTONIC, CLOCK_REALTIME), 0)));
}

STEP(open_an_epoll_set, 2) { keep(EPOLL, MUST(epoll_create1(0))); }

STEP(duplicate, 3) {
    Slot *slot = choose(ANY_KIND);
    if (slot) keep(slot->kind, MUST(dup(slot->descriptor)));
}

STEP(duplicate_over_another, 2) {
    Slot *from = choose(ANY_KIND), *to = choose(ANY_KIND);
    if (!from) return;
    MUST(dup2(from->descriptor, to->descriptor));
    to->kind = from->kind;
}

STEP(close, 2) {
    Slot *slot = choose(ANY_KIND);
    if (slot) SHOW(close(slot->descriptor)), slot->kind = FREE;
}

STEP(write_without_waiting, 8) {
    Slot *slot = choose(STREAMS);
    if (!slot) return;
    int size = ONE_OF(0, 1, 100, 5000, 40000);
    generate(size);
    set_nonblocking(slot->descriptor, true);
    SHOW(write(slot->descriptor, bytes, size));
    set_nonblocking(slot->descriptor, false);
}

// A descriptor that is ready is read in blocking mode.
STEP(read, 8) {
    Slot *slot = choose(POLLABLE);
    if (!slot) return;
    bool is_ready = input_of(slot->descriptor) & (POLLIN | POLLHUP);
    set_nonblocking(slot->descriptor, !is_ready);
    long size = SHOW(read(slot->descriptor, bytes, ONE_OF(1, 8, 5000, 70000)));
    SHOW(checksum(size));
    set_nonblocking(slot->descriptor, false);
}

STEP(shut_down, 1) {
    Slot *slot = choose(1u << SOCKET);
    if (slot) SHOW(shutdown(slot->descriptor, ONE_OF(SHUT_RD, SHUT_WR)));
}

STEP(post_an_event, 3) {
    Slot *slot = choose(1u << EVENTFD);
    if (slot) SHOW(eventfd_write(slot->descriptor, below(3)));
}

// Under virtual time a timer is always writable, which a case of its own shows.
static short events_for(const Slot *slot, short events) {
    return slot->kind == TIMER ? POLLIN : events;
}

STEP(poll_all, 4) {
    struct pollfd entries[SLOTS];
    for (int i = 0; i < SLOTS; i++) {
        int descriptor = slots[i].kind == FREE ? -1 : slots[i].descriptor;
        short events = events_for(&slots[i], ONE_OF(POLLIN, POLLIN | POLLOUT));
        entries[i] = (struct pollfd){descriptor, events, 0};
    }
    SHOW(poll(entries, SLOTS, below(2)));
    for (int i = 0; i < SLOTS; i++) printf(i < SLOTS - 1 ? "%x " : "%x\n", entries[i].revents);
}

STEP(wait_briefly, 3) {
    Slot *slot = choose(POLLABLE);
    if (!slot) return;
    short events = events_for(slot, ONE_OF(POLLIN, POLLOUT));
    int64_t began = now();
    if (SHOW(await_events(slot->descriptor, events, MILLISECOND)) > 0) return;
    CHECK(now() - began >= MILLISECOND);
}

STEP(change_an_epoll_set, 8) {
    Slot *epoll = choose(1u << EPOLL), *slot = choose(POLLABLE);
    if (!epoll || !slot) return;
    short events = events_for(slot, ONE_OF(EPOLLIN, EPOLLIN | EPOLLOUT));
    struct epoll_event event = {events, {.u32 = slot - slots}};
    event.events |= ONE_OF(0, EPOLLET, EPOLLONESHOT);
    int operation = ONE_OF(EPOLL_CTL_ADD, EPOLL_CTL_ADD, EPOLL_CTL_MOD, EPOLL_CTL_DEL);
    SHOW(epoll_ctl(epoll->descriptor, operation, slot->descriptor, &event));
}

STEP(wait_in_an_epoll_set, 6) {
    Slot *epoll = choose(1u << EPOLL);
    if (!epoll) return;
    struct epoll_event events[64];
    int count = SHOW(epoll_wait(epoll->descriptor, events, COUNT(events), below(2)));
    // The order of events is not specified.
    uint32_t by_slot[SLOTS] = {0};
    for (int i = 0; i < count; i++) by_slot[events[i].data.u32] |= events[i].events;
    for (int i = 0; i < SLOTS; i++) printf(i < SLOTS - 1 ? "%x " : "%x\n", by_slot[i]);
}

static int target;

static void set_timer(int timer, int flags, int64_t value) {
    MUST(timerfd_settime(timer, flags, &(struct itimerspec){.it_value = to_timespec(value)}, NULL));
}

STEP(disarm_or_postpone_a_timer, 2) {
    Slot *slot = choose(1u << TIMER);
    if (!slot) return;
    struct itimerspec old;
    MUST(timerfd_gettime(slot->descriptor, &old));
    SHOW(from_timespec(old.it_value) > HOUR / 2);
    set_timer(slot->descriptor, 0, below(2) * HOUR);
}

STEP(await_a_timer, 5) {
    Slot *slot = choose(1u << TIMER);
    if (!slot) return;
    if (below(3)) set_timer(slot->descriptor, 0, MILLISECOND / 4);
    else set_timer(slot->descriptor, TFD_TIMER_ABSTIME, 1);
    if (below(2)) SHOW(await_events(slot->descriptor, POLLIN, HOUR));
    else SHOW(read(slot->descriptor, bytes, 8));
}

static void post(void) { MUST(eventfd_write(target, 1)); }

STEP(await_an_event, 3) {
    Slot *slot = choose(1u << EVENTFD);
    if (!slot || input_of(slot->descriptor) & POLLIN) return;
    target = slot->descriptor;
    start_helper(post, true);
    long result = below(2) ? await_events(target, POLLIN, HOUR) : read(target, bytes, 8);
    join_helper();
    SHOW(result);
}

static long transfer_size;
static unsigned char outgoing[sizeof bytes];

static void transmit(void) {
    if (MUST(write(target, outgoing, transfer_size)) != transfer_size) puts("short write: FAILED");
}

// Both sides block, on a channel that no other step has used.
STEP(transfer, 3) {
    bool is_socket = below(2);
    Channel channel = is_socket ? new_socket_pair(SOCK_STREAM) : new_pipe();
    target = channel.writer;
    transfer_size = ONE_OF(1, 5000, 70000, sizeof bytes);
    generate(transfer_size);
    memcpy(outgoing, bytes, transfer_size);
    memset(bytes, 0, transfer_size);
    bool waits_for_all = is_socket && below(2), polls_first = below(2);
    start_helper(transmit, true);
    if (polls_first) MUST(await_events(channel.reader, POLLIN, HOUR));
    long total = waits_for_all ? MUST(recv(channel.reader, bytes, transfer_size, MSG_WAITALL)) : 0;
    while (!waits_for_all && total < transfer_size) {
        total += MUST(read(channel.reader, bytes + total, transfer_size - total));
    }
    join_helper();
    CHECK(total == transfer_size && memcmp(bytes, outgoing, total) == 0);
    close(channel.reader);
    close(channel.writer);
}
