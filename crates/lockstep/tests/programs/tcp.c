// Exercises TCP sockets, and prints what it observes. The output is the same on the real kernel and
// on a simulated network.
//
// Usage: tcp LISTEN_ADDRESS CONNECT_ADDRESS. Connections to the second address must arrive at the
// first. Every check waits for an event, never for a duration.
#include "observe.h"

// More than any socket buffer holds.
#define LARGE (12 << 20)

static char buffer[1 << 16], large[LARGE];
static volatile sig_atomic_t signals;

static int tcp(int flags) { return socket(AF_INET, SOCK_STREAM | flags, 0); }

// A socket that holds a port, and refuses connections until it listens.
static int bound(void) {
    int socket = tcp(0);
    bind_to(socket, 0);
    return socket;
}

static int listening(void) {
    int socket = bound();
    listen(socket, 8);
    return socket;
}

static void pair(int *client, int *server) {
    int listener = listening();
    connect_to(*client = tcp(0), port_of(listener));
    *server = accept(listener, NULL, NULL);
    close(listener);
}

static void count_signal(int number) { signals++; }

static void handle(int number, int flags) {
    signals = 0;
    sigaction(number, &(struct sigaction){.sa_handler = count_signal, .sa_flags = flags}, NULL);
}

// Sends SIGALRM periodically, or with 0 stops.
static void tick(int microseconds) {
    setitimer(ITIMER_REAL, &(struct itimerval){{0, microseconds}, {0, microseconds}}, NULL);
}

// Writes until a write fails.
static int fill(int socket, int flags) {
    while (send(socket, large, LARGE, flags) > 0) {}
    return -1;
}

// Reads until end-of-file. Returns the count, or -1 if the data differs from `large`.
static long read_large(int file) {
    long total = 0;
    for (long count; (count = read(file, buffer, sizeof buffer)) > 0; total += count)
        if (memcmp(buffer, large + total, count)) return -1;
    return total;
}

static void unconnected(void) {
    int socket = tcp(SOCK_CLOEXEC | SOCK_NONBLOCK);
    SHOW(fcntl(socket, F_GETFD));
    SHOW(fcntl(socket, F_GETFL));
    SHOW(events(socket));
    SHOW(port_of(socket));
    SHOW(peer_port(socket));
    SHOW(read(socket, buffer, 1));
    SHOW(send(socket, "x", 1, MSG_NOSIGNAL));
    SHOW(accept(socket, NULL, NULL));
    SHOW(shutdown(socket, SHUT_RDWR));
    SHOW(bind(socket, (void *)buffer, 3));
    SHOW(connect(socket, (void *)8, 16));
}

static void options(void) {
    int socket = listening(), client = tcp(0);
    SHOW(get(socket, SOL_SOCKET, SO_DOMAIN));
    SHOW(get(socket, SOL_SOCKET, SO_TYPE));
    SHOW(get(socket, SOL_SOCKET, SO_PROTOCOL));
    SHOW(get(socket, SOL_SOCKET, SO_ACCEPTCONN));
    SHOW(get(socket, IPPROTO_TCP, TCP_NODELAY));
    SHOW(set(socket, IPPROTO_TCP, TCP_NODELAY, 7));
    SHOW(set(socket, SOL_SOCKET, SO_KEEPALIVE, 1));
    SHOW(set(socket, IPPROTO_TCP, TCP_KEEPIDLE, 0));
    SHOW(set(socket, IPPROTO_TCP, TCP_KEEPIDLE, 15));
    SHOW(set(socket, SOL_SOCKET, SO_SNDBUF, 10000));
    SHOW(get(socket, SOL_SOCKET, SO_SNDBUF));
    SHOW(setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, "", 1));
    SHOW(set(socket, IPPROTO_IPV6, IPV6_V6ONLY, 1));
    connect_to(client, port_of(socket));
    int server = accept(socket, NULL, NULL);
    SHOW(get(server, IPPROTO_TCP, TCP_NODELAY));
    SHOW(get(server, IPPROTO_TCP, TCP_KEEPIDLE));
    SHOW(get(server, SOL_SOCKET, SO_ACCEPTCONN));
    SHOW(get(server, IPPROTO_TCP, TCP_INFO) & 255);
    // An address that is reserved for documentation, and that no machine has.
    struct sockaddr_in foreign = address("192.0.2.77", 0);
    int unused = tcp(0);
    SHOW(bind(unused, (void *)&foreign, sizeof foreign));
    SHOW(set(unused, IPPROTO_IP, IP_FREEBIND, 1));
    SHOW(bind(unused, (void *)&foreign, sizeof foreign));
}

