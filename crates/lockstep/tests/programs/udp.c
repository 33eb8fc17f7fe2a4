// Exercises UDP sockets, and prints what it observes. The output is the same on the real kernel and
// on a simulated network.
//
// Usage: udp LISTEN_ADDRESS CONNECT_ADDRESS. Datagrams to the second address must arrive at the
// first, in order. Every check waits for an event, never for a duration.
#include "observe.h"

#include <sched.h>

static char buffer[1 << 16];

static int udp(int flags) { return socket(AF_INET, SOCK_DGRAM | flags, 0); }

static int bound(void) {
    int socket = udp(0);
    bind_to(socket, 0);
    return socket;
}

static long send_to(int socket, int port, const char *bytes, int length) {
    struct sockaddr_in peer = address(connect_ip, port);
    return sendto(socket, bytes, length, 0, (void *)&peer, sizeof peer);
}

// Receives a datagram, and returns the port of its sender.
static int sender_port(int socket, int flags) {
    struct sockaddr_in peer;
    long count = recvfrom(socket, buffer, sizeof buffer, flags, (void *)&peer, &(socklen_t){16});
    return count < 0 ? -1 : ntohs(peer.sin_port);
}

// Waits until everything that was sent before has arrived.
static void settle(void) {
    int socket = bound();
    send_to(socket, port_of(socket), "", 0);
    recv(socket, buffer, 1, 0);
    close(socket);
}

// A port that refuses datagrams. Its socket is connected elsewhere, so no other program takes it.
static int closed_port(void) {
    int socket = bound();
    connect_to(socket, port_of(socket));
    return port_of(socket);
}

static void unconnected(void) {
    int socket = udp(SOCK_NONBLOCK);
    SHOW(get(socket, SOL_SOCKET, SO_TYPE));
    SHOW(get(socket, SOL_SOCKET, SO_PROTOCOL));
    SHOW(port_of(socket));
    SHOW(peer_port(socket));
    SHOW(events(socket));
    SHOW(read(socket, buffer, 1));
    SHOW(recv(socket, buffer, 1, MSG_ERRQUEUE));
    SHOW(write(socket, "x", 1));
    SHOW(send_to(socket, 0, "x", 1));
    SHOW(listen(socket, 1));
    SHOW(accept(socket, NULL, NULL));
}

static void ports(void) {
    int first = bound(), second = udp(0), port = port_of(first);
    SHOW(bind_to(second, port));
    SHOW(bind_to(first, 0));
    send_to(second, port, "x", 1);
    SHOW(port_of(second) > 0 && sender_port(first, 0) == port_of(second));

    int old = udp(0), new = udp(0);
    set(old, SOL_SOCKET, SO_REUSEADDR, 1), set(new, SOL_SOCKET, SO_REUSEADDR, 1);
    close(first);
    SHOW(bind_to(old, port));
    SHOW(bind_to(new, port));
    send_to(second, port, "new", 3);
    SHOW(read(new, buffer, 9));
    SHOW(events(old));
    close(new);
    send_to(second, port, "older", 5);
    SHOW(read(old, buffer, 9));
}

static void boundaries(void) {
    int sender = bound(), receiver = bound(), port = port_of(receiver), size;
    SHOW(send_to(sender, port, "first", 5));
    SHOW(send_to(sender, port, "", 0));
    SHOW(send_to(sender, port, "truncated", 9));
    SHOW(send_to(sender, port, "scattered", 9));
    SHOW(send_to(sender, port, buffer, 65507));
    SHOW(send_to(sender, port, buffer, 65508));
    settle();
    SHOW(events(receiver));
    SHOW((ioctl(receiver, FIONREAD, &size), size));
    SHOW(recv(receiver, buffer, 2, MSG_PEEK));
    SHOW(recv(receiver, NULL, 0, MSG_PEEK | MSG_TRUNC));
    SHOW(sender_port(receiver, MSG_PEEK) == port_of(sender));
    SHOW(read(receiver, buffer, 0));
    SHOW(recv(receiver, buffer, 99, MSG_WAITALL));
    SHOW(read(receiver, buffer, 99));

    struct sockaddr_in peer;
    struct iovec parts[] = {{buffer, 2}, {buffer + 10, 3}};
    struct msghdr message = {&peer, sizeof peer, parts, 2, buffer + 100, 100};
    SHOW(recvmsg(receiver, &message, 0));
    printf("  %.2s %.3s, flags %d, control %zu, name %d\n", buffer, buffer + 10, message.msg_flags,
           message.msg_controllen, message.msg_namelen);
    SHOW(peer.sin_addr.s_addr == inet_addr(connect_ip));
    SHOW(readv(receiver, parts, 2));
    SHOW(read(receiver, buffer, sizeof buffer));
    SHOW(events(receiver));
}

// Frequent calls of `read` may bypass the supervisor, which must still know each sender.
static void senders(void) {
    int sockets[] = {bound(), bound()}, receiver = bound(), right = 0, ends[2];
    pipe(ends);
    for (int round = 0; round < 100; round++) {
        write(ends[1], "x", 1), read(ends[0], buffer, 1);
        for (int index = 0; index < 2; index++) send_to(sockets[index], port_of(receiver), "x", 1);
        settle();
        read(receiver, buffer, 1);
        right += sender_port(receiver, 0) == port_of(sockets[1]);
    }
    SHOW(right);
}

