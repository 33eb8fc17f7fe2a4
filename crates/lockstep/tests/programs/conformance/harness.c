// The entry point of each family, and the functions that harness.h describes.
#include "harness.h"

#include <sys/epoll.h>

// The exit status of a case that needs a call which the kernel was built without.
#define UNSUPPORTED 77

static struct {
    const char *name, *needs;
    void (*run)(void);
} entries[128];
static int entry_count;

long argument;
atomic_int handled[NSIG];
siginfo_t last_signal;
atomic_int last_handling_thread;

int main(int count, char **arguments) {
    // Children must not inherit buffered output.
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (count > 2) argument = atol(arguments[2]);
    for (int i = 0; i < entry_count; i++) {
        if (count == 1 && entries[i].needs) printf("%s %s\n", entries[i].name, entries[i].needs);
        if (count > 1 && strcmp(arguments[1], entries[i].name) == 0) {
            entries[i].run();
            return 0;
        }
    }
    if (count == 1) return 0;
    fprintf(stderr, "there is no case `%s`; run without arguments for a list\n", arguments[1]);
    return 2;
}

void add(const char *name, const char *needs, void (*run)(void)) {
    if (entry_count == COUNT(entries)) abort();
    entries[entry_count++] = (typeof(*entries)){name, needs, run};
}

void execute(const char *name, long number) {
    char text[32];
    snprintf(text, sizeof text, "%ld", number);
    MUST(execl("/proc/self/exe", "conformance", name, text, NULL));
    abort();
}

const char *unique_name(void) {
    static char name[32];
    // Supervised runs with one seed have the same ids, so the driver supplies the name.
    if (getenv("UNIQUE_NAME")) return getenv("UNIQUE_NAME");
    if (!*name) snprintf(name, sizeof name, "conformance-%d", getpid());
    return name;
}

long show(int line, const char *call, long result) {
    if (result == -1 && errno) printf("%d: %s: %s\n", line, call, strerrorname_np(errno));
    else printf("%d: %s: %ld\n", line, call, result);
    return result;
}

void show_status(int line, int status) {
    printf("%d: the child ", line);
    if (WIFEXITED(status)) printf("exited with status %d\n", WEXITSTATUS(status));
    else if (WIFSIGNALED(status)) printf("was killed by SIG%s\n", sigabbrev_np(WTERMSIG(status)));
    else if (WIFSTOPPED(status)) printf("was stopped by SIG%s\n", sigabbrev_np(WSTOPSIG(status)));
    else printf("was continued\n");
}

long must(int line, const char *call, long result) {
    if (result != -1) return result;
    int error = errno;
    printf("%d: %s: %s: FAILED\n", line, call, strerrorname_np(error));
    _exit(error == ENOSYS ? UNSUPPORTED : 1);
}

struct timespec to_timespec(int64_t ns) { return (struct timespec){ns / SECOND, ns % SECOND}; }

struct timeval to_timeval(int64_t ns) { return (struct timeval){ns / SECOND, ns % SECOND / 1000}; }

int64_t from_timespec(struct timespec time) { return time.tv_sec * SECOND + time.tv_nsec; }

int64_t from_timeval(struct timeval time) { return time.tv_sec * SECOND + time.tv_usec * 1000; }

int64_t read_clock(clockid_t clock) {
    struct timespec time;
    MUST(clock_gettime(clock, &time));
    return from_timespec(time);
}

int64_t now(void) { return read_clock(CLOCK_MONOTONIC); }

void sleep_for(int64_t ns) {
    struct timespec end = to_timespec(now() + ns);
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {}
}

void nap(void) { sleep_for(2 * MILLISECOND); }

int reap(pid_t child) {
    int status;
    MUST(TEMP_FAILURE_RETRY(waitpid(child, &status, 0)));
    return status;
}

void wait_forever(void) {
    for (;;) pause();
}

