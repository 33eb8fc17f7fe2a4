// The clients of `registers.py serve`. A sweep starts them hundreds of times, so they are in C.
//
//   registers_client test       writes registers of its own, and checks all that it has written
//   registers_client compact    asks the server to rewrite its journal
#include <err.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

static struct addrinfo *address;
static char reply[1 << 18];

// Returns whether `reply` has a whole line. Each step has a timeout of one second.
static int try_ask(const char *request) {
    int server = socket(AF_INET, SOCK_STREAM, 0), is_answered = 0;
    struct timeval timeout = {1, 0};
    setsockopt(server, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    FILE *stream = fdopen(server, "r");
    if (connect(server, address->ai_addr, address->ai_addrlen) == 0 && dprintf(server, "%s\n", request) > 0)
        is_answered = fgets(reply, sizeof reply, stream) && strchr(reply, '\n');
    fclose(stream);
    return is_answered;
}

static void ask(const char *request) {
    while (!try_ask(request)) usleep(500000);
}

static void test(void) {
    char text[64];
    FILE *written = fopen("written", "a+");
    for (int i = 0; i < 8; i++, usleep(50000)) {
        unsigned key;
        if (getrandom(&key, sizeof key, 0) < 0) err(1, "getrandom");
        snprintf(text, sizeof text, "{\"type\": \"write\", \"key\": \"%08x\", \"value\": 1}", key);
        ask(text);
        fprintf(written, "%08x\n", key);
        fflush(written);
    }

    // Other executions go on writing, so the keys are read before the registers.
    static char keys[sizeof reply];
    rewind(written);
    if (fread(keys, 1, sizeof keys - 1, written) == 0) err(1, "written");
    ask("{\"type\": \"list\"}");
    for (char *key = strtok(keys, "\n"); key; key = strtok(NULL, "\n"))
        if (!strstr(reply, key)) errx(1, "error: a register is lost");
}

int main(int count, char **arguments) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    if (count != 2 || getaddrinfo("db", "7000", &hints, &address) != 0) return 2;
    signal(SIGPIPE, SIG_IGN);
    if (strcmp(arguments[1], "test") == 0) test();
    else ask("{\"type\": \"compact\"}");
}
