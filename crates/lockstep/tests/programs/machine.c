// Programs that use the disk, the clock and the machine. The first argument selects one.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/sem.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysinfo.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static double seconds(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static double elapsed(void) { return seconds(CLOCK_MONOTONIC) - 1000; }

// Appends a letter and syncs it, three times.
static void appends(void) {
  int file = open("log", O_CREAT | O_WRONLY | O_APPEND, 0600);
  for (const char *letter = "abc"; *letter; letter++) {
    write(file, letter, 1);
    printf("%c %s\n", *letter, fdatasync(file) == 0 ? "synced" : errno == EIO ? "EIO" : "?");
  }
  pause();
}

static void print_file(const char *path) {
  char text[8192] = "";
  int file = open(path, O_RDONLY);
  printf("%s: %s\n", path, read(file, text, sizeof text - 1) < 0 ? "unreadable" : text);
  close(file);
}

static void print_time(const char *path) {
  struct stat old;
  struct statx new;
  stat(path, &old);
  statx(AT_FDCWD, path, 0, STATX_ALL, &new);
  long start = 1767225600;
  printf("times %ld %ld %lld\n", old.st_mtime - start, old.st_ctime - start, new.stx_btime.tv_sec - start);
}

// Uses its directory by its absolute path, as servers do.
static void paths(void) {
  char here[256], path[300], other[300];
  printf("%s\n", getcwd(here, sizeof here));
  sprintf(path, "%s/data", here);
  mkdir(path, 0700);
  chdir(path);
  sprintf(path, "%s/data/old", here);
  sprintf(other, "%s/data/new", here);
  int file = open(path, O_CREAT | O_WRONLY, 0600);
  rename(path, other);
  symlink(other, "link");
  printf("%s\n", realpath("link", path));
  print_time(other);
  sleep(5);
  print_time("new");
  write(file, "x", 1);
  print_time("link");
  struct sockaddr_un address = {AF_UNIX};
  sprintf(address.sun_path, "%s/socket", here);
  printf("bind %d\n", bind(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&address, sizeof address));
}

// Prints statistics, after touching as many MiB as the argument says.
static void statistics(int mebibytes) {
  memset(mmap(NULL, (mebibytes << 20) + 1, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), 1, mebibytes << 20);
  const char *names[] = {"self/stat", "self/statm", "self/status", "self/io", "meminfo", "uptime", "loadavg", "sys/kernel/random/uuid",
                         "pressure/cpu", "sys/fs/file-nr", "net/sockstat"};
  char path[64];
  for (size_t i = 0; i < sizeof names / sizeof *names; i++)
    print_file((sprintf(path, "/proc/%s", names[i]), path));
  print_file((sprintf(path, "/proc/%d/stat", getpid()), path));
  print_file((sprintf(path, "/proc/%d/comm", getpid()), path));
  struct rusage usage;
  struct sysinfo system;
  struct statfs disk;
  getrusage(RUSAGE_SELF, &usage);
  sysinfo(&system);
  statfs(".", &disk);
  printf("%ld %ld %ld %lu\n", usage.ru_maxrss, usage.ru_minflt, system.uptime, system.freeram);
  printf("%lu GiB free\n", disk.f_bavail * disk.f_bsize >> 30);
}

// Creates objects with fixed names, which a child then finds.
static void objects(void) {
  int exclusive = IPC_CREAT | IPC_EXCL | 0600;
  int memory = shmget(0x610e5, 4096, exclusive), semaphore = semget(0x610e5, 1, exclusive);
  int file = shm_open("/glomers-machine-test", O_CREAT | O_EXCL | O_RDWR, 0600);
  char *text = shmat(memory, NULL, 0);
  if (fork() == 0) {
    sleep(1);
    strcpy(shmat(shmget(0x610e5, 0, 0), NULL, 0), "shared");
    semop(semget(0x610e5, 0, 0), &(struct sembuf){0, 1, 0}, 1);
    exit(shm_open("/glomers-machine-test", O_RDWR, 0) < 0);
  }
  semop(semaphore, &(struct sembuf){0, -1, 0}, 1);
  // This value identifies the semaphore among those of the real machine.
  semctl(semaphore, 0, SETVAL, 31999);
  int status;
  wait(&status);
  struct shmid_ds about;
  shmctl(memory, IPC_STAT, &about);
  int again = shmget(0x610e5, 4096, exclusive) < 0 && errno == EEXIST;
  printf("%d %d %d %s %d %lu %d\n", memory, semaphore, file >= 0, text, status, about.shm_nattch, again);
  pause();
}

static void *waits_for(void *name) {
  struct timespec until;
  clock_gettime(CLOCK_REALTIME, &until);
  until.tv_sec += 10;
  if (!strcmp(name, "duration")) {
    sleep(10);
  } else if (!strcmp(name, "sleep")) {
    clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &until, NULL);
  } else if (!strcmp(name, "futex")) {
    sem_t never;
    sem_init(&never, 0, 0);
    sem_timedwait(&never, &until);
  } else {
    int timer = timerfd_create(CLOCK_REALTIME, 0);
    timerfd_settime(timer, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = until}, NULL);
    read(timer, &until, 8);
  }
  printf("%s %.0f %.0f\n", (char *)name, elapsed(), seconds(CLOCK_REALTIME) - 1767225600);
  return NULL;
}

// Waits for ten seconds, in four ways.
static void deadlines(void) {
  char *names[] = {"duration", "futex", "sleep", "timer"};
  pthread_t thread;
  for (int i = 0; i < 4; i++) pthread_create(&thread, NULL, waits_for, names[i]);
  pause();
}

// Prints for each file whether it is on the device of /dev/shm.
static void devices(void) {
  struct stat memory, it;
  stat("/dev/shm", &memory);
  mkdir("/dev/shm/glomers-devices", 0700);
  int files[] = {open(".", O_RDONLY), creat("log", 0600), open("/tmp", O_TMPFILE | O_RDWR, 0600),
                 creat("/dev/shm/glomers-devices/log", 0600), open("/dev/shm", O_TMPFILE | O_RDWR, 0600)};
  for (int i = 0; i < 5; i++) putchar(fstat(files[i], &it) ? '?' : it.st_dev == memory.st_dev ? 'y' : 'n');
  putchar('\n');
}

int main(int count, char **arguments) {
  setvbuf(stdout, NULL, _IOLBF, 0);
  const char *name = arguments[1];
  if (!strcmp(name, "appends")) appends();
  if (!strcmp(name, "paths")) paths();
  if (!strcmp(name, "statistics")) statistics(atoi(arguments[2]));
  if (!strcmp(name, "devices")) devices();
  if (!strcmp(name, "objects")) objects();
  if (!strcmp(name, "deadlines")) deadlines();
  if (!strcmp(name, "opens-a-pipe")) open((mkfifo("pipe", 0600), "pipe"), atoi(arguments[2]));
}
