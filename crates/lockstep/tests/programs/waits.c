// Waits of kinds that few programs use, each a function named by the first argument. Times are virtual seconds since the start.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <mqueue.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/ipc.h>
#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec - 1000 + time.tv_nsec / 1e9;
}

static void say(const char *what, long result) {
  const char *error = result >= 0 ? "" : errno == EAGAIN ? " EAGAIN" : errno == ETIMEDOUT ? " ETIMEDOUT" : errno == EINTR ? " EINTR" : " ?";
  printf("%s %ld%s %.6f\n", what, result, error, now());
}

static void do_nothing(int signal) {}

// A child that sleeps, does something, and ends.
#define AFTER(seconds, ...)    \
  if (fork() == 0) {           \
    usleep((seconds) * 1e6);   \
    __VA_ARGS__;               \
    exit(0);                   \
  }

static void receive_within(int socket, long microseconds) {
  struct timeval timeout = {microseconds / 1000000, microseconds % 1000000};
  setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
}

static void sockets(void) {
  int ends[2];
  char byte;
  struct iovec part = {&byte, 1};
  struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1};
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  receive_within(ends[0], 100000);
  say("read", read(ends[0], &byte, 1));
  say("recv", recv(ends[0], &byte, 1, 0));
  say("recvmsg", recvmsg(ends[0], &message, 0));
  say("at once", recv(ends[0], &byte, 1, MSG_DONTWAIT));
  receive_within(ends[0], 1234);
  say("1234 us", read(ends[0], &byte, 1));
  receive_within(ends[0], 5000000);
  AFTER(1, write(ends[1], "x", 1));
  say("in time", read(ends[0], &byte, 1));
  receive_within(ends[0], 0);
  AFTER(7, write(ends[1], "x", 1));
  say("forever", read(ends[0], &byte, 1));

  int listener = socket(AF_UNIX, SOCK_STREAM, 0);
  struct sockaddr_un address = {AF_UNIX, ""};
  bind(listener, (void *)&address, sizeof(sa_family_t));
  listen(listener, 1);
  receive_within(listener, 250000);
  say("accept", accept(listener, NULL, NULL));
}

static void semaphores(void) {
  int set = semget(IPC_PRIVATE, 1, 0600);
  static const struct sembuf take = {0, -1, 0}, give = {0, 1, 0}, ask = {0, -1, IPC_NOWAIT};
  struct timespec tenth = {0, 100000000};
  say("semtimedop", semtimedop(set, (void *)&take, 1, &tenth));
  say("at once", semop(set, (void *)&ask, 1));
  AFTER(1, semop(set, (void *)&give, 1));
  say("semop", semop(set, (void *)&take, 1));
  struct timespec five = {5, 0};
  AFTER(1, semop(set, (void *)&give, 1));
  say("in time", semtimedop(set, (void *)&take, 1, &five));
  signal(SIGALRM, do_nothing);
  alarm(2);
  say("signal", semop(set, (void *)&take, 1));
  semctl(set, 0, IPC_RMID);
}

static void queues(void) {
  char name[64], byte;
  snprintf(name, sizeof name, "/lockstep-%d-%ld", getpid(), random());
  struct mq_attr one = {.mq_maxmsg = 1, .mq_msgsize = 1};
  mqd_t queue = mq_open(name, O_CREAT | O_RDWR, 0600, &one);
  mq_unlink(name);
  struct timespec until;
  clock_gettime(CLOCK_REALTIME, &until);
  until.tv_sec += 1;
  say("mq_timedreceive", mq_timedreceive(queue, &byte, 1, NULL, &until));
  say("mq_send", mq_send(queue, "x", 1, 0));
  until.tv_sec += 1;
  say("mq_timedsend", mq_timedsend(queue, "y", 1, 0, &until));
  AFTER(1, mq_receive(queue, &byte, 1, NULL));
  until.tv_sec += 5;
  say("in time", mq_timedsend(queue, "z", 1, 0, &until));

  int messages = msgget(IPC_PRIVATE, 0600);
  struct {
    long type;
    char text[1];
  } message = {1, "x"};
  AFTER(1, msgsnd(messages, &message, 1, 0));
  say("msgrcv", msgrcv(messages, &message, 1, 0, 0));
  say("at once", msgrcv(messages, &message, 1, 0, IPC_NOWAIT) == -1 && errno == ENOMSG);
  msgctl(messages, IPC_RMID, NULL);
}

