// Child processes: waiting for them, their groups and sessions, and the ways to start them.
#include "harness.h"

#include <sched.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/resource.h>

// The type of id for `waitid` that older C libraries lack.
#define BY_PIDFD ((idtype_t)3)
#define UNPRIVILEGED_USER 65534

static siginfo_t info;
static int status;

static void check_report(siginfo_t report, pid_t child) {
    CHECK(report.si_signo == SIGCHLD && report.si_pid == child && report.si_uid == getuid());
    SHOW(report.si_code);
    SHOW(report.si_status);
    RECORD(report.si_pid);
}

CASE(ids_agree) {
    pid_t parent = getpid(), *own = shared_memory(sizeof *own);
    CHECK(gettid() == parent);
    pid_t child = IN_CHILD(*own = getpid(), CHECK(getppid() == parent && gettid() == *own));
    reap(child);
    CHECK(*own == child && child != parent);
    RECORD(child);
}

CASE(wait4) {
    SHOW(wait4(-1, &status, 0, NULL));
    Channel gate = new_pipe();
    pid_t slow = IN_CHILD(take(gate.reader), nap(), _exit(256 + 7)), fast = IN_CHILD(_exit(1));
    SHOW(wait4(slow, &status, WNOHANG, NULL));
    CHECK(wait4(-1, &status, 0, &(struct rusage){0}) == fast);
    SHOW_STATUS(status);
    SHOW(wait4(fast, &status, 0, NULL));
    SHOW(wait4(getpid(), &status, 0, NULL));
    SHOW(wait4(slow, &status, WNOWAIT, NULL));
    put(gate.writer);
    CHECK(wait4(0, &status, 0, NULL) == slow);
    SHOW_STATUS(status);
    SHOW(wait4(-1, NULL, WNOHANG, NULL));
}

CASE(waitid) {
    pid_t child = IN_CHILD(wait_forever());
    info.si_pid = 1;
    SHOW(waitid(P_PID, child, &info, WEXITED | WNOHANG));
    SHOW(info.si_pid);
    SHOW(waitid(P_PID, child, &info, 0));
    SHOW(waitid(P_PID, 0, &info, WEXITED));
    kill(child, SIGTERM);
    SHOW(waitid(P_ALL, 0, &info, WEXITED | WNOWAIT));
    check_report(info, child);
    SHOW(waitid(P_PID, child, &info, WEXITED));
    check_report(info, child);
    SHOW(waitid(P_ALL, 0, &info, WEXITED));
}

CASE(waitid_without_a_result_buffer) {
    pid_t child = IN_CHILD(nap(), _exit(3));
    SHOW(syscall(SYS_waitid, P_PID, child, NULL, WEXITED | WNOWAIT, NULL));
    CHECK(waitpid(child, NULL, WNOHANG) == child);
    child = IN_CHILD(nap());
    SHOW(syscall(SYS_waitid, P_ALL, 0, NULL, WEXITED, NULL));
    SHOW(waitpid(child, NULL, WNOHANG));
    SHOW(kill(child, 0));
}

CASE(a_bad_result_buffer_still_reaps) {
    pid_t child = IN_CHILD(nap());
    SHOW(syscall(SYS_wait4, child, 8, 0, NULL));
    SHOW(waitpid(child, NULL, WNOHANG));
}

CASE(sigchld_describes_the_child) {
    handle(SIGCHLD, 0);
    pid_t child = IN_CHILD(nap(), _exit(3));
    reap(child);
    SHOW(handled[SIGCHLD]);
    check_report(last_signal, child);
    block(SIGCHLD);
    child = IN_CHILD(nap(), raise(SIGKILL));
    check_report(accept_signal(SIGCHLD), child);
    CHECK(waitpid(child, NULL, WNOHANG) == child);
}

CASE(ignoring_sigchld_leaves_no_zombies) {
    signal(SIGCHLD, SIG_IGN);
    atomic_bool *has_ended = shared_memory(sizeof *has_ended);
    IN_CHILD(nap(), *has_ended = true);
    SHOW(wait(NULL));
    CHECK(*has_ended);
    handle(SIGCHLD, SA_NOCLDWAIT | SA_RESTART);
    pid_t child = IN_CHILD(nap());
    SHOW(waitpid(child, NULL, 0));
    SHOW(handled[SIGCHLD]);
    UNTIL(kill(child, 0) == -1);
}

static pid_t shared_child;

static void reap_the_shared_child(void) {
    SHOW(waitpid(shared_child, NULL, __WNOTHREAD));
    SHOW_END(shared_child);
}

