// What the families of the conformance suite share. Each family is one file, linked with harness.c.
//
// `FAMILY` lists the cases, and `FAMILY CASE` runs one in the working directory, which must be
// empty. A case writes two streams:
//
// - Standard output must be equal on the kernel and under virtual time. It has results, error names
//   and relations, but no ids or durations.
// - Standard error has raw values. It must be equal in two supervised runs with one seed.
//
// The output must not depend on the machine's load. A case therefore waits for conditions, and
// takes a `nap` only to make one order of events likely where every order has the same output.
#pragma once
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))

// Cases.

#define CASE(name) ENTRY(name, "any")
// A case about something that only a private `Machine` makes virtual.
#define MACHINE_CASE(name) ENTRY(name, "machine")
// An entry that is not listed, such as one that a case runs with `execute`.
#define PROGRAM(name) ENTRY(name, NULL)
#define ENTRY(name, needs)                                                                         \
    static void run_##name(void);                                                                  \
    __attribute__((constructor)) static void add_##name(void) { add(#name, needs, run_##name); }   \
    static void run_##name(void)

void add(const char *name, const char *needs, void (*run)(void));
// Replaces this process with a `PROGRAM`, which finds the number in `argument`.
_Noreturn void execute(const char *name, long number);
extern long argument;
// A name for objects outside the working directory, which no concurrent run uses.
const char *unique_name(void);

// Observations. Each line of output begins with its line in the source.

// Prints the result of a call, or the name of its error.
#define SHOW(call) show(__LINE__, #call, (errno = 0, (long)(call)))
// The same for functions that return their error, like those of POSIX threads.
#define SHOW_ERROR(call) show(__LINE__, #call, (errno = (call)) ? -1 : 0)
#define SHOW_TEXT(text) printf("%d: %s: \"%s\"\n", __LINE__, #text, text)
// Waits for a child, and prints how it ended.
#define SHOW_END(child) show_status(__LINE__, reap(child))
#define SHOW_STATUS(status) show_status(__LINE__, status)
// Prints a relation that always holds on Linux.
#define CHECK(relation) printf("%d: %s: %s\n", __LINE__, #relation, (relation) ? "true" : "FAILED")
// Returns the result of a call that only prepares the case. If it fails, the process exits.
#define MUST(call) must(__LINE__, #call, (long)(call))
// Writes a raw value to standard error.
#define RECORD(value) fprintf(stderr, "%d: %s: %ld\n", __LINE__, #value, (long)(value))

long show(int line, const char *call, long result);
void show_status(int line, int status);
long must(int line, const char *call, long result);

// Time, in nanoseconds.

#define MILLISECOND INT64_C(1000000)
#define SECOND (1000 * MILLISECOND)
// A timeout that a case waits for, and one that never expires.
#define SHORT (10 * MILLISECOND)
#define HOUR (3600 * SECOND)

#define TIMESPEC(ns) ((struct timespec[]){to_timespec(ns)})
#define TIMEVAL(ns) ((struct timeval[]){to_timeval(ns)})
#define UNTIL(condition) while (!(condition)) nap()

struct timespec to_timespec(int64_t ns);
struct timeval to_timeval(int64_t ns);
int64_t from_timespec(struct timespec time);
int64_t from_timeval(struct timeval time);
int64_t read_clock(clockid_t clock);
int64_t now(void);
// Sleeps for at least this long, whatever signals arrive.
void sleep_for(int64_t ns);
// Sleeps briefly. Under virtual time, all other threads are waiting when it ends.
void nap(void);

// Threads and processes.

// Runs statements in a child process, and returns its id.
#define IN_CHILD(...)                                                                              \
    ({                                                                                             \
        pid_t forked = MUST(fork());                                                               \
        if (forked == 0) {                                                                         \
            __VA_ARGS__;                                                                           \
            _exit(0);                                                                              \
        }                                                                                          \
        forked;                                                                                    \
    })

// Waits for a child, and returns its status.
int reap(pid_t child);
_Noreturn void wait_forever(void);
pthread_t start(void (*body)(void));
void join(pthread_t thread);
// Zeroed memory that children share.
void *shared_memory(size_t size);

// Signals.

#define ONLY(signal) set_of(&(sigset_t){0}, signal)
#define NO_SIGNALS (&(sigset_t){0})

// Installs a handler that updates the three variables below.
void handle(int signal, int flags);
extern atomic_int handled[NSIG];
extern siginfo_t last_signal;
extern atomic_int last_handling_thread;

sigset_t *set_of(sigset_t *set, int signal);
void block(int signal);
void unblock(int signal);
bool is_blocked(int signal);
bool is_pending(int signal);
// Waits for a blocked signal.
siginfo_t accept_signal(int signal);

// Descriptors.

typedef struct {
    int reader, writer;
} Channel;

Channel new_pipe(void);
Channel new_socket_pair(int type);
// Creates or opens a file for reading and writing.
int open_file(const char *path);
// Writes one byte.
void put(int descriptor);
// Waits for one byte.
void take(int descriptor);
// Writes until a write would block.
void fill(int descriptor);
// Reads until a read would block.
void drain(int descriptor);
void set_nonblocking(int descriptor, bool is_nonblocking);
// The result of polling for reading and writing, without waiting.
int events_of(int descriptor);
// The same for reading only.
int input_of(int descriptor);
// An epoll descriptor that watches one descriptor.
int watch(int descriptor, uint32_t events);
