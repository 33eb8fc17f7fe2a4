// One program with many behaviors, each a function named by the first argument. Times are virtual seconds since the start.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/times.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static char *program;

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec - 1000 + time.tv_nsec / 1e9;
}

static volatile int signals;
static void count_signal(int signal) { signals++; }

static void handle(int signal, int flags) {
  struct sigaction action = {.sa_handler = count_signal, .sa_flags = flags};
  sigaction(signal, &action, NULL);
}

static void in_thread(void *(*body)(void *)) {
  pthread_t thread;
  pthread_create(&thread, NULL, body, NULL);
}

static void *sleep_3_s(void *unused) {
  sleep(3);
  printf("thread done %.3f\n", now());
  return NULL;
}

// Time

static void sleeps(void) {
  sleep(5);
  printf("sleep %.9f\n", now());
  usleep(1500);
  printf("usleep %.9f\n", now());
  struct timespec until;
  clock_gettime(CLOCK_REALTIME, &until);
  until.tv_sec += 2;
  clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &until, NULL);
  printf("absolute %.9f\n", now());
}

static void clocks(void) {
  struct timespec real;
  clock_gettime(CLOCK_REALTIME, &real);
  struct timeval day;
  gettimeofday(&day, NULL);
  struct rusage usage;
  getrusage(RUSAGE_SELF, &usage);
  struct tms ticks;
  printf("%ld.%09ld %ld.%06ld %ld\n", real.tv_sec, real.tv_nsec, day.tv_sec, day.tv_usec, time(NULL));
  printf("%ld.%06ld %ld %ld %ld %ld\n", usage.ru_utime.tv_sec, usage.ru_utime.tv_usec, usage.ru_minflt, usage.ru_nivcsw,
         (long)times(&ticks), clock());
}

static void timeouts(void) {
  struct pollfd entry = {0, POLLIN, 99};
  int result = poll(&entry, 1, 1500);
  printf("poll %d %d %.3f\n", result, entry.revents, now());
  fd_set set;
  FD_ZERO(&set);
  FD_SET(0, &set);
  struct timeval timeout = {0, 500000};
  result = select(1, &set, NULL, NULL, &timeout);
  printf("select %d %d %.3f\n", result, FD_ISSET(0, &set), now());
  struct timespec second = {1, 0};
  result = ppoll(NULL, 0, &second, NULL);
  printf("ppoll %d %.3f\n", result, now());
  FD_SET(0, &set);
  result = pselect(1, &set, NULL, NULL, &second, NULL);
  printf("pselect %d %d %.3f\n", result, FD_ISSET(0, &set), now());
  int epoll = epoll_create1(0);
  struct epoll_event event = {.events = EPOLLIN};
  epoll_ctl(epoll, EPOLL_CTL_ADD, 0, &event);
  result = epoll_wait(epoll, &event, 1, 250);
  printf("epoll_wait %d %.3f\n", result, now());
  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
  struct timespec until;
  clock_gettime(CLOCK_REALTIME, &until);
  until.tv_sec += 3;
  pthread_mutex_lock(&mutex);
  result = pthread_cond_timedwait(&condition, &mutex, &until);
  printf("condition %d %.3f\n", result == ETIMEDOUT, now());
}

static void timers(void) {
  handle(SIGALRM, 0);
  alarm(2);
  int left = sleep(10);
  printf("alarm %d %d %.3f\n", left, signals, now());
  struct itimerval interval = {{0, 100000}, {0, 50000}};
  setitimer(ITIMER_REAL, &interval, NULL);
  for (int i = 0; i < 3; i++) {
    pause();
    printf("interval %.3f\n", now());
  }
  struct itimerval off = {0}, before;
  setitimer(ITIMER_REAL, &off, &before);
  printf("off %ld %ld\n", before.it_value.tv_usec, before.it_interval.tv_usec);

  handle(SIGUSR1, 0);
  struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1};
  timer_t timer;
  timer_create(CLOCK_MONOTONIC, &event, &timer);
  struct itimerspec setting = {{0, 300000000}, {1, 0}};
  timer_settime(timer, 0, &setting, NULL);
  for (int i = 0; i < 2; i++) {
    struct timespec ten = {10, 0}, rest;
    nanosleep(&ten, &rest);
    printf("posix %.3f left %ld.%09ld\n", now(), rest.tv_sec, rest.tv_nsec);
  }
  timer_delete(timer);

  int descriptor = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK);
  struct itimerspec quarter = {{0, 250000000}, {1, 0}};
  timerfd_settime(descriptor, 0, &quarter, NULL);
  int epoll = epoll_create1(0);
  struct epoll_event ready = {.events = EPOLLIN};
  epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &ready);
  for (int i = 0; i < 3; i++) {
    int result = epoll_wait(epoll, &ready, 1, 5000);
    unsigned long count = 0;
    read(descriptor, &count, sizeof count);
    printf("timerfd %d %lu %.3f\n", result, count, now());
  }
  close(descriptor);
  int result = epoll_wait(epoll, &ready, 1, 500);
  printf("closed %d %.3f\n", result, now());
}