// Three children hold a lock for a second each.
static void locks(void) {
  char path[] = "/tmp/lockstep-XXXXXX";
  close(mkstemp(path));
  for (int i = 0; i < 3; i++) AFTER(0, flock(open(path, O_RDWR), LOCK_EX); sleep(1); say("flock", 0));
  while (wait(NULL) > 0) {
  }
  struct flock whole = {.l_type = F_WRLCK};
  for (int i = 0; i < 2; i++) AFTER(0, fcntl(open(path, O_RDWR), F_SETLKW, &whole); sleep(1); say("fcntl", 0));
  while (wait(NULL) > 0) {
  }
  unlink(path);
}

static void signal_files(void) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGCHLD);
  sigprocmask(SIG_BLOCK, &set, NULL);
  int file = signalfd(-1, &set, 0);
  struct signalfd_siginfo info;
  AFTER(1, );
  say("read", read(file, &info, sizeof info) == sizeof info && info.ssi_signo == SIGCHLD);
  AFTER(1, );
  struct pollfd entry = {file, POLLIN};
  say("poll", poll(&entry, 1, 5000));
  read(file, &info, sizeof info);
  int epoll = epoll_create1(0);
  struct epoll_event event = {.events = EPOLLIN};
  epoll_ctl(epoll, EPOLL_CTL_ADD, file, &event);
  say("too early", epoll_wait(epoll, &event, 1, 500));
  AFTER(1, );
  say("epoll_wait", epoll_wait(epoll, &event, 1, 5000));
}

// Doubles a count until that many iterations take a microsecond.
#define MEASURE(count, ...)                                                                                  \
  do {                                                                                                       \
    count *= 2;                                                                                              \
    clock_gettime(CLOCK_MONOTONIC, &before);                                                                 \
    for (volatile long i = 0; i < count; i++) __VA_ARGS__;                                                   \
    clock_gettime(CLOCK_MONOTONIC, &after);                                                                  \
  } while ((after.tv_sec - before.tv_sec) * 1000000000 + after.tv_nsec - before.tv_nsec < 1000)

// This is how .NET measures the cost of getting the current CPU number.
static void calibrates(void) {
  struct timespec before, after;
  long longest = 0;
  for (int sample = 0; sample < 10; sample++) {
    long count = 8;
    MEASURE(count, sched_getcpu());
    count /= 4;
    MEASURE(count, );
    if (count > longest) longest = count;
  }
  printf("%s\n", longest < 1 << 28 ? "done" : "took long");
}

// It never waits, and never reads the clock.
static void asks_again(void) {
  int ends[2];
  char byte;
  pipe2(ends, O_NONBLOCK);
  AFTER(1, write(ends[1], "x", 1));
  while (read(ends[0], &byte, 1) != 1) {
  }
  printf("%c\n", byte);
}

// Opening a named pipe waits for its other end, which the supervisor does not intercept.
static void named_pipe(void) {
  char directory[] = "/tmp/lockstep-XXXXXX";
  chdir(mkdtemp(directory));
  mkfifo("pipe", 0600);
  AFTER(2, open("pipe", O_WRONLY));
  int file = open("pipe", O_RDONLY);
  printf("open %d %.3f\n", file >= 0, now());
  unlink("pipe");
  rmdir(directory);
}

// Sleeps while an event of an `epoll` is pending, as an event loop does in a blocking call.
static void pending_event(void) {
  int ends[2], set = epoll_create1(0);
  struct epoll_event event = {.events = EPOLLIN};
  pipe(ends);
  epoll_ctl(set, EPOLL_CTL_ADD, ends[0], &event);
  write(ends[1], "x", 1);
  sleep(1);
  say("epoll_wait", epoll_wait(set, &event, 1, 0));
}

static const struct {
  const char *name;
  void (*run)(void);
} waits[] = {
    {"sockets", sockets}, {"semaphores", semaphores}, {"queues", queues}, {"locks", locks}, {"signal-files", signal_files},
    {"calibrates", calibrates}, {"asks-again", asks_again}, {"named-pipe", named_pipe}, {"pending-event", pending_event},
};

int main(int count, char **arguments) {
  setvbuf(stdout, NULL, _IOLBF, 0);
  for (size_t i = 0; i < sizeof waits / sizeof *waits; i++) {
    if (count == 2 && strcmp(waits[i].name, arguments[1]) == 0) {
      waits[i].run();
      return 0;
    }
  }
  fprintf(stderr, "no wait of this name\n");
  return 2;
}
