// Each request lists the lines of its stack, by their comments.
#include <arpa/inet.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static int open_socket(int type) {
    struct sockaddr_in address = {AF_INET, htons(80), {inet_addr("127.0.1.2")}};
    int descriptor = socket(AF_INET, type, 0);
    connect(descriptor, (struct sockaddr *)&address, sizeof address);
    return descriptor;
}

static inline void request(int type, const char *text) {
    write(open_socket(type), text, strlen(text)); // write
}

static void request_in_parts(void) {
    int descriptor = open_socket(SOCK_STREAM);
    write(descriptor, "pa", 2);
    write(descriptor, "rts", 3);
}

static void *work(void *unused) {
    request(SOCK_STREAM, "write thread"); // thread
    return unused;
}

static void on_timer(void) {
    request(SOCK_STREAM, "write callback"); // callback
}

// Like libuv's, it runs a callback and sends what has been queued.
__attribute__((noinline)) void uv_run(void (*callback)(void), const char *queued) {
    callback();
    write(open_socket(SOCK_STREAM), queued, strlen(queued));
}

int main(void) {
    request(SOCK_STREAM, "write main"); // main
    request(SOCK_DGRAM, "write datagram"); // datagram
    request_in_parts(); // parts
    pthread_t thread;
    pthread_create(&thread, NULL, work, NULL);
    pthread_join(thread, NULL);
    uv_run(on_timer, "none");
    return 0;
}
