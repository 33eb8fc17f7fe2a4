// A store, an API over HTTP, and a test that sends it two transfers at once. Its TRAITS:
//
//   two-writes   the API writes the debit and the credit separately
//   numbered     each transfer stores how many came before it, so their order matters
//   segfaults    the test crashes after a failed request; with `aborts`, by another signal
//   in-child     only a child process of the test does so
//   death-test   a child process of the test always crashes
#include <sys/wait.h>

#include "shop.h"

static int has(const char *trait) { return strstr(TRAITS, trait) != NULL; }

static int transfer(long id) {
    if (has("numbered")) {
        long number = ask("store", "add debit");
        return number != FAILED && ask("store", "add credit %ld %ld", id, number) != FAILED;
    }
    if (has("two-writes") && ask("store", "add debit %ld", id) == FAILED) return 0;
    return ask("store", "add credit %ld", id) != FAILED;
}

static void run_api(void) {
    signal(SIGCHLD, SIG_IGN);
    for (int server = listener();;) {
        char request[LINE] = "";
        int fd = accept(server, 0, 0);
        if (fork() == 0) {
            if (recv(fd, request, LINE - 1, 0) <= 0) _exit(0);
            int status = transfer(atol(request + strlen("POST /transfers/"))) ? 200 : 503;
            _exit(dprintf(fd, "HTTP/1.1 %d \r\nContent-Length: 0\r\n\r\n", status) < 0);
        }
        close(fd);
    }
}

static int post(long id) {
    char reply[LINE] = "";
    int fd = dial("api");
    dprintf(fd, "POST /transfers/%ld HTTP/1.1\r\nContent-Length: 0\r\n\r\n", id);
    return recv(fd, reply, LINE - 1, 0) > 0 && strstr(reply, " 200 ");
}

static void crash(int in_child) {
    if (in_child && fork() > 0) wait(NULL);
    else raise(has("aborts") ? SIGABRT : SIGSEGV);
}

static int run_test(void) {
    int status, failed = 0;
    if (has("death-test")) crash(1);
    for (int i = 0; i < 2; i++) {
        long id = fresh_id();
        if (fork() == 0) _exit(!post(id));
    }
    while (wait(&status) > 0) failed |= status;
    dprintf(1, failed ? "1..1\nnot ok 1 - transfers\n# unavailable\n" : "1..1\nok 1 - transfers\n");
    if (failed && (has("segfaults") || has("aborts"))) crash(has("in-child"));
    return failed != 0;
}

int main(int argc, char **argv) {
    if (is(argv[1], "store")) serve(store);
    if (is(argv[1], "api")) run_api();
    return run_test();
}
