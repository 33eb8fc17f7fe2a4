// Sending and accepting signals: their fields, their order, and the thread that gets them.
#include "harness.h"

#include <setjmp.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>

// Linux gives out no id this high.
#define NO_PROCESS (INT_MAX - 1)

static atomic_int other_thread;
static atomic_bool is_done;

static int queue(pid_t process, int signal, int value) {
    return sigqueue(process, signal, (union sigval){.sival_int = value});
}

static void check_sender(siginfo_t info, pid_t sender) {
    SHOW(info.si_signo);
    SHOW(info.si_code);
    CHECK(info.si_pid == sender && info.si_uid == getuid());
    RECORD(info.si_pid);
}

CASE(a_handler_sees_the_sender) {
    handle(SIGUSR1, 0);
    MUST(kill(getpid(), SIGUSR1));
    check_sender(last_signal, getpid());
    MUST(tgkill(getpid(), gettid(), SIGUSR1));
    check_sender(last_signal, getpid());
    MUST(queue(getpid(), SIGUSR1, 7));
    check_sender(last_signal, getpid());
    SHOW(last_signal.si_value.sival_int);
    pid_t child = IN_CHILD(kill(getppid(), SIGUSR1));
    reap(child);
    check_sender(last_signal, child);
    SHOW(handled[SIGUSR1]);
}

CASE(sigwaitinfo_sees_the_sender) {
    block(SIGUSR1);
    pid_t parent = getpid();
    for (int way = 0; way < 3; way++) {
        pid_t child = IN_CHILD({
            nap();
            if (way == 0) kill(parent, SIGUSR1);
            if (way == 1) tgkill(parent, parent, SIGUSR1);
            if (way == 2) queue(parent, SIGUSR1, 7);
        });
        check_sender(accept_signal(SIGUSR1), child);
        reap(child);
    }
}

static sigjmp_buf recovery;

static void recover(int signal, siginfo_t *info, void *context) {
    (void)signal, (void)context;
    last_signal = *info;
    siglongjmp(recovery, 1);
}

