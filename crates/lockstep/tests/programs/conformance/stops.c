// Stopping and continuing processes.
#include "harness.h"

#include <sys/ioctl.h>
#include <termios.h>

static int status;

static void await_change(pid_t child, int options) {
    CHECK(waitpid(child, &status, options) == child);
    SHOW_STATUS(status);
}

static void stop(pid_t child) {
    MUST(kill(child, SIGSTOP));
    MUST(waitpid(child, &status, WUNTRACED));
}

CASE(waitpid_reports_each_change_once) {
    pid_t child = IN_CHILD(wait_forever());
    nap();
    kill(child, SIGSTOP);
    await_change(child, WUNTRACED);
    SHOW(waitpid(child, &status, WUNTRACED | WCONTINUED | WNOHANG));
    kill(child, SIGCONT);
    await_change(child, WCONTINUED);
    SHOW(waitpid(child, &status, WUNTRACED | WCONTINUED | WNOHANG));
    kill(child, SIGKILL);
    await_change(child, 0);
}

CASE(a_process_stops_itself) {
    atomic_bool *has_continued = shared_memory(sizeof *has_continued);
    pid_t child = IN_CHILD(raise(SIGSTOP), *has_continued = true);
    siginfo_t info;
    SHOW(waitid(P_PID, child, &info, WSTOPPED | WEXITED));
    CHECK(info.si_code == CLD_STOPPED && info.si_status == SIGSTOP && info.si_pid == child);
    nap();
    CHECK(!*has_continued);
    kill(child, SIGCONT);
    SHOW_END(child);
}

CASE(sigchld_reports_each_change) {
    block(SIGCHLD);
    pid_t child = IN_CHILD(wait_forever());
    int signals[] = {SIGSTOP, SIGCONT, SIGKILL};
    for (int i = 0; i < COUNT(signals); i++) {
        kill(child, signals[i]);
        siginfo_t info = accept_signal(SIGCHLD);
        CHECK(info.si_pid == child && info.si_status == signals[i]);
        SHOW(info.si_code);
    }
    reap(child);
}

static atomic_int *ticks;

static void keep_ticking(void) {
    for (;;) nap(), ++*ticks;
}

CASE(no_thread_runs_while_stopped) {
    ticks = shared_memory(sizeof *ticks);
    pid_t child = IN_CHILD(start(keep_ticking), keep_ticking());
    UNTIL(*ticks >= 2);
    stop(child);
    int before = *ticks;
    sleep_for(SHORT);
    CHECK(*ticks == before);
    kill(child, SIGCONT);
    UNTIL(*ticks > before);
    kill(child, SIGKILL);
    SHOW_END(child);
}

CASE(only_sigkill_ends_a_stopped_process) {
    int last_signals[] = {SIGCONT, SIGKILL};
    for (int i = 0; i < COUNT(last_signals); i++) {
        pid_t child = IN_CHILD(wait_forever());
        stop(child);
        kill(child, SIGTERM);
        nap();
        SHOW(waitpid(child, &status, WNOHANG));
        kill(child, last_signals[i]);
        SHOW_END(child);
    }
}

CASE(a_read_and_a_sleep_continue) {
    Channel channel = new_pipe();
    pid_t child = IN_CHILD({
        int64_t began = now();
        int slept = nanosleep(TIMESPEC(SHORT), NULL);
        bool is_late_enough = now() - began >= SHORT;
        SHOW(read(channel.reader, &(char){0}, 1));
        CHECK(slept == 0 && is_late_enough);
    });
    for (int i = 0; i < 2; i++) {
        nap();
        stop(child);
        kill(child, SIGCONT);
        sleep_for(SHORT);
    }
    put(channel.writer);
    SHOW_END(child);
}

CASE(sigcont_runs_its_handler) {
    handle(SIGCONT, 0);
    pid_t child = IN_CHILD(UNTIL(handled[SIGCONT]); CHECK(last_signal.si_pid == getppid()));
    stop(child);
    kill(child, SIGCONT);
    SHOW_END(child);
}

CASE(sigtstp_stops_a_group) {
    signal(SIGTSTP, SIG_DFL);
    pid_t child = IN_CHILD(wait_forever());
    // The kernel discards SIGTSTP in an orphaned group, and this one is not.
    MUST(setpgid(child, child));
    kill(-child, SIGTSTP);
    await_change(child, WUNTRACED);
    kill(-child, SIGKILL);
    await_change(child, 0);
}

CASE(sigtstp_does_not_stop_an_orphaned_group) {
    signal(SIGTSTP, SIG_DFL);
    SHOW_END(IN_CHILD(MUST(setsid()), raise(SIGTSTP)));
}

CASE(a_terminal_stops_its_foreground_group) {
    signal(SIGTSTP, SIG_DFL);
    int keyboard = posix_openpt(O_RDWR | O_NOCTTY);
    MUST(unlockpt(keyboard));
    SHOW_END(IN_CHILD({
        MUST(setsid());
        int terminal = open(ptsname(keyboard), O_RDWR | O_NOCTTY);
        MUST(ioctl(terminal, TIOCSCTTY, 0));
        CHECK(tcgetpgrp(terminal) == getpid() && tcgetsid(terminal) == getpid());
        pid_t job = IN_CHILD(nap(), read(terminal, &(char){0}, 1));
        MUST(setpgid(job, job));
        MUST(tcsetpgrp(terminal, job));
        CHECK(tcgetpgrp(terminal) == job);
        sleep_for(SHORT);
        MUST(write(keyboard, "\032", 1));
        await_change(job, WUNTRACED);
        kill(job, SIGKILL);
        await_change(job, 0);
    }));
}
