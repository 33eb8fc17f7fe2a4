// File locks, and the other properties of a descriptor that refer to a process.
#include "harness.h"

#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/un.h>

static int lock(int file, int command, short type, off_t from, off_t length) {
    return fcntl(file, command, &(struct flock){type, SEEK_SET, from, length, 0});
}

// The lock that prevents a write lock on the whole file.
static struct flock conflict(int file, int command) {
    struct flock found = {.l_type = F_WRLCK};
    MUST(fcntl(file, command, &found));
    return found;
}

CASE(flock_belongs_to_the_open_file) {
    int first = open_file("file"), second = open_file("file");
    SHOW(flock(first, LOCK_SH));
    SHOW(flock(second, LOCK_SH));
    SHOW(flock(second, LOCK_EX | LOCK_NB));
    SHOW(flock(first, LOCK_EX));
    int copy = MUST(dup(first));
    close(first);
    SHOW(flock(second, LOCK_SH | LOCK_NB));
    reap(IN_CHILD(flock(copy, LOCK_UN)));
    SHOW(flock(second, LOCK_EX | LOCK_NB));
    SHOW(flock(second, 0));
    SHOW(flock(-1, LOCK_EX));
}

CASE(flock_waits_until_the_holder_exits) {
    int held = open_file("file");
    MUST(flock(held, LOCK_EX));
    atomic_bool *is_exiting = shared_memory(sizeof *is_exiting);
    pid_t child = IN_CHILD(nap(), *is_exiting = true);
    close(held);
    SHOW(flock(open_file("file"), LOCK_EX));
    CHECK(*is_exiting);
    reap(child);
}

CASE(a_record_lock_reports_its_holder) {
    int file = open_file("file");
    Channel ready = new_pipe();
    pid_t child = IN_CHILD(lock(file, F_SETLK, F_RDLCK, 10, 5), put(ready.writer), wait_forever());
    take(ready.reader);
    struct flock found = conflict(file, F_GETLK);
    CHECK(found.l_type == F_RDLCK && found.l_start == 10 && found.l_len == 5);
    CHECK(found.l_pid == child);
    CHECK(conflict(file, F_OFD_GETLK).l_pid == child);
    SHOW(lock(file, F_SETLK, F_WRLCK, 14, 1));
    SHOW(lock(file, F_SETLKW, F_WRLCK, 15, 1));
    SHOW(lock(file, F_SETLKW, F_RDLCK, 10, 5));
    pid_t killer = IN_CHILD(nap(), kill(child, SIGKILL));
    SHOW(lock(file, F_SETLKW, F_WRLCK, 0, 0));
    SHOW_END(child);
    reap(killer);
}

CASE(closing_any_descriptor_releases_record_locks) {
    int file = open_file("file");
    MUST(lock(file, F_SETLK, F_WRLCK, 0, 0));
    CHECK(conflict(file, F_GETLK).l_type == F_UNLCK);
    reap(IN_CHILD(CHECK(conflict(file, F_GETLK).l_pid == getppid())));
    pid_t child = IN_CHILD(SHOW(lock(file, F_SETLKW, F_WRLCK, 0, 0)));
    nap();
    close(open_file("file"));
    SHOW_END(child);
}

// Another process sees a record lock for as long as its holder closes nothing.
CASE(record_locks_survive_other_calls) {
    int file = open_file("file");
    MUST(lock(file, F_SETLKW, F_WRLCK, 0, 0));
    put(file);
    MUST(fsync(file));
    MUST(fstat(file, &(struct stat){0}));
    events_of(file);
    nap();
    reap(IN_CHILD(SHOW(lock(file, F_SETLK, F_WRLCK, 0, 0))));
}

CASE(locks_of_open_files) {
    int first = open_file("file"), second = open_file("file");
    MUST(lock(first, F_OFD_SETLK, F_WRLCK, 0, 0));
    SHOW(conflict(second, F_OFD_GETLK).l_pid);
    SHOW(lock(second, F_OFD_SETLK, F_RDLCK, 0, 0));
    pid_t child = IN_CHILD(nap());
    close(first);
    SHOW(lock(second, F_OFD_SETLKW, F_WRLCK, 0, 0));
    reap(child);
}