#ifdef __x86_64__
static unsigned long ticks(void) { return __builtin_ia32_rdtsc(); }
static unsigned long ordered_ticks(void) { return __builtin_ia32_rdtscp(&(unsigned){0}); }
static unsigned long ticks_per_second(void) { return 1000000000; }
#else
#define RESULT_OF(code) ({ unsigned long value; __asm__ volatile(code : "=r"(value)); value; })
static unsigned long ticks(void) { return RESULT_OF("mrs %0, cntvct_el0"); }
static unsigned long ordered_ticks(void) { return RESULT_OF("isb; mrs %0, cntvct_el0"); }
static unsigned long ticks_per_second(void) { return RESULT_OF("mrs %0, cntfrq_el0"); }
#endif

static void counter(void) {
  unsigned long before = ticks();
  sleep(1);
  printf("%lu\n", ticks() - before);
}

// Times its own work, as an entropy source does.
static void counter_steps(void) {
  for (int i = 0; i < 100; i++) {
    for (int j = 0; j < 16; j++) ordered_ticks();
    unsigned long before = ticks();
    for (volatile int j = 0; j < 1000; j++) {
    }
    printf("%lu\n", ordered_ticks() - before);
  }
}

static void spin_on_clock(void) {
  while (now() < 1) {
  }
  printf("%.1f\n", now());
}

static void spin_on_counter(void) {
  unsigned long end = ticks() + ticks_per_second();
  while (ordered_ticks() < end) {
  }
  printf("%.1f\n", now());
}

static void spin_on_yield(void) {
  in_thread(sleep_3_s);
  while (now() < 4) sched_yield();
  printf("%.0f\n", now());
}

// Every way to ask for the time, from threads, signal handlers and children, with and without a result pointer.
static void print_clocks(void) {
  struct timespec time_of;
  for (int clock = -1; clock < 14; clock++) {
    int result = clock_gettime(clock, &time_of);
    printf("%d %d %ld.%09ld\n", clock, result, result ? 0 : time_of.tv_sec, result ? 0 : time_of.tv_nsec);
  }
  struct timeval day;
  struct timezone zone = {1, 1};
  time_t seconds;
  int results[] = {gettimeofday(&day, NULL), gettimeofday(NULL, &zone), gettimeofday(&day, &zone), time(&seconds) == time(NULL)};
  printf("%d %d %d %d %ld.%06ld %d %ld\n", results[0], results[1], results[2], results[3], day.tv_sec, day.tv_usec, zone.tz_dsttime, seconds);
}

static void print_clocks_on_signal(int signal) { print_clocks(); }

static void *print_clocks_in_thread(void *unused) {
  print_clocks();
  return NULL;
}

static void *ask_for_id(void *unused) {
  long wrong = 0;
  for (int i = 0; i < 1000; i++) wrong += syscall(SYS_gettid) != gettid() || syscall(SYS_getpid) != getpid();
  return (void *)wrong;
}

