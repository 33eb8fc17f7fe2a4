// Calls that notice a pending signal or a single step, although they don't wait. Each is made often
// enough to meet the supervisor's random nudges.
#include "harness.h"
#include <sys/sendfile.h>

#define OFTEN for (int round = 0; round < 32; round++)

static char buffer[1 << 18];

static void do_nothing(void) {}

CASE(threads_and_children_start_once) {
    block(SIGUSR1);
    raise(SIGUSR1);
    OFTEN {
        join(start(do_nothing));
        SHOW_END(IN_CHILD());
    }
}

CASE(empty_polls_return_once) {
    Channel channel = new_pipe();
    OFTEN {
        SHOW(input_of(channel.reader));
        SHOW(select(0, NULL, NULL, NULL, TIMEVAL(0)));
    }
}

CASE(a_device_fills_the_whole_buffer) {
    int zeros = MUST(open("/dev/zero", O_RDONLY));
    OFTEN {
        SHOW(read(zeros, buffer, sizeof buffer));
        SHOW(pread(zeros, buffer, sizeof buffer, 0));
    }
}

MACHINE_CASE(files_are_copied_whole) {
    int from = open_file("from"), to = open_file("to");
    MUST(write(from, buffer, sizeof buffer));
    OFTEN {
        MUST(lseek(to, 0, SEEK_SET));
        SHOW(sendfile(to, from, &(off_t){0}, sizeof buffer));
        SHOW(copy_file_range(from, &(off_t){0}, to, NULL, sizeof buffer, 0));
    }
}

CASE(no_stop_or_continuation_is_lost) {
    handle(SIGCONT, 0);
    pid_t child = IN_CHILD(OFTEN raise(SIGSTOP); SHOW(handled[SIGCONT]));
    OFTEN {
        MUST(waitpid(child, NULL, WUNTRACED));
        kill(child, SIGCONT);
    }
    SHOW_END(child);
}

CASE(the_signal_mask_is_the_programs_own) {
    handle(SIGTRAP, 0);
    sigset_t *trap = ONLY(SIGTRAP), old;
    OFTEN {
        getppid();
        sigprocmask(round % 2 ? SIG_UNBLOCK : SIG_BLOCK, trap, &old);
        SHOW(sigismember(&old, SIGTRAP));
    }
    raise(SIGTRAP);
    SHOW(handled[SIGTRAP]);
}

CASE(an_ignored_trap_stays_ignored) {
    signal(SIGTRAP, SIG_IGN);
    // The supervisor single-steps a thread that computes for this long.
    for (volatile long count = 0; count < 100000000; count++) {}
    raise(SIGTRAP);
    // Only a trapped call restores the action after a step, and `sigaction` is not trapped.
    char status[4096] = "";
    SHOW(read(open("/proc/self/status", O_RDONLY), status, sizeof status - 1) > 0);
    SHOW(strtoull(strstr(status, "SigIgn:") + 7, NULL, 16) >> (SIGTRAP - 1) & 1);
}
