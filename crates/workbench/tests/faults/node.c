// A node for the workloads g-set and unique-ids. Its argument selects a bug:
//
//   early     acknowledges an add before it syncs
//   careless  ignores a failed sync, where a correct node exits
//   fifo      blocks forever in a call that virtual time does not control, at its first add
//   idle      has an idle thread that is blocked in such a call
//   lossy     has that thread too, and drops every add
//   spin      waits for another thread without a system call, at its first add
//   loop      loops forever at its first add
//   ticking   does the same, while another thread keeps waking up
//   working   ignores every add, and has a thread that is busy in slices of 300 ms
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static char line[4096];
static volatile int flag;

static const char *field(const char *key) { return strstr(line, key) + strlen(key); }

static void reply(const char *type, const char *more) {
  const char *src = field("\"src\":\""), *dest = field("\"dest\":\"");
  printf("{\"src\":\"%.*s\",\"dest\":\"%.*s\",\"body\":{\"type\":\"%s\",\"in_reply_to\":%ld%s}}\n",
         (int)strcspn(dest, "\""), dest, (int)strcspn(src, "\""), src, type,
         atol(field("\"msg_id\":")), more);
  fflush(stdout);
}

static void *set_flag(void *unused) {
  flag = 1;
  return unused;
}

static void *block(void *unused) {
  if (mkfifo("fifo", 0600) == 0) open("fifo", O_RDONLY);
  return unused;
}

static void *tick(void *unused) {
  for (;;) usleep(100000);
}

static long now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void *work(void *unused) {
  for (;;) {
    for (long end = now_ms() + 300; now_ms() < end;) {}
    usleep(1000);
  }
}

static void loop_forever(void) {
  for (;;) {}
}

static void add(int file, const char *bug) {
  pthread_t thread;
  if (!strcmp(bug, "working")) return;
  if (!strcmp(bug, "fifo")) block(NULL);
  if (!strcmp(bug, "ticking")) pthread_create(&thread, NULL, tick, NULL);
  if (!strcmp(bug, "loop") || !strcmp(bug, "ticking")) loop_forever();
  if (!strcmp(bug, "spin") && pthread_create(&thread, NULL, set_flag, NULL) == 0) while (!flag) {}
  long value = atol(field("\"element\":"));
  if (strcmp(bug, "lossy")) dprintf(file, ",%ld", value);
  fprintf(stderr, "wrote \"%ld\"; syncing\n", value);
  if (!strcmp(bug, "early")) reply("add_ok", "");
  if (fsync(file) != 0 && strcmp(bug, "careless")) exit(1);
  if (strcmp(bug, "early")) reply("add_ok", "");
}

int main(int count, char **arguments) {
  static char values[1 << 16], text[sizeof values + 20];
  int file = open("values", O_CREAT | O_RDWR | O_APPEND, 0600);
  pthread_t thread;
  if (!strcmp(arguments[1], "idle") || !strcmp(arguments[1], "lossy"))
    pthread_create(&thread, NULL, block, NULL);
  if (!strcmp(arguments[1], "working")) pthread_create(&thread, NULL, work, NULL);
  while (fgets(line, sizeof line, stdin)) {
    if (strstr(line, "\"init\"")) {
      reply("init_ok", "");
    } else if (strstr(line, "\"add\"")) {
      add(file, arguments[1]);
    } else if (strstr(line, "\"read\"")) {
      // A value that was written but not synced may be lost, so it must not be returned.
      if (fsync(file) != 0 && strcmp(arguments[1], "careless")) exit(1);
      values[pread(file, values, sizeof values - 1, 0)] = 0;
      sprintf(text, ",\"value\":[%s]", values + (values[0] != 0));
      reply("read_ok", text);
    } else {
      struct timespec now;
      clock_gettime(CLOCK_REALTIME, &now);
      sprintf(text, ",\"id\":%ld", now.tv_sec * 1000000 + now.tv_nsec / 1000);
      reply("generate_ok", text);
    }
  }
}
