// A server for a set of numbers with a journal and a compaction. It speaks to `set_server client`.
//
//   journal_server serve      serves on port 7000. TRAITS lists its bugs and habits.
//   journal_server compact    asks the server of this host to rewrite its journal
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static char set[1 << 16], line[64];
static int journal, checkpoint;

static int has(const char *trait) {
    const char *traits = getenv("TRAITS");
    return traits && strstr(traits, trait);
}

// Returns whether the text is stored. A server that can't go on without it exits.
static int try_append(int file, const char *text) {
    if (write(file, text, strlen(text)) < 0) return has("ignores-write-errors");
    return has("never-syncs") || fsync(file) == 0;
}

static void append(int file, const char *text) {
    if (!try_append(file, text)) exit(1);
}

static void rewrite_in_place(void) {
    if (ftruncate(journal, 0) != 0) exit(1);
    append(journal, set);
}

static void compact(void) {
    if (has("compacts-in-place")) {
        rewrite_in_place();
        return;
    }
    close(journal);
    journal = open("journal.new", O_WRONLY | O_CREAT | O_TRUNC | O_APPEND, 0644);
    append(journal, set);
    int directory = open(".", O_RDONLY);
    if (rename("journal.new", "journal") != 0 && !has("ignores-rename-errors")) exit(1);
    if (fsync(directory) != 0) exit(1);
    close(directory);
}

// Saves the length of the set, which `add` changes before the journal.
static void *save_checkpoints(void *unused) {
    for (;; usleep(200000)) {
        long length = strlen(set);
        if (pwrite(checkpoint, &length, sizeof length, 0) < 0) exit(1);
    }
    return unused;
}

// An interpreter reads many files before its program reads one.
static void read_other_files(int count) {
    for (int i = 0, zeros = open("/dev/zero", O_RDONLY); i < count; i++)
        if (read(zeros, line, 1) < 0) exit(1);
}

static void recover(void) {
    long length = 0;
    const char *folder = getenv("FOLDER");
    if (folder && (mkdir(folder, 0755), chdir(folder)) != 0) exit(1);
    read_other_files(100);
    if (has("checks-pid")) {
        int file = open("pid", O_RDWR | O_CREAT, 0644);
        if (read(file, line, sizeof line) < 0 || dprintf(file, "%d\n", getpid()) < 0) exit(1);
    }
    if (has("writes-pseudo-files")) {
        if (write(open("/proc/self/coredump_filter", O_WRONLY), "0x33", 4) < 0) exit(1);
        if (write(open("/dev/null", O_WRONLY), "starting", 8) < 0) exit(1);
    }
    if (has("leaves-lock") && mkdir("lock", 0755) != 0) exit(1);
    if (has("truncates")) close(creat("journal", 0644));
    if (has("removes")) unlink("journal");
    if (has("rotates")) rename("journal", "journal.old");
    if (has("opens-read-only")) close(open("journal", O_RDONLY));
    journal = open("journal", O_RDWR | O_CREAT | O_APPEND, 0644);
    if (has("resizes") && ftruncate(journal, 0) != 0) exit(1);
    if (has("reads-late")) read_other_files(1000);
    ssize_t size = has("only-logs") ? 0 : read(journal, set, sizeof set - 1);
    if (size < 0) exit(1);
    // A space ends each record. A torn write can leave a part of one, or zeros.
    char *end = strrchr(set, ' ') ? strrchr(set, ' ') + 1 : set;
    memset(end, 0, set + size - end);
    if (end - set < size && ftruncate(journal, end - set) != 0) exit(1);
    if (!has("never-syncs") && fsync(journal) != 0) exit(1);
    if (has("recovers-in-place")) rewrite_in_place();
    if (has("recovers-slowly") && *set) sleep(30);
    if (has("checkpoints-early")) {
        checkpoint = open("checkpoint", O_RDWR | O_CREAT, 0644);
        if (read(checkpoint, &length, sizeof length) > 0 && length > (long)strlen(set)) {
            fputs("the checkpoint is beyond the journal\n", stderr);
            exit(1);
        }
        pthread_create(&(pthread_t){0}, NULL, save_checkpoints, NULL);
    }
}

// Returns whether the number may be acknowledged.
static int add(int number) {
    static int is_read_only;
    if (is_read_only) return 0;
    char *record = set + strlen(set);
    sprintf(record, ",%d ", number);
    if (has("adds-in-place")) {
        rewrite_in_place();
    } else if (!try_append(journal, record)) {
        // A zero ends the journal for the next start.
        if (has("leaves-holes") && lseek(journal, 0, SEEK_END) == (off_t)strlen(set)) {
            if (ftruncate(journal, strlen(set) + 1) != 0) exit(1);
        } else if (has("turns-read-only")) {
            is_read_only = 1, *record = 0;
        } else {
            exit(1);
        }
        return 0;
    }
    return 1;
}

// The numbers, with only commas between them.
static const char *values(void) {
    static char text[sizeof set];
    char *end = text;
    for (const char *next = set + (*set != 0); *next; next++)
        if (*next != ' ') *end++ = *next;
    *end = 0;
    return text;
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

static void stop(int number) {
    if (has("forgets-at-stop") && *set) *strrchr(set, ',') = 0;
    compact();
    if (has("crashes-at-stop")) raise(SIGSEGV);
    fputs("stopped\n", stderr);
    _exit(number);
}

// Waits for a connection, and compacts after three minutes without one.
static int await_peer(int listener) {
    if (has("compacts-when-idle")) {
        time_t since = time(NULL), idle = 0;
        struct pollfd file = {listener, POLLIN, 0};
        while (poll(&file, 1, has("ticks") && idle > 20 && idle < 180 ? 1 : 1000) == 0)
            if ((idle = time(NULL) - since) > 180) compact(), since = time(NULL);
    }
    return accept(listener, NULL, NULL);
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
    if (has("-at-stop")) signal(SIGTERM, stop);
    if (bind(own, (struct sockaddr *)&address, sizeof address) != 0 || listen(own, 64) != 0) return 1;
    for (int peer; (peer = await_peer(own)) >= 0; close(peer)) {
        if (!read_line(peer)) continue;
        if (sscanf(line, "add %d", &number) == 1 && !add(number)) continue;
        if (strcmp(line, "compact") == 0) compact();
        dprintf(peer, "%s\n", strcmp(line, "read") == 0 ? values() : "");
    }
    return 1;
}
