// TCP, and minimal HTTP with one request per connection.
#include <err.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "common.h"

enum { REPLY_SIZE = 4 };

struct addrinfo *resolve(const char *host) {
    struct addrinfo *address, hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    if (getaddrinfo(host, "7000", &hints, &address)) errx(1, "can't resolve %s", host);
    return address;
}

static void set_timeout(int fd, int seconds) {
    struct timeval timeout = {.tv_sec = seconds};
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
}

int tcp_connect(const struct addrinfo *address, int timeout_seconds) {
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    set_timeout(fd, timeout_seconds);
    if (connect(fd, address->ai_addr, address->ai_addrlen) == 0) return fd;
    close(fd);
    return DISCONNECTED;
}

int tcp_listen(void) {
    struct addrinfo *address = resolve("0.0.0.0");
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, address->ai_addr, address->ai_addrlen) || listen(listener, 64))
        err(1, "can't listen");
    puts("listening");
    return listener;
}

// Reads a message, which may arrive in pieces. Returns the offset of its body, or an error.
static long read_message(int fd, char text[TEXT], size_t body_size) {
    for (size_t size = 0;;) {
        ssize_t count = read(fd, text + size, TEXT - 1 - size);
        if (count <= 0) return count < 0 && errno == EAGAIN ? TIMED_OUT : DISCONNECTED;
        size += count;
        text[size] = '\0';
        const char *gap = strstr(text, "\r\n\r\n");
        if (gap && strlen(gap + 4) == body_size) return gap + 4 - text;
    }
}

static long read_reply(int fd) {
    char text[TEXT];
    long offset = read_message(fd, text, REPLY_SIZE);
    return offset < 0 ? offset : atol(text + offset);
}

long http_call(const char *host, Request request, int timeout_seconds) {
    static struct addrinfo *address; // Each process calls only one HTTP server.
    if (!address) address = resolve(host);
    int fd = tcp_connect(address, timeout_seconds);
    if (fd < 0) return fd;
    dprintf(fd, "%s /%s/%s HTTP/1.1\r\nIdempotency-Key: %ld\r\nHost: %s\r\n\r\n",
            request.id ? "POST" : "GET", request.action, request.account, request.id, host);
    long result = read_reply(fd);
    close(fd);
    return result;
}

static void respond(int fd, long (*handle)(Request)) {
    char text[TEXT], action[WORD], account[WORD];
    long id;
    if (read_message(fd, text, 0) < 0) return;
    if (sscanf(text, "%*s /%31[^/]/%31s %*s Idempotency-Key: %ld", action, account, &id) != 3)
        return;
    long result = handle((Request){action, account, id});
    const char *status = result < 0 ? "503 Service Unavailable" : "200 OK";
    dprintf(fd, "HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n%*ld", status, REPLY_SIZE, REPLY_SIZE,
            result < 0 ? UNAVAILABLE : result);
}

void http_serve(long (*handle)(Request)) {
    int listener = tcp_listen();
    for (;;) {
        int fd = accept(listener, NULL, NULL);
        set_timeout(fd, 1);
        respond(fd, handle);
        close(fd);
    }
}