CASE(a_fault_reports_its_address) {
    struct sigaction action = {.sa_sigaction = recover, .sa_flags = SA_SIGINFO};
    MUST(sigaction(SIGSEGV, &action, NULL));
    char *page = (void *)MUST(mmap(NULL, 1, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    if (sigsetjmp(recovery, true) == 0) *(volatile char *)(page + 5) = 1;
    CHECK(last_signal.si_code == SEGV_ACCERR && last_signal.si_addr == page + 5);
}

CASE(a_handler_leaves_a_wait_by_a_long_jump) {
    struct sigaction action = {.sa_sigaction = recover, .sa_flags = SA_SIGINFO | SA_RESTART};
    MUST(sigaction(SIGUSR1, &action, NULL));
    Channel channel = new_pipe();
    if (sigsetjmp(recovery, true) == 0) {
        IN_CHILD(nap(), kill(getppid(), SIGUSR1));
        take(channel.reader);
    }
    SHOW_END(last_signal.si_pid);
    put(channel.writer);
    SHOW(read(channel.reader, &(char){0}, 1));
}

static Channel wakeup;

static void nap_and_write(int signal) {
    (void)signal;
    nap();
    put(wakeup.writer);
}

CASE(a_handler_waits_inside_a_restarted_wait) {
    wakeup = new_pipe();
    signal(SIGUSR1, nap_and_write);
    pid_t child = IN_CHILD(nap(), kill(getppid(), SIGUSR1));
    SHOW(read(wakeup.reader, &(char){0}, 1));
    SHOW_END(child);
}

CASE(a_handler_that_resets_itself) {
    SHOW_END(IN_CHILD({
        handle(SIGUSR1, SA_RESETHAND);
        raise(SIGUSR1);
        SHOW(handled[SIGUSR1]);
        raise(SIGUSR1);
    }));
}

CASE(sigtimedwait) {
    block(SIGUSR1);
    block(SIGUSR2);
    SHOW(sigtimedwait(ONLY(SIGUSR1), NULL, TIMESPEC(0)));
    raise(SIGUSR2);
    SHOW(sigtimedwait(ONLY(SIGUSR1), NULL, TIMESPEC(SHORT)));
    SHOW(sigtimedwait(ONLY(SIGUSR2), NULL, &(struct timespec){0, -1}));
    SHOW(sigtimedwait(ONLY(SIGUSR2), NULL, TIMESPEC(HOUR)));
    CHECK(!is_pending(SIGUSR2) && is_blocked(SIGUSR2));
    puts("a blocked signal is accepted even if it is ignored");
    signal(SIGUSR1, SIG_IGN);
    pid_t child = IN_CHILD(nap(), kill(getppid(), SIGUSR1));
    SHOW(sigtimedwait(ONLY(SIGUSR1), NULL, TIMESPEC(HOUR)));
    reap(child);
}

CASE(sigsuspend) {
    handle(SIGUSR1, SA_RESTART);
    handle(SIGUSR2, 0);
    block(SIGUSR1);
    raise(SIGUSR1);
    SHOW(sigsuspend(NO_SIGNALS));
    CHECK(handled[SIGUSR1] == 1 && is_blocked(SIGUSR1));
    pid_t parent = getpid();
    pid_t child = IN_CHILD({
        int signals[] = {SIGWINCH, SIGUSR2, SIGUSR1};
        for (int i = 0; i < COUNT(signals); i++) nap(), kill(parent, signals[i]);
    });
    SHOW(sigsuspend(ONLY(SIGUSR2)));
    CHECK(handled[SIGUSR1] == 2 && handled[SIGUSR2] == 1);
    CHECK(is_blocked(SIGUSR1) && !is_blocked(SIGUSR2));
    reap(child);
}

CASE(pause) {
    handle(SIGUSR1, SA_RESTART);
    pid_t child = IN_CHILD(for (;;) nap(), kill(getppid(), SIGUSR1));
    SHOW(pause());
    kill(child, SIGKILL);
    SHOW_END(child);
}

CASE(real_time_signals_queue_and_others_merge) {
    sigset_t set = *ONLY(SIGUSR1);
    sigaddset(&set, SIGRTMIN);
    sigaddset(&set, SIGRTMIN + 1);
    sigprocmask(SIG_BLOCK, &set, NULL);
    int signals[] = {SIGRTMIN + 1, SIGUSR1, SIGRTMIN, SIGRTMIN + 1, SIGUSR1, SIGRTMIN};
    reap(IN_CHILD(for (int i = 0; i < COUNT(signals); i++) queue(getppid(), signals[i], i)));
    siginfo_t info;
    while (SHOW(sigtimedwait(&set, &info, TIMESPEC(0))) > 0) SHOW(info.si_value.sival_int);
}

CASE(ignoring_discards_a_pending_signal) {
    block(SIGUSR1);
    kill(getpid(), SIGUSR1);
    reap(IN_CHILD(CHECK(is_blocked(SIGUSR1) && !is_pending(SIGUSR1))));
    CHECK(is_pending(SIGUSR1));
    signal(SIGUSR1, SIG_IGN);
    CHECK(!is_pending(SIGUSR1));
}

CASE(signalfd) {
    block(SIGUSR1);
    block(SIGRTMIN);
    int file = MUST(signalfd(-1, ONLY(SIGUSR1), 0));
    struct signalfd_siginfo infos[3];
    SHOW(events_of(file));
    SHOW(read(file, infos, sizeof *infos - 1));
    pid_t child = IN_CHILD(nap(), kill(getppid(), SIGUSR1));
    SHOW(read(file, infos, sizeof infos));
    CHECK(infos[0].ssi_signo == SIGUSR1 && infos[0].ssi_code == SI_USER);
    CHECK((pid_t)infos[0].ssi_pid == child);
    reap(child);
    CHECK(signalfd(file, ONLY(SIGRTMIN), 0) == file);
    child = IN_CHILD(nap(), queue(getppid(), SIGRTMIN, 1), queue(getppid(), SIGRTMIN, 2));
    SHOW(epoll_wait(watch(file, EPOLLIN), &(struct epoll_event){0}, 1, -1));
    reap(child);
    SHOW(read(MUST(dup(file)), infos, sizeof infos));
    CHECK(infos[0].ssi_int == 1 && infos[1].ssi_int == 2 && (pid_t)infos[1].ssi_pid == child);
    set_nonblocking(file, true);
    SHOW(read(file, infos, sizeof infos));
}

CASE(signalfd_reports_a_child) {
    block(SIGCHLD);
    int file = MUST(signalfd(-1, ONLY(SIGCHLD), 0));
    pid_t child = IN_CHILD(nap(), _exit(3));
    SHOW(poll(&(struct pollfd){file, POLLIN, 0}, 1, -1));
    struct signalfd_siginfo info;
    SHOW(read(file, &info, sizeof info));
    CHECK(info.ssi_code == CLD_EXITED && info.ssi_status == 3 && (pid_t)info.ssi_pid == child);
    SHOW_END(child);
}

static void idle_with_the_signal_unblocked(void) {
    unblock(SIGUSR1);
    other_thread = gettid();
    UNTIL(is_done);
}

CASE(a_signal_goes_to_the_thread_that_does_not_block_it) {
    handle(SIGUSR1, 0);
    block(SIGUSR1);
    pthread_t thread = start(idle_with_the_signal_unblocked);
    UNTIL(other_thread);
    kill(getpid(), SIGUSR1);
    UNTIL(handled[SIGUSR1]);
    CHECK(last_handling_thread == other_thread);
    is_done = true;
    join(thread);
}

static void idle_forever(void) {
    other_thread = gettid();
    wait_forever();
}

CASE(the_main_thread_is_preferred) {
    handle(SIGUSR1, 0);
    start(idle_forever);
    UNTIL(other_thread);
    Channel gate = new_pipe();
    for (int round = 1; round <= 4; round++) {
        // The C library may block signals during `fork`.
        pid_t child = IN_CHILD(take(gate.reader), nap(), kill(getppid(), SIGUSR1));
        put(gate.writer);
        UNTIL(handled[SIGUSR1] == round);
        CHECK(last_handling_thread == getpid());
        reap(child);
    }
}

static void accept_from_the_process(void) {
    CHECK(!is_pending(SIGUSR2));
    CHECK(accept_signal(SIGUSR1).si_pid == getpid());
}

CASE(a_signal_is_pending_for_a_thread_or_a_process) {
    block(SIGUSR1);
    block(SIGUSR2);
    raise(SIGUSR2);
    pthread_t thread = start(accept_from_the_process);
    nap();
    kill(getpid(), SIGUSR1);
    join(thread);
    CHECK(!is_pending(SIGUSR1) && is_pending(SIGUSR2));
}

CASE(a_fatal_signal_ends_all_threads) {
    Channel ready = new_pipe();
    pid_t child = IN_CHILD({
        pthread_t thread = start(idle_forever);
        block(SIGTERM);
        put(ready.writer);
        join(thread);
    });
    take(ready.reader);
    nap();
    MUST(kill(child, SIGTERM));
    SHOW_END(child);
}

CASE(a_signal_for_a_group) {
    pid_t leader = IN_CHILD(wait_forever()), member = IN_CHILD(wait_forever());
    pid_t outsider = IN_CHILD(wait_forever());
    MUST(setpgid(leader, leader));
    MUST(setpgid(member, leader));
    SHOW(kill(-leader, SIGTERM));
    SHOW_END(leader);
    SHOW_END(member);
    SHOW(kill(-leader, 0));
    kill(outsider, SIGKILL);
    SHOW_END(outsider);
}

CASE(a_signal_for_the_own_group) {
    SHOW_END(IN_CHILD({
        MUST(setpgid(0, 0));
        pid_t member = IN_CHILD(wait_forever());
        handle(SIGUSR1, 0);
        SHOW(kill(0, SIGUSR1));
        check_sender(last_signal, getpid());
        SHOW_END(member);
    }));
}

CASE(the_parent_exists) {
    CHECK(kill(getppid(), 0) == 0 || errno == EPERM);
    reap(IN_CHILD(SHOW(kill(getppid(), 0))));
}

CASE(errors) {
    SHOW(kill(NO_PROCESS, 0));
    SHOW(kill(-NO_PROCESS, 0));
    SHOW(kill(getpid(), NSIG));
    SHOW(tgkill(getpid(), NO_PROCESS, 0));
    SHOW(tgkill(getpid(), 0, 0));
    SHOW(queue(NO_PROCESS, 0, 0));
    pid_t child = IN_CHILD();
    MUST(waitid(P_PID, child, &(siginfo_t){0}, WEXITED | WNOWAIT));
    SHOW(tgkill(getpid(), child, 0));
    SHOW(kill(child, SIGTERM));
    SHOW_END(child);
    SHOW(kill(child, 0));
}

CASE(sigpipe) {
    Channel channels[] = {new_pipe(), new_socket_pair(SOCK_STREAM)};
    for (int i = 0; i < COUNT(channels); i++) {
        close(channels[i].reader);
        signal(SIGPIPE, SIG_DFL);
        SHOW_END(IN_CHILD(put(channels[i].writer)));
        handle(SIGPIPE, 0);
        SHOW(write(channels[i].writer, "x", 1));
        check_sender(last_signal, getpid());
    }
    SHOW(send(channels[1].writer, "x", 1, MSG_NOSIGNAL));
    SHOW(handled[SIGPIPE]);
}

CASE(sigpipe_ends_a_blocked_write) {
    signal(SIGPIPE, SIG_DFL);
    Channel channel = new_pipe();
    fill(channel.writer);
    pid_t child = IN_CHILD(close(channel.reader), put(channel.writer));
    nap();
    close(channel.reader);
    SHOW_END(child);
}
