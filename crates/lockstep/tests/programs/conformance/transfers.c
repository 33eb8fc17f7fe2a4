// Reads and writes that wait: on pipes, socket pairs and eventfds, and between descriptors.
#include "harness.h"

#include <sys/eventfd.h>
#include <sys/sendfile.h>
#include <sys/uio.h>

// More than a pipe or a socket pair holds.
#define LARGE (1 << 19)

static char sent[LARGE], received[LARGE];

// Data in which a lost or repeated block is noticed.
static char *pattern(void) {
    for (int i = 0; i < LARGE; i += 251) sent[i] = i / 251 % 255 + 1;
    return sent;
}

// Reads as many bytes as the pattern has, and returns whether they were the pattern.
static bool receives_pattern(int descriptor) {
    size_t total = 0;
    for (long count; (count = MUST(read(descriptor, received + total, LARGE - total)));) {
        total += count;
    }
    return total == LARGE && memcmp(pattern(), received, LARGE) == 0;
}

// Calls `transmit` with the writing end, while a child reads.
static void check_transfer(Channel channel, long (*transmit)(int descriptor)) {
    pid_t child = IN_CHILD(close(channel.writer), nap(), _exit(!receives_pattern(channel.reader)));
    close(channel.reader);
    SHOW(transmit(channel.writer));
    close(channel.writer);
    SHOW_END(child);
}

static long by_write(int descriptor) { return write(descriptor, pattern(), LARGE); }

static long by_writev(int descriptor) {
    struct iovec parts[] = {{pattern(), 100001}, {NULL, 0}, {sent + 100001, LARGE - 100001}};
    return writev(descriptor, parts, COUNT(parts));
}

static long by_sendmsg(int descriptor) {
    struct iovec parts[] = {{pattern(), 7}, {sent + 7, LARGE - 7}};
    return sendmsg(descriptor, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, 0);
}

static int file_with_pattern(void) {
    int file = open_file("pattern");
    MUST(pwrite(file, pattern(), LARGE, 0));
    return file;
}

static long by_sendfile(int descriptor) {
    int file = file_with_pattern();
    off_t offset = 0;
    while (offset < LARGE) MUST(sendfile(descriptor, file, &offset, LARGE));
    return offset;
}

static long by_splice(int descriptor) {
    int file = file_with_pattern();
    long total = 0;
    while (total < LARGE) total += MUST(splice(file, NULL, descriptor, NULL, LARGE, 0));
    return lseek(file, 0, SEEK_CUR);
}

static long by_vmsplice(int descriptor) {
    long total = 0;
    for (pattern(); total < LARGE;) {
        total += MUST(vmsplice(descriptor, &(struct iovec){sent + total, LARGE - total}, 1, 0));
    }
    return total;
}

CASE(a_large_write_to_a_pipe) { check_transfer(new_pipe(), by_write); }
CASE(a_large_writev_to_a_pipe) { check_transfer(new_pipe(), by_writev); }
CASE(a_large_write_to_a_socket) { check_transfer(new_socket_pair(SOCK_STREAM), by_write); }
CASE(a_large_sendmsg) { check_transfer(new_socket_pair(SOCK_STREAM), by_sendmsg); }
CASE(sendfile_to_a_pipe) { check_transfer(new_pipe(), by_sendfile); }
CASE(sendfile_to_a_socket) { check_transfer(new_socket_pair(SOCK_STREAM), by_sendfile); }
CASE(splice_from_a_file) { check_transfer(new_pipe(), by_splice); }
CASE(vmsplice) { check_transfer(new_pipe(), by_vmsplice); }

CASE(vmsplice_waits_for_data) {
    Channel channel = new_pipe();
    pid_t child = IN_CHILD(nap(), put(channel.writer));
    SHOW(vmsplice(channel.reader, &(struct iovec){received, 9}, 1, 0));
    SHOW(vmsplice(channel.reader, &(struct iovec){received, 9}, 1, SPLICE_F_NONBLOCK));
    reap(child);
}

CASE(preadv2_without_an_offset_waits) {
    Channel channel = new_socket_pair(SOCK_STREAM);
    struct iovec part = {received, 9};
    SHOW(preadv2(channel.reader, &part, 1, -1, RWF_NOWAIT));
    pid_t child = IN_CHILD(nap(), put(channel.writer));
    SHOW(preadv2(channel.reader, &part, 1, -1, 0));
    reap(child);
    SHOW(preadv(MUST(open("/dev/urandom", O_RDONLY)), &part, 1, 0));
    RECORD(*(int *)received);
}

PROGRAM(print_the_pattern) { exit(by_write(argument) != LARGE); }

static void check_standard_stream(Channel channel, int stream) {
    pid_t child = IN_CHILD(dup2(channel.writer, stream), execute("print_the_pattern", stream));
    close(channel.writer);
    nap();
    CHECK(receives_pattern(channel.reader));
    SHOW_END(child);
}

