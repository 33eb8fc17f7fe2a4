// System V semaphores, message queues and shared memory, and POSIX message queues.
#include "harness.h"

#include <mqueue.h>
#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/shm.h>

static int semaphores, messages;

static void remove_semaphores(void) { semctl(semaphores, 0, IPC_RMID); }

static void create_semaphores(key_t key) {
    semaphores = MUST(semget(key, 2, IPC_CREAT | IPC_EXCL | 0600));
    atexit(remove_semaphores);
}

static int change(int index, int amount, int flags) {
    return semop(semaphores, &(struct sembuf){index, amount, flags}, 1);
}

static int query(int index, int command) { return semctl(semaphores, index, command); }

static key_t unique_key(void) {
    uint32_t hash = 0;
    for (const char *letter = unique_name(); *letter; letter++) hash = 31 * hash + *letter;
    return hash | 1;
}

CASE(a_key_finds_its_object) {
    SHOW(semget(unique_key(), 2, 0));
    create_semaphores(unique_key());
    reap(IN_CHILD(CHECK(semget(unique_key(), 0, 0) == semaphores)));
    SHOW(semget(unique_key(), 2, IPC_CREAT | IPC_EXCL | 0600));
    SHOW(semget(unique_key(), 3, 0));
    struct semid_ds status;
    MUST(semctl(semaphores, 0, IPC_STAT, &status));
    SHOW(status.sem_nsems);
    SHOW(query(0, IPC_RMID));
    SHOW(semget(unique_key(), 2, 0));
}

CASE(semaphore_operations_are_atomic) {
    create_semaphores(IPC_PRIVATE);
    pid_t child = IN_CHILD({
        nap();
        change(0, 1, 0);
        nap();
        SHOW(query(0, GETVAL));
        change(1, 1, 0);
    });
    SHOW(semop(semaphores, (struct sembuf[]){{0, -1, 0}, {1, -1, 0}}, 2));
    SHOW(query(0, GETVAL));
    reap(child);
}

CASE(a_semaphore_waits_for_zero) {
    create_semaphores(IPC_PRIVATE);
    MUST(change(0, 1, 0));
    SHOW(change(0, 0, IPC_NOWAIT));
    pid_t child = IN_CHILD(nap(), change(0, -1, 0));
    SHOW(change(0, 0, 0));
    reap(child);
}

CASE(a_semaphore_counts_its_waiters) {
    create_semaphores(IPC_PRIVATE);
    pid_t child = IN_CHILD(change(0, -1, 0));
    UNTIL(query(0, GETNCNT) == 1);
    MUST(change(0, 1, 0));
    SHOW(query(0, GETNCNT));
    SHOW_END(child);
}

CASE(a_semaphore_reports_its_last_user) {
    create_semaphores(IPC_PRIVATE);
    pid_t child = IN_CHILD(change(0, 1, 0));
    reap(child);
    CHECK(query(0, GETPID) == child);
    MUST(change(0, -1, 0));
    CHECK(query(0, GETPID) == getpid());
}

CASE(an_exit_undoes_an_operation) {
    create_semaphores(IPC_PRIVATE);
    MUST(change(0, 1, 0));
    pid_t child = IN_CHILD(change(0, -1, SEM_UNDO), change(1, 1, 0), nap(), raise(SIGKILL));
    SHOW(change(1, -1, 0));
    SHOW(change(0, -1, 0));
    SHOW_END(child);
}

// The error is EIDRM if the wait had begun, and EINVAL otherwise.
CASE(removal_ends_a_wait) {
    int error;
    do {
        create_semaphores(IPC_PRIVATE);
        pid_t child = IN_CHILD(nap(), remove_semaphores());
        error = change(0, -1, 0) ? errno : 0;
        reap(child);
    } while (error == EINVAL);
    SHOW_ERROR(error);
}

CASE(semaphore_errors) {
    create_semaphores(IPC_PRIVATE);
    SHOW(change(2, -1, 0));
    SHOW(change(0, -1, IPC_NOWAIT));
    SHOW(semop(semaphores, &(struct sembuf){0}, 0));
    SHOW(semtimedop(semaphores, &(struct sembuf){0, -1, 0}, 1, TIMESPEC(0)));
    SHOW(semtimedop(semaphores, &(struct sembuf){0, -1, 0}, 1, &(struct timespec){0, -1}));
}

static struct {
    long type;
    char text[64];
} message;

static void remove_queue(void) { msgctl(messages, IPC_RMID, NULL); }

static void create_queue(void) {
    messages = MUST(msgget(IPC_PRIVATE, 0600));
    atexit(remove_queue);
}

static int send_type(long type, int flags) {
    message.type = type;
    return msgsnd(messages, &message, sizeof message.text, flags);
}

static long receive_type(long type, int flags) {
    return msgrcv(messages, &message, sizeof message.text, type, flags) < 0 ? -1 : message.type;
}

