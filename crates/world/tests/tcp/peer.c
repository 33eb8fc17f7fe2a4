// Executes the commands in its arguments on one socket, and logs the result of each.
// The data is a fixed sequence, so that a reader notices a byte that is lost or out of order.

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REQUEST "GET / HTTP/1.1\r\n"

static int listener, connection;
static long written_count, read_count, read_calls, salt;
static char **words;
// An option for the next connection.
static int preset_name, preset_value;

static long number(void) { return atol(*words++); }

static unsigned char byte_at(long offset) { return (offset * 7 + offset / 251 + salt) & 0xff; }

static const char *error_name(void) {
    switch (errno) {
    case ECONNREFUSED: return "ECONNREFUSED";
    case ECONNRESET: return "ECONNRESET";
    case EPIPE: return "EPIPE";
    case ETIMEDOUT: return "ETIMEDOUT";
    default: return strerror(errno);
    }
}

static const char *result(int status) { return status < 0 ? error_name() : "ok"; }

static const char *listen_on(int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) < 0) return error_name();
    return result(listen(listener, 8));
}

// Returns the address of the peer.
static const char *accept_one(void) {
    struct sockaddr_in address;
    socklen_t length = sizeof address;
    connection = accept(listener, (struct sockaddr *)&address, &length);
    written_count = read_count = 0;
    return connection < 0 ? error_name() : inet_ntoa(address.sin_addr);
}

static const char *connect_to(const char *host, int type) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = type}, *found;
    if (getaddrinfo(host, *words++, &hints, &found) != 0) return "unknown host";
    connection = socket(AF_INET, type, 0);
    if (preset_name) setsockopt(connection, IPPROTO_TCP, preset_name, &preset_value, sizeof(int));
    written_count = read_count = 0;
    return result(connect(connection, found->ai_addr, found->ai_addrlen));
}

static const char *write_bytes(long count) {
    static unsigned char buffer[1 << 16];
    while (count > 0) {
        long size = count < (long)sizeof buffer ? count : (long)sizeof buffer;
        for (long i = 0; i < size; i++) buffer[i] = byte_at(written_count + i);
        long done = send(connection, buffer, size, MSG_NOSIGNAL);
        if (done < 0) return error_name();
        written_count += done;
        count -= done;
    }
    return "ok";
}

static const char *read_bytes(long count) {
    static unsigned char buffer[1 << 16];
    while (count > 0) {
        long done = read(connection, buffer, count < (long)sizeof buffer ? count : sizeof buffer);
        if (done <= 0) return done == 0 ? "EOF" : error_name();
        read_calls++;
        for (long i = 0; i < done; i++) {
            if (buffer[i] != byte_at(read_count++)) return "corrupt";
        }
        count -= done;
    }
    return "ok";
}

// Writes `count` times `size` bytes, with a millisecond in between.
static const char *trickle(long count) {
    long size = number();
    for (; count > 0; count--) {
        const char *outcome = write_bytes(size);
        if (strcmp(outcome, "ok") != 0) return outcome;
        usleep(1000);
    }
    return "ok";
}

// Sends `count` datagrams with consecutive numbers, with a millisecond in between.
static const char *send_datagrams(long count) {
    static long next;
    for (; count > 0; count--, next++) {
        if (send(connection, &next, sizeof next, 0) < 0) return error_name();
        usleep(1000);
    }
    return "ok";
}

// Logs the number of each datagram that arrives at a port, forever.
static const char *receive_datagrams(int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    connection = socket(AF_INET, SOCK_DGRAM, 0);
    if (bind(connection, (struct sockaddr *)&address, sizeof address) < 0) return error_name();
    for (long value; recv(connection, &value, sizeof value, 0) == sizeof value;) {
        fprintf(stderr, "datagram: %ld\n", value);
    }
    return error_name();
}

static const char *keep_alive(void) {
    int on = 1, options[] = {TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT};
    for (int i = 0; i < 3; i++) {
        int value = number();
        setsockopt(connection, IPPROTO_TCP, options[i], &value, sizeof value);
    }
    return result(setsockopt(connection, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on));
}