CASE(a_pipe_as_stdout) { check_standard_stream(new_pipe(), STDOUT_FILENO); }
CASE(a_pipe_as_stderr) { check_standard_stream(new_pipe(), STDERR_FILENO); }
CASE(a_socket_as_stdout) { check_standard_stream(new_socket_pair(SOCK_STREAM), STDOUT_FILENO); }

CASE(a_signal_ends_a_large_write_early) {
    handle(SIGUSR1, SA_RESTART);
    Channel channels[] = {new_pipe(), new_socket_pair(SOCK_STREAM)};
    for (int i = 0; i < COUNT(channels); i++) {
        pid_t child = IN_CHILD(for (;;) nap(), kill(getppid(), SIGUSR1));
        long written = by_write(channels[i].writer);
        kill(child, SIGKILL);
        reap(child);
        CHECK(written > 0 && written < LARGE);
        CHECK(read(channels[i].reader, received, LARGE) == written);
    }
}

CASE(the_reader_leaves_during_a_large_write) {
    signal(SIGPIPE, SIG_IGN);
    Channel channel = new_pipe();
    pid_t child = IN_CHILD(take(channel.reader), nap());
    close(channel.reader);
    CHECK(by_write(channel.writer) == fcntl(channel.writer, F_GETPIPE_SZ));
    SHOW(by_write(channel.writer));
    reap(child);
}

CASE(small_writes_to_a_full_pipe_are_atomic) {
    enum { RECORD_BYTES = 3000, RECORDS = 8 };
    Channel channel = new_pipe();
    MUST(fcntl(channel.writer, F_SETPIPE_SZ, PIPE_BUF));
    for (int writer = 0; writer < 2; writer++) {
        IN_CHILD({
            memset(sent, 'a' + writer, RECORD_BYTES);
            for (int i = 0; i < RECORDS; i++) MUST(write(channel.writer, sent, RECORD_BYTES));
        });
    }
    close(channel.writer);
    long total = 0, mixed = 0;
    for (long count; (count = MUST(read(channel.reader, received + total, 1700)));) total += count;
    for (long i = 0; i < total; i++) mixed += received[i] != received[i - i % RECORD_BYTES];
    SHOW(total);
    SHOW(mixed);
    while (wait(NULL) > 0) {}
}

CASE(calls_that_do_not_wait) {
    Channel channel = new_pipe(), sockets = new_socket_pair(SOCK_STREAM);
    SHOW(read(channel.reader, received, 0));
    SHOW(read(channel.writer, received, 1));
    SHOW(write(channel.reader, sent, 1));
    SHOW(recv(channel.reader, received, 1, 0));
    SHOW(pread(channel.reader, received, 1, 0));
    SHOW(recv(sockets.reader, received, 1, MSG_DONTWAIT));
    SHOW(read(sockets.reader, received, 0));
    set_nonblocking(MUST(dup(channel.writer)), true);
    CHECK(by_write(channel.writer) == fcntl(channel.writer, F_GETPIPE_SZ));
    SHOW(by_write(channel.writer));
    set_nonblocking(channel.writer, false);
    SHOW(write(channel.writer, sent, 0));
    fill(sockets.writer);
    SHOW(send(sockets.writer, sent, 1, MSG_DONTWAIT));
}

static pid_t send_in_pieces(Channel channel, const char *text) {
    pid_t child = IN_CHILD(for (; *text; text++) nap(), write(channel.writer, text, 1));
    close(channel.writer);
    return child;
}

CASE(waitall) {
    Channel channel = new_socket_pair(SOCK_STREAM);
    pid_t child = send_in_pieces(channel, "abcdefgh");
    SHOW(recv(channel.reader, received, 3, MSG_WAITALL));
    struct iovec parts[] = {{received + 3, 1}, {received + 4, 2}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = COUNT(parts)};
    SHOW(recvmsg(channel.reader, &message, MSG_WAITALL));
    SHOW(recv(channel.reader, received + 6, 100, MSG_WAITALL));
    SHOW_TEXT(received);
    reap(child);
}

// Unlike TCP, a Unix socket peeks at what has arrived, and waits only if that is nothing.
CASE(waitall_with_peek) {
    Channel channel = new_socket_pair(SOCK_STREAM);
    pid_t child = IN_CHILD(nap(), write(channel.writer, "ab", 2));
    SHOW(recv(channel.reader, received, 2, MSG_WAITALL | MSG_PEEK));
    reap(child);
    SHOW(recv(channel.reader, received, 4, MSG_WAITALL | MSG_PEEK));
    MUST(write(channel.writer, "cd", 2));
    SHOW(recv(channel.reader, received, 4, MSG_WAITALL | MSG_PEEK));
    SHOW(recv(channel.reader, received + 4, 4, MSG_WAITALL));
    SHOW_TEXT(received);
}