static void ports(void) {
    int first = listening(), port = port_of(first), second = tcp(0), copy = dup(first);
    SHOW(bind_to(first, 0));
    SHOW(bind_to(second, port));
    close(first);
    SHOW(bind_to(second, port));
    close(copy);
    set(second, SOL_SOCKET, SO_REUSEADDR, 1);
    SHOW(bind_to(second, port));
    int third = tcp(0), fourth = tcp(0), unbound = tcp(0);
    set(third, SOL_SOCKET, SO_REUSEADDR, 1);
    SHOW(bind_to(third, port));
    SHOW(listen(second, 1));
    SHOW(listen(third, 1));
    set(fourth, SOL_SOCKET, SO_REUSEPORT, 1);
    set(unbound, SOL_SOCKET, SO_REUSEPORT, 1);
    SHOW(bind_to(fourth, 0) || listen(fourth, 1));
    SHOW(bind_to(unbound, port_of(fourth)) || listen(unbound, 1));
}

static void handshake(void) {
    int listener = listening(), port = port_of(listener), client = tcp(SOCK_NONBLOCK);
    SHOW(events(listener));
    SHOW(connect_to(client, port));
    await(client, POLLOUT);
    SHOW(events(client));
    SHOW(pending_error(client));
    SHOW(connect_to(client, port));
    SHOW(connect_to(client, port));
    SHOW(write(client, "early", 5));
    await(listener, POLLIN);
    struct sockaddr_storage peer;
    socklen_t length = sizeof peer;
    int server = accept4(listener, (void *)&peer, &length, SOCK_CLOEXEC);
    SHOW(length);
    SHOW(peer.ss_family);
    SHOW(ntohs(((struct sockaddr_in *)&peer)->sin_port) == port_of(client));
    SHOW(peer_port(server) == port_of(client) && peer_port(client) == port_of(server));
    SHOW(fcntl(server, F_GETFD));
    SHOW(read(server, buffer, 10));
    fcntl(listener, F_SETFL, O_NONBLOCK);
    SHOW(accept(listener, NULL, NULL));
    SHOW(listen(client, 1));
}

static void refused(void) {
    int closed = bound(), port = port_of(closed), client = tcp(SOCK_NONBLOCK);
    SHOW(connect_to(client, port));
    await(client, POLLOUT);
    SHOW(events(client));
    SHOW(pending_error(client));
    SHOW(pending_error(client));
    SHOW(peer_port(client));
    SHOW(connect_to(client = tcp(SOCK_NONBLOCK), port));
    await(client, POLLOUT);
    SHOW(read(client, buffer, 1));
    SHOW(connect_to(client = tcp(0), port));
    SHOW(connect_to(client, port));
    listen(closed, 1);
    SHOW(connect_to(client, port));
    SHOW(write(client, "again", 5));
    SHOW(read(accept(closed, NULL, NULL), buffer, 10));
}

static void full_backlog(void) {
    int listener = bound(), port = port_of(listener), waiting = tcp(SOCK_NONBLOCK), timed = tcp(0);
    listen(listener, 0);
    SHOW(connect_to(tcp(0), port));
    await(listener, POLLIN);
    SHOW(connect_to(waiting, port));
    SHOW(connect_to(waiting, port));
    SHOW(write(waiting, "x", 1));
    setsockopt(timed, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){0, 20000}, sizeof(struct timeval));
    SHOW(connect_to(timed, port));
    close(timed);
    SHOW(events(waiting));
    accept(listener, NULL, NULL);
    await(waiting, POLLOUT);
    SHOW(pending_error(waiting));
}

static void closed_listener(void) {
    int listener = listening(), client = tcp(0);
    connect_to(client, port_of(listener));
    await(listener, POLLIN);
    close(listener);
    SHOW(read(client, buffer, 1));
    listener = listening();
    SHOW(shutdown(listener, SHUT_RDWR));
    SHOW(accept(listener, NULL, NULL));
}

static void transfers(void) {
    int client, server, unread, file = memfd_create("file", 0);
    pair(&client, &server);
    struct iovec parts[] = {{"ab", 2}, {"", 0}, {"cde", 3}};
    SHOW(writev(client, parts, 3));
    SHOW(sendmsg(client, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 1}, 0));
    SHOW(write(client, "", 0));
    SHOW(write(client, (void *)8, 1));
    write(file, "0123456789", 10);
    off_t offset = 7;
    SHOW(sendfile(client, file, &offset, 100));
    SHOW(offset);
    lseek(file, 1, SEEK_SET);
    SHOW(sendfile(client, file, NULL, 2));
    SHOW(lseek(file, 0, SEEK_CUR));
    SHOW(recv(server, buffer, 1, MSG_PEEK));
    SHOW(recv(server, buffer, 12, MSG_WAITALL));
    printf("  %.12s\n", buffer);
    SHOW(recv(server, buffer, 1, MSG_DONTWAIT));
    write(server, "xyz", 3);
    struct sockaddr_storage sender;
    socklen_t length = sizeof sender;
    SHOW(recvfrom(client, buffer, 1, 0, (void *)&sender, &length));
    SHOW(length);
    SHOW(ioctl(client, FIONREAD, &unread) ?: unread);
    setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 5000}, sizeof(struct timeval));
    SHOW(read(server, buffer, 1));
}