static void fork_the_shared_child(void) { shared_child = IN_CHILD(nap(), _exit(2)); }

CASE(any_thread_may_wait) {
    fork_the_shared_child();
    join(start(reap_the_shared_child));
    join(start(fork_the_shared_child));
    SHOW_END(shared_child);
}

CASE(pidfd) {
    pid_t child = IN_CHILD(wait_forever());
    int file = MUST(syscall(SYS_pidfd_open, child, 0));
    SHOW(events_of(file));
    SHOW(waitid(BY_PIDFD, MUST(syscall(SYS_pidfd_open, child, O_NONBLOCK)), &info, WEXITED));
    pid_t killer = IN_CHILD(nap(), MUST(syscall(SYS_pidfd_send_signal, file, SIGTERM, NULL, 0)));
    SHOW(poll(&(struct pollfd){file, POLLIN, 0}, 1, -1));
    SHOW(waitid(BY_PIDFD, file, &info, WEXITED));
    check_report(info, child);
    SHOW_END(killer);
    SHOW(syscall(SYS_pidfd_send_signal, file, 0, NULL, 0));
    SHOW(syscall(SYS_pidfd_open, child, 0));
}

CASE(a_signal_through_a_pidfd_ends_a_wait) {
    block(SIGUSR1);
    pid_t child = IN_CHILD(CHECK(accept_signal(SIGUSR1).si_pid == getppid()));
    int file = MUST(syscall(SYS_pidfd_open, child, 0));
    nap();
    MUST(syscall(SYS_pidfd_send_signal, file, SIGUSR1, NULL, 0));
    SHOW(waitid(BY_PIDFD, file, &info, WEXITED));
    check_report(info, child);
}

static char stack[1 << 16] __attribute__((aligned(16)));
static pid_t id_in_child;

static int compare_ids(void *unused) {
    (void)unused;
    return id_in_child == syscall(SYS_getpid) ? 0 : 1;
}

CASE(clone_stores_ids) {
    pid_t id_in_parent = 0;
    int flags = CLONE_PARENT_SETTID | CLONE_CHILD_SETTID | SIGCHLD;
    void *top = stack + sizeof stack;
    pid_t child = MUST(clone(compare_ids, top, flags, NULL, &id_in_parent, NULL, &id_in_child));
    CHECK(id_in_parent == child);
    SHOW_END(child);
}

CASE(clone_with_a_pidfd_and_no_exit_signal) {
    handle(SIGCHLD, 0);
    int file = -1;
    pid_t child = MUST(clone(compare_ids, stack + sizeof stack, CLONE_PIDFD, NULL, &file));
    SHOW(poll(&(struct pollfd){file, POLLIN, 0}, 1, -1));
    SHOW(waitpid(child, NULL, 0));
    CHECK(waitpid(child, NULL, __WALL) == child);
    SHOW(handled[SIGCHLD]);
}

CASE(groups) {
    Channel gate = new_pipe();
    pid_t leader = IN_CHILD(take(gate.reader), CHECK(getpgrp() == getpid()));
    pid_t other = IN_CHILD(_exit(1));
    CHECK(getpgid(leader) == getpgrp() && getpgid(0) == getpgrp());
    SHOW(setpgid(leader, other));
    SHOW(setpgid(leader, -1));
    SHOW(setpgid(leader, 0));
    CHECK(getpgid(leader) == leader);
    SHOW(waitpid(-leader, NULL, WNOHANG));
    put(gate.writer);
    MUST(waitid(P_PGID, leader, &info, WEXITED | WNOWAIT));
    CHECK(info.si_pid == leader);
    CHECK(waitpid(-leader, NULL, 0) == leader);
    SHOW(waitpid(-leader, NULL, 0));
    SHOW(getpgid(leader));
    SHOW_END(other);
}

CASE(a_group_outlives_its_leader) {
    pid_t leader = IN_CHILD(wait_forever()), member = IN_CHILD(wait_forever());
    MUST(setpgid(leader, leader));
    MUST(setpgid(member, leader));
    kill(leader, SIGKILL);
    reap(leader);
    CHECK(getpgid(member) == leader);
    SHOW(kill(-leader, SIGTERM));
    CHECK(waitpid(-leader, NULL, 0) == member);
}