CASE(messages_are_selected_by_type) {
    create_queue();
    pid_t child = IN_CHILD(for (int type = 4; type > 0; type--) nap(), send_type(type, 0));
    SHOW(receive_type(1, 0));
    SHOW(receive_type(-3, 0));
    SHOW(msgrcv(messages, &message, 1, 0, 0));
    SHOW(receive_type(4, MSG_EXCEPT));
    SHOW(receive_type(0, 0));
    SHOW(receive_type(0, IPC_NOWAIT));
    SHOW(send_type(0, 0));
    reap(child);
}

CASE(a_send_waits_for_room_in_the_queue) {
    create_queue();
    struct msqid_ds status;
    MUST(msgctl(messages, IPC_STAT, &status));
    status.msg_qbytes = sizeof message.text;
    MUST(msgctl(messages, IPC_SET, &status));
    MUST(send_type(1, 0));
    SHOW(send_type(2, IPC_NOWAIT));
    pid_t child = IN_CHILD(nap(), receive_type(0, 0));
    SHOW(send_type(3, 0));
    reap(child);
    SHOW(receive_type(0, 0));
}

CASE(a_queue_reports_its_last_users) {
    create_queue();
    pid_t child = IN_CHILD(send_type(1, 0));
    reap(child);
    MUST(receive_type(0, 0));
    struct msqid_ds status;
    MUST(msgctl(messages, IPC_STAT, &status));
    CHECK(status.msg_lspid == child && status.msg_lrpid == getpid());
}

CASE(a_segment_counts_its_attachments) {
    int segment = MUST(shmget(unique_key(), 100, IPC_CREAT | IPC_EXCL | 0600));
    char *memory = (char *)MUST(shmat(segment, NULL, 0));
    MUST(shmctl(segment, IPC_RMID, NULL));
    SHOW(shmget(unique_key(), 100, 0));
    struct shmid_ds status;
    reap(IN_CHILD({
        strcpy(memory, "from the child");
        MUST(shmctl(segment, IPC_STAT, &status));
        SHOW(status.shm_nattch);
    }));
    SHOW_TEXT(memory);
    MUST(shmctl(segment, IPC_STAT, &status));
    SHOW(status.shm_nattch);
    SHOW(status.shm_segsz);
    CHECK(status.shm_cpid == getpid());
    SHOW(shmdt(memory));
    SHOW(shmctl(segment, IPC_STAT, &status));
}

// A POSIX queue with room for two messages.
static mqd_t open_queue(void) {
    char name[NAME_MAX];
    snprintf(name, sizeof name, "/%s", unique_name());
    struct mq_attr limits = {.mq_maxmsg = 2, .mq_msgsize = sizeof message.text};
    mqd_t queue = MUST(mq_open(name, O_RDWR | O_CREAT | O_EXCL, 0600, &limits));
    MUST(mq_unlink(name));
    return queue;
}

static long receive_priority(mqd_t queue, const struct timespec *deadline) {
    unsigned priority;
    long size = syscall(SYS_mq_timedreceive, queue, message.text, sizeof message.text, &priority,
                        deadline);
    return size < 0 ? -1 : (long)priority;
}

CASE(a_posix_queue_orders_by_priority) {
    mqd_t queue = open_queue();
    MUST(mq_send(queue, "a", 1, 1));
    MUST(mq_send(queue, "b", 1, 5));
    SHOW(events_of(queue));
    pid_t child = IN_CHILD(nap(), SHOW(receive_priority(queue, NULL)));
    MUST(mq_send(queue, "c", 1, 3));
    reap(child);
    SHOW(receive_priority(queue, NULL));
    SHOW(receive_priority(queue, NULL));
}

CASE(an_empty_queue_rejects_a_short_buffer) {
    SHOW(mq_receive(open_queue(), message.text, 1, NULL));
}

CASE(a_posix_queue_times_out) {
    mqd_t queue = open_queue();
    int64_t deadline = read_clock(CLOCK_REALTIME) + SHORT;
    SHOW(receive_priority(queue, TIMESPEC(deadline)));
    CHECK(read_clock(CLOCK_REALTIME) >= deadline);
    SHOW(receive_priority(queue, &(struct timespec){0, -1}));
    deadline = read_clock(CLOCK_REALTIME) + SHORT;
    while (SHOW(mq_timedsend(queue, "a", 1, 0, TIMESPEC(deadline))) == 0) {}
    CHECK(read_clock(CLOCK_REALTIME) >= deadline);
    MUST(mq_setattr(queue, &(struct mq_attr){.mq_flags = O_NONBLOCK}, NULL));
    SHOW(mq_send(queue, "a", 1, 0));
}

CASE(a_posix_queue_sends_a_signal) {
    mqd_t queue = open_queue();
    block(SIGUSR1);
    MUST(mq_notify(queue, &(struct sigevent){.sigev_signo = SIGUSR1}));
    pid_t child = IN_CHILD(nap(), mq_send(queue, "a", 1, 0), wait_forever());
    siginfo_t info = accept_signal(SIGUSR1);
    CHECK(info.si_code == SI_MESGQ && info.si_pid == child);
    kill(child, SIGKILL);
    reap(child);
}