static void *run_thread(void *body) {
    ((void (*)(void))body)();
    return NULL;
}

pthread_t start(void (*body)(void)) {
    pthread_t thread;
    MUST((errno = pthread_create(&thread, NULL, run_thread, body)) ? -1 : 0);
    return thread;
}

void join(pthread_t thread) { MUST((errno = pthread_join(thread, NULL)) ? -1 : 0); }

void *shared_memory(size_t size) {
    int flags = MAP_SHARED | MAP_ANONYMOUS;
    return (void *)MUST(mmap(NULL, size, PROT_READ | PROT_WRITE, flags, -1, 0));
}

static void note_signal(int signal, siginfo_t *info, void *context) {
    (void)context;
    last_signal = *info;
    last_handling_thread = gettid();
    handled[signal]++;
}

void handle(int signal, int flags) {
    struct sigaction action = {.sa_sigaction = note_signal, .sa_flags = SA_SIGINFO | flags};
    MUST(sigaction(signal, &action, NULL));
}

sigset_t *set_of(sigset_t *set, int signal) {
    sigemptyset(set);
    sigaddset(set, signal);
    return set;
}

void block(int signal) { pthread_sigmask(SIG_BLOCK, ONLY(signal), NULL); }

void unblock(int signal) { pthread_sigmask(SIG_UNBLOCK, ONLY(signal), NULL); }

bool is_blocked(int signal) {
    sigset_t set;
    pthread_sigmask(SIG_BLOCK, NULL, &set);
    return sigismember(&set, signal);
}

bool is_pending(int signal) {
    sigset_t set;
    MUST(sigpending(&set));
    return sigismember(&set, signal);
}

siginfo_t accept_signal(int signal) {
    siginfo_t info;
    // The C library's wrapper changes `SI_TKILL` to `SI_USER`.
    MUST(syscall(SYS_rt_sigtimedwait, ONLY(signal), &info, NULL, NSIG / 8));
    return info;
}

Channel new_pipe(void) {
    int ends[2];
    MUST(pipe(ends));
    return (Channel){ends[0], ends[1]};
}

Channel new_socket_pair(int type) {
    int ends[2];
    MUST(socketpair(AF_UNIX, type, 0, ends));
    return (Channel){ends[0], ends[1]};
}

int open_file(const char *path) { return MUST(open(path, O_RDWR | O_CREAT, 0600)); }

void put(int descriptor) { MUST(TEMP_FAILURE_RETRY(write(descriptor, "x", 1))); }

void take(int descriptor) { MUST(TEMP_FAILURE_RETRY(read(descriptor, &(char){0}, 1))); }

void fill(int descriptor) {
    static const char zeros[1 << 16];
    set_nonblocking(descriptor, true);
    while (write(descriptor, zeros, sizeof zeros) > 0) {}
    set_nonblocking(descriptor, false);
}

void drain(int descriptor) {
    static char bytes[1 << 16];
    set_nonblocking(descriptor, true);
    while (read(descriptor, bytes, sizeof bytes) > 0) {}
    set_nonblocking(descriptor, false);
}

void set_nonblocking(int descriptor, bool is_nonblocking) {
    int flags = MUST(fcntl(descriptor, F_GETFL)) & ~O_NONBLOCK;
    MUST(fcntl(descriptor, F_SETFL, flags | (is_nonblocking ? O_NONBLOCK : 0)));
}

static int poll_for(int descriptor, short events) {
    struct pollfd entry = {descriptor, events, 0};
    MUST(poll(&entry, 1, 0));
    return entry.revents;
}

int events_of(int descriptor) { return poll_for(descriptor, POLLIN | POLLOUT | POLLRDHUP); }

int input_of(int descriptor) { return poll_for(descriptor, POLLIN | POLLRDHUP); }

int watch(int descriptor, uint32_t events) {
    int epoll = MUST(epoll_create1(0));
    MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &(struct epoll_event){.events = events}));
    return epoll;
}
