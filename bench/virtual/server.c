// A server that does one kind of work and then prints "done", for `bench/virtual/servers`.
//
//   server turns COUNT IDLE epoll|threads   COUNT round trips beside IDLE idle connections
//   server logs MEGABYTES LINES             lines of 100 bytes, LINES in each write
#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

enum { LINE_BYTES = 100, WRITES_PER_PAUSE = 16 };

static void check(int is_ok, const char *call) {
    if (!is_ok) perror(call), exit(1);
}

// Connects to the listener, and accepts the connection.
static void connect_pair(int listener, int ends[2]) {
    struct sockaddr_in address;
    getsockname(listener, (void *)&address, &(socklen_t){sizeof address});
    ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    check(connect(ends[0], (void *)&address, sizeof address) == 0, "connect");
    check((ends[1] = accept(listener, NULL, NULL)) >= 0, "accept");
}

static void *echo(void *socket) {
    for (char byte; read((long)socket, &byte, 1) == 1;) write((long)socket, &byte, 1);
    return NULL;
}

static void serve_in_thread(long socket) {
    pthread_t thread;
    check(pthread_create(&thread, NULL, echo, (void *)socket) == 0, "pthread_create");
}

static void turns(long count, long idle, int has_threads) {
    struct rlimit limit;
    getrlimit(RLIMIT_NOFILE, &limit);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max});
    int listener = socket(AF_INET, SOCK_STREAM, 0), epoll = epoll_create1(0), ends[2];
    listen(listener, 8);
    for (; idle > 0; idle--) {
        connect_pair(listener, ends);
        if (has_threads) serve_in_thread(ends[1]);
        else epoll_ctl(epoll, EPOLL_CTL_ADD, ends[1], &(struct epoll_event){EPOLLIN});
    }
    connect_pair(listener, ends);
    serve_in_thread(ends[1]);
    for (char byte = 0; count > 0; count--) {
        check(write(ends[0], &byte, 1) == 1 && read(ends[0], &byte, 1) == 1, "round trip");
        epoll_wait(epoll, &(struct epoll_event){0}, 1, 1);
    }
}

static void logs(long megabytes, long lines) {
    long size = lines * LINE_BYTES;
    char *text = memset(malloc(size), 'x', size);
    for (long end = LINE_BYTES; end <= size; end += LINE_BYTES) text[end - 1] = '\n';
    for (long count = megabytes * 1000000 / size; count > 0; count--) {
        check(write(1, text, size) == size, "write");
        if (count % WRITES_PER_PAUSE == 0) usleep(1000);
    }
}

int main(int count, char **arguments) {
    long first = atol(arguments[2]), second = atol(arguments[3]);
    if (strcmp(arguments[1], "logs") == 0) logs(first, second);
    else turns(first, second, strcmp(arguments[4], "threads") == 0);
    write(1, "done\n", 5);
    pause();
}
