// Steps on files and directories, all below the working directory.
#include "steps.h"

#include <dirent.h>
#include <sys/file.h>

typedef struct {
    char text[PATH_MAX];
} Path;

// One of a few paths, so that steps often meet the same file. It is relative or absolute.
// None has `..`, which could lead out of the working directory after a symbolic link.
static Path choose_path(void) {
    static const char *names[] = {"a", "b", "c", "a/a", "a/b", "b/a", "b/./c", "./b"};
    const char *name = names[below(COUNT(names))];
    Path path = {""};
    if (below(2)) {
        MUST(getcwd(path.text, sizeof path.text - 16) ? 0 : -1);
        strcat(path.text, "/");
    }
    printf("%s path %s\n", *path.text ? "absolute" : "relative", name);
    strcat(path.text, name);
    return path;
}

static void show_file(const struct stat *status) {
    printf("mode %o\n", status->st_mode & (S_IFMT | S_IRWXU));
    if (S_ISREG(status->st_mode)) SHOW(status->st_size), SHOW(status->st_nlink);
}

STEP(open_a_file, 5) {
    Path path = choose_path();
    int flags = O_RDWR | ONE_OF(0, O_CREAT, O_CREAT | O_EXCL, O_CREAT | O_TRUNC);
    int file = open(path.text, flags | ONE_OF(0, O_APPEND, O_NOFOLLOW, O_DSYNC), 0600);
    if (SHOW_ERROR(file < 0 ? errno : 0) == 0) keep(REGULAR, file);
}

STEP(use_a_file, 6) {
    Slot *slot = choose(1u << REGULAR);
    if (!slot) return;
    int file = slot->descriptor, offset = below(12);
    char text[9] = "";
    switch (below(6)) {
    case 0: SHOW(write(file, "abcdefghijkl", offset)); break;
    case 1: SHOW(pwrite(file, "xyz", 3, offset)); break;
    case 2: SHOW(read(file, text, sizeof text - 1)), SHOW_TEXT(text); break;
    case 3: SHOW(lseek(file, offset, SEEK_SET)); break;
    case 4: SHOW(ftruncate(file, offset)); break;
    case 5: SHOW(fdatasync(file)); break;
    }
    struct stat status;
    MUST(fstat(file, &status));
    show_file(&status);
}

STEP(lock_a_file, 2) {
    Slot *slot = choose(1u << REGULAR);
    if (slot) SHOW(flock(slot->descriptor, ONE_OF(LOCK_SH, LOCK_EX, LOCK_UN) | LOCK_NB));
}

STEP(make_a_directory, 2) {
    Path path = choose_path();
    SHOW(mkdir(path.text, 0700));
}

STEP(remove, 3) {
    Path path = choose_path();
    SHOW(unlinkat(AT_FDCWD, path.text, ONE_OF(0, AT_REMOVEDIR)));
}

STEP(rename_or_link, 4) {
    Path from = choose_path(), to = choose_path();
    switch (below(3)) {
    case 0: SHOW(rename(from.text, to.text)); break;
    case 1: SHOW(link(from.text, to.text)); break;
    case 2: SHOW(symlink(from.text, to.text)); break;
    }
}

STEP(examine_a_path, 3) {
    Path path = choose_path();
    struct stat status;
    int flags = ONE_OF(0, AT_SYMLINK_NOFOLLOW);
    if (SHOW(fstatat(AT_FDCWD, path.text, &status, flags)) == 0) show_file(&status);
}

STEP(list_a_directory, 2) {
    Path path = below(2) ? choose_path() : (Path){"."};
    struct dirent **entries;
    int count = SHOW(scandir(path.text, &entries, NULL, alphasort));
    for (int i = 0; i < count; i++) puts(entries[i]->d_name), free(entries[i]);
    if (count >= 0) free(entries);
}
