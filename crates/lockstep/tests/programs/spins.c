// Threads that wait for each other without a system call.

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static volatile int flag;
static volatile int is_locked;
static int order[8], turns;

static void *set_flag_later(void *unused) {
  usleep(2000);
  flag = 1;
  return unused;
}

static void set_flag(int signal) { flag = signal; }

// Sleeps while it holds a spin lock, so that the others spin.
static void *take_turn(void *number) {
  while (__atomic_exchange_n(&is_locked, 1, __ATOMIC_ACQUIRE)) {
  }
  usleep(100);
  order[turns++] = (int)(long)number;
  __atomic_store_n(&is_locked, 0, __ATOMIC_RELEASE);
  return NULL;
}

static void share_a_lock(void) {
  pthread_t threads[4];
  for (long i = 0; i < 4; i++) pthread_create(&threads[i], NULL, take_turn, (void *)i);
  for (int i = 0; i < 4; i++) pthread_join(threads[i], NULL);
  for (int i = 0; i < turns; i++) printf("%d", order[i]);
  flag = 1;
}

// A tight loop that reads a constant, while another thread could run.
static void sum_beside_a_thread(void) {
  static volatile long factor = 3;
  pthread_create(&(pthread_t){0}, NULL, set_flag_later, NULL);
  for (volatile long i = 0, sum = 0; i < 150000000; i++) sum ^= i * factor;
}

int main(int count, char **arguments) {
  const char *name = count > 1 ? arguments[1] : "";
  pthread_t thread;
  if (!strcmp(name, "lock")) share_a_lock();
  if (!strcmp(name, "sum")) sum_beside_a_thread();
  if (!strcmp(name, "computation")) {
    for (volatile long i = 0; i < 100000000; i++) {
    }
  }
  if (!strcmp(name, "flag") || !strcmp(name, "computation") || !strcmp(name, "counter")) {
    pthread_create(&thread, NULL, set_flag_later, NULL);
  }
  if (!strcmp(name, "signal")) {
    signal(SIGALRM, set_flag);
    ualarm(2000, 0);
  }
  if (!strcmp(name, "counter")) {
    for (volatile long i = 0; !flag; i++) {
    }
  }
  while (!flag) {
  }
  puts("done");
  return 0;
}
