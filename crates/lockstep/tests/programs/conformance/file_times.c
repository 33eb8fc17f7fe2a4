// The times of files. Each is the time of a change, not of the first look at the file.
#include "harness.h"

// The clock's readings before and after a change.
typedef struct {
    int64_t earliest, latest;
} Period;

// Runs statements in a tick of their own, and returns the period in which they ran.
#define DURING(...)                                                                                \
    ({                                                                                             \
        await_next_tick();                                                                         \
        Period period = {.earliest = read_clock(CLOCK_REALTIME_COARSE)};                           \
        __VA_ARGS__;                                                                               \
        period.latest = read_clock(CLOCK_REALTIME);                                                \
        await_next_tick();                                                                         \
        period;                                                                                    \
    })

// The kernel stamps files by the coarse clock, which lags behind the precise one.
static void await_next_tick(void) {
    int64_t began = read_clock(CLOCK_REALTIME);
    UNTIL(read_clock(CLOCK_REALTIME_COARSE) > began);
}

static bool is_in(Period period, int64_t time) {
    RECORD(time);
    return period.earliest <= time && time <= period.latest;
}

static struct stat status_of(const char *path) {
    struct stat status;
    MUST(lstat(path, &status));
    return status;
}

static int64_t modified(const char *path) { return from_timespec(status_of(path).st_mtim); }

static int64_t changed(const char *path) { return from_timespec(status_of(path).st_ctim); }

static void create(const char *path) { close(open_file(path)); }

MACHINE_CASE(files_are_examined_long_after_their_writes) {
    int older = open_file("older"), newer = open_file("newer");
    Period first = DURING(put(older)), second = DURING(put(newer));
    CHECK(is_in(second, modified("newer")));
    CHECK(is_in(first, modified("older")));
    CHECK(is_in(first, changed("older")));
}

MACHINE_CASE(each_write_of_the_same_size_counts) {
    int file = open_file("file");
    for (int i = 0; i < 3; i++) {
        Period written = DURING(MUST(pwrite(file, "x", 1, 0)));
        CHECK(is_in(written, modified("file")));
    }
}

MACHINE_CASE(reading_and_syncing_change_nothing) {
    int file;
    Period written = DURING(file = open_file("file"), put(file));
    MUST(pread(file, &(char){0}, 1, 0));
    MUST(fsync(file));
    close(file);
    create("file");
    CHECK(is_in(written, modified("file")) && is_in(written, changed("file")));
}

MACHINE_CASE(a_child_writes) {
    int file = open_file("file");
    Period written = DURING(reap(IN_CHILD(dup2(file, STDOUT_FILENO), put(STDOUT_FILENO))));
    CHECK(is_in(written, modified("file")));
}

MACHINE_CASE(truncation) {
    int file = open_file("by descriptor");
    create("by path");
    put(open_file("by opening"));
    Period first = DURING(MUST(ftruncate(file, 5))), second = DURING(MUST(truncate("by path", 5)));
    Period third = DURING(MUST(open("by opening", O_WRONLY | O_TRUNC)));
    CHECK(is_in(third, modified("by opening")));
    CHECK(is_in(second, modified("by path")));
    CHECK(is_in(first, modified("by descriptor")));
}

MACHINE_CASE(rename_keeps_the_modification_time) {
    MUST(mkdir("from", 0700));
    MUST(mkdir("to", 0700));
    Period written = DURING(create("from/file"));
    Period renamed = DURING(MUST(rename("from/file", "to/file")));
    CHECK(is_in(written, modified("to/file")));
    CHECK(is_in(renamed, changed("to/file")));
    CHECK(is_in(renamed, modified("from")) && is_in(renamed, modified("to")));
}

MACHINE_CASE(links_share_their_times) {
    Period created = DURING(create("file")), linked = DURING(MUST(link("file", "link")));
    CHECK(is_in(created, modified("link")) && is_in(linked, changed("file")));
    Period written = DURING(put(open_file("link"))), unlinked = DURING(MUST(unlink("link")));
    CHECK(is_in(written, modified("file")) && is_in(unlinked, changed("file")));
    CHECK(is_in(unlinked, modified(".")));
}

