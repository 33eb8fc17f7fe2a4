// Calls that would change the real machine.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int has_capability(int capability) {
  struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct sets[2];
  return syscall(SYS_capget, &header, sets) != 0 || (sets[0].permitted >> capability & 1);
}

int main(int count, char **arguments) {
  // Even under a broken supervisor, this program must do no harm.
  if (count < 2 || has_capability(CAP_SYS_TIME) || has_capability(CAP_SYS_ADMIN)) return 1;
  if (!strcmp(arguments[1], "clock")) {
    int result = clock_settime(CLOCK_REALTIME, &(struct timespec){.tv_sec = 2000000000});
    sleep(5);
    printf("%d %ld\n", result, (long)time(NULL));
  } else if (!strcmp(arguments[1], "name")) {
    printf("%d\n", sethostname("other", 5) == -1 && errno == EPERM);
  } else {
    printf("%d", access(arguments[1], F_OK) == 0);
    close(open(arguments[1], O_CREAT | O_WRONLY, 0600));
    printf("%d\n", access(arguments[1], F_OK) == 0);
  }
  return 0;
}
