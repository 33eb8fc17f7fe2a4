// Directory listings. Their order is arbitrary, but each entry appears once, and positions hold.
#include "harness.h"

#include <dirent.h>

enum { FILES = 40, ENTRIES = FILES + 2 };

// How often each file was listed, followed by `.` and `..`.
static int times_listed[ENTRIES];

// The names have different lengths, and so have their records.
static const char *name_of(int index) {
    static char name[64];
    snprintf(name, sizeof name, "%d%.*s", index, index % 7 * 4, "------------------------");
    return name;
}

static void create_files(void) {
    for (int i = 0; i < FILES; i++) close(open_file(name_of(i)));
}

static int index_of(const char *name) {
    return strcmp(name, ".") == 0 ? FILES : strcmp(name, "..") == 0 ? FILES + 1 : atoi(name);
}

static void note(const char *name) {
    int index = index_of(name);
    if (index < ENTRIES) times_listed[index]++;
}

// Returns how many entries were noted exactly once, and forgets them.
static int listed_once(void) {
    int count = 0;
    for (int i = 0; i < ENTRIES; i++) count += times_listed[i] == 1, times_listed[i] = 0;
    return count;
}

// Reads one or two entries, and returns the number of bytes.
static long read_a_little(int directory, void (*visit)(const char *name)) {
    _Alignas(struct dirent64) char buffer[64];
    long size = MUST(getdents64(directory, buffer, sizeof buffer));
    for (long offset = 0; offset < size;) {
        struct dirent64 *entry = (void *)(buffer + offset);
        visit(entry->d_name);
        offset += entry->d_reclen;
    }
    return size;
}

static void read_the_rest(int directory, void (*visit)(const char *name)) {
    while (read_a_little(directory, visit) > 0) {}
}

static int open_directory(const char *path) { return MUST(open(path, O_RDONLY | O_DIRECTORY)); }

CASE(a_small_buffer) {
    create_files();
    int directory = open_directory(".");
    read_the_rest(directory, note);
    SHOW(listed_once());
    SHOW(read_a_little(directory, note));
    SHOW(lseek(directory, 0, SEEK_SET));
    read_the_rest(directory, note);
    SHOW(listed_once());
}

MACHINE_CASE(the_order_repeats) {
    create_files();
    DIR *one = opendir("."), *other = opendir(".");
    int differences = 0;
    for (struct dirent *entry; (entry = readdir(one));) {
        differences += strcmp(entry->d_name, readdir(other)->d_name) != 0;
        RECORD(index_of(entry->d_name));
    }
    SHOW(differences);
}

CASE(entries_have_types_and_inodes) {
    close(open_file("0"));
    MUST(mkdir("1", 0700));
    MUST(symlink("0", "2"));
    DIR *directory = opendir(".");
    int matches = 0;
    for (struct dirent *entry; (entry = readdir(directory));) {
        if (*entry->d_name == '.') continue;
        struct stat status;
        MUST(lstat(entry->d_name, &status));
        bool has_type = entry->d_type == DT_UNKNOWN || entry->d_type == IFTODT(status.st_mode);
        matches += has_type && entry->d_ino == status.st_ino;
    }
    SHOW(matches);
}

CASE(seekdir_returns_to_each_position) {
    create_files();
    DIR *directory = opendir(".");
    long positions[ENTRIES];
    int indexes[ENTRIES], matches = 0;
    for (int i = 0; i < ENTRIES; i++) {
        positions[i] = telldir(directory);
        indexes[i] = index_of(readdir(directory)->d_name);
    }
    long end = telldir(directory);
    for (int i = ENTRIES - 1; i >= 0; i--) {
        seekdir(directory, positions[i]);
        matches += index_of(readdir(directory)->d_name) == indexes[i];
    }
    SHOW(matches);
    seekdir(directory, end);
    CHECK(readdir(directory) == NULL);
}

CASE(rewinddir_sees_changes) {
    DIR *directory = opendir(".");
    for (struct dirent *entry; (entry = readdir(directory));) note(entry->d_name);
    SHOW(listed_once());
    create_files();
    MUST(unlink(name_of(3)));
    rewinddir(directory);
    for (struct dirent *entry; (entry = readdir(directory));) note(entry->d_name);
    SHOW(listed_once());
}

static void note_and_remove(const char *name) {
    note(name);
    if (*name != '.') MUST(unlink(name));
}

CASE(removal_during_a_listing) {
    create_files();
    read_the_rest(open_directory("."), note_and_remove);
    SHOW(listed_once());
    read_the_rest(open_directory("."), note);
    SHOW(listed_once());
}

static void note_and_add(const char *name) {
    note(name);
    if (index_of(name) < FILES) close(open_file(name_of(100 + index_of(name))));
}

// The new entries may or may not appear.
CASE(creation_during_a_listing) {
    create_files();
    read_the_rest(open_directory("."), note_and_add);
    SHOW(listed_once());
}

static void ignore(const char *name) { (void)name; }

CASE(the_position_belongs_to_the_open_file) {
    create_files();
    int directory = open_directory("."), copy = MUST(dup(directory));
    read_a_little(directory, note);
    close(directory);
    read_a_little(copy, note);
    // This listing gets the number that was just closed.
    read_the_rest(open_directory("."), ignore);
    read_the_rest(copy, note);
    SHOW(listed_once());
}

CASE(a_child_continues_a_listing) {
    create_files();
    int directory = open_directory(".");
    read_a_little(directory, note);
    reap(IN_CHILD(read_the_rest(directory, note), SHOW(listed_once())));
    SHOW(read_a_little(directory, note));
}

CASE(errors) {
    char buffer[256];
    MUST(mkdir("removed", 0700));
    int directory = open_directory("."), removed = open_directory("removed");
    MUST(rmdir("removed"));
    SHOW(getdents64(removed, buffer, sizeof buffer));
    SHOW(getdents64(directory, buffer, 8));
    SHOW(syscall(SYS_getdents64, directory, 8, sizeof buffer));
    SHOW(getdents64(open_file("0"), buffer, sizeof buffer));
    SHOW(getdents64(MUST(open(".", O_PATH)), buffer, sizeof buffer));
    SHOW(getdents64(-1, buffer, sizeof buffer));
}
