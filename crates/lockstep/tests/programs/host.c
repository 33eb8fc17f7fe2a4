// A machine on a simulated network. The first argument selects what it does.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static char buffer[1 << 20];

static void show(const char *what, long result) {
    printf("%s: %s\n", what, result < 0 ? strerror(errno) : "ok");
}

static struct sockaddr *address(const char *ip, int port) {
    static struct sockaddr_in result;
    result = (struct sockaddr_in){AF_INET, htons(port), {inet_addr(ip)}};
    return (struct sockaddr *)&result;
}

static char *ip_of(void *address) { return inet_ntoa(((struct sockaddr_in *)address)->sin_addr); }

static void set(int socket, int level, int name, int value) {
    setsockopt(socket, level, name, &value, sizeof value);
}

// Prints the machine's TCP sockets, as `ss` finds them: a listener, and both ends of a connection.
static void table(void) {
    struct sockaddr_in address = {AF_INET, htons(7000), {htonl(INADDR_LOOPBACK)}};
    int sockets[] = {socket(AF_INET, SOCK_STREAM, 0), socket(AF_INET, SOCK_STREAM, 0), -1};
    bind(sockets[0], (struct sockaddr *)&address, sizeof address);
    listen(sockets[0], 1);
    connect(sockets[1], (struct sockaddr *)&address, sizeof address);
    sockets[2] = accept(sockets[0], NULL, NULL);
    for (int round = 0; round < 2; round++) {
        FILE *file = fopen(round ? "/proc/self/net/tcp" : "/proc/net/tcp", "r");
        unsigned local, port, peer_port, state;
        unsigned long inode;
        while (fgets(buffer, 1000, file)) {
            const char *format = "%*d: %x:%x %*x:%x %x %*s %*s %*s %*d %*d %lu";
            if (sscanf(buffer, format, &local, &port, &peer_port, &state, &inode) != 5) continue;
            int index = 0;
            for (struct stat it; index < 3; index++)
                if (!fstat(sockets[index], &it) && it.st_ino == inode) break;
            printf("socket %d: %s, state %d, %s port 7000\n", index,
                   inet_ntoa((struct in_addr){local}), state, port == 7000 ? "on" : "to");
        }
        fclose(file);
        close(sockets[0]);
    }
}

static void identity(void) {
    gethostname(buffer, 100);
    puts(buffer);
    const char *names[] = {"n1", "n2", "localhost", "absent.invalid"};
    for (int index = 0; index < 4; index++) {
        struct addrinfo hints = {.ai_flags = AI_ADDRCONFIG}, *found;
        int error = getaddrinfo(names[index], NULL, &hints, &found);
        printf("%s is %s\n", names[index], error ? "unknown" : ip_of(found->ai_addr));
    }
    struct ifaddrs *entry = NULL;
    for (getifaddrs(&entry); entry; entry = entry->ifa_next)
        if (entry->ifa_addr && entry->ifa_addr->sa_family == AF_INET)
            printf("%s has %s\n", entry->ifa_name, ip_of(entry->ifa_addr));
    struct ifreq requests[8];
    struct ifconf list = {sizeof requests, {.ifcu_req = requests}};
    ioctl(socket(AF_INET, SOCK_DGRAM, 0), SIOCGIFCONF, &list);
    for (int index = 0; index < list.ifc_len / sizeof *requests; index++)
        printf("interface %d has %s\n", if_nametoindex(requests[index].ifr_name),
               ip_of(&requests[index].ifr_addr));
}

// Tries to reach a TCP port and a UDP port of an address.
static void reach(const char *ip, int tcp_port, int udp_port) {
    show("udp", sendto(socket(AF_INET, SOCK_DGRAM, 0), "x", 1, 0, address(ip, udp_port), 16));
    show("tcp", connect(socket(AF_INET, SOCK_STREAM, 0), address(ip, tcp_port), 16));
}

static void unsupported(void) {
    show("ipv6", socket(AF_INET6, SOCK_STREAM, 0));
    show("raw", socket(AF_INET, SOCK_RAW, IPPROTO_ICMP));
    show("urgent", send(socket(AF_INET, SOCK_STREAM, 0), "x", 1, MSG_OOB));
    show("foreign address", bind(socket(AF_INET, SOCK_STREAM, 0), address("127.0.1.2", 80), 16));
}

// Connects to port 80 of the second machine with keep-alive, writes a MiB, and reads.
static void client(void) {
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    set(connection, SOL_SOCKET, SO_KEEPALIVE, 1);
    set(connection, IPPROTO_TCP, TCP_KEEPIDLE, 15);
    int result = connect(connection, address("127.0.1.2", 80), 16);
    show("connect", result);
    if (result < 0) return;
    show("write", write(connection, buffer, sizeof buffer));
    show("read", read(connection, buffer, 1));
}

// Listens on port 80, and prints the address of each client and the size of its request.
static void server(const char *ip) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, address(ip, 80), 16);
    listen(listener, 1);
    for (struct sockaddr_in peer;;) {
        int connection = accept(listener, (void *)&peer, &(socklen_t){sizeof peer});
        long count = recv(connection, buffer, sizeof buffer, MSG_WAITALL);
        printf("%s:%d: ", ip_of(&peer), ntohs(peer.sin_port));
        count < 0 ? puts(strerror(errno)) : printf("%ld bytes\n", count);
    }
}

// Opens and closes many sockets, while one stays in use.
static void churn(void) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, address("127.0.0.1", 80), 16);
    listen(listener, 1);
    int failures = 0;
    for (int round = 0; round < 600; round++) {
        int client = socket(AF_INET, SOCK_STREAM, 0);
        close(socket(AF_INET, SOCK_STREAM, 0));
        failures += connect(client, address("127.0.0.1", 80), 16) != 0;
        failures += close(accept(listener, NULL, NULL)) != 0;
        close(client);
    }
    printf("%d failures\n", failures);
}

int main(int count, char **arguments) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    const char *name = arguments[1];
    if (!strcmp(name, "identity")) identity();
    if (!strcmp(name, "table")) table();
    if (!strcmp(name, "reach")) reach(arguments[2], atoi(arguments[3]), atoi(arguments[4]));
    if (!strcmp(name, "unsupported")) unsupported();
    if (!strcmp(name, "client")) client();
    if (!strcmp(name, "server")) server(arguments[2]);
    if (!strcmp(name, "churn")) churn();
    if (!strcmp(name, "datagrams")) {
        int sender = socket(AF_INET, SOCK_DGRAM, 0);
        for (int left = atoi(arguments[2]); left > 0; left--)
            sendto(sender, buffer, 60000, 0, address("127.0.1.2", 53), 16);
    }
    if (!strcmp(name, "flood"))
        for (;;) write(1, buffer, sizeof buffer);
}