// Compares the C library's `syscall`, which takes its sixth argument on the stack, with the direct wrappers.
static void own_ids(void) {
  pthread_t threads[2];
  void *wrong[2];
  long sum = (long)ask_for_id(NULL);
  for (int i = 0; i < 2; i++) pthread_create(&threads[i], NULL, ask_for_id, NULL);
  for (int i = 0; i < 2; i++) {
    pthread_join(threads[i], &wrong[i]);
    sum += (long)wrong[i];
  }
  char *memory = (char *)syscall(SYS_mmap, NULL, 4096, PROT_READ, MAP_PRIVATE, open(program, O_RDONLY), 4096);
  char *same = mmap(NULL, 4096, PROT_READ, MAP_PRIVATE, open(program, O_RDONLY), 4096);
  if (fork() == 0) exit(ask_for_id(NULL) != NULL);
  int status;
  wait(&status);
  printf("%ld wrong, %d in a child, %d differ\n", sum, status, memcmp(memory, same, 4096));
}

static void every_clock(void) {
  double sum = 0;
  for (int i = 0; i < 20; i++) {
    usleep(1234567);
    for (int j = 0; j < 100; j++) sum += now();
  }
  printf("%.6f\n", sum);
  print_clocks();
  signal(SIGUSR1, print_clocks_on_signal);
  raise(SIGUSR1);
  pthread_t thread;
  pthread_create(&thread, NULL, print_clocks_in_thread, NULL);
  pthread_join(thread, NULL);
  if (fork() == 0) {
    usleep(1);
    print_clocks();
    exit(0);
  }
  wait(NULL);
}

// Reads the clock from one more call site in each round, sometimes often enough to be paused.
static double read_from(int depth) {
  volatile char room[64];
  room[0] = depth;
  return depth ? read_from(depth - 1) + room[0] * 0 : now();
}

static void spins_from_many_call_sites(void) {
  for (int depth = 0; depth < 12; depth++) {
    for (int i = 0; i < 97 * depth; i++) read_from(i % (depth + 1));
    printf("%d %.9f\n", depth, now());
  }
  while (read_from(3) < 14) {
  }
  printf("%.3f\n", now());
}

static void short_sleeps(void) {
  double times[3];
  struct timespec time = {0, 20000};
  for (int i = 0; i < 2000; i++) {
    if (i == 1) times[0] = now();
    usleep(20);
  }
  times[1] = now();
  for (int i = 0; i < 2000; i++) syscall(SYS_nanosleep, &time, NULL);
  printf("%.6f %.6f %.6f\n", times[0], times[1], now() - times[1]);
}

// As .NET does at its start: a loop is doubled until it takes a microsecond, ten times over.
static void measures_loops(void) {
  for (int i = 0; i < 10; i++) {
    double start, took;
    long rounds = 1;
    do {
      start = now();
      for (volatile long round = 0; round < rounds; round++) {
      }
      took = now() - start;
      rounds *= 2;
    } while (took < 1e-6);
    printf("%ld ", rounds);
  }
  printf("%.6f\n", now());
}

static void many_wakeups(void) {
  for (int i = 0; i < 5000; i++) usleep(100);
}

// Randomness and ids

static void randomness(void) {
  unsigned numbers[2];
  int device = open("/dev/urandom", O_RDONLY);
  read(device, numbers, sizeof numbers);
  printf("%x %x ", numbers[0], numbers[1]);
  FILE *stream = fopen("/dev/random", "r");
  fread(numbers, sizeof *numbers, 2, stream);
  printf("%x %x ", numbers[0], numbers[1]);
  syscall(SYS_getrandom, numbers, sizeof numbers, 0);
  void *heap = malloc(10);
  printf("%x %p %p %p %d %d\n", numbers[0], heap, (void *)&device, (void *)randomness, getpid(), gettid());
}

static void cpus(void) {
  char line[256];
  int times = 0;
  FILE *stream = fopen("/proc/stat", "r");
  while (fgets(line, sizeof line, stream)) times += strncmp(line, "cpu", 3) == 0;
  printf("%d %d\n", get_nprocs(), times - 1);
}

static void *print_tid(void *unused) {
  printf("%d\n", gettid() - getpid());
  return NULL;
}

static void ids(void) {
  in_thread(print_tid);
  usleep(1);
  int child = fork();
  if (child == 0) {
    printf("child %d, parent is %d\n", getpid() - getppid(), getppid() == getpgrp());
    exit(4);
  }
  int status;
  int waited = waitpid(child, &status, 0);
  printf("waited %d %d %d\n", waited == child, WEXITSTATUS(status), waitpid(child, &status, 0));
  printf("kill %d %d\n", kill(getpid(), 0), kill(child, 0));
}