// Locks one byte, and then waits for the other. Returns whether that was refused as a deadlock.
static bool detects_deadlock(int file, int own_byte, Channel own, Channel other) {
    MUST(lock(file, F_SETLK, F_WRLCK, own_byte, 1));
    put(own.writer);
    take(other.reader);
    bool is_refused = lock(file, F_SETLKW, F_WRLCK, !own_byte, 1) == -1 && errno == EDEADLK;
    close(file);
    return is_refused;
}

CASE(one_of_two_processes_detects_a_deadlock) {
    int file = open_file("file");
    Channel one = new_pipe(), other = new_pipe();
    pid_t child = IN_CHILD(_exit(detects_deadlock(file, 0, one, other)));
    int detections = detects_deadlock(file, 1, other, one);
    SHOW(detections + WEXITSTATUS(reap(child)));
}

// The child's wait is over when the parent asks for the child's lock, so there is no cycle.
CASE(a_released_lock_is_no_deadlock) {
    int file = open_file("file");
    Channel ready = new_pipe();
    MUST(lock(file, F_SETLK, F_WRLCK, 0, 1));
    pid_t child = IN_CHILD({
        MUST(lock(file, F_SETLK, F_WRLCK, 1, 1));
        put(ready.writer);
        MUST(lock(file, F_SETLKW, F_WRLCK, 0, 1));
    });
    take(ready.reader);
    nap();
    MUST(lock(file, F_SETLK, F_UNLCK, 0, 1));
    SHOW(lock(file, F_SETLKW, F_WRLCK, 1, 1));
    SHOW_END(child);
}

CASE(record_lock_errors) {
    int file = open_file("file");
    SHOW(lock(file, F_SETLKW, 99, 0, 0));
    SHOW(lock(file, F_SETLKW, F_WRLCK, -1, 0));
    SHOW(lock(MUST(open("file", O_RDONLY)), F_SETLKW, F_WRLCK, 0, 0));
    SHOW(fcntl(file, F_SETLKW, 8));
    SHOW(fcntl(file, F_GETLK, 8));
    SHOW(fcntl(file, F_OFD_SETLKW, &(struct flock){.l_type = F_WRLCK, .l_pid = 1}));
}

static struct ucred peer_of(int socket) {
    struct ucred peer;
    MUST(getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}));
    return peer;
}

CASE(the_peer_of_a_socket_pair) {
    struct ucred peer = peer_of(new_socket_pair(SOCK_STREAM).reader);
    CHECK(peer.pid == getpid() && peer.uid == geteuid() && peer.gid == getegid());
    RECORD(peer.pid);
}

CASE(the_peer_of_a_connection) {
    struct sockaddr_un address = {AF_UNIX, "socket"};
    int listener = MUST(socket(AF_UNIX, SOCK_STREAM, 0));
    MUST(bind(listener, (void *)&address, sizeof address));
    MUST(listen(listener, 1));
    pid_t child = IN_CHILD({
        int client = MUST(socket(AF_UNIX, SOCK_STREAM, 0));
        MUST(connect(client, (void *)&address, sizeof address));
        take(client);
        CHECK(peer_of(client).pid == getppid());
    });
    int accepted = MUST(accept(listener, NULL, NULL));
    CHECK(peer_of(accepted).pid == child);
    put(accepted);
    reap(child);
}

static void check_credentials(int type, size_t length) {
    Channel channel = new_socket_pair(type);
    MUST(setsockopt(channel.reader, SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int)));
    pid_t child = IN_CHILD(write(channel.writer, calloc(length, 1), length), wait_forever());
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(struct ucred))];
    } control;
    struct msghdr message = {NULL, 0, &(struct iovec){&(char){0}, 1}, 1, &control, sizeof control};
    MUST(recvmsg(channel.reader, &message, 0));
    struct ucred sender;
    memcpy(&sender, CMSG_DATA(&control.header), sizeof sender);
    CHECK(control.header.cmsg_type == SCM_CREDENTIALS && sender.pid == child);
    kill(child, SIGKILL);
    reap(child);
}

