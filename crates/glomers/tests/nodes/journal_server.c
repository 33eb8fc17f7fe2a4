// A server for a set of numbers with a journal and a compaction. It speaks to `set_server client`.
//
//   journal_server serve      serves on port 7000. TRAITS lists its bugs and habits.
//   journal_server compact    asks the server of this host to rewrite its journal
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char set[1 << 16], line[64];
static int journal;

static int has(const char *trait) {
    const char *traits = getenv("TRAITS");
    return traits && strstr(traits, trait);
}

static void sync_file(int file) {
    if (fsync(file) != 0) exit(1);
}

static void append(int file, const char *text) {
    if (write(file, text, strlen(text)) != (ssize_t)strlen(text)) exit(1);
    sync_file(file);
}

static void compact(void) {
    if (has("compacts-in-place")) {
        if (ftruncate(journal, 0) != 0) exit(1);
        append(journal, set);
        return;
    }
    close(journal);
    journal = open("journal.new", O_WRONLY | O_CREAT | O_TRUNC | O_APPEND, 0644);
    append(journal, set);
    if (rename("journal.new", "journal") != 0) exit(1);
    int directory = open(".", O_RDONLY);
    sync_file(directory);
    close(directory);
}

static void recover(void) {
    journal = open("journal", O_RDWR | O_CREAT | O_APPEND, 0644);
    if (read(journal, set, sizeof set - 1) < 0) exit(1);
    sync_file(journal);
}

static void add(int number) {
    char record[16];
    sprintf(record, ",%d", number);
    append(journal, record);
    strcat(set, record);
}

static int read_line(int peer) {
    size_t length = 0;
    do {
        if (poll(&(struct pollfd){peer, POLLIN, 0}, 1, 1000) != 1) return 0;
        ssize_t count = read(peer, line + length, sizeof line - 1 - length);
        if (count <= 0) return 0;
        length += count;
    } while (line[length - 1] != '\n');
    line[length - 1] = 0;
    return 1;
}

int main(int count, char **arguments) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    int own = socket(AF_INET, SOCK_STREAM, 0), number;
    signal(SIGPIPE, SIG_IGN);
    if (count == 2 && strcmp(arguments[1], "compact") == 0) {
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        if (connect(own, (struct sockaddr *)&address, sizeof address) != 0) return 1;
        return dprintf(own, "compact\n") < 0 || !read_line(own);
    }
    recover();
    if (bind(own, (struct sockaddr *)&address, sizeof address) != 0 || listen(own, 64) != 0) return 1;
    for (int peer; (peer = accept(own, NULL, NULL)) >= 0; close(peer)) {
        if (!read_line(peer)) continue;
        if (sscanf(line, "add %d", &number) == 1) add(number);
        if (strcmp(line, "compact") == 0) compact();
        dprintf(peer, "%s\n", strcmp(line, "read") == 0 ? set + (*set != 0) : "");
    }
    return 1;
}