static void half_close(void) {
    int client, server;
    pair(&client, &server);
    write(client, "last", 4);
    SHOW(shutdown(client, SHUT_WR));
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
    await(server, POLLRDHUP);
    SHOW(events(server));
    SHOW(recv(server, buffer, 10, MSG_WAITALL));
    SHOW(read(server, buffer, 10));
    SHOW(write(server, "reply", 5));
    SHOW(shutdown(server, SHUT_WR));
    await(client, POLLRDHUP);
    SHOW(events(client));
    SHOW(read(client, buffer, 10));
    SHOW(port_of(client) > 0);
}

static void write_after_close(void) {
    int client, server;
    pair(&client, &server);
    close(server);
    SHOW(read(client, buffer, 1));
    SHOW(events(client));
    SHOW(write(client, "x", 1));
    await(client, 0);
    SHOW(events(client));
    SHOW(read(client, buffer, 1));
    handle(SIGPIPE, 0);
    SHOW(write(client, "x", 1));
    SHOW(signals);
}

static void resets(void) {
    int client, server;
    pair(&client, &server);
    write(client, "unread", 6);
    await(server, POLLIN);
    close(server);
    await(client, 0);
    SHOW(events(client));
    SHOW(read(client, buffer, 1));
    SHOW(read(client, buffer, 1));
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
    SHOW(peer_port(client));
    pair(&client, &server);
    write(server, "kept", 4);
    await(client, POLLIN);
    setsockopt(server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    close(server);
    await(client, 0);
    SHOW(read(client, buffer, 10));
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
}

static void descriptors(void) {
    int client, server;
    pair(&client, &server);
    if (!fork()) {
        int copy = dup(server);
        close(server);
        read(copy, buffer, 1);
        _exit(write(copy, "child", 5));
    }
    close(server);
    SHOW(write(client, "x", 1));
    SHOW(recv(client, buffer, 10, MSG_WAITALL));
    wait(NULL);
}

static void back_pressure(void) {
    int client, server, epoll = epoll_create1(0);
    pair(&client, &server);
    struct epoll_event event = {EPOLLOUT | EPOLLET};
    epoll_ctl(epoll, EPOLL_CTL_ADD, client, &event);
    SHOW(epoll_wait(epoll, &event, 1, -1));
    SHOW(fill(client, MSG_DONTWAIT));
    while (!epoll_wait(epoll, &event, 1, 1))
        while (recv(server, buffer, sizeof buffer, MSG_DONTWAIT) > 0) {}
    SHOW(event.events);
    SHOW(send(client, "x", 1, MSG_DONTWAIT));
}

// One blocking write of `large`, which a child reads.
static void write_large(int reader, int writer) {
    if (!fork()) {
        close(writer);
        _exit(read_large(reader) == LARGE);
    }
    close(reader);
    SHOW(writev(writer, (struct iovec[]){{large, 1000}, {large + 1000, LARGE - 1000}}, 2));
    close(writer);
    int status;
    wait(&status);
    SHOW(WEXITSTATUS(status));
}

static void blocking_writes(void) {
    int ends[2];
    pair(&ends[0], &ends[1]);
    write_large(ends[0], ends[1]);
    pipe(ends);
    write_large(ends[0], ends[1]);
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    write_large(ends[0], ends[1]);
    pipe(ends);
    close(ends[0]);
    handle(SIGPIPE, 0);
    SHOW(write(ends[1], "x", 1));
    SHOW(signals);
}

static void *connect_after_signals(void *listener) {
    while (signals < 3) usleep(1000);
    connect_to(tcp(0), port_of(*(int *)listener));
    return NULL;
}

static void interruptions(void) {
    int listener = listening(), client, server;
    pair(&client, &server);
    handle(SIGALRM, 0);
    tick(5000);
    SHOW(accept(listener, NULL, NULL));
    long count = write(client, large, LARGE);
    SHOW(count > 0 && count < LARGE);
    SHOW(fill(client, 0));
    handle(SIGALRM, SA_RESTART);
    pthread_t thread;
    pthread_create(&thread, NULL, connect_after_signals, &listener);
    SHOW(peer_port(accept(listener, NULL, NULL)) > 0);
    tick(0);
    pthread_join(thread, NULL);
}

int main(int count, char **arguments) {
    listen_ip = arguments[1], connect_ip = arguments[2];
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int index = 0; index < LARGE; index++) large[index] = index % 251;
    RUN(unconnected);
    RUN(options);
    RUN(ports);
    RUN(handshake);
    RUN(refused);
    RUN(full_backlog);
    RUN(closed_listener);
    RUN(transfers);
    RUN(half_close);
    RUN(write_after_close);
    RUN(resets);
    RUN(descriptors);
    RUN(back_pressure);
    RUN(blocking_writes);
    RUN(interruptions);
    puts("done");
}