MACHINE_CASE(chmod_keeps_the_modification_time) {
    Period created = DURING(create("file")), protected = DURING(MUST(chmod("file", 0400)));
    CHECK(is_in(created, modified("file")));
    CHECK(is_in(protected, changed("file")));
}

MACHINE_CASE(a_directory_changes_with_its_entries) {
    Period made = DURING(MUST(mkdir("directory", 0700)));
    Period linked = DURING(MUST(symlink("missing", "directory/link")));
    Period created = DURING(create("directory/file"));
    DURING(put(open_file("directory/file")));
    CHECK(is_in(created, modified("directory")));
    CHECK(is_in(linked, modified("directory/link")));
    CHECK(is_in(made, modified(".")));
}

MACHINE_CASE(a_file_without_a_name) {
    int file = open_file("file");
    MUST(unlink("file"));
    Period written = DURING(put(file));
    struct stat status;
    MUST(fstat(file, &status));
    CHECK(is_in(written, from_timespec(status.st_mtim)));
}

MACHINE_CASE(all_calls_report_the_same_time) {
    int file = open_file("file");
    DURING(put(file));
    struct stat status;
    struct statx extended;
    MUST(fstat(file, &status));
    MUST(statx(AT_FDCWD, "file", 0, STATX_BASIC_STATS, &extended));
    CHECK(from_timespec(status.st_mtim) == modified("file"));
    CHECK(extended.stx_mtime.tv_sec * SECOND + extended.stx_mtime.tv_nsec == modified("file"));
}

static int set_times(const char *path, struct timespec access, struct timespec modification) {
    return utimensat(AT_FDCWD, path, (struct timespec[]){access, modification}, 0);
}

CASE(explicit_times_are_kept) {
    create("file");
    // Times in the past and in the future, by the real clock and by the virtual one.
    int64_t times[] = {1, 1000000000 * SECOND + 5, 2100000000 * SECOND};
    for (int i = 0; i < COUNT(times); i++) {
        MUST(set_times("file", to_timespec(7), to_timespec(times[i])));
        nap();
        MUST(chmod("file", 0600));
        SHOW(modified("file"));
        SHOW(from_timespec(status_of("file").st_atim));
    }
    MUST(set_times("file", to_timespec(9), (struct timespec){0, UTIME_OMIT}));
    SHOW(modified("file"));
    SHOW(set_times("file", to_timespec(9), (struct timespec){0, SECOND}));
    SHOW(set_times("missing", to_timespec(9), to_timespec(9)));
}

MACHINE_CASE(times_are_set_to_now) {
    int file = open_file("file");
    Period touched = DURING(MUST(futimens(file, NULL)));
    CHECK(is_in(touched, modified("file")));
    CHECK(is_in(touched, from_timespec(status_of("file").st_atim)));
    touched = DURING(MUST(set_times("file", to_timespec(7), (struct timespec){0, UTIME_NOW})));
    CHECK(is_in(touched, modified("file")));
    Period backdated = DURING(MUST(set_times("file", to_timespec(7), to_timespec(7))));
    CHECK(modified("file") == 7 && is_in(backdated, changed("file")));
    Period written = DURING(put(file));
    CHECK(is_in(written, modified("file")));
}

MACHINE_CASE(temporary_files) {
    const char *directories[] = {"/tmp", "/dev/shm"};
    for (int i = 0; i < COUNT(directories); i++) {
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%s/%s", directories[i], unique_name());
        Period created = DURING(create(path));
        CHECK(is_in(created, modified(path)));
        MUST(unlink(path));
    }
}

#ifdef SYS_getdents
// A record has the file's inode number, and its type in the last byte.
CASE(the_old_form_of_a_listing) {
    struct stat status;
    MUST(fstat(open_file("file"), &status));
    _Alignas(long) char records[256];
    long length = SHOW(syscall(SYS_getdents, MUST(open(".", O_RDONLY)), records, sizeof records));
    for (char *record = records, *end; record < records + length; record = end) {
        end = record + *(short *)(record + 16);
        if (strcmp(record + 18, "file") != 0) continue;
        SHOW(*(ino_t *)record == status.st_ino ? end[-1] : -1);
    }
}
#endif
