// A server for a set of numbers, and its client, for tests of cluster files.
//
//   set_server serve HOST     keeps the set in the file `set`, and syncs it if SYNC is "always"
//   set_server client HOST    answers the requests of g-set by asking the server on HOST
//
// A connection carries one request, `add NUMBER` or `read`, and then its response.
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static char text[1 << 16];

static struct addrinfo *address_of(const char *host) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *address;
    if (getaddrinfo(host, "7000", &hints, &address) != 0) {
        fprintf(stderr, "unknown host %s\n", host);
        exit(1);
    }
    return address;
}

// Reads a line into `text`. Returns 0 if the peer closes the connection, or is silent for a second.
static int read_line(int peer) {
    size_t length = 0;
    do {
        if (poll(&(struct pollfd){peer, POLLIN, 0}, 1, 1000) != 1) return 0;
        ssize_t count = read(peer, text + length, sizeof text - 1 - length);
        if (count <= 0) return 0;
        length += count;
    } while (text[length - 1] != '\n');
    text[length - 1] = 0;
    return 1;
}

static int serve(const char *host) {
    struct addrinfo *address = address_of(host);
    const char *sync = getenv("SYNC");
    int set = open("set", O_RDWR | O_CREAT | O_APPEND, 0644);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    // Recovery takes a while, so a client that doesn't wait for it is refused.
    sleep(1);
    if (bind(listener, address->ai_addr, address->ai_addrlen) != 0 || listen(listener, 64) != 0) {
        perror("can't listen");
        return 1;
    }
    fprintf(stderr, "serving on %s\n", host);
    for (int peer; (peer = accept(listener, NULL, NULL)) >= 0; close(peer)) {
        int number;
        if (!read_line(peer)) continue;
        if (sscanf(text, "add %d", &number) == 1) {
            dprintf(set, ",%d", number);
            if (sync && strcmp(sync, "always") == 0) fsync(set);
            dprintf(peer, "\n");
        } else {
            ssize_t length = pread(set, text, sizeof text, 1);
            dprintf(peer, "%.*s\n", (int)length, text);
        }
    }
    return 1;
}

// The text after a key in a line of JSON.
static const char *field(const char *line, const char *key) {
    const char *found = strstr(line, key);
    return found ? found + strlen(key) : NULL;
}

static int client(const char *host) {
    struct addrinfo *address = address_of(host);
    char line[4096], src[64], dest[64];
    while (fgets(line, sizeof line, stdin)) {
        sscanf(field(line, "\"src\":"), "\"%63[^\"]", src);
        sscanf(field(line, "\"dest\":"), "\"%63[^\"]", dest);
        const char *element = field(line, "\"element\":");
        char body[sizeof text + 64] = "\"init_ok\"";
        if (!strstr(line, "\"init\"")) {
            int server = socket(AF_INET, SOCK_STREAM, 0);
            if (connect(server, address->ai_addr, address->ai_addrlen) != 0) {
                strcpy(body, "\"error\",\"code\":11,\"text\":\"can't connect\"");
            } else if (dprintf(server, element ? "add %d\n" : "read\n", element ? atoi(element) : 0) < 0 ||
                       !read_line(server)) {
                strcpy(body, "\"error\",\"code\":13,\"text\":\"no response\"");
            } else {
                sprintf(body, element ? "\"add_ok\"" : "\"read_ok\",\"value\":[%s]", text);
            }
            close(server);
        }
        printf("{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{\"in_reply_to\":%d,\"type\":%s}}\n", dest, src,
               atoi(field(line, "\"msg_id\":")), body);
        fflush(stdout);
    }
    return 0;
}

int main(int count, char **arguments) {
    if (count < 3) return 2;
    signal(SIGPIPE, SIG_IGN);
    return strcmp(arguments[1], "serve") == 0 ? serve(arguments[2]) : client(arguments[2]);
}
