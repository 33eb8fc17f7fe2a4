// Exercises IPv6 and dual-stack sockets on loopback, and prints what it observes. The output is the
// same on the real kernel and on the network of a container.
#include "observe.h"

#include <netdb.h>

static char buffer[100];

static struct sockaddr *address6(const char *ip, int port) {
    static struct sockaddr_in6 result;
    result = (struct sockaddr_in6){AF_INET6, htons(port)};
    inet_pton(AF_INET6, ip, &result.sin6_addr);
    return (void *)&result;
}

static int is_ipv6(const char *ip) { return strchr(ip, ':') != NULL; }

// Calls `bind` or `connect` with an address of either family.
static int with_address(int (*call)(), int socket, const char *ip, int port) {
    struct sockaddr_in ipv4 = address(ip, port);
    return is_ipv6(ip) ? call(socket, address6(ip, port), 28) : call(socket, &ipv4, 16);
}

// A socket for an address. An `!` before the address sets `IPV6_V6ONLY`.
static int open_for(const char **ip, int type) {
    int result = socket(is_ipv6(*ip) ? AF_INET6 : AF_INET, type, 0);
    if (is_ipv6(*ip)) set(result, IPPROTO_IPV6, IPV6_V6ONLY, **ip == '!');
    *ip += **ip == '!';
    return result;
}

static void print_address(void *address, int length) {
    char ip[50] = "none";
    getnameinfo(address, length, ip, sizeof ip, NULL, 0, NI_NUMERICHOST);
    printf(" %s/%d", ip, length);
}

static void print_name(int (*call)(), int socket) {
    struct sockaddr_in6 name;
    socklen_t length = sizeof name;
    if (call(socket, &name, &length) == 0) print_address(&name, length);
}

static const char *const BOUND[] = {
    "0.0.0.0", "127.0.0.1", "127.9.9.9", "::", "!::", "::1", "::ffff:127.0.0.1", "::ffff:0.0.0.0",
};
static const char *const DESTINATIONS[] = {
    "127.0.0.1", "127.9.9.9", "::1", "::", "::ffff:127.0.0.1", "!::ffff:127.0.0.1",
};

#define EACH(name, array) \
    for (const char *const *at = array, *name; at < 1[&array] && (name = *at); at++)

// Binds a socket to a port that no other program uses at any address, and returns that port.
static int bind_free(int socket, const char *ip, int type) {
    const char *any = "::";
    int probe = open_for(&any, type);
    with_address(bind, probe, any, 0);
    int port = port_of(probe);
    close(probe);
    with_address(bind, socket, ip, port);
    return port;
}

static void conflicts(void) {
    EACH(first, BOUND) {
        printf("  %s:", first);
        int holder = open_for(&first, SOCK_STREAM), port = bind_free(holder, first, SOCK_STREAM);
        EACH(second, BOUND) {
            int other = open_for(&second, SOCK_STREAM);
            printf(" %d", with_address(bind, other, second, port) ? errno : 0);
            close(other);
        }
        puts("");
        close(holder);
    }
}

static void connections(void) {
    EACH(own, BOUND) {
        const char *ip = own;
        int listener = open_for(&ip, SOCK_STREAM), port = bind_free(listener, ip, SOCK_STREAM);
        listen(listener, 8);
        EACH(peer, DESTINATIONS) {
            printf("  %s to %s:", peer, own);
            int client = open_for(&peer, SOCK_STREAM);
            if (with_address(connect, client, peer, port) == 0) {
                struct sockaddr_in6 name;
                socklen_t length = sizeof name;
                int server = accept(listener, (void *)&name, &length);
                print_address(&name, length);
                print_name(getsockname, server), print_name(getpeername, server);
                print_name(getsockname, client), print_name(getpeername, client);
                printf(" %d\n", get(server, SOL_SOCKET, SO_DOMAIN));
            } else {
                printf(" %s\n", strerror(errno));
            }
        }
    }
}

static void datagrams(void) {
    EACH(own, BOUND) {
        const char *ip = own;
        int receiver = open_for(&ip, SOCK_DGRAM), port = bind_free(receiver, ip, SOCK_DGRAM);
        EACH(peer, DESTINATIONS) {
            printf("  %s to %s:", peer, own);
            int sender = open_for(&peer, SOCK_DGRAM);
            if (with_address(connect, sender, peer, port) == 0 && send(sender, "x", 1, 0) == 1) {
                poll((struct pollfd[]){{receiver, POLLIN}, {sender, 0}}, 2, -1);
                struct sockaddr_in6 name;
                socklen_t length = sizeof name;
                if (recvfrom(receiver, buffer, 1, MSG_DONTWAIT, (void *)&name, &length) == 1)
                    print_address(&name, length);
                pending_error(sender);
            }
            printf(" %s\n", strerror(errno));
        }
    }
}

static void mistakes(void) {
    int stream = socket(AF_INET6, SOCK_STREAM, 0), datagram = socket(AF_INET6, SOCK_DGRAM, 0);
    SHOW(with_address(connect, stream, "127.0.0.1", 1));
    SHOW(with_address(bind, stream, "2001:db8::1", 0));
    SHOW(set(stream, IPPROTO_IPV6, IPV6_V6ONLY, 1));
    SHOW(with_address(bind, stream, "::ffff:127.0.0.1", 0));
    SHOW(with_address(bind, stream, "::", 0));
    SHOW(set(stream, IPPROTO_IPV6, IPV6_V6ONLY, 0));
    // The C library does this to sort the addresses of a name.
    SHOW(set(datagram, IPPROTO_IPV6, IPV6_V6ONLY, 0));
    SHOW(with_address(connect, datagram, "127.0.0.1", 1));
    print_name(getsockname, datagram);
    puts("");
}

int main(void) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    RUN(conflicts);
    RUN(connections);
    RUN(datagrams);
    RUN(mistakes);
    puts("done");
}
