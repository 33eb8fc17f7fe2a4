// Makes one call that virtual time does not support, and prints its error.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/netlink.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <unistd.h>

// Sets the program's own clock while a timer waits for that.
static int jump_with_timer(void) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    struct itimerspec later = {.it_value = {now.tv_sec + 60}};
    int flags = TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET;
    timerfd_settime(timerfd_create(CLOCK_REALTIME, 0), flags, &later, NULL);
    now.tv_nsec = (now.tv_nsec + 1000000) % 1000000000;
    return clock_settime(CLOCK_REALTIME, &now);
}

static long call(const char *name) {
#define CALL(text, expression) if (!strcmp(name, text)) return expression
    CALL("ptrace", syscall(SYS_ptrace, 0, 0, 0, 0));
    CALL("unshare", unshare(CLONE_NEWUSER | CLONE_NEWPID));
    CALL("clone", syscall(SYS_clone, CLONE_NEWUSER | CLONE_NEWPID | SIGCHLD, 0, 0, 0, 0));
    CALL("userfaultfd", syscall(SYS_userfaultfd, 0));
    CALL("settimeofday", syscall(SYS_settimeofday, NULL, &(struct timezone){60}));
    CALL("timerfd_create", timerfd_create(CLOCK_BOOTTIME_ALARM, 0));
    CALL("perf_event_open", syscall(SYS_perf_event_open, NULL, getpid(), -1, -1, 0));
    CALL("mq_notify", syscall(SYS_mq_notify, 0, &(struct sigevent){.sigev_notify = SIGEV_THREAD}));
    CALL("TFD_TIMER_CANCEL_ON_SET", jump_with_timer());
    CALL("chroot", chroot("/usr"));
    CALL("unprivileged-chroot", (setuid(65534), chroot("/usr")));
    CALL("su", (setuid(65534), execl("/bin/su", "su", "--version", NULL)));
    CALL("io_uring_setup", syscall(SYS_io_uring_setup, 1, NULL));
    CALL("keyctl", syscall(SYS_keyctl, 0, -3, 0));
    // `listns`, which is newer than the table.
    CALL("newer", syscall(470, NULL, NULL, 0, 0));
    CALL("audit", socket(AF_NETLINK, SOCK_RAW, NETLINK_AUDIT));
    return 0;
}

int main(int count, char **arguments) {
    // Only a supervised program has so high an id. Any other could change the real machine.
    if (getpid() <= 1 << 22) return 1;
    puts(call(arguments[1]) < 0 ? strerrorname_np(errno) : "ok");
    return 0;
}
