// Paths: all ways to reach a file agree, in the working directory, /proc, /tmp and /dev/shm.
#include "harness.h"

#include <dirent.h>
#include <linux/openat2.h>
#include <stdarg.h>
#include <sys/un.h>

// Cases are short, so the strings of the next three functions are never freed.

__attribute__((format(printf, 1, 2))) static char *format(const char *template, ...) {
    va_list arguments;
    va_start(arguments, template);
    char *text;
    MUST(vasprintf(&text, template, arguments));
    va_end(arguments);
    return text;
}

static char *working_directory(void) {
    char *path = getcwd(NULL, 0);
    return path ? path : format("%s", strerrorname_np(errno));
}

static char *target_of(const char *link) {
    char target[PATH_MAX];
    int length = readlink(link, target, sizeof target);
    return length < 0 ? format("%s", strerrorname_np(errno)) : format("%.*s", length, target);
}

static bool is_equal(const char *one, const char *other) {
    return one && other && strcmp(one, other) == 0;
}

// Whether a descriptor and a path refer to one file.
static bool is_at(int descriptor, const char *path) {
    struct stat one, other;
    if (fstat(descriptor, &one) || stat(path, &other)) return false;
    return one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

static bool is_same(const char *one, const char *other) { return is_at(open(one, O_PATH), other); }

static bool lists(const char *path, const char *name) {
    DIR *directory = opendir(path);
    for (struct dirent *entry; directory && (entry = readdir(directory));) {
        if (is_equal(entry->d_name, name)) return true;
    }
    return false;
}

CASE(getcwd) {
    char *home = working_directory(), buffer[PATH_MAX];
    CHECK(is_same(home, ".") && is_equal(realpath(".", NULL), home));
    CHECK(syscall(SYS_getcwd, buffer, strlen(home) + 1) == (long)strlen(home) + 1);
    SHOW(syscall(SYS_getcwd, buffer, strlen(home)));
    SHOW(syscall(SYS_getcwd, 8, sizeof buffer));
    MUST(mkdir("old", 0700));
    SHOW(chdir(format("%s/old", home)));
    SHOW(rename("../old", "../new"));
    CHECK(is_equal(working_directory(), format("%s/new", home)));
    SHOW(rmdir(format("%s/new", home)));
    SHOW_TEXT(working_directory());
}

CASE(opening_one_component_at_a_time) {
    int flags[] = {O_PATH, O_PATH | O_DIRECTORY | O_NOFOLLOW};
    for (int i = 0; i < COUNT(flags); i++) {
        int directory = MUST(open("/", flags[i]));
        for (char *name = strtok(working_directory(), "/"); name; name = strtok(NULL, "/")) {
            struct stat status;
            MUST(fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW));
            if (!S_ISDIR(status.st_mode)) puts("a component is not a directory: FAILED");
            directory = MUST(openat(directory, name, flags[i]));
        }
        CHECK(is_at(directory, "."));
    }
}

CASE(entering_one_component_at_a_time) {
    char *home = working_directory();
    MUST(chdir("/"));
    CHECK(is_same(home + 1, home));
    for (char *name = strtok(strdup(home), "/"); name; name = strtok(NULL, "/")) MUST(chdir(name));
    CHECK(is_equal(working_directory(), home));
}

CASE(dot_dot_leads_to_the_root) {
    char *path = working_directory();
    int directory = MUST(open(".", O_PATH)), mismatches = 0;
    while (*path) {
        *strrchr(path, '/') = '\0';
        char *parent = *path ? path : "/";
        directory = MUST(openat(directory, "..", O_PATH));
        MUST(chdir(".."));
        mismatches += !is_at(directory, parent) || !is_equal(working_directory(), parent);
    }
    SHOW(mismatches);
    CHECK(is_same("..", "/"));
}

CASE(dot_dot_from_beyond_the_longest_path) {
    char name[251] = "", *home = working_directory(), *up = "..";
    memset(name, 'a', sizeof name - 1);
    for (int i = 0; i < 20; i++) {
        MUST(mkdir(name, 0700));
        MUST(chdir(name));
        up = format("%s/..", up);
    }
    for (char *slash = home + 1; (slash = strchr(slash, '/')); slash++) up = format("%s/..", up);
    CHECK(is_same(up, "/"));
}

CASE(redundant_components) {
    char *home = working_directory(), *name = strrchr(home, '/') + 1;
    MUST(mkdir("directory", 0700));
    close(open_file("file"));
    CHECK(is_same(format("/%s//./file", home), "file"));
    CHECK(is_same(format("/.%s/file", home), "file"));
    CHECK(is_same(format("/..%s/file", home), "file"));
    CHECK(is_same(format("/dev/..%s/file", home), "file"));
    CHECK(is_same(format("%s/directory/../../%s/file", home, name), "file"));
    SHOW(access(format("%s/missing/../file", home), F_OK));
    SHOW(access(format("%s/file/", home), F_OK));
    SHOW(access(format("%s/file/..", home), F_OK));
}

