// Makes random calls on the paths of a small tree, and prints their results and the tree.
//
// `folders TOP SEED COUNT` works in TOP/base. A COUNT of 0 only prints the tree.
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char base[PATH_MAX];

static int below(int limit) { return random() % limit; }

// A path with up to three names, relative to the base or absolute. Only a path that a call uses
// directly may have `..`, so nothing leads out of TOP. The program is short, and frees nothing.
static char *any_path(int may_go_up) {
    char *path = calloc(1, PATH_MAX + 16);
    if (below(2)) sprintf(path, "%s/", base);
    if (may_go_up && below(8) == 0) strcat(path, below(2) ? "a/../" : "b/../");
    for (int names = 1 + below(3); names > 0; names--) {
        strncat(path, &"abfl"[below(4)], 1);
        if (names > 1 || below(16) == 0) strcat(path, "/");
    }
    return path;
}

static int write_to(const char *path, int flags) {
    int file = open(path, flags, 0644);
    if (file < 0) return -1;
    return write(file, "new", 3) + close(file);
}

// Changes a file through a descriptor that was opened for reading.
static int change_through_reader(const char *path, mode_t mode) {
    struct stat before, after;
    int file = open(path, O_RDONLY);
    if (file < 0 || fstat(file, &before) || fchmod(file, mode) || fstat(file, &after)) return -1;
    close(file);
    return before.st_dev == after.st_dev && before.st_ino == after.st_ino ? after.st_mode : -2;
}

// Creates a file in a directory that was opened before.
static int create_in(const char *path) {
    int directory = open(path, O_RDONLY | O_DIRECTORY);
    int file = directory < 0 ? -1 : openat(directory, "f", O_CREAT | O_EXCL | O_WRONLY, 0644);
    return file < 0 ? -1 : close(file) + close(directory);
}

static int call(int kind, const char *path, const char *other) {
    struct stat status;
    switch (kind) {
    case 0: return write_to(path, O_CREAT | O_WRONLY | O_APPEND);
    case 1: return write_to(path, O_RDWR | O_TRUNC | O_NOFOLLOW);
    case 2: return mkdir(path, 0755);
    case 3: return rmdir(path);
    case 4: return unlink(path);
    case 5: return rename(path, other);
    case 6: return renameat2(AT_FDCWD, path, AT_FDCWD, other, RENAME_EXCHANGE);
    case 7: return symlink(other, path);
    case 8: return link(path, other);
    case 9: return truncate(path, 2);
    case 10: return create_in(path);
    case 11: return stat(path, &status) ? -1 : (int)status.st_mode;
    case 12: return chmod(path, 0750);
    default: return change_through_reader(path, 0700);
    }
}

static void print_tree(const char *path) {
    struct stat status;
    char content[PATH_MAX] = "";
    if (lstat(path, &status)) exit(1);
    int file = S_ISREG(status.st_mode) ? open(path, O_RDONLY) : -1;
    if (file >= 0 && (read(file, content, sizeof content - 1) < 0 || close(file))) exit(1);
    if (S_ISLNK(status.st_mode) && readlink(path, content, sizeof content - 1) < 0) exit(1);
    printf("%s %o %s\n", path, status.st_mode, content);
    struct dirent **entries;
    int count = S_ISDIR(status.st_mode) ? scandir(path, &entries, NULL, alphasort) : 0;
    for (int i = 0; i < count; i++) {
        char *child;
        if (entries[i]->d_name[0] == '.') continue;
        if (asprintf(&child, "%s/%s", path, entries[i]->d_name) < 0) exit(1);
        print_tree(child);
    }
}

int main(int count, char **arguments) {
    if (count != 4) return 2;
    snprintf(base, sizeof base, "%s/base", arguments[1]);
    if (chdir(base)) return 1;
    umask(022);
    srandom(atoi(arguments[2]));
    // A power failure does not undo a change of permissions.
    int kinds = getenv("KEEPS_MODES") ? 12 : 14;
    for (int left = atoi(arguments[3]); left > 0; left--) {
        int kind = below(kinds);
        char *path = any_path(1), *other = any_path(kind != 7);
        // If both paths of a call are wrong, either error is right.
        if (access(other, F_OK) && errno == ELOOP) continue;
        int result = call(kind, path, other);
        printf("%d %s %s: %d %s\n", kind, path, other, result, result == -1 ? strerror(errno) : "");
    }
    print_tree(arguments[1]);
    return 0;
}