CASE(sessions) {
    pid_t session = getsid(0), group = getpgrp();
    SHOW_END(IN_CHILD({
        CHECK(getsid(0) == session && getsid(getppid()) == session);
        CHECK(setsid() == getpid());
        CHECK(getsid(0) == getpid() && getpgrp() == getpid());
        SHOW(setsid());
        SHOW(setpgid(0, group));
        reap(IN_CHILD(CHECK(getsid(0) == getppid())));
    }));
}

CASE(an_orphan_gets_another_parent) {
    Channel done = new_pipe();
    reap(IN_CHILD({
        pid_t parent = getpid();
        IN_CHILD(UNTIL(getppid() != parent); put(done.writer));
    }));
    close(done.writer);
    SHOW(read(done.reader, &(char){0}, 1));
    SHOW(read(done.reader, &(char){0}, 1));
    SHOW(wait(NULL));
}

CASE(a_subreaper_adopts_orphans) {
    MUST(prctl(PR_SET_CHILD_SUBREAPER, 1));
    pid_t reaper = getpid(), *orphan = shared_memory(sizeof *orphan);
    reap(IN_CHILD(*orphan = IN_CHILD(UNTIL(getppid() == reaper); _exit(4))));
    CHECK(wait(&status) == *orphan);
    SHOW_STATUS(status);
}

CASE(a_signal_at_the_death_of_the_parent) {
    MUST(prctl(PR_SET_CHILD_SUBREAPER, 1));
    Channel ready = new_pipe();
    reap(IN_CHILD({
        IN_CHILD(MUST(prctl(PR_SET_PDEATHSIG, SIGTERM)), put(ready.writer), wait_forever());
        take(ready.reader);
        nap();
    }));
    SHOW_END(-1);
}

PROGRAM(exit_with) { exit(argument); }

CASE(vfork_suspends_the_parent) {
    static volatile bool has_slept;
    pid_t child = vfork();
    if (child == 0) nap(), has_slept = true, _exit(5);
    CHECK(has_slept);
    SHOW_END(MUST(child));
    child = vfork();
    if (child == 0) execute("exit_with", 6);
    SHOW_END(MUST(child));
}

CASE(posix_spawn) {
    pid_t child;
    char *arguments[] = {"conformance", "exit_with", "7", NULL};
    SHOW_ERROR(posix_spawn(&child, "/proc/self/exe", NULL, NULL, arguments, environ));
    SHOW_END(child);
    SHOW_ERROR(posix_spawn(&child, "missing", NULL, NULL, arguments, environ));
    SHOW(wait(NULL));
}

PROGRAM(check_inheritance) {
    CHECK(getpid() == argument && gettid() == argument);
    CHECK(is_blocked(SIGUSR1) && is_pending(SIGUSR1));
    nap();
    join(start(nap));
}

static void execute_the_check(void) { nap(), execute("check_inheritance", getpid()); }

static void check_execution(bool is_by_main_thread) {
    SHOW_END(IN_CHILD({
        block(SIGUSR1);
        kill(getpid(), SIGUSR1);
        start(wait_forever);
        if (is_by_main_thread) execute_the_check();
        join(start(execute_the_check));
    }));
}

CASE(the_main_thread_executes_a_program) { check_execution(true); }
CASE(another_thread_executes_a_program) { check_execution(false); }

static void exit_later(void) { nap(), exit(8); }

CASE(a_thread_ends_the_process) { SHOW_END(IN_CHILD(start(exit_later), wait_forever())); }

CASE(the_main_thread_exits_first) { SHOW_END(IN_CHILD(start(exit_later), syscall(SYS_exit, 1))); }

// Makes calls whose arguments and results are in memory.
static void use_memory_in_calls(void) {
    int64_t began = now();
    SHOW(nanosleep(TIMESPEC(SHORT), NULL));
    CHECK(now() - began >= SHORT);
    join(start(nap));
    Channel channel = new_pipe();
    pid_t child = IN_CHILD(nap(), put(channel.writer), execute("exit_with", 9));
    SHOW(poll(&(struct pollfd){channel.reader, POLLIN, 0}, 1, -1));
    SHOW_END(child);
    SHOW(syscall(SYS_getrandom, &status, sizeof status, 0));
    RECORD(status);
    SHOW(stat("/", &(struct stat){0}));
}

CASE(a_process_that_is_not_dumpable) {
    SHOW(prctl(PR_SET_DUMPABLE, 0));
    SHOW(prctl(PR_GET_DUMPABLE));
    use_memory_in_calls();
}

CASE(a_process_that_changes_its_user) {
    // Only root can.
    if (SHOW(setuid(UNPRIVILEGED_USER)) == 0) use_memory_in_calls();
}