// Processes

static void children(void) {
  for (int i = 0; i < 3; i++) {
    if (fork() == 0) {
      sleep(3 - i);
      exit(i);
    }
  }
  int status;
  while (wait(&status) > 0) printf("%d %.3f\n", WEXITSTATUS(status), now());
}

static void waits_by_id(void) {
  int child = fork();
  if (child == 0) {
    sleep(2);
    exit(5);
  }
  siginfo_t info = {0};
  int result = waitid(P_PID, child, &info, WEXITED | WNOHANG);
  printf("%d %d\n", result, info.si_pid);
  result = waitid(P_ALL, 0, &info, WEXITED);
  printf("%d %d %d %.3f\n", result, info.si_pid == child, info.si_status, now());
}

static void programs(void) {
  pid_t child = vfork();
  if (child == 0) {
    execl(program, program, "many-wakeups", NULL);
    _exit(1);
  }
  waitpid(child, NULL, 0);
  printf("vfork %.3f\n", now());
  fflush(stdout);
  system("sleep 2; echo shell");
  printf("system %.3f\n", now());
  fflush(stdout);
  FILE *pipe = popen("cat", "w");
  fputs("popen\n", pipe);
  pclose(pipe);
}

static void exec_in_thread_body(void) { execl(program, program, "children", NULL); }

static void *exec_body(void *unused) {
  exec_in_thread_body();
  return NULL;
}

static void exec_with_threads(void) {
  in_thread(sleep_3_s);
  in_thread(sleep_3_s);
  usleep(1000);
  in_thread(exec_body);
  pause();
}

static void exit_with_threads(void) {
  for (int i = 0; i < 20; i++) in_thread(sleep_3_s);
  usleep(1000);
  exit(7);
}

static void abort_with_threads(void) {
  for (int i = 0; i < 5; i++) in_thread(sleep_3_s);
  usleep(1000);
  abort();
}

static void leader_exits(void) {
  in_thread(sleep_3_s);
  pthread_exit(NULL);
}

static void *join_main(void *main_thread) {
  pthread_join(*(pthread_t *)main_thread, NULL);
  printf("joined %.3f\n", now());
  return NULL;
}

static void joins_leader(void) {
  static pthread_t self;
  self = pthread_self();
  pthread_t thread;
  pthread_create(&thread, NULL, join_main, &self);
  sleep(1);
  pthread_exit(NULL);
}

static void leaves_children(void) {
  if (fork() == 0) {
    setsid();
    if (fork() == 0) sleep(1000);
    sleep(1000);
  }
  printf("gone\n");
}

static void fault(void) { *(volatile int *)8 = 1; }

static void kills(void) {
  int signals_sent[] = {SIGKILL, SIGTERM};
  for (int i = 0; i < 2; i++) {
    int child = fork();
    if (child == 0) sleep(100);
    sleep(1);
    kill(child, signals_sent[i]);
    int status;
    int waited = wait(&status);
    printf("%d %d %.3f\n", waited == child, WTERMSIG(status), now());
  }
  kill(getpid(), SIGTERM);
}

static void kills_its_group(void) {
  int leader = fork();
  if (leader == 0) {
    setpgid(0, 0);
    for (int i = 0; i < 3; i++) {
      if (fork() == 0) sleep(100);
    }
    sleep(1);
    kill(0, SIGKILL);
  }
  int status;
  waitpid(leader, &status, 0);
  printf("%d %.3f\n", WTERMSIG(status), now());
}

static void forks_in_turn(void) {
  for (int i = 0; i < 50; i++) {
    if (fork() == 0) _exit(0);
  }
  sleep(1000);
}

static void fork_bomb(void) {
  for (int i = 0; i < 8; i++) fork();
  sleep(1000);
}

// Signals

static void signal_waits(void) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGUSR1);
  sigprocmask(SIG_BLOCK, &set, NULL);
  struct timespec two = {2, 0};
  int result = sigtimedwait(&set, NULL, &two);
  printf("%d %.3f\n", result, now());
  int parent = getpid();
  if (fork() == 0) {
    sleep(1);
    kill(parent, SIGUSR1);
    exit(0);
  }
  int signal;
  sigwait(&set, &signal);
  printf("%d %.3f\n", signal == SIGUSR1, now());
}