static const char *set_option(int level, int name) {
    int value[2] = {number()};
    if (level == SOL_SOCKET && name == SO_LINGER) value[1] = value[0];
    return result(setsockopt(connection, level, name, value, sizeof value));
}

// Answers one echo request as a node does, on behalf of the node that it was addressed to.
static const char *answer(void) {
    static char line[1000], dest[50];
    if (!fgets(line, sizeof line, stdin)) return "EOF";
    sscanf(strstr(line, "\"dest\":"), "\"dest\":\"%49[^\"]", dest);
    long id = atol(strstr(line, "\"msg_id\":") + strlen("\"msg_id\":"));
    printf("{\"src\":\"%s\",\"dest\":\"c0\",\"body\":", dest);
    printf("{\"type\":\"echo_ok\",\"echo\":1,\"in_reply_to\":%ld}}\n", id);
    fflush(stdout);
    return dest;
}

// The parent continues with the next command, and the child with the one after `child`.
static const char *fork_at_child(void) {
    if (fork() != 0) return "parent";
    while (strcmp(*words++, "child") != 0) continue;
    return "child";
}

// Sends the first line of an HTTP request, which is not part of the sequence.
static const char *request(void) {
    return result(send(connection, REQUEST, strlen(REQUEST), MSG_NOSIGNAL));
}

static const char *read_request(void) {
    char line[sizeof REQUEST] = "";
    if (recv(connection, line, strlen(REQUEST), MSG_WAITALL) < 0) return error_name();
    return strcmp(line, REQUEST) == 0 ? "ok" : "corrupt";
}

static const char *execute(const char *command) {
    static char text[100];
#define IS(name) (strcmp(command, name) == 0)
    if (IS("listen")) return listen_on(number());
    if (IS("accept")) return accept_one();
    if (IS("connect")) return connect_to(*words++, SOCK_STREAM);
    if (IS("connect-udp")) return connect_to(*words++, SOCK_DGRAM);
    if (IS("send")) return send_datagrams(number());
    if (IS("receive")) return receive_datagrams(number());
    if (IS("write")) return write_bytes(number());
    if (IS("trickle")) return trickle(number());
    if (IS("read")) return read_bytes(number());
    if (IS("close")) return result(close(connection));
    if (IS("keep-alive")) return keep_alive();
    if (IS("user-timeout")) return set_option(IPPROTO_TCP, TCP_USER_TIMEOUT);
    if (IS("send-buffer")) return set_option(SOL_SOCKET, SO_SNDBUF);
    if (IS("receive-buffer")) return set_option(SOL_SOCKET, SO_RCVBUF);
    if (IS("linger")) return set_option(SOL_SOCKET, SO_LINGER);
    if (IS("syn-retries")) return preset_name = TCP_SYNCNT, preset_value = number(), "ok";
    if (IS("syn-timeout")) return preset_name = TCP_USER_TIMEOUT, preset_value = number(), "ok";
    if (IS("request")) return request();
    if (IS("read-request")) return read_request();
    if (IS("fork")) return fork_at_child();
    if (IS("child")) for (;;) pause();
    if (IS("answer")) return answer();
    if (IS("sleep")) return result(usleep(1000 * number()));
    if (IS("salt")) return salt = number(), "ok";
    if (IS("count-reads")) return sprintf(text, "%ld", read_calls), text;
    if (IS("host-name")) return gethostname(text, sizeof text), text;
    if (IS("variable")) return getenv(*words++) ?: "unset";
    if (IS("print")) return puts(*words++), result(fflush(stdout));
    if (IS("exit")) exit(number());
    abort();
}

int main(int count, char **arguments) {
    for (words = arguments + 1; words < arguments + count;) {
        const char *command = *words++;
        fprintf(stderr, "%s: %s\n", command, execute(command));
    }
    for (;;) pause();
}