CASE(symbolic_links) {
    char *home = working_directory();
    MUST(mkdir("outer", 0700));
    MUST(mkdir("outer/inner", 0700));
    MUST(symlink("outer/inner", "relative"));
    MUST(symlink(format("%s/outer/inner", home), "absolute"));
    MUST(symlink("loop", "loop"));
    SHOW_TEXT(target_of("relative"));
    CHECK(is_equal(target_of("absolute"), format("%s/outer/inner", home)));
    CHECK(is_same("absolute", "outer/inner") && is_same("absolute/..", "outer"));
    CHECK(is_same(format("%s/relative/..", home), "outer"));
    CHECK(is_equal(realpath("absolute", NULL), format("%s/outer/inner", home)));
    char start[4] = "";
    SHOW(readlink("absolute", start, 3));
    CHECK(strncmp(start, home, 3) == 0);
    SHOW(open("absolute", O_RDONLY | O_NOFOLLOW));
    SHOW(open("loop", O_RDONLY));
    SHOW_TEXT(target_of("outer"));
}

CASE(the_size_of_a_link_is_the_length_of_its_target) {
    MUST(symlink(working_directory(), "link"));
    struct stat status;
    MUST(lstat("link", &status));
    CHECK(status.st_size == (off_t)strlen(target_of("link")));
}

// Uses an absolute path in each kind of call that takes one.
static void exercise(const char *parent) {
    char *directory = format("%s/%s", parent, unique_name());
    char *file = format("%s/file", directory), *other = format("%s/other", directory);
    SHOW(mkdir(directory, 0700));
    CHECK(lists(parent, unique_name()));
    CHECK(is_at(openat(MUST(open(parent, O_PATH)), unique_name(), O_PATH), directory));
    CHECK(is_same(format("%s/..", directory), parent));
    int descriptor = open_file(file);
    CHECK(is_equal(target_of(format("/proc/self/fd/%d", descriptor)), realpath(file, NULL)));
    SHOW(truncate(file, 3));
    SHOW(chmod(file, 0640));
    SHOW(chown(file, -1, -1));
    SHOW(utimensat(AT_FDCWD, file, NULL, 0));
    SHOW(link(file, other));
    SHOW(renameat2(AT_FDCWD, file, AT_FDCWD, other, RENAME_NOREPLACE));
    SHOW(unlink(other));
    SHOW(rename(file, other));
    SHOW(symlink(other, file));
    reap(IN_CHILD(CHECK(is_at(descriptor, file))));
    SHOW(chdir(directory));
    CHECK(is_equal(working_directory(), realpath(directory, NULL)) && is_at(descriptor, "file"));
    SHOW(rmdir(directory));
    SHOW(unlink(file));
    SHOW(unlink(other));
    SHOW(rmdir(directory));
}

CASE(absolute_paths_in_the_working_directory) { exercise(working_directory()); }
CASE(absolute_paths_in_tmp) { exercise("/tmp"); }
CASE(absolute_paths_in_dev_shm) { exercise("/dev/shm"); }

CASE(tmp_and_dev_shm_by_relative_paths) {
    int root = MUST(open("/", O_PATH)), devices = MUST(open("/dev", O_PATH));
    CHECK(is_at(openat(root, "tmp", O_PATH), "/tmp"));
    CHECK(is_at(openat(devices, "shm", O_PATH), "/dev/shm"));
    CHECK(is_same("/tmp/..", "/") && is_same("/dev/shm/../null", "/dev/null"));
    MUST(symlink("/tmp", "link"));
    CHECK(is_same("link", "/tmp"));
}

CASE(shm_open_uses_dev_shm) {
    int file = MUST(shm_open(unique_name(), O_RDWR | O_CREAT | O_EXCL, 0600));
    CHECK(is_at(file, format("/dev/shm/%s", unique_name())));
    SHOW(shm_unlink(unique_name()));
    SHOW(shm_open(unique_name(), O_RDWR, 0));
}

CASE(a_socket_in_tmp) {
    struct sockaddr_un address = {.sun_family = AF_UNIX}, bound = {0};
    snprintf(address.sun_path, sizeof address.sun_path, "/tmp/%s", unique_name());
    int listener = MUST(socket(AF_UNIX, SOCK_STREAM, 0));
    SHOW(bind(listener, (void *)&address, sizeof address));
    MUST(listen(listener, 1));
    SHOW(connect(MUST(socket(AF_UNIX, SOCK_STREAM, 0)), (void *)&address, sizeof address));
    MUST(getsockname(listener, (void *)&bound, &(socklen_t){sizeof bound}));
    CHECK(is_equal(bound.sun_path, address.sun_path));
    SHOW(unlink(address.sun_path));
}

