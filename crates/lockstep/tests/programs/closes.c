// Closes files that the supervisor has copied, and counts those that still seem to be open.
#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

static int closed_timer_fires(void) {
  int timer = timerfd_create(CLOCK_MONOTONIC, 0), set = epoll_create1(0);
  struct epoll_event event = {.events = EPOLLIN};
  timerfd_settime(timer, 0, &(struct itimerspec){.it_value.tv_nsec = 1000000}, NULL);
  epoll_ctl(set, EPOLL_CTL_ADD, timer, &event);
  close(timer);
  int count = epoll_wait(set, &event, 1, 2);
  close(set);
  return count != 0;
}

static int reader_misses_end(int ends[2]) {
  char byte;
  poll(&(struct pollfd){ends[1], POLLIN}, 1, 1);
  close(ends[1]);
  int count = read(ends[0], &byte, 1);
  close(ends[0]);
  return count != 0;
}

int main(void) {
  int timers = 0, pipes = 0, sockets = 0, ends[2];
  for (int round = 0; round < 200; round++) {
    timers += closed_timer_fires();
    pipe2(ends, O_NONBLOCK);
    pipes += reader_misses_end(ends);
    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends);
    sockets += reader_misses_end(ends);
  }
  printf("%d timers, %d pipes, %d sockets\n", timers, pipes, sockets);
}
