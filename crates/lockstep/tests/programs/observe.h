// What the network programs use to exercise sockets, and to print what they observe.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#define SHOW(call) show(#call, (errno = 0, (long)(call)))
#define RUN(test) (puts(#test), test())

static const char *listen_ip, *connect_ip;

static void show(const char *call, long result) {
    if (result < 0) printf("  %s: %s\n", call, strerror(errno));
    else printf("  %s: %ld\n", call, result);
}

static struct sockaddr_in address(const char *ip, int port) {
    return (struct sockaddr_in){AF_INET, htons(port), {inet_addr(ip)}};
}

static int set(int socket, int level, int name, int value) {
    return setsockopt(socket, level, name, &value, sizeof value);
}

static int get(int socket, int level, int name) {
    int value;
    return getsockopt(socket, level, name, &value, &(socklen_t){sizeof value}) ? -1 : value;
}

// The pending error, as the result of a call.
static int pending_error(int socket) {
    return (errno = get(socket, SOL_SOCKET, SO_ERROR)) ? -1 : 0;
}

static int port_of(int socket) {
    struct sockaddr_in own;
    return getsockname(socket, (void *)&own, &(socklen_t){sizeof own}) ? -1 : ntohs(own.sin_port);
}

static int peer_port(int socket) {
    struct sockaddr_in peer;
    return getpeername(socket, (void *)&peer, &(socklen_t){sizeof peer}) ? -1
                                                                         : ntohs(peer.sin_port);
}

static int bind_to(int socket, int port) {
    struct sockaddr_in own = address(listen_ip, port);
    return bind(socket, (void *)&own, sizeof own);
}

static int connect_to(int socket, int port) {
    struct sockaddr_in peer = address(connect_ip, port);
    return connect(socket, (void *)&peer, sizeof peer);
}

static void await(int socket, int events) { poll(&(struct pollfd){socket, events}, 1, -1); }

static int events(int socket) {
    struct pollfd entry = {socket, POLLIN | POLLOUT | POLLRDHUP};
    poll(&entry, 1, 0);
    return entry.revents;
}
