// TCP, and minimal HTTP with one request per connection. Three options keep a retry from being one
// write with the same bytes as its first attempt: `ExpectContinue`, `Multipart` and `TimeInBody`.
#include <assert.h>
#include <err.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "common.h"

enum { REPLY_SIZE = 4, MESSAGE_SIZE = 4 * TEXT, MAX_SERVERS = 2 };

static const char EXPECT[] = "Expect: 100-continue\r\n";
static const char CONTINUE[] = "HTTP/1.1 100 Continue\r\n\r\n";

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

static size_t content_length(const char *message) {
    const char *header = strstr(message, "Content-Length:");
    return header ? atol(strchr(header, ':') + 1) : 0;
}

// Reads a message, which may arrive in pieces. Returns the offset of its body, or an error.
static long read_message(int fd, char text[MESSAGE_SIZE]) {
    for (size_t size = 0;;) {
        ssize_t count = read(fd, text + size, MESSAGE_SIZE - 1 - size);
        if (count <= 0) return count < 0 && errno == EAGAIN ? TIMED_OUT : DISCONNECTED;
        size += count;
        text[size] = '\0';
        const char *gap = strstr(text, "\r\n\r\n");
        if (!gap) continue;
        size_t body_size = strlen(gap + 4);
        if (body_size == content_length(text)) return gap + 4 - text;
        if (body_size == 0 && strstr(text, EXPECT)) dprintf(fd, "%s", CONTINUE);
    }
}

static long read_reply(int fd) {
    char text[MESSAGE_SIZE];
    long offset = read_message(fd, text);
    return offset < 0 ? offset : atol(text + offset);
}

// Writes the body of a POST, and the headers that describe it.
static void compose_body(char headers[TEXT], char body[TEXT]) {
    char value[WORD] = "{}", type[2 * WORD] = "application/json";
    if (has("TimeInBody")) snprintf(value, WORD, "{\"sent\":%.6f}", now());
    if (has("Multipart")) {
        long boundary = random_id();
        snprintf(type, sizeof type, "multipart/form-data; boundary=%ld", boundary);
        snprintf(body, TEXT,
                 "--%ld\r\nContent-Disposition: form-data; name=\"note\"\r\n\r\n%s\r\n--%ld--\r\n",
                 boundary, value, boundary);
    } else {
        strcpy(body, value);
    }
    snprintf(headers, TEXT, "Content-Type: %s\r\nContent-Length: %zu\r\n%s", type, strlen(body),
             has("ExpectContinue") ? EXPECT : "");
}

static long exchange(int fd, const char *host, Request request) {
    char headers[TEXT] = "", body[TEXT] = "";
    if (request.id) compose_body(headers, body);
    bool is_body_deferred = strstr(headers, EXPECT);
    dprintf(fd, "%s /%s/%s HTTP/1.1\r\nIdempotency-Key: %ld\r\nHost: %s\r\n%s\r\n%s",
            request.id ? "POST" : "GET", request.action, request.account, request.id, host, headers,
            is_body_deferred ? "" : body);
    if (is_body_deferred) {
        long interim = read_reply(fd);
        if (interim < 0) return interim;
        dprintf(fd, "%s", body);
    }
    return read_reply(fd);
}

// The cached address of a host, which is null before its first call.
static struct addrinfo **address_of(const char *host) {
    static struct {
        const char *host;
        struct addrinfo *address;
    } servers[MAX_SERVERS];
    int i = 0;
    while (i < MAX_SERVERS && servers[i].host && !equal(servers[i].host, host)) i++;
    assert(i < MAX_SERVERS);
    servers[i].host = host;
    return &servers[i].address;
}

long http_call(const char *host, Request request, int timeout_seconds) {
    struct addrinfo **address = address_of(host);
    if (!*address) *address = resolve(host);
    int fd = tcp_connect(*address, timeout_seconds);
    if (fd < 0) return fd;
    long result = exchange(fd, host, request);
    close(fd);
    return result;
}

static void respond(int fd, long (*handle)(Request)) {
    char text[MESSAGE_SIZE], action[WORD], account[WORD];
    long id;
    if (read_message(fd, text) < 0) return;
    if (sscanf(text, "%*s /%31[^/]/%31s %*s Idempotency-Key: %ld", action, account, &id) != 3)
        return;
    long result = handle((Request){action, account, id});
    const char *status = result < 0 ? "503 Service Unavailable" : "200 OK";
    dprintf(fd, "HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n%*ld", status, REPLY_SIZE, REPLY_SIZE,
            result < 0 ? UNAVAILABLE : result);
}

typedef struct {
    int listener;
    long (*handle)(Request);
} Server;

static _Noreturn void *serve(void *argument) {
    const Server *server = argument;
    for (;;) {
        int fd = accept(server->listener, NULL, NULL);
        set_timeout(fd, 1);
        respond(fd, server->handle);
        close(fd);
    }
}

void http_serve(long (*handle)(Request)) { serve(&(Server){tcp_listen(), handle}); }

void http_serve_in_thread(const char *host, long (*handle)(Request)) {
    static Server server;
    server = (Server){socket(AF_INET, SOCK_STREAM, 0), handle};
    struct addrinfo *address = resolve("127.0.0.1");
    ((struct sockaddr_in *)address->ai_addr)->sin_port = 0;
    if (bind(server.listener, address->ai_addr, address->ai_addrlen) ||
        listen(server.listener, 64) ||
        getsockname(server.listener, address->ai_addr, &address->ai_addrlen))
        err(1, "can't listen");
    *address_of(host) = address;
    pthread_t thread;
    if (pthread_create(&thread, NULL, serve, &server)) errx(1, "can't start a thread");
}

static void pass(int from, int to, const char *text) {
    char received[MESSAGE_SIZE];
    if (write(from, text, strlen(text)) < 0 || read(to, received, sizeof received) < 0) exit(1);
}

long marked_call(long (*handle)(Request), Request request) {
    static int listener;
    static struct sockaddr_in address = {AF_INET};
    socklen_t size = sizeof address;
    if (!listener) {
        listen(listener = socket(AF_INET, SOCK_STREAM, 0), 1);
        getsockname(listener, (void *)&address, &size);
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    }
    int client = socket(AF_INET, SOCK_STREAM, 0);
    connect(client, (void *)&address, size);
    int server = accept(listener, NULL, NULL);

    char head[TEXT];
    const char *name = request.id ? request.action : "count";
    snprintf(head, TEXT, "CALL /%s HTTP/1.1\r\nGlomers-Mark: 1\r\n\r\n", name);
    pass(client, server, head);
    long result = handle(request);
    const char *error = "HTTP/1.1 500 \r\nContent-Length: 11\r\n\r\nunavailable";
    pass(server, client, result < 0 ? error : "HTTP/1.1 200 \r\nContent-Length: 0\r\n\r\n");
    close(client);
    close(server);
    return result;
}
