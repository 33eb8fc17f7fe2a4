// `serve IP` answers each connection and datagram on port 7000 with its host's name.
// `ask IP PORT NAME` fails unless both answers are NAME, and appear to come from that address.
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void check(int holds, const char *what) {
    if (!holds) printf("%s: %s\n", what, strerror(errno)), exit(1);
}

int main(int count, char **arguments) {
    struct addrinfo any = {0}, *at;
    check(!getaddrinfo(arguments[2], count > 3 ? arguments[3] : "7000", &any, &at), "resolve");
    int tcp = socket(at->ai_family, SOCK_STREAM, 0), udp = socket(at->ai_family, SOCK_DGRAM, 0);
    char name[64] = "";
    struct sockaddr_storage peer;
    socklen_t length = sizeof peer;
    if (strcmp(arguments[1], "ask") == 0) {
        if (connect(tcp, at->ai_addr, at->ai_addrlen) != 0) {
            connect(udp, at->ai_addr, at->ai_addrlen), write(udp, "?", 1);
            check(0, read(udp, name, 1) < 0 ? "connect, and send" : "connect");
        }
        check(read(tcp, name, sizeof name) > 0 && !strcmp(name, arguments[4]), "read");
        getpeername(tcp, (void *)&peer, &length);
        check(!memcmp(&peer, at->ai_addr, length), "the peer");
        sendto(udp, "?", 1, 0, at->ai_addr, at->ai_addrlen);
        check(recvfrom(udp, name, sizeof name, 0, (void *)&peer, &length) > 0, "receive");
        check(!strcmp(name, arguments[4]) && !memcmp(&peer, at->ai_addr, length), "the sender");
        return 0;
    }
    gethostname(name, sizeof name);
    check(!bind(udp, at->ai_addr, at->ai_addrlen), "bind");
    check(!bind(tcp, at->ai_addr, at->ai_addrlen) && !listen(tcp, 8), "listen");
    puts("listening"), fflush(stdout);
    for (struct pollfd files[] = {{tcp, POLLIN}, {udp, POLLIN}}; poll(files, 2, -1) > 0;) {
        if (files[0].revents) {
            int connection = accept(tcp, NULL, NULL);
            send(connection, name, sizeof name, MSG_NOSIGNAL), close(connection);
        } else if (recvfrom(udp, &(char){0}, 1, 0, (void *)&peer, &length) > 0) {
            sendto(udp, name, sizeof name, 0, (void *)&peer, length);
        }
    }
}
