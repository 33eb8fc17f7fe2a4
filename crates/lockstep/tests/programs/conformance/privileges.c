// The calls with which an entrypoint gives up its privileges.
#include "harness.h"

#include <grp.h>
#include <linux/capability.h>
#include <sys/prctl.h>

#define HEADER(id) (&(struct __user_cap_header_struct){_LINUX_CAPABILITY_VERSION_3, id})
#define UNPRIVILEGED_USER 65534

static struct __user_cap_data_struct sets[2];

static long may_change_user(pid_t id) {
    return syscall(SYS_capget, HEADER(id), sets) ?: sets[0].effective >> CAP_SETUID & 1;
}

CASE(capabilities_by_id) {
    SHOW(may_change_user(0));
    SHOW(may_change_user(getpid()));
    SHOW(may_change_user(INT_MAX));
    SHOW(may_change_user(-1));
    pid_t child = IN_CHILD(wait_forever());
    memset(sets, 0, sizeof sets);
    SHOW(syscall(SYS_capset, HEADER(child), sets));
    SHOW(syscall(SYS_capset, HEADER(getpid()), sets));
    SHOW(may_change_user(getpid()));
    SHOW(may_change_user(child));
    kill(child, SIGKILL);
    reap(child);
}

CASE(the_kernel_reports_its_version_of_capabilities) {
    struct __user_cap_header_struct header = {0, getpid()};
    SHOW(syscall(SYS_capget, &header, NULL));
    CHECK(header.version == _LINUX_CAPABILITY_VERSION_3 && header.pid == getpid());
    SHOW(syscall(SYS_capget, NULL, sets));
}

CASE(the_root_stays_the_same) {
    close(open_file("file"));
    SHOW(chroot("absent"));
    SHOW(chroot("file"));
    SHOW(chroot(""));
    SHOW(chroot("/"));
    SHOW(chroot("/usr/.."));
    SHOW(access("file", F_OK));
}

CASE(a_process_that_changes_its_user_keeps_a_capability) {
    MUST(prctl(PR_SET_KEEPCAPS, 1));
    SHOW(setgroups(0, NULL));
    SHOW(setresuid(UNPRIVILEGED_USER, UNPRIVILEGED_USER, UNPRIVILEGED_USER));
    SHOW(may_change_user(getpid()));
    sets[0].effective = sets[0].permitted & 1 << CAP_SETUID;
    SHOW(syscall(SYS_capset, HEADER(getpid()), sets));
    SHOW(may_change_user(getpid()));
}

CASE(unsharing_without_a_namespace) { SHOW(syscall(SYS_unshare, CLONE_FILES | CLONE_FS)); }
