// The store's client. Each thread has one connection, which it replaces after an error.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "shop.h"

enum { RETRIES = 2 };

// Private data, which is in each record that a client writes.
static const char OWNER[] = "Wilhelmina";

// Skips the notices that precede the reply.
static long read_reply(int fd) {
    char text[TEXT] = "";
    for (;;) {
        const char *reply = strchr(text, ':');
        if (reply && strchr(reply, '\n')) return atol(reply + 1);
        if (read(fd, text + strlen(text), TEXT - 1 - strlen(text)) <= 0) return DISCONNECTED;
    }
}

static long send_line(const char *line) {
    static _Thread_local struct addrinfo *address;
    static _Thread_local int fd = DISCONNECTED;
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

static long send_command(Request request, Command command) {
    bool is_shared = has("SharedTable") && !command.suffix && design_of(request.action);
    char line[TEXT];
    snprintf(line, TEXT, "%s %s%s:%s %ld %d '%s'", command.verb,
             is_shared ? "events" : request.action, command.suffix ? command.suffix : "",
             request.account, command.value ? command.value : 1, command.expiry_seconds, OWNER);
    return send_line(line);
}

static long send_transaction(Request request, const Command *commands, int count) {
    if (send_line("BEGIN") < 0) return UNAVAILABLE;
    if (has("Savepoints") && send_line("SAVEPOINT s1") < 0) return UNAVAILABLE;
    for (int i = 0; i < count; i++)
        if (send_command(request, commands[i]) < 0) return UNAVAILABLE;
    if (has("Savepoints") && send_line("RELEASE SAVEPOINT s1") < 0) return UNAVAILABLE;
    return send_line("COMMIT");
}

static bool returns_data(const char *verb) {
    return equal(verb, "GET") || equal(verb, "PEEK") || equal(verb, "POP");
}

long execute(Request request, Command command) {
    if (!request.action) return send_line(command.verb);
    if (has("Savepoints") && !returns_data(command.verb))
        return send_transaction(request, &command, 1);
    return send_command(request, command);
}

long execute_with_retries(Request request, Command command) {
    long result = execute(request, command);
    for (int i = 0; i < RETRIES && result < 0; i++) result = execute(request, command);
    return result;
}

long transact(Request request, Command first, Command second) {
    return send_transaction(request, (Command[]){first, second}, 2);
}
