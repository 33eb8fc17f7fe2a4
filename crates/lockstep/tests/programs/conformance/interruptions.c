// Each kind of wait against each kind of signal, as signal(7) describes them.
//
// A case is a kind of wait. The main thread waits, and a second thread sends signals.
#include "harness.h"

#include <linux/futex.h>
#include <mqueue.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <sys/un.h>

typedef struct {
    // Makes the next wait block. Optional.
    void (*prepare)(void);
    long (*wait)(void);
    // Ends the wait. Without it, the wait ends after `timeout`.
    void (*release)(void);
    // Whether the call continues after a handler with `SA_RESTART`.
    bool restarts;
    // Whether the call changes the signal mask, and so may take a signal from another thread.
    bool changes_mask;
    // Whether the timeout is counted in ticks, and so may end early by a precise clock.
    bool counts_ticks;
} Wait;

#define WAIT(name, call, ...)                                                                      \
    static long wait_in_##name(void) { return call; }                                              \
    CASE(name) { check_signals((Wait){.wait = wait_in_##name, __VA_ARGS__}); }

static Wait current;
static int64_t timeout;
static pthread_t waiter;
static void (*disturb)(void);
static bool expects_interruption;
static atomic_bool has_returned;

static void send_signal(void) { pthread_kill(waiter, SIGUSR1); }

static void end_a_child(void) {
    // The child outlives `fork`, during which the C library may block signals.
    pid_t child = IN_CHILD(wait_forever());
    kill(child, SIGKILL);
    reap(child);
}

// The kernel offers SIGCHLD to the thread that forked the child first.
static void handle_a_child(void) {
    int before = handled[SIGCHLD];
    end_a_child();
    UNTIL(handled[SIGCHLD] > before);
}

static void keep_disturbing(void) {
    bool releases = current.release && !expects_interruption;
    int rounds = 0;
    do {
        nap();
        disturb();
    } while (releases ? ++rounds < 2 : !has_returned);
    if (releases) nap(), current.release();
}

static void check_wait(const char *title, void (*disturbance)(void), bool is_interrupted) {
    puts(title);
    if (current.prepare) current.prepare();
    disturb = disturbance;
    expects_interruption = is_interrupted;
    timeout = is_interrupted ? HOUR : SHORT;
    has_returned = false;
    pthread_t thread = start(keep_disturbing);
    int64_t began = now();
    long result = current.wait();
    int error = errno;
    int64_t elapsed = now() - began;
    has_returned = true;
    join(thread);
    errno = error;
    show(__LINE__, "the wait", result);
    if (!is_interrupted && !current.release && !current.counts_ticks) CHECK(elapsed >= timeout);
    RECORD(elapsed);
}

static void check_signals(Wait kind) {
    current = kind;
    waiter = pthread_self();
    handle(SIGUSR1, 0);
    check_wait("a handler", send_signal, true);
    handle(SIGUSR1, SA_RESTART);
    check_wait("a handler with SA_RESTART", send_signal, !kind.restarts);
    signal(SIGUSR1, SIG_IGN);
    check_wait("an ignored signal", send_signal, false);
    handle(SIGUSR1, 0);
    block(SIGUSR1);
    check_wait("a blocked signal", send_signal, false);
    CHECK(is_pending(SIGUSR1));
    check_wait("SIGCHLD without a handler", end_a_child, false);
    if (kind.changes_mask) return;
    handle(SIGCHLD, SA_RESTART);
    check_wait("SIGCHLD for another thread", handle_a_child, false);
}

// Waits with a timeout.

static Channel channel;
static int descriptor;
static uint64_t buffer[8];
static atomic_int word;

static void open_pipe(void) { channel = new_pipe(); }

static void open_epoll(void) { descriptor = watch(new_pipe().reader, EPOLLIN); }

static long futex(int operation, int value, struct timespec *time) {
    return syscall(SYS_futex, &word, operation | FUTEX_PRIVATE_FLAG, value, time, NULL, ~0);
}

static long sleep_until(int64_t deadline) {
    return syscall(SYS_clock_nanosleep, CLOCK_MONOTONIC, TIMER_ABSTIME, TIMESPEC(deadline), NULL);
}

static long receive_with_timeout(void) {
    int socket = new_socket_pair(SOCK_STREAM).reader;
    MUST(setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, TIMEVAL(timeout), sizeof(struct timeval)));
    return recv(socket, buffer, 1, 0);
}

static long send_with_timeout(void) {
    int socket = new_socket_pair(SOCK_STREAM).writer;
    fill(socket);
    MUST(setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, TIMEVAL(timeout), sizeof(struct timeval)));
    return send(socket, buffer, 1, 0);
}

WAIT(nanosleep, nanosleep(TIMESPEC(timeout), NULL))
WAIT(absolute_sleep, sleep_until(now() + timeout))
WAIT(poll, poll(&(struct pollfd){channel.reader, POLLIN, 0}, 1, timeout / MILLISECOND),
     .prepare = open_pipe)
WAIT(ppoll, ppoll(&(struct pollfd){channel.reader, POLLIN, 0}, 1, TIMESPEC(timeout), NULL),
     .prepare = open_pipe)
WAIT(select, select(0, NULL, NULL, NULL, TIMEVAL(timeout)))
WAIT(epoll_wait, epoll_wait(descriptor, (void *)buffer, 1, timeout / MILLISECOND),
     .prepare = open_epoll)
WAIT(futex_with_timeout, futex(FUTEX_WAIT, 0, TIMESPEC(timeout)))
WAIT(futex_with_deadline, futex(FUTEX_WAIT_BITSET, 0, TIMESPEC(now() + timeout)))
WAIT(sigtimedwait, sigtimedwait(ONLY(SIGUSR2), NULL, TIMESPEC(timeout)), .changes_mask = true)
WAIT(recv_with_timeout, receive_with_timeout(), .counts_ticks = true)
WAIT(send_with_timeout, send_with_timeout(), .counts_ticks = true)

// Waits for descriptors.

static void open_sockets(void) { channel = new_socket_pair(SOCK_STREAM); }

static void open_full_pipe(void) { open_pipe(), fill(channel.writer); }

static void open_full_sockets(void) { open_sockets(), fill(channel.writer); }

static void send_input(void) { put(channel.writer); }

static void make_room(void) { drain(channel.reader); }

static void open_eventfd(void) { descriptor = MUST(eventfd(0, 0)); }

static void post_event(void) { MUST(eventfd_write(descriptor, 1)); }

static void open_timer(void) { descriptor = MUST(timerfd_create(CLOCK_MONOTONIC, 0)); }

static void fire_timer(void) {
    MUST(timerfd_settime(descriptor, 0, &(struct itimerspec){.it_value = {0, 1}}, NULL));
}

static void open_signalfd(void) {
    block(SIGUSR2);
    descriptor = MUST(signalfd(-1, ONLY(SIGUSR2), 0));
}

static void send_awaited_signal(void) { pthread_kill(waiter, SIGUSR2); }

static const struct sockaddr_un address = {AF_UNIX, "socket"};

static void open_listener(void) {
    unlink(address.sun_path);
    descriptor = MUST(socket(AF_UNIX, SOCK_STREAM, 0));
    MUST(bind(descriptor, (void *)&address, sizeof address));
    MUST(listen(descriptor, 1));
}

static void connect_a_client(void) {
    MUST(connect(MUST(socket(AF_UNIX, SOCK_STREAM, 0)), (void *)&address, sizeof address));
}

WAIT(pipe_read, read(channel.reader, buffer, 1), .prepare = open_pipe, .release = send_input,
     .restarts = true)
WAIT(pipe_write, write(channel.writer, buffer, 1), .prepare = open_full_pipe, .release = make_room,
     .restarts = true)
WAIT(recv, recv(channel.reader, buffer, 1, 0), .prepare = open_sockets, .release = send_input,
     .restarts = true)
WAIT(send, send(channel.writer, buffer, 1, 0), .prepare = open_full_sockets, .release = make_room,
     .restarts = true)
WAIT(accept, accept(descriptor, NULL, NULL) < 0 ? -1 : 0, .prepare = open_listener,
     .release = connect_a_client, .restarts = true)
WAIT(eventfd_read, read(descriptor, buffer, 8), .prepare = open_eventfd, .release = post_event,
     .restarts = true)
WAIT(timerfd_read, read(descriptor, buffer, 8), .prepare = open_timer, .release = fire_timer,
     .restarts = true)
WAIT(signalfd_read, read(descriptor, &(struct signalfd_siginfo){0}, 128), .prepare = open_signalfd,
     .release = send_awaited_signal, .restarts = true)

// Waits for locks, queues and children.

static int holder;

static void wake_futex(void) { UNTIL(futex(FUTEX_WAKE, 1, NULL) == 1); }

static int lock_record(int file, int command, short type) {
    return fcntl(file, command, &(struct flock){.l_type = type});
}

static void hold_locks(void) {
    unlink("lock");
    holder = open_file("lock");
    descriptor = open_file("lock");
    MUST(flock(holder, LOCK_EX));
    MUST(lock_record(holder, F_OFD_SETLK, F_WRLCK));
}

static void release_locks(void) {
    MUST(flock(holder, LOCK_UN));
    MUST(lock_record(holder, F_OFD_SETLK, F_UNLCK));
}

static pid_t child;

static void end_child(void) { kill(child, SIGKILL); }

static void start_child(void) {
    if (child) return;
    child = IN_CHILD(wait_forever());
}

static long wait_for_child(void) {
    if (waitpid(child, NULL, 0) != child) return -1;
    return child = 0;
}

static int semaphores = -1, messages = -1;

static void remove_objects(void) {
    if (semaphores >= 0) semctl(semaphores, 0, IPC_RMID);
    if (messages >= 0) msgctl(messages, IPC_RMID, NULL);
}

static void create_semaphore(void) {
    if (semaphores < 0) semaphores = MUST(semget(IPC_PRIVATE, 1, 0600)), atexit(remove_objects);
}

static void post_semaphore(void) { MUST(semop(semaphores, &(struct sembuf){0, 1, 0}, 1)); }

static void create_queue(void) {
    if (messages < 0) messages = MUST(msgget(IPC_PRIVATE, 0600)), atexit(remove_objects);
}

static void send_message(void) { MUST(msgsnd(messages, (long[]){1, 0}, 1, 0)); }

static void open_posix_queue(void) {
    char name[NAME_MAX];
    snprintf(name, sizeof name, "/%s", unique_name());
    struct mq_attr limits = {.mq_maxmsg = 1, .mq_msgsize = sizeof buffer};
    descriptor = MUST(mq_open(name, O_RDWR | O_CREAT | O_EXCL, 0600, &limits));
    MUST(mq_unlink(name));
}

static void send_posix_message(void) { MUST(mq_send(descriptor, "x", 1, 0)); }

WAIT(futex, futex(FUTEX_WAIT, 0, NULL), .release = wake_futex, .restarts = true)
WAIT(flock, flock(descriptor, LOCK_EX), .prepare = hold_locks, .release = release_locks,
     .restarts = true)
WAIT(record_lock, lock_record(descriptor, F_SETLKW, F_WRLCK), .prepare = hold_locks,
     .release = release_locks, .restarts = true)
WAIT(waitpid, wait_for_child(), .prepare = start_child, .release = end_child, .restarts = true)
WAIT(semop, semop(semaphores, &(struct sembuf){0, -1, 0}, 1), .prepare = create_semaphore,
     .release = post_semaphore)
WAIT(semtimedop, semtimedop(semaphores, &(struct sembuf){0, -1, 0}, 1, TIMESPEC(timeout)),
     .prepare = create_semaphore, .counts_ticks = true)
WAIT(msgrcv, msgrcv(messages, buffer, 1, 0, 0), .prepare = create_queue, .release = send_message)
WAIT(mq_receive, mq_receive(descriptor, (char *)buffer, sizeof buffer, NULL),
     .prepare = open_posix_queue, .release = send_posix_message, .restarts = true)
