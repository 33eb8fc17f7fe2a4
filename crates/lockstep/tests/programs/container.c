// A machine on the network of a container. The first argument selects what it does.
#include "observe.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <sys/xattr.h>

static char buffer[1 << 16];

static void print_file(const char *path) {
    FILE *file = fopen(path, "r");
    while (fgets(buffer, sizeof buffer, file)) fputs(buffer, stdout);
}

static void identity(void) {
    struct ifaddrs *each;
    for (getifaddrs(&each); each; each = each->ifa_next)
        if (getnameinfo(each->ifa_addr, 28, buffer, 50, NULL, 0, NI_NUMERICHOST) == 0)
            printf("%s has %s\n", each->ifa_name, buffer);
    print_file("/etc/resolv.conf");
    print_file("/proc/net/if_inet6");
    print_file("/proc/net/route");
}

// Asks the name server for the address of `db`, by UDP and by TCP.
static void names(void) {
    const char query[] = "\0\24" "\0\1\1\0\0\1\0\0\0\0\0\0" "\2db\0" "\0\1\0\1";
    connect_ip = "127.0.0.11";
    for (int is_tcp = 0; is_tcp < 2; is_tcp++) {
        int client = socket(AF_INET, is_tcp ? SOCK_STREAM : SOCK_DGRAM, 0);
        connect_to(client, 53);
        write(client, query + 2 * !is_tcp, 20 + 2 * is_tcp);
        long length = read(client, buffer, sizeof buffer);
        puts(inet_ntop(AF_INET, buffer + length - 4, (char[20]){0}, 20));
    }
}

// Creates every kind of socket, and prints how many the kernel has, by their real protocol.
static void all_sockets(void) {
    int created = 0, others = 0;
    for (int family = 0; family < 48; family++)
        for (int type = SOCK_STREAM; type <= SOCK_PACKET; type++)
            for (int *protocol = (int[]){0, 1, 6, 17, 58, 132, 136, 262, -1}; *protocol >= 0;) {
                int file = socket(family, type, *protocol++);
                if (file < 0) continue;
                long length = fgetxattr(file, "system.sockprotoname", buffer, sizeof buffer);
                created += family == AF_INET || family == AF_INET6;
                others += length < 4 || memcmp(buffer, "UNIX", 4) != 0;
                close(file);
            }
    printf("%d IP sockets, and %d that are not Unix sockets\n", created, others);
}

// Uses options in ways that can't change a run, and then in ways that can.
static void limits(int is_observable) {
    int stream = socket(AF_INET, SOCK_STREAM, 0), listener = socket(AF_INET, SOCK_STREAM, 0);
    int datagram = socket(AF_INET, SOCK_DGRAM, 0);
    listen_ip = connect_ip = "127.0.0.1";
    set(stream, IPPROTO_TCP, TCP_NODELAY, 1);
    set(stream, IPPROTO_TCP, TCP_CORK, 1);
    set(stream, SOL_SOCKET, SO_RCVLOWAT, 1 + is_observable);
    setsockopt(stream, SOL_SOCKET, SO_LINGER, &(struct linger){1, 5}, sizeof(struct linger));
    set(datagram, SOL_SOCKET, SO_TIMESTAMP, 1);
    set(datagram, SOL_SOCKET, SO_BROADCAST, 1);
    bind_to(datagram, 7000), connect_to(datagram, 7000), write(datagram, "x", 1);
    struct iovec room = {buffer, 1};
    recvmsg(datagram, &(struct msghdr){NULL, 0, &room, 1, buffer + 8, 64 * is_observable}, 0);
    bind_to(listener, 7000), listen(listener, 1), connect_to(stream, 7000);
    while (send(stream, buffer, sizeof buffer, MSG_DONTWAIT) > 0 && is_observable) {}
    close(stream);
    usleep(1000);
    struct sockaddr_in everyone = address("10.77.255.255", 7000);
    if (is_observable) sendto(datagram, "x", 1, 0, (void *)&everyone, sizeof everyone);
    usleep(1000);
}

int main(int count, char **arguments) {
    const char *name = arguments[1];
    gethostname(buffer, sizeof buffer);
    if (strcmp(buffer, "container") != 0) abort();
    if (!strcmp(name, "identity")) identity();
    if (!strcmp(name, "names")) names();
    if (!strcmp(name, "sockets")) all_sockets();
    if (!strcmp(name, "limits")) limits(atoi(arguments[2]));
}