// A handled signal restarts a read; an ignored one does not shorten a sleep; a handled one does.
static void signal_restarts(void) {
  handle(SIGUSR1, SA_RESTART);
  int parent = getpid();
  if (fork() == 0) {
    for (int i = 0; i < 3; i++) {
      sleep(1);
      kill(parent, i == 1 ? SIGWINCH : SIGUSR1);
    }
    exit(0);
  }
  char byte;
  struct pollfd entry = {0, POLLIN};
  int result = read(0, &byte, 1);
  printf("read %d %d %.3f\n", result, signals, now());
  struct timespec five = {5, 0}, rest;
  result = nanosleep(&five, &rest);
  printf("sleep %d left %ld.%03ld %d %.3f\n", result, rest.tv_sec, rest.tv_nsec / 1000000, signals, now());
}

// A wait after an interrupted one has a deadline of its own.
static void waits_again(void) {
  handle(SIGUSR1, 0);
  int parent = getpid();
  if (fork() == 0) {
    sleep(1);
    kill(parent, SIGUSR1);
    exit(0);
  }
  int epoll = epoll_create1(0);
  struct epoll_event event;
  for (int i = 0; i < 2; i++) {
    int result = epoll_wait(epoll, &event, 1, 5000);
    printf("%d %.3f\n", result, now());
  }
}

static void stops_itself(void) {
  raise(SIGSTOP);
  printf("went on\n");
}

// Files

static void pipes(void) {
  int ends[2];
  pipe(ends);
  if (fork() == 0) {
    close(ends[0]);
    for (int i = 0; i < 3; i++) {
      sleep(1);
      write(ends[1], "x", 1);
    }
    exit(0);
  }
  close(ends[1]);
  char byte;
  while (read(ends[0], &byte, 1) == 1) printf("%c %.3f\n", byte, now());
  printf("end of file\n");
}

static void full_pipe(void) {
  int ends[2];
  pipe(ends);
  if (fork() == 0) {
    close(ends[0]);
    printf("wrote %zd\n", write(ends[1], calloc(1, 300000), 300000));
    exit(0);
  }
  close(ends[1]);
  sleep(1);
  static char buffer[4096];
  int total = 0, count;
  while ((count = read(ends[0], buffer, sizeof buffer)) > 0) total += count;
  printf("%d %.3f\n", total, now());
}

static void big_write(void) {
  char *bytes = malloc(1 << 20);
  memset(bytes, 'x', 1 << 20);
  fprintf(stderr, "%zd", write(1, bytes, 1 << 20));
}

static void network(void) {
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
  socklen_t length = sizeof address;
  bind(listener, (void *)&address, length);
  listen(listener, 5);
  getsockname(listener, (void *)&address, &length);
  if (fork() == 0) {
    int client = socket(AF_INET, SOCK_STREAM, 0);
    sleep(1);
    connect(client, (void *)&address, length);
    sleep(1);
    write(client, "hello", 5);
    exit(0);
  }
  int connection = accept(listener, NULL, NULL);
  printf("accepted %.3f\n", now());
  char text[9] = {0};
  read(connection, text, 8);
  printf("%s %.3f\n", text, now());
}

