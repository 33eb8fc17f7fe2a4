// Makes the calls that have shortcuts, often enough that their sites get patched.
// Prints all results.
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define ROUNDS 1000

// A call site that is recognized with any C library. The arguments must survive the call.
#define CALL(number, a, b, c, d)                                                     \
  ({                                                                                 \
    long given[] = {(long)(a), (long)(b), (long)(c), (long)(d)};                     \
    long result, rdi = given[0], rsi = given[1], rdx = given[2];                     \
    register long r10 __asm__("r10") = given[3];                                     \
    __asm__ volatile("mov %5, %%eax; syscall"                                        \
                     : "=&a"(result), "+D"(rdi), "+S"(rsi), "+d"(rdx), "+r"(r10)     \
                     : "i"(number)                                                   \
                     : "rcx", "r11", "memory");                                      \
    if (rdi != given[0] || rsi != given[1] || rdx != given[2] || r10 != given[3]) {  \
      abort();                                                                       \
    }                                                                                \
    result;                                                                          \
  })

static long now_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000000000 + time.tv_nsec;
}

static void print_ids(void) {
  printf("%ld %ld %d\n", CALL(SYS_getpid, 0, 0, 0, 0), CALL(SYS_gettid, 0, 0, 0, 0), getpid());
}

static void *print_ids_in_thread(void *unused) {
  print_ids();
  return NULL;
}

static void ids(void) {
  for (int round = 0; round < ROUNDS; round++) print_ids();
  pthread_t thread;
  pthread_create(&thread, NULL, print_ids_in_thread, NULL);
  pthread_join(thread, NULL);
  if (fork() == 0) {
    print_ids();
    exit(0);
  }
  wait(NULL);
}

static int words[4];

static void *wait_forever(void *number) {
  for (;;) {
    syscall(SYS_futex, &words[(long)number % 3], FUTEX_WAIT_PRIVATE, 0, NULL);
    printf("thread %ld woke\n", (long)number);
  }
}

static __attribute__((noinline)) void wake(void *address, int limit) {
  printf("woke %ld\n", CALL(SYS_futex, address, FUTEX_WAKE_PRIVATE, limit, 0));
}

static void wakes(void) {
  pthread_t thread;
  long count = 0;
  while (count < 6) pthread_create(&thread, NULL, wait_forever, (void *)count++);
  for (int round = 0; round < 2 * ROUNDS; round++) {
    wake(&words[rand() % 4], rand() % 8 ? 1 : rand() % 3);
    if (rand() % 8 == 0) usleep(1);
  }
  wake((char *)words + 1, 1);
  // A child has the same addresses, and none of the waiters.
  usleep(1);
  if (fork() == 0) {
    wake(&words[0], 1);
    exit(0);
  }
  wait(NULL);
  // More waiters than the page can list.
  while (count < 90) pthread_create(&thread, NULL, wait_forever, (void *)count++);
  usleep(1);
  for (int round = 0; round < 40; round++) wake(&words[0], 1);
  wake(&words[1], INT_MAX);
  usleep(1);
}

static int ends[2];

static __attribute__((noinline)) void read_twice(int file) {
  unsigned char own = 0, library = 0;
  long results[] = {CALL(SYS_read, file, &own, 1, 0), read(file, &library, 1)};
  printf("%ld %ld: %d %d\n", results[0], results[1], own, library);
}

static void *write_later(void *unused) {
  sleep(1);
  write(ends[1], "yz", 2);
  return NULL;
}

static void reads(void) {
  pipe(ends);
  read_twice(0);
  // The C library has one site for programs with threads, and one for those without.
  for (int has_threads = 0; has_threads < 2; has_threads++) {
    for (int round = 0; round < ROUNDS; round++) {
      write(ends[1], &round, 2);
      read_twice(ends[0]);
    }
    read_twice(open("/dev/urandom", O_RDONLY));
    read_twice(-1);
    pthread_t thread;
    pthread_create(&thread, NULL, write_later, NULL);
    read_twice(ends[0]);
    printf("at %ld\n", now_ns());
  }
}

