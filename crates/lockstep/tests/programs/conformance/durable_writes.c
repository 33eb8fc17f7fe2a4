// Writes that are also syncs, and other calls that the model of the disk observes.
#include "harness.h"

#include <sys/sendfile.h>
#include <sys/uio.h>

static void show_content(const char *path) {
    char text[64] = "";
    SHOW(read(open_file(path), text, sizeof text - 1));
    SHOW_TEXT(text);
    RECORD(now());
}

CASE(each_call_writes_once) {
    int file = MUST(open("file", O_CREAT | O_RDWR | O_DSYNC, 0600)), source = open_file("source");
    Channel pipe = new_pipe();
    MUST(pwrite(source, "st", 2, 0));
    MUST(write(pipe.writer, "p", 1));
    struct iovec parts[] = {{"c", 1}, {"d", 1}};
    SHOW(write(file, "ab", 2));
    SHOW(writev(file, parts, 2));
    SHOW(sendfile(file, source, NULL, 1));
    SHOW(splice(pipe.reader, NULL, file, NULL, 9, 0));
    SHOW(copy_file_range(source, NULL, file, NULL, 9, 0));
    SHOW(pwrite(file, "A", 1, 0));
    SHOW(pwritev2(file, parts, 2, -1, RWF_SYNC));
    SHOW(pwritev2(open_file("file"), parts, 1, 0, RWF_DSYNC | RWF_APPEND));
    SHOW(lseek(file, 0, SEEK_CUR));
    show_content("file");
}

CASE(bad_writes) {
    int file = MUST(open("file", O_CREAT | O_RDWR | O_SYNC, 0600));
    SHOW(write(file, "a", 0));
    SHOW(syscall(SYS_write, file, NULL, 1));
    SHOW(pwrite(file, "a", 1, -2));
    SHOW(write(open("file", O_RDONLY | O_SYNC), "a", 1));
    SHOW(ftruncate(file, -1));
    SHOW(fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, -1, 1));
    SHOW(mmap(NULL, 1, PROT_WRITE, MAP_SHARED, 999, 0));
    SHOW(mmap(NULL, 1, PROT_WRITE, MAP_SHARED, open("file", O_RDONLY), 0));
    show_content("file");
}

CASE(signals_neither_interrupt_nor_repeat_a_write) {
    int file = MUST(open("file", O_CREAT | O_WRONLY | O_APPEND | O_DSYNC, 0600));
    handle(SIGALRM, 0);
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){{0, 500}, {0, 500}}, NULL));
    for (char letter = 'a'; letter < 'i'; letter++) MUST(write(file, &letter, 1));
    block(SIGALRM);
    show_content("file");
}

CASE(a_removed_file_has_no_links) {
    int file = open_file("file");
    put(file);
    MUST(fsync(file));
    MUST(unlink("file"));
    struct stat status;
    MUST(fstat(file, &status));
    SHOW(status.st_nlink);
}

CASE(a_written_file_keeps_its_lock) {
    int file = open_file("file");
    struct flock lock = {.l_type = F_WRLCK};
    MUST(fcntl(file, F_SETLK, &lock));
    put(file);
    MUST(fsync(file));
    SHOW_END(IN_CHILD(SHOW(fcntl(file, F_SETLK, &lock))));
}

CASE(syncs_check_their_arguments) {
    int file = open_file("file"), path = MUST(open("file", O_PATH));
    SHOW(syncfs(-1));
    SHOW(syncfs(path));
    SHOW(fsync(path));
    SHOW(sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE));
    SHOW(sync_file_range(file, 0, 0, 8));
    SHOW(sync_file_range(file, -1, 0, 0));
    SHOW(sync_file_range(file, INT64_MAX, 1, 0));
}