static void shared_semaphore(void) {
  sem_t *semaphore = mmap(NULL, sizeof *semaphore, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  sem_init(semaphore, 1, 0);
  if (fork() == 0) {
    sleep(2);
    sem_post(semaphore);
    exit(0);
  }
  sem_wait(semaphore);
  printf("%.3f\n", now());
}

static void *write_lines(void *name) {
  for (int i = 0; i < 1000; i++) printf("%s %d\n", (char *)name, i);
  return NULL;
}

static void two_writers(void) {
  pthread_t threads[2];
  char *names[] = {"a", "b"};
  for (int i = 0; i < 2; i++) pthread_create(&threads[i], NULL, write_lines, names[i]);
  for (int i = 0; i < 2; i++) pthread_join(threads[i], NULL);
}

// Unsupported calls and endless loops

// Its state never repeats, so only the budget ends it.
static void spin(void) {
  for (volatile long i = 0;; i++) {
  }
}

// Takes up to about 20 ms of CPU time.
static void computes(void) {
  for (volatile long i = 0; i < 10000000; i++) {
  }
  printf("done\n");
}

static void spin_in_calls(void) {
  for (;;) getpid();
}

static void spin_with_short_sleeps(void) {
  for (;;) {
    for (volatile long i = 0; i < 100000; i++) {
    }
    usleep(5);
  }
}

static void spin_in_children(void) {
  for (;;) {
    if (fork() == 0) {
      computes();
      _exit(0);
    }
    wait(NULL);
    usleep(5);
  }
}

static void spin_in_faults(void) {
  handle(SIGSEGV, 0);
  fault();
}

// Stays within a budget in each second, but not over the whole run.
static void computes_every_second(void) {
  for (int i = 0; i < 80; i++) {
    for (volatile long j = 0; j < 4000000; j++) {
    }
    sleep(1);
  }
  printf("done\n");
}

static void prints_forever(void) {
  for (;;) write(1, "yyyyyyyyyyyyyyy\n", 16);
}

static void traces(void) {
  long result = ptrace(PTRACE_TRACEME, 0, NULL, NULL);
  printf("%ld %d\n", result, errno == EPERM);
}

static void old_call(void) {
#ifdef __x86_64__
  int result;
  __asm__ volatile("int $0x80" : "=a"(result) : "a"(20));
  printf("%d\n", result);
#endif
}

static void rings(void) {
  long result = syscall(425, 8, NULL);
  printf("%ld %d\n", result, errno == ENOSYS);
}

// Threads that race for a lock and for a turn, with timeouts.

static pthread_mutex_t race_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t race_turn = PTHREAD_COND_INITIALIZER;

static void *race_body(void *name) {
  unsigned seed;
  syscall(SYS_getrandom, &seed, sizeof seed, 0);
  for (int i = 0; i < 30; i++) {
    pthread_mutex_lock(&race_lock);
    printf("%c", *(char *)name);
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_nsec = (until.tv_nsec + rand_r(&seed) % 3000000) % 1000000000;
    pthread_cond_timedwait(&race_turn, &race_lock, &until);
    pthread_mutex_unlock(&race_lock);
    if (rand_r(&seed) % 2) pthread_cond_broadcast(&race_turn);
    if (rand_r(&seed) % 3 == 0) sched_yield();
  }
  return NULL;
}

static void race(void) {
  pthread_t threads[6];
  static char names[] = "abcdef";
  for (int i = 0; i < 6; i++) pthread_create(&threads[i], NULL, race_body, &names[i]);
  for (int i = 0; i < 6; i++) pthread_join(threads[i], NULL);
  printf("\n%.3f\n", now());
}

// Sleeps as Ruby does: until the clock is past the deadline, not just at it.
static void polls_past_deadline(void) {
  struct timespec start, time;
  // The reads of a fine clock would themselves take it past the deadline.
  clock_gettime(CLOCK_MONOTONIC_COARSE, &start);
  for (;;) {
    clock_gettime(CLOCK_MONOTONIC_COARSE, &time);
    long left = 1000000000 - (time.tv_sec - start.tv_sec) * 1000000000 - (time.tv_nsec - start.tv_nsec);
    if (left < 0) break;
    struct timespec timeout = {left / 1000000000, left % 1000000000};
    ppoll(NULL, 0, &timeout, NULL);
    sched_yield();
  }
  printf("past %.6f\n", now());
}

// After a timeout, each loop keeps waiting for no time, until another second has passed.
static void busy_after_timeout(void) {
  struct timespec none = {0, 0};
  poll(NULL, 0, 1000);
  while (now() < 2) poll(NULL, 0, 0);
  printf("%.2f\n", now());
  while (now() < 3) nanosleep(&none, NULL);
  printf("%.2f\n", now());
}

static int write_file(const char *name, int flags) {
  int file = open(name, O_CREAT | O_RDWR | flags, 0600);
  write(file, "kept", 4);
  return file;
}

// Each file is named after the call that makes its first word durable. The second word comes later.
static void syncs(void) {
  int files[] = {write_file("fsync", 0), write_file("fdatasync", 0), write_file("msync", 0), write_file("nothing", 0)};
  fsync(files[0]);
  fdatasync(files[1]);
  char *memory = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, files[2], 0);
  msync(memory, 4096, MS_SYNC);
  for (int i = 0; i < 4; i++) write(files[i], " lost", 5);
  write(write_file("dsync", O_DSYNC), " kept", 5);
  fsync(write_file("new", 0));
  rename("new", "renamed");
  int directory = open(".", O_RDONLY | O_DIRECTORY);
  int results[] = {fsync(directory), fsync(999), fsync(eventfd(0, 0)), fsync(socket(AF_UNIX, SOCK_STREAM, 0))};
  printf("%d %d %d %d\n", results[0], results[1], results[2], results[3]);
  unlink("fsync");
  pause();
}

