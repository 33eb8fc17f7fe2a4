// The store's client. It has one connection, which it replaces after an error.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "shop.h"

enum { RETRIES = 2 };

// Private data, which is in each record that a client writes.
static const char OWNER[] = "Wilhelmina";

static long read_reply(int fd) {
    char text[WORD] = "";
    while (!strchr(text, '\n'))
        if (read(fd, text + strlen(text), WORD - 1 - strlen(text)) <= 0) return DISCONNECTED;
    return atol(text + 1);
}

static long send_line(const char *line) {
    static struct addrinfo *address;
    static int fd = DISCONNECTED;
    if (!address) address = resolve("store");
    if (fd < 0) fd = tcp_connect(address, has("RequestTimeout") ? 1 : 0);
    if (fd < 0) return fd;
    long result = dprintf(fd, "%s\r\n", line) < 0 ? DISCONNECTED : read_reply(fd);
    if (result < 0) {
        close(fd);
        fd = DISCONNECTED;
    }
    return result;
}

long execute(Request request, Command command) {
    if (!request.action) return send_line(command.verb);
    char line[TEXT];
    snprintf(line, TEXT, "%s %s%s:%s %d '%s'", command.verb, request.action,
             command.suffix ? command.suffix : "", request.account, command.expiry_seconds, OWNER);
    return send_line(line);
}

long execute_with_retries(Request request, Command command) {
    long result = execute(request, command);
    for (int i = 0; i < RETRIES && result < 0; i++) result = execute(request, command);
    return result;
}

long transact(Request request, Command first, Command second) {
    if (send_line("BEGIN") < 0 || execute(request, first) < 0 || execute(request, second) < 0)
        return UNAVAILABLE;
    return send_line("COMMIT");
}