static void peers(void) {
    int socket = udp(0), peer = bound(), stranger = bound();
    SHOW(connect_to(socket, port_of(peer)));
    SHOW(peer_port(socket) == port_of(peer));
    SHOW(write(socket, "request", 7));
    SHOW(sender_port(peer, 0) == port_of(socket));
    SHOW(send_to(socket, port_of(stranger), "x", 1));
    SHOW(read(stranger, buffer, 9));
    send_to(stranger, port_of(socket), "noise", 5);
    send_to(peer, port_of(socket), "ok", 2);
    SHOW(read(socket, buffer, 9));
    SHOW(connect(socket, &(struct sockaddr){AF_UNSPEC}, sizeof(struct sockaddr)));
    SHOW(peer_port(socket));
    SHOW(port_of(socket));
}

static void refusals(void) {
    int socket = bound(), port = closed_port();
    SHOW(send_to(socket, port, "x", 1));
    settle(), settle();
    SHOW(events(socket));

    connect_to(socket, port);
    SHOW(write(socket, "x", 1));
    SHOW(read(socket, buffer, 1));
    SHOW(events(socket));
    write(socket, "x", 1), await(socket, 0);
    SHOW(events(socket));
    SHOW(write(socket, "x", 1));
    SHOW(write(socket, "x", 1));
    await(socket, 0);
    SHOW(pending_error(socket));
    SHOW(pending_error(socket));

    // The error precedes a datagram that arrived earlier.
    int peer = bound();
    connect_to(socket, port_of(peer));
    send_to(peer, port_of(socket), "last", 4);
    await(socket, POLLIN);
    close(peer);
    write(socket, "x", 1), await(socket, 0);
    SHOW(read(socket, buffer, 9));
    SHOW(read(socket, buffer, 9));
}

static void batches(void) {
    int sender = bound(), receiver = bound();
    struct sockaddr_in to = address(connect_ip, port_of(receiver)), from[4];
    struct iovec sent[] = {{"a", 1}, {"bb", 2}, {"ccc", 3}, {buffer, 65508}}, part = {buffer, 9};
    struct mmsghdr out[4], in[4];
    for (int index = 0; index < 4; index++) {
        out[index] = (struct mmsghdr){{&to, sizeof to, &sent[index], 1}};
        in[index] = (struct mmsghdr){{&from[index], sizeof *from, &part, 1}};
    }
    SHOW(recvmmsg(receiver, in, 4, MSG_DONTWAIT, NULL));
    SHOW(sendmmsg(sender, out, 4, 0));
    SHOW(out[2].msg_len);
    SHOW(sendmmsg(sender, out + 3, 1, 0));
    SHOW(recvmmsg(receiver, in, 2, 0, NULL));
    SHOW(in[1].msg_len);
    SHOW(ntohs(from[1].sin_port) == port_of(sender));
    SHOW(recvmmsg(receiver, in, 4, MSG_WAITFORONE, NULL));
    SHOW(in[0].msg_len);
}

static void full_buffer(void) {
    int sender = bound(), receiver = bound(), sent = 0, received = 0;
    set(receiver, SOL_SOCKET, SO_RCVBUF, 100000);
    for (int index = 0; index < 1000; index++)
        sent += send_to(sender, port_of(receiver), buffer, 1000) == 1000;
    settle();
    while (recv(receiver, buffer, 1000, MSG_DONTWAIT) > 0) received++;
    SHOW(sent);
    SHOW(received > 50 && received < 200);
    send_to(sender, port_of(receiver), "x", 1);
    SHOW(read(receiver, buffer, 9));
}

static void edges(void) {
    int sender = bound(), receiver = bound(), epoll = epoll_create1(0);
    struct epoll_event event = {EPOLLIN | EPOLLET};
    epoll_ctl(epoll, EPOLL_CTL_ADD, receiver, &event);
    for (int round = 0; round < 2; round++) {
        send_to(sender, port_of(receiver), "x", 1);
        SHOW(epoll_wait(epoll, &event, 1, -1));
        SHOW(epoll_wait(epoll, &event, 1, 0));
    }
}

static void *receive_once(void *socket) { return (void *)recv(*(int *)socket, buffer, 9, 0); }

static void endings(void) {
    int socket = bound(), peer = bound();
    setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 1000}, sizeof(struct timeval));
    SHOW(sender_port(peer, 0));
    pthread_t thread;
    void *result;
    pthread_create(&thread, NULL, receive_once, &socket);
    sender_port(peer, 0);
    SHOW(shutdown(socket, SHUT_RD));
    SHOW((pthread_join(thread, &result), result));
    connect_to(socket, port_of(peer));
    SHOW(write(socket, "x", 1));
    SHOW(shutdown(socket, SHUT_WR));
    SHOW(write(socket, "x", 1));
}

int main(int count, char **arguments) {
    listen_ip = arguments[1], connect_ip = arguments[2];
    setvbuf(stdout, NULL, _IOLBF, 0);
    // The kernel keeps the order of datagrams only on one CPU.
    cpu_set_t cpus = {0};
    CPU_SET(sched_getcpu(), &cpus);
    sched_setaffinity(0, sizeof cpus, &cpus);
    RUN(unconnected);
    RUN(ports);
    RUN(boundaries);
    RUN(senders);
    RUN(peers);
    RUN(refusals);
    RUN(batches);
    RUN(full_buffer);
    RUN(edges);
    RUN(endings);
    puts("done");
}