// Nothing is mapped at the highest address.
static void bad_addresses(void) {
  void *nowhere = (void *)-1;
  int timer = timerfd_create(CLOCK_MONOTONIC, 0);
  printf("%d", getrusage(RUSAGE_SELF, nowhere));
  printf(" %d", timerfd_settime(timer, 0, nowhere, NULL));
  printf(" %d", setitimer(ITIMER_REAL, nowhere, NULL));
  printf(" %d\n", poll(nowhere, 2, 0));
}

static void echo(void) {
  char line[4096];
  while (fgets(line, sizeof line, stdin)) {
    fputs(line, stdout);
    fflush(stdout);
  }
}

static const struct {
  const char *name;
  void (*run)(void);
} behaviors[] = {
    {"sleeps", sleeps}, {"clocks", clocks}, {"timeouts", timeouts}, {"timers", timers}, {"counter", counter},
    {"counter-steps", counter_steps},
    {"spin-on-clock", spin_on_clock}, {"spin-on-yield", spin_on_yield}, {"many-wakeups", many_wakeups},
    {"short-sleeps", short_sleeps}, {"measures-loops", measures_loops}, {"every-clock", every_clock}, {"own-ids", own_ids}, {"spins-from-many-call-sites", spins_from_many_call_sites},
    {"randomness", randomness}, {"cpus", cpus}, {"ids", ids}, {"children", children}, {"waits-by-id", waits_by_id}, {"programs", programs},
    {"exec-with-threads", exec_with_threads}, {"exit-with-threads", exit_with_threads},
    {"abort-with-threads", abort_with_threads}, {"leader-exits", leader_exits}, {"joins-leader", joins_leader},
    {"leaves-children", leaves_children}, {"fault", fault}, {"kills", kills}, {"kills-its-group", kills_its_group}, {"fork-bomb", fork_bomb},
    {"signal-waits", signal_waits}, {"signal-restarts", signal_restarts}, {"waits-again", waits_again}, {"stops-itself", stops_itself},
    {"pipes", pipes}, {"full-pipe", full_pipe}, {"big-write", big_write},
    {"network", network}, {"shared-semaphore", shared_semaphore}, {"two-writers", two_writers}, {"spin", spin}, {"computes", computes},
    {"spin-in-calls", spin_in_calls}, {"prints-forever", prints_forever}, {"traces", traces},
    {"old-call", old_call}, {"rings", rings}, {"race", race}, {"polls-past-deadline", polls_past_deadline}, {"syncs", syncs}, {"echo", echo},
    {"busy-after-timeout", busy_after_timeout},
    {"bad-addresses", bad_addresses}, {"forks-in-turn", forks_in_turn}, {"spin-on-counter", spin_on_counter},
    {"spin-with-short-sleeps", spin_with_short_sleeps}, {"spin-in-children", spin_in_children},
    {"spin-in-faults", spin_in_faults}, {"computes-every-second", computes_every_second},
};

int main(int count, char **arguments) {
  program = arguments[0];
  // Children must not print again what their parent has printed.
  setvbuf(stdout, NULL, _IOLBF, 0);
  for (size_t i = 0; i < sizeof behaviors / sizeof *behaviors; i++) {
    if (count == 2 && strcmp(behaviors[i].name, arguments[1]) == 0) {
      behaviors[i].run();
      return 0;
    }
  }
  fprintf(stderr, "no behavior of this name\n");
  return 2;
}
