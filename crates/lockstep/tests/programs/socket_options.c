// Exercises the socket options that decide behavior under faults, on loopback, and prints what it
// observes. The output is the same on the real kernel and on a simulated network. A closed window
// or a full backlog stands for a cut link. No check has an upper limit on a duration.
#include "observe.h"

#include <linux/sockios.h>
#include <time.h>

static char buffer[1 << 16];

static int tcp(void) { return socket(AF_INET, SOCK_STREAM, 0); }

static int udp(void) { return socket(AF_INET, SOCK_DGRAM, 0); }

static long now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int listening(int level, int name, int value, int backlog) {
    int socket = tcp();
    set(socket, level, name, value);
    bind_to(socket, 0);
    listen(socket, backlog);
    return socket;
}

static int connected(int listener) {
    int socket = tcp();
    connect_to(socket, port_of(listener));
    return socket;
}

// Writes until the socket stays full, and returns the number of bytes.
static long fill(int socket) {
    long total = 0;
    do {
        for (long count; (count = send(socket, buffer, 1024, MSG_DONTWAIT)) > 0;) total += count;
    } while (errno == EAGAIN && poll(&(struct pollfd){socket, POLLOUT}, 1, 50) == 1);
    return total;
}

static int state(int socket) {
    struct tcp_info info;
    getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info});
    return info.tcpi_state;
}

static int unacknowledged(int socket) {
    int bytes;
    return ioctl(socket, SIOCOUTQ, &bytes) ?: bytes;
}

static void values(void) {
    int stream = tcp(), datagram = udp();
    SHOW(set(datagram, IPPROTO_TCP, TCP_NODELAY, 1));
    SHOW(get(datagram, IPPROTO_TCP, TCP_NODELAY));
    SHOW(set(stream, IPPROTO_IPV6, IPV6_V6ONLY, 1));
    SHOW(set(stream, SOL_SOCKET, SO_TYPE, 1));
    SHOW(set(stream, SOL_SOCKET, SO_RCVLOWAT, 1));
    SHOW(get(stream, SOL_SOCKET, SO_SNDLOWAT));
    SHOW(set(stream, SOL_SOCKET, SO_SNDBUF, 1) ?: get(stream, SOL_SOCKET, SO_SNDBUF));
    SHOW(set(stream, IPPROTO_TCP, TCP_USER_TIMEOUT, -1));
    SHOW(set(stream, IPPROTO_TCP, TCP_SYNCNT, 0));
    SHOW(set(stream, IPPROTO_TCP, TCP_DEFER_ACCEPT, 10));
    SHOW(get(stream, IPPROTO_TCP, TCP_DEFER_ACCEPT));
    SHOW(setsockopt(datagram, IPPROTO_IP, IP_MULTICAST_TTL, "\5", 1));
    SHOW(get(datagram, IPPROTO_IP, IP_MULTICAST_TTL));
    SHOW(get(datagram, IPPROTO_IP, IP_MTU));
    SHOW(set(stream, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1));
    SHOW(bind_to(stream, 0) ?: port_of(stream));
}

static void user_timeout(void) {
    int listener = listening(IPPROTO_TCP, TCP_USER_TIMEOUT, 300, 8);
    int reader = connected(listener), writer = accept(listener, NULL, NULL);
    int idle = (connected(listener), accept(listener, NULL, NULL));
    SHOW(get(writer, IPPROTO_TCP, TCP_USER_TIMEOUT));
    SHOW(write(idle, "x", 1));
    long start = now_ms(), result;
    while ((result = send(writer, buffer, sizeof buffer, MSG_NOSIGNAL)) > 0) {}
    show("send to a closed window", result);
    SHOW(now_ms() - start >= 300);
    while ((result = read(reader, buffer, sizeof buffer)) > 0) {}
    show("read at the other end", result);
    SHOW(pending_error(idle));
}

static void connect_timeouts(void) {
    int listener = listening(SOL_SOCKET, SO_REUSEADDR, 0, 0), hasty = tcp(), retrying = tcp();
    connected(listener);
    await(listener, POLLIN);
    set(hasty, IPPROTO_TCP, TCP_USER_TIMEOUT, 200);
    set(retrying, IPPROTO_TCP, TCP_SYNCNT, 1);
    long start = now_ms();
    SHOW(connect_to(hasty, port_of(listener)));
    SHOW(now_ms() - start >= 190);
    start = now_ms();
    SHOW(connect_to(retrying, port_of(listener)));
    SHOW(now_ms() - start >= 2900);
}

static void stream_buffers(void) {
    int small = listening(SOL_SOCKET, SO_RCVBUF, 4096, 8), writer = connected(small);
    set(writer, SOL_SOCKET, SO_SNDBUF, 4096);
    long sent = fill(writer), received = 0;
    SHOW(sent > 4096 && sent < 65536);
    shutdown(writer, SHUT_WR);
    int reader = accept(small, NULL, NULL);
    for (long count; (count = read(reader, buffer, sizeof buffer)) > 0;) received += count;
    SHOW(received == sent);
    set(writer = connected(small), SOL_SOCKET, SO_SNDBUF, 200000);
    SHOW(fill(writer) > 100000);
}