CASE(a_signal_ends_waitall_early) {
    handle(SIGUSR1, SA_RESTART);
    Channel channel = new_socket_pair(SOCK_STREAM);
    put(channel.writer);
    pid_t child = IN_CHILD(for (;;) nap(), kill(getppid(), SIGUSR1));
    SHOW(recv(channel.reader, received, 2, MSG_WAITALL));
    kill(child, SIGKILL);
    reap(child);
}

CASE(datagrams_keep_their_boundaries) {
    int types[] = {SOCK_DGRAM, SOCK_SEQPACKET};
    for (int i = 0; i < COUNT(types); i++) {
        Channel channel = new_socket_pair(types[i]);
        pid_t child = IN_CHILD(for (int j = 0; j < 3; j++) nap(), write(channel.writer, "abcd", 4));
        SHOW(recv(channel.reader, received, 100, MSG_WAITALL));
        SHOW(recv(channel.reader, received, 2, MSG_TRUNC));
        SHOW(read(channel.reader, received, 100));
        reap(child);
    }
}

CASE(a_descriptor_is_sent_through_a_full_socket) {
    Channel channel = new_socket_pair(SOCK_STREAM), passed = new_pipe();
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(int))];
    } control = {.header = {CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS}};
    struct iovec part = {received, LARGE};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = &control};
    fill(channel.writer);
    pid_t child = IN_CHILD({
        nap();
        do {
            message.msg_controllen = sizeof control;
            MUST(recvmsg(channel.reader, &message, 0));
        } while (message.msg_controllen == 0);
        memcpy(&passed.writer, CMSG_DATA(&control.header), sizeof(int));
        put(passed.writer);
    });
    memcpy(CMSG_DATA(&control.header), &passed.writer, sizeof(int));
    message.msg_controllen = sizeof control;
    part.iov_len = 1;
    SHOW(sendmsg(channel.writer, &message, 0));
    SHOW(read(passed.reader, received, 1));
    SHOW_END(child);
}

CASE(splice_waits_for_input) {
    Channel from = new_pipe(), to = new_pipe(), sockets = new_socket_pair(SOCK_STREAM);
    int file = open_file("file");
    SHOW(splice(from.reader, NULL, file, NULL, 9, SPLICE_F_NONBLOCK));
    SHOW(splice(file, NULL, file, NULL, 9, 0));
    pid_t child = send_in_pieces(from, "abc");
    off_t offset = 5;
    SHOW(splice(from.reader, NULL, file, &offset, 1, 0));
    SHOW(offset);
    SHOW(splice(from.reader, NULL, to.writer, NULL, 1, 0));
    SHOW(splice(from.reader, NULL, sockets.writer, NULL, 1, 0));
    SHOW(splice(from.reader, NULL, file, NULL, 1, 0));
    SHOW(splice(sockets.reader, NULL, to.writer, NULL, 9, 0));
    SHOW(read(to.reader, received, 9));
    SHOW_TEXT(received);
    reap(child);
}

CASE(tee_waits_for_input_and_for_room) {
    Channel from = new_pipe(), to = new_pipe();
    SHOW(tee(from.reader, to.writer, 9, SPLICE_F_NONBLOCK));
    fill(to.writer);
    int page = getpagesize();
    pid_t child = IN_CHILD(nap(), put(from.writer), nap(), read(to.reader, received, page));
    SHOW(tee(from.reader, to.writer, 9, 0));
    SHOW(read(from.reader, received, 9));
    reap(child);
}

static long read_counter(int file) {
    eventfd_t value;
    return eventfd_read(file, &value) ? -1 : (long)value;
}

CASE(an_eventfd_counts) {
    int counter = MUST(eventfd(2, 0)), semaphore = MUST(eventfd(0, EFD_SEMAPHORE));
    MUST(eventfd_write(counter, 3));
    SHOW(read_counter(counter));
    SHOW(read(counter, received, 4));
    SHOW(eventfd_write(counter, UINT64_MAX));
    pid_t child = IN_CHILD(nap(), eventfd_write(semaphore, 2));
    SHOW(read_counter(semaphore));
    SHOW(read_counter(semaphore));
    SHOW(events_of(semaphore));
    reap(child);
}

// The eventfd polls as writable, but has no room for this much.
CASE(a_write_waits_for_room_in_an_eventfd) {
    int counter = MUST(eventfd(0, 0));
    MUST(eventfd_write(counter, UINT64_MAX - 3));
    pid_t child = IN_CHILD(nap(), read_counter(counter));
    SHOW(eventfd_write(counter, 5));
    reap(child);
    SHOW(read_counter(counter));
}