// Reads an empty pipe until time passes, and prints how many reads that took.
static void empty_reads(void) {
  char byte;
  pipe2(ends, O_NONBLOCK);
  for (int round = 0; round < 4; round++) {
    long start_ns = now_ns(), count = 0, result;
    for (; now_ns() == start_ns; count++) result = CALL(SYS_read, ends[0], &byte, 1, 0);
    printf("%ld reads in %ld ns: %ld\n", count, now_ns() - start_ns, result);
  }
  int file = open("/proc/self/exe", O_RDONLY);
  lseek(file, -1, SEEK_END);
  for (int round = 0; round < ROUNDS; round++) read_twice(file);
  write(ends[1], "x", 1);
  read_twice(ends[0]);
  close(ends[1]);
  read_twice(ends[0]);
}

static __attribute__((noinline)) void print_time(int directory, const char *path) {
  struct stat data = {0};
  long result = CALL(SYS_newfstatat, directory, path, &data, AT_EMPTY_PATH);
  printf("%ld %ld\n", result, (long)data.st_ctime);
}

// `directory` is the real path of the working directory, which is also `/nodes/n0`.
static void stats(const char *directory) {
  int library = open("/usr", O_RDONLY);
  for (int round = 0; round < ROUNDS; round++) {
    print_time(AT_FDCWD, round % 2 ? "/usr" : "/usr/missing");
    print_time(library, "");
  }
  const char *paths[] = {"", ".", directory, "/nodes/n0", "//nodes/n0", "/dev/shm"};
  for (int index = 0; index < 6; index++) print_time(AT_FDCWD, paths[index]);
  print_time(open(".", O_RDONLY), "");
}

static __attribute__((noinline)) long poll_for(int epoll, int timeout_ms) {
  struct epoll_event event;
  return CALL(SYS_epoll_wait, epoll, &event, 1, timeout_ms);
}

// Unlike a fine clock, this one does not advance when it is read.
static long coarse_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC_COARSE, &time);
  return time.tv_sec * 1000000000 + time.tv_nsec;
}

// Polls until time passes, and prints how many polls that took.
static void spin(int epoll) {
  long start_ns = coarse_ns(), count = 0;
  for (; coarse_ns() == start_ns; count++) poll_for(epoll, 0);
  printf("%ld polls in %ld ns\n", count, coarse_ns() - start_ns);
}

static void polls(void) {
  struct epoll_event event = {EPOLLIN};
  int epoll = epoll_create1(0);
  pipe(ends);
  epoll_ctl(epoll, EPOLL_CTL_ADD, ends[0], &event);
  for (int round = 0; round < ROUNDS; round++) {
    write(ends[1], "x", 1);
    printf("%ld %d ", poll_for(epoll, 0), epoll_pwait(epoll, &event, 1, 0, NULL));
    read(ends[0], &event, 1);
    printf("%ld %d\n", poll_for(epoll, 0), epoll_wait(epoll, &event, 1, 0));
  }
  printf("%ld at %ld\n", poll_for(-1, 0), now_ns());
  for (int round = 0; round < 3; round++) spin(epoll);
  for (int round = 0; round < 2; round++) {
    poll_for(epoll, 5);
    spin(epoll);
  }
}

int main(int count, char **arguments) {
  setvbuf(stdout, NULL, _IOLBF, 0);
  if (strcmp(arguments[1], "ids") == 0) ids();
  if (strcmp(arguments[1], "wakes") == 0) wakes();
  if (strcmp(arguments[1], "reads") == 0) reads();
  if (strcmp(arguments[1], "empty-reads") == 0) empty_reads();
  if (strcmp(arguments[1], "stats") == 0) stats(arguments[2]);
  if (strcmp(arguments[1], "polls") == 0) polls();
  return 0;
}
