// Prints addresses of every kind from two threads. With an argument, it then has a bug for a sanitizer to find.
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int shared;

static void *report(void *unused) {
  char *heap = malloc(10);
  sleep(1);
  printf("%p %p %p %p\n", (void *)heap, (void *)&heap, (void *)&shared, (void *)stdout);
  free(heap);
  return NULL;
}

static void *race(void *unused) {
  shared++;
  return NULL;
}

int main(int count, char **arguments) {
  const char *bug = count > 1 ? arguments[1] : "";
  pthread_t thread;
  pthread_create(&thread, NULL, report, NULL);
  report(NULL);
  pthread_join(thread, NULL);
  fflush(stdout);
  if (strcmp(bug, "overflow") == 0) {
    volatile char *volatile heap = malloc(10);
    heap[10] = 1;
  }
  if (strcmp(bug, "race") == 0) {
    pthread_create(&thread, NULL, race, NULL);
    race(NULL);
    pthread_join(thread, NULL);
  }
  return 0;
}