static int kept_datagrams(int buffer_bytes) {
    int receiver = udp(), sender = udp(), count = 0;
    set(receiver, SOL_SOCKET, SO_RCVBUF, buffer_bytes);
    bind_to(receiver, 0);
    connect_to(sender, port_of(receiver));
    for (int index = 0; index < 400; index++) *(int *)buffer = index, send(sender, buffer, 1000, 0);
    await(receiver, POLLIN);
    while (recv(receiver, buffer, 1000, MSG_DONTWAIT) > 0 && *(int *)buffer == count) count++;
    return count;
}

static void datagram_buffers(void) {
    SHOW(kept_datagrams(4096) / 3 == 1);
    SHOW(kept_datagrams(212992) / 150 == 1);
}

static void deferred_accept(void) {
    int listener = listening(IPPROTO_TCP, TCP_DEFER_ACCEPT, 1000, 8);
    int silent = connected(listener), talking = connected(listener);
    SHOW(events(listener));
    SHOW(write(talking, "x", 1));
    int accepted = accept(listener, NULL, NULL);
    SHOW(peer_port(accepted) == port_of(talking));
    SHOW(read(accepted, buffer, 9));
    close(listener);
    SHOW(write(silent, "x", 1));
    SHOW(read(silent, buffer, 1));
    listener = listening(IPPROTO_TCP, TCP_DEFER_ACCEPT, 1, 8);
    long start = now_ms();
    silent = connected(listener);
    SHOW(peer_port(accept(listener, NULL, NULL)) == port_of(silent));
    SHOW(now_ms() - start >= 900);
}

static void states(void) {
    int listener = listening(SOL_SOCKET, SO_REUSEADDR, 0, 8), client = connected(listener);
    int server = accept(listener, NULL, NULL);
    SHOW(state(listener));
    SHOW(state(server));
    write(client, "x", 1);
    while (unacknowledged(client) > 0) usleep(1000);
    setsockopt(client, SOL_SOCKET, SO_LINGER, &(struct linger){1, 5}, sizeof(struct linger));
    SHOW(close(client));
    await(server, POLLRDHUP);
    SHOW(state(server));
    SHOW(read(server, buffer, 9));
}

static void datagram_errors(void) {
    int closed = udp(), sender = udp();
    bind_to(closed, 0);
    connect_to(closed, port_of(closed));
    struct sockaddr_in peer = address(connect_ip, port_of(closed));
    SHOW(set(sender, IPPROTO_IP, IP_RECVERR, 1));
    SHOW(recv(sender, buffer, 1, MSG_ERRQUEUE));
    SHOW(sendto(sender, "x", 1, 0, (void *)&peer, sizeof peer));
    SHOW(recv(sender, buffer, 1, 0));
}

// The reply to a datagram comes from the address that the datagram was sent to.
static void packet_info(void) {
    int server = udp(), client = udp();
    struct sockaddr_in name = address("0.0.0.0", 0);
    set(server, IPPROTO_IP, IP_PKTINFO, 1);
    bind(server, (void *)&name, sizeof name);
    name = address("127.0.0.5", port_of(server));
    connect(client, (void *)&name, sizeof name);
    struct cmsghdr control[4];
    struct msghdr message = {&name, sizeof name, &(struct iovec){buffer, 1}, 1, control, 64};
    send(client, "x", 1, 0);
    SHOW(recvmsg(server, &message, 0));
    SHOW(message.msg_controllen);
    SHOW(control->cmsg_type == IP_PKTINFO);
    struct in_pktinfo *info = (void *)CMSG_DATA(control);
    printf("  %d %s\n", info->ipi_ifindex, inet_ntoa(info->ipi_addr));
    SHOW(sendmsg(server, &message, 0));
    SHOW(recv(client, buffer, 9, 0));
    send(client, "x", 1, 0);
    message.msg_controllen = 8;
    SHOW(recvmsg(server, &message, 0) == 1 && message.msg_flags == MSG_CTRUNC);
}

static void inherited_timeouts(void) {
    int listener = socket(AF_INET, SOCK_STREAM, 0), silent = socket(AF_INET, SOCK_STREAM, 0);
    struct timeval timeout = {0, 100000};
    bind_to(listener, 0), listen(listener, 1);
    setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    connect_to(silent, port_of(listener));
    await(listener, POLLIN);
    SHOW(recv(accept(listener, NULL, NULL), buffer, 1, 0));
}

int main(int count, char **arguments) {
    listen_ip = arguments[1], connect_ip = arguments[2];
    setvbuf(stdout, NULL, _IOLBF, 0);
    RUN(values);
    RUN(user_timeout);
    RUN(connect_timeouts);
    RUN(stream_buffers);
    RUN(datagram_buffers);
    RUN(deferred_accept);
    RUN(inherited_timeouts);
    RUN(states);
    RUN(datagram_errors);
    RUN(packet_info);
    puts("done");
}