CASE(openat2) {
    close(open_file("file"));
    char *path = format("%s/file", working_directory());
    struct open_how how = {.flags = O_RDONLY};
    CHECK(is_at(MUST(syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how)), "file"));
    how.resolve = RESOLVE_BENEATH;
    SHOW(syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how));
    how.resolve = RESOLVE_IN_ROOT;
    MUST(mkdir("tmp", 0700));
    CHECK(is_at(syscall(SYS_openat2, AT_FDCWD, "/tmp", &how, sizeof how), "tmp"));
}

CASE(path_errors) {
    static char long_path[PATH_MAX + 1];
    memset(long_path, '/', PATH_MAX);
    SHOW(open(long_path, O_RDONLY));
    SHOW(open("", O_RDONLY));
    SHOW(syscall(SYS_openat, AT_FDCWD, 8, O_RDONLY));
    SHOW(openat(-1, "file", O_RDONLY));
    CHECK(is_at(openat(-1, working_directory(), O_RDONLY), "."));
    SHOW(mkdir(working_directory(), 0700));
    SHOW(mkdir("/tmp", 0700));
}

CASE(links_in_proc_self) {
    int file = open_file("file");
    CHECK(is_equal(target_of("/proc/self/cwd"), working_directory()));
    CHECK(is_at(file, "/proc/self/cwd/file") && is_at(file, format("/dev/fd/%d", file)));
    CHECK(is_at(file, format("/proc/self/root%s/file", working_directory())));
    CHECK(lists("/proc/self/fd", format("%d", file)));
}

// The number after `label` in a file, or -1.
static long field_of(const char *path, const char *label) {
    char text[4096] = "";
    MUST(read(MUST(open(path, O_RDONLY)), text, sizeof text - 1));
    char *found = strstr(text, label);
    return found ? atol(found + strlen(label)) : -1;
}

MACHINE_CASE(proc_knows_the_process_by_its_id) {
    CHECK(atoi(target_of("/proc/self")) == getpid());
    CHECK(is_equal(target_of(format("/proc/%d/cwd", getpid())), working_directory()));
    CHECK(field_of("/proc/self/stat", "") == getpid());
    CHECK(field_of("/proc/self/status", "\nPid:") == getpid());
    pid_t child = IN_CHILD(wait_forever());
    CHECK(field_of(format("/proc/%d/status", child), "\nPPid:") == getpid());
    kill(child, SIGKILL);
    reap(child);
    SHOW(access(format("/proc/%d", child), F_OK));
}

static void examine_the_threads(void) {
    CHECK(lists("/proc/self/task", format("%d", getpid())));
    CHECK(lists("/proc/self/task", format("%d", gettid())));
    CHECK(is_equal(target_of("/proc/thread-self"), format("%d/task/%d", getpid(), gettid())));
    SHOW(field_of("/proc/self/status", "\nThreads:"));
    DIR *tasks = opendir("/proc/self/task");
    for (struct dirent *entry; (entry = readdir(tasks));) {
        if (*entry->d_name == '.') continue;
        SHOW(tgkill(getpid(), atoi(entry->d_name), 0));
        SHOW(faccessat(dirfd(tasks), format("%s/comm", entry->d_name), R_OK, 0));
        RECORD(atoi(entry->d_name));
    }
}

MACHINE_CASE(proc_lists_the_threads) { join(start(examine_the_threads)); }

MACHINE_CASE(a_thread_is_named_through_proc) {
    pthread_t thread = start(wait_forever);
    char name[16] = "";
    SHOW_ERROR(pthread_setname_np(thread, "worker"));
    SHOW_ERROR(pthread_getname_np(thread, name, sizeof name));
    SHOW_TEXT(name);
}

CASE(a_directory_is_deeper_than_the_longest_path) {
    char name[201] = {0}, path[PATH_MAX];
    memset(name, 'a', sizeof name - 1);
    size_t length = strlen(working_directory());
    for (int depth = 0; depth < 25; depth++) {
        MUST(mkdir(name, 0700));
        MUST(chdir(name));
        length += sizeof name;
        long result = syscall(SYS_getcwd, path, sizeof path);
        CHECK(length < PATH_MAX ? result == (long)length + 1 : errno == ENAMETOOLONG);
    }
    close(open_file("file"));
    CHECK(lists(".", "file"));
    MUST(unlink("file"));
    for (int depth = 0; depth < 25; depth++) MUST(chdir("..")), MUST(rmdir(name));
}
