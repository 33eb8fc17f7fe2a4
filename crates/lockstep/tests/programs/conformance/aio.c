// Linux AIO on regular files.
#include "harness.h"

#include <linux/aio_abi.h>
#include <sys/eventfd.h>
#include <sys/uio.h>

#define SUBMIT(context, ...)                                                                       \
    ({                                                                                             \
        struct iocb *list[] = {__VA_ARGS__};                                                       \
        syscall(SYS_io_submit, context, (long)COUNT(list), list);                                  \
    })

static struct io_event events[8];
static aio_context_t context;

static void set_up(void) { MUST(syscall(SYS_io_setup, 8, &context)); }

static long get_events(long least, long most, struct timespec *timeout) {
    return syscall(SYS_io_getevents, context, least, most, events, timeout);
}

static struct iocb request(int operation, int file, const void *buffer, long length, long offset) {
    return (struct iocb){.aio_data = 7, .aio_lio_opcode = operation, .aio_fildes = file,
                         .aio_buf = (long)buffer, .aio_nbytes = length, .aio_offset = offset};
}

// Returns the result of the request's event, or the error of its submission.
static long perform(struct iocb block) {
    if (SUBMIT(context, &block) < 0) return -1;
    MUST(get_events(1, 1, NULL));
    CHECK(events[0].data == 7 && events[0].obj == (uintptr_t)&block && events[0].res2 == 0);
    RECORD(now());
    return events[0].res;
}

CASE(reads_writes_and_syncs) {
    set_up();
    int file = open_file("file");
    char text[16] = "";
    struct iovec parts[] = {{"cd", 2}, {"ef", 2}}, halves[] = {{text + 3, 3}, {text, 3}};
    SHOW(perform(request(IOCB_CMD_PWRITE, file, "ab", 2, 0)));
    SHOW(perform(request(IOCB_CMD_PWRITEV, file, parts, 2, 2)));
    SHOW(perform(request(IOCB_CMD_FSYNC, file, NULL, 0, 0)));
    SHOW(perform(request(IOCB_CMD_FDSYNC, file, NULL, 0, 0)));
    SHOW(perform(request(IOCB_CMD_PREAD, file, text, 15, 1)));
    SHOW_TEXT(text);
    SHOW(perform(request(IOCB_CMD_PREADV, file, halves, 2, 0)));
    SHOW_TEXT(text);
    SHOW(perform(request(IOCB_CMD_PREAD, file, text, 15, 100)));
    SHOW(lseek(file, 0, SEEK_CUR));
}

CASE(appends_and_synchronous_writes) {
    set_up();
    int file = open_file("file"), appending = MUST(open("file", O_WRONLY | O_APPEND | O_DSYNC));
    struct iocb flagged = request(IOCB_CMD_PWRITE, file, "ef", 2, 0);
    flagged.aio_rw_flags = RWF_APPEND | RWF_DSYNC;
    SHOW(perform(request(IOCB_CMD_PWRITE, appending, "ab", 2, 0)));
    SHOW(perform(request(IOCB_CMD_PWRITE, appending, "cd", 2, 0)));
    SHOW(perform(flagged));
    char text[16] = "";
    SHOW(read(file, text, 15));
    SHOW_TEXT(text);
}

CASE(a_large_transfer) {
    enum { LENGTH = (2 << 20) + 5 };
    static char out[LENGTH], in[LENGTH + 1];
    for (int i = 0; i < LENGTH; i++) out[i] = i % 251;
    set_up();
    int file = open_file("file");
    SHOW(perform(request(IOCB_CMD_PWRITE, file, out, LENGTH, 3)));
    SHOW(perform(request(IOCB_CMD_PREAD, file, in, LENGTH + 1, 3)));
    CHECK(memcmp(in, out, LENGTH) == 0);
}