CASE(a_message_has_its_senders_credentials) { check_credentials(SOCK_DGRAM, 1); }
CASE(a_large_write_has_its_senders_credentials) { check_credentials(SOCK_STREAM, 1 << 19); }

CASE(a_sender_states_its_credentials) {
    Channel channel = new_socket_pair(SOCK_DGRAM);
    MUST(setsockopt(channel.reader, SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int)));
    struct {
        struct cmsghdr header;
        struct ucred sender;
    } control = {{CMSG_LEN(sizeof(struct ucred)), SOL_SOCKET, SCM_CREDENTIALS},
                 {getpid(), getuid(), getgid()}};
    struct mmsghdr message = {{.msg_control = &control, .msg_controllen = sizeof control}};
    SHOW(sendmsg(channel.writer, &message.msg_hdr, 0));
    CHECK(control.sender.pid == getpid());
    control.sender.pid = 0;
    SHOW(recvmmsg(channel.reader, &message, 1, MSG_DONTWAIT, NULL));
    CHECK(control.sender.pid == getpid());
}

CASE(a_message_is_sent_to_a_path) {
    struct sockaddr_un address = {AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "/tmp/%s", unique_name());
    int receiver = MUST(socket(AF_UNIX, SOCK_DGRAM, 0));
    MUST(bind(receiver, (void *)&address, sizeof address));
    struct msghdr message = {&address, sizeof address, &(struct iovec){"x", 1}, 1};
    SHOW(sendmsg(MUST(socket(AF_UNIX, SOCK_DGRAM, 0)), &message, 0));
    SHOW(input_of(receiver));
    MUST(unlink(address.sun_path));
}

CASE(the_owner_of_a_descriptor) {
    int socket = new_socket_pair(SOCK_STREAM).reader;
    SHOW(fcntl(socket, F_GETOWN));
    SHOW(fcntl(socket, F_SETOWN, getpid()));
    CHECK(fcntl(socket, F_GETOWN) == getpid());
    SHOW(fcntl(socket, F_SETOWN, -getpgrp()));
    CHECK(fcntl(socket, F_GETOWN) == -getpgrp());
    SHOW(fcntl(socket, F_SETOWN_EX, &(struct f_owner_ex){F_OWNER_TID, gettid()}));
    struct f_owner_ex owner;
    MUST(fcntl(socket, F_GETOWN_EX, &owner));
    CHECK(owner.type == F_OWNER_TID && owner.pid == gettid());
    SHOW(fcntl(socket, F_SETOWN, INT_MAX - 1));
}

CASE(the_owner_of_a_socket_by_ioctl) {
    int socket = new_socket_pair(SOCK_STREAM).reader, owner = getpid();
    SHOW(ioctl(socket, FIOSETOWN, &owner));
    CHECK(fcntl(socket, F_GETOWN) == getpid());
    owner = 0;
    SHOW(ioctl(socket, FIOGETOWN, &owner));
    CHECK(owner == getpid());
}

CASE(input_signals_the_owner) {
    block(SIGIO);
    block(SIGRTMIN);
    Channel channel = new_pipe();
    MUST(fcntl(channel.reader, F_SETOWN, getpid()));
    MUST(fcntl(channel.reader, F_SETFL, O_ASYNC));
    pid_t child = IN_CHILD(nap(), put(channel.writer));
    SHOW(accept_signal(SIGIO).si_code);
    reap(child);
    take(channel.reader);
    MUST(fcntl(channel.reader, F_SETSIG, SIGRTMIN));
    child = IN_CHILD(nap(), put(channel.writer));
    siginfo_t info = accept_signal(SIGRTMIN);
    CHECK(info.si_code == POLL_IN && info.si_fd == channel.reader);
    reap(child);
}

CASE(a_directory_signals_its_watcher) {
    block(SIGIO);
    MUST(fcntl(MUST(open(".", O_RDONLY)), F_NOTIFY, DN_CREATE));
    pid_t child = IN_CHILD(nap(), open_file("file"), wait_forever());
    SHOW(accept_signal(SIGIO).si_signo);
    kill(child, SIGKILL);
    reap(child);
}