CASE(bad_requests) {
    SHOW(syscall(SYS_io_setup, 0, &context));
    SHOW(get_events(0, 1, NULL));
    set_up();
    SHOW(syscall(SYS_io_setup, 8, &context));
    int file = open_file("file");
    char byte;
    SHOW(perform(request(IOCB_CMD_PWRITE, 999, "a", 1, 0)));
    SHOW(perform(request(IOCB_CMD_PWRITE, open("file", O_RDONLY), "a", 1, 0)));
    SHOW(perform(request(IOCB_CMD_PREAD, open("file", O_WRONLY), &byte, 1, 0)));
    SHOW(perform(request(IOCB_CMD_PWRITE, file, "a", 1, -1)));
    SHOW(perform(request(IOCB_CMD_PWRITE, file, NULL, 1, 0)));
    SHOW(perform(request(IOCB_CMD_FSYNC, file, NULL, 1, 0)));
    SHOW(perform(request(IOCB_CMD_FSYNC, new_pipe().writer, NULL, 0, 0)));
    SHOW(perform(request(99, file, NULL, 0, 0)));
    struct iocb good = request(IOCB_CMD_PWRITE, file, "a", 1, 0), bad = good;
    bad.aio_flags = IOCB_FLAG_RESFD;
    bad.aio_resfd = file;
    SHOW(SUBMIT(context, &bad, &good));
    SHOW(SUBMIT(context, &good, &bad, &good));
    SHOW(syscall(SYS_io_cancel, context, &good, events));
    SHOW(get_events(2, 1, NULL));
    SHOW_END(IN_CHILD(SHOW(SUBMIT(context, &good))));
    SHOW(syscall(SYS_io_destroy, context));
    SHOW(syscall(SYS_io_destroy, context));
}

CASE(an_eventfd_counts_completions) {
    set_up();
    struct iocb sync = request(IOCB_CMD_FSYNC, open_file("file"), NULL, 0, 0);
    sync.aio_flags = IOCB_FLAG_RESFD;
    sync.aio_resfd = MUST(eventfd(0, 0));
    SHOW(SUBMIT(context, &sync, &sync, &sync));
    eventfd_t total = 0, count;
    for (; total < 3; total += count) MUST(eventfd_read(sync.aio_resfd, &count));
    SHOW(get_events(0, 2, TIMESPEC(0)));
    SHOW(get_events(0, 8, NULL));
}

CASE(a_timeout_returns_the_events_so_far) {
    set_up();
    SHOW(get_events(1, 8, TIMESPEC(0)));
    struct iocb write = request(IOCB_CMD_PWRITE, open_file("file"), "a", 1, 0);
    SHOW(SUBMIT(context, &write));
    int64_t began = now();
    SHOW(get_events(2, 8, TIMESPEC(SHORT)));
    CHECK(now() - began >= SHORT);
}

static void submit_a_sync_later(void) {
    static struct iocb sync;
    sync = request(IOCB_CMD_FSYNC, open_file("file"), NULL, 0, 0);
    nap();
    MUST(SUBMIT(context, &sync));
}

CASE(another_thread_submits) {
    set_up();
    pthread_t thread = start(submit_a_sync_later);
    SHOW(get_events(1, 8, TIMESPEC(HOUR)));
    join(thread);
}

CASE(a_thread_polls_for_an_event) {
    set_up();
    submit_a_sync_later();
    while (MUST(get_events(0, 1, TIMESPEC(0))) == 0) {}
    SHOW(events[0].res);
}

CASE(a_signal_ends_the_wait) {
    set_up();
    handle(SIGUSR1, SA_RESTART);
    block(SIGUSR1);
    raise(SIGUSR1);
    uintptr_t mask[] = {(uintptr_t)NO_SIGNALS, 8};
    SHOW(syscall(SYS_io_pgetevents, context, 1L, 1L, events, NULL, mask));
    CHECK(handled[SIGUSR1] == 1 && is_blocked(SIGUSR1));
}

// As libaio, fio and Seastar do.
CASE(the_program_reads_the_ring) {
    set_up();
    struct {
        atomic_uint id, slots, head, tail, magic, compatible, incompatible, header_bytes;
        struct io_event events[];
    } *ring = (void *)context;
    CHECK(ring->magic == 0xa10a10a1 && ring->incompatible == 0 && ring->header_bytes == 32);
    struct iocb write = request(IOCB_CMD_PWRITE, open_file("file"), "a", 1, 0);
    bool is_right = true;
    for (unsigned i = 0; i < ring->slots + 2; i++) {
        write.aio_data = i;
        MUST(SUBMIT(context, &write));
        UNTIL(ring->head != ring->tail);
        is_right &= ring->events[ring->head].data == i;
        ring->head = (ring->head + 1) % ring->slots;
    }
    CHECK(is_right);
    while (SUBMIT(context, &write) == 1) {}
    SHOW(SUBMIT(context, &write));
}
