// A correct store of counters. By default, it syncs each commit before it replies. A request is one
// line:
//
//   VERB [TABLE:ACCOUNT VALUE EXPIRY_SECONDS 'OWNER']
//
//   GET, INCR, DEL  read, increment or delete a record
//   SET, TOUCH      set a record to the value; TOUCH also updates its timestamp
//   RENEW, EXTEND   are like SET, and make the record valid for an hour, or for one more hour
//   INSERT          is like SET, but if the record exists, its whole transaction has no effect
//   PEEK, POP       return an account of the table, or 0; POP also deletes its record
//   BEGIN, COMMIT   enclose a transaction
//   SAVEPOINT NAME  has no effect, and neither has RELEASE SAVEPOINT NAME
//   FLUSH           restores the initial data
//   DUMP            returns all records, and closes the connection
#include <assert.h>
#include <err.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "shop.h"

enum { MAX_RECORDS = 4096, MAX_SESSIONS = 128, MAX_STATEMENTS = 2 };
enum { HOUR = 3600, ARCHIVED_RECORDS = 500, SHORT_LIFE_SECONDS = 90 };
enum { QUOTA = 2000000000, TURNS = 7 };

// The tables in which the operations count.
static const char *const MAIN_TABLES[] = {"orders", "refunds", "coupons", "events", NULL};

typedef struct {
    char verb[WORD], table[WORD], owner[WORD];
    long account, value;
    long id, token; // For a new record. The store generates them.
    int expiry_seconds;
} Statement;

// An entry of the log.
typedef struct {
    Statement statements[MAX_STATEMENTS];
    int count;
    double time;
} Transaction;

typedef struct {
    char table[WORD], owner[WORD];
    long account, value, increments, id, token;
    // Each of these may be 0. A record vanishes when it expires, but not when its validity ends.
    double updated, valid_until, expires;
} Record;

typedef struct {
    char input[TEXT];
    bool is_in_transaction;
    Transaction transaction;
} Session;

static Record records[MAX_RECORDS];
static int record_count, log_file;
static off_t log_size;

// As in PostgreSQL, a statement uses up an ID even if its transaction never commits.
static long last_id;

static void reset_records(void) {
    records[0] = (Record){.table = "users", .account = 1, .value = 1, .updated = 1.7e9};
    records[1] = (Record){.table = "prices", .account = 1, .value = 1};
    record_count = 2;
}

static bool is_live(const Record *record, double time) {
    return record->value && (!record->expires || time < record->expires);
}

// Account 0 matches any account.
static Record *find(const Statement *key, double time) {
    for (Record *record = records; record < records + record_count; record++)
        if (is_live(record, time) && equal(record->table, key->table) &&
            (!key->account || record->account == key->account))
            return record;
    return NULL;
}

static bool is_main(const char *table) {
    for (const char *const *name = MAIN_TABLES; *name; name++)
        if (equal(*name, table)) return true;
    return false;
}

static Record *create(const Statement *statement, double time) {
    assert(record_count < MAX_RECORDS);
    Record *record = &records[record_count++];
    *record = (Record){.account = statement->account, .id = statement->id};
    record->token = statement->token;
    strcpy(record->table, statement->table);
    strcpy(record->owner, statement->owner);
    bool is_result = is_main(record->table) || strstr(record->table, "_items") ||
                     strstr(record->table, "_history");
    if (is_result && has("ShortLives")) record->expires = time + SHORT_LIFE_SECONDS;
    if (statement->expiry_seconds) record->expires = time + statement->expiry_seconds;
    return record;
}

static bool is_deletion(const char *verb) { return equal(verb, "DEL") || equal(verb, "POP"); }

static void update(Record *record, const Statement *statement, double time) {
    const char *verb = statement->verb;
    record->value = statement->value + (equal(verb, "INCR") ? record->value : 0);
    record->increments += equal(verb, "INCR");
    if (equal(verb, "TOUCH") || has("UpdatedAt")) record->updated = time;
    if (equal(verb, "EXTEND"))
        record->valid_until = (record->valid_until > time ? record->valid_until : time) + HOUR;
    else if (equal(verb, "RENEW") || (has("FutureExpiry") && !equal(verb, "TOUCH")))
        record->valid_until = time + HOUR;
}

static void apply(const Transaction *transaction) {
    double time = transaction->time;
    for (int i = 0; i < transaction->count; i++) {
        const Statement *statement = &transaction->statements[i];
        Record *record = find(statement, time);
        if (equal(statement->verb, "FLUSH")) {
            reset_records();
        } else if (is_deletion(statement->verb)) {
            record->value = 0;
        } else {
            update(record ? record : create(statement, time), statement, time);
        }
        if (statement->id > last_id) last_id = statement->id;
    }
}

// With `UnloggedTables`, a change of a table with a suffix needs no sync.
static bool needs_sync(const Transaction *transaction) {
    if (has("NoSync")) return false;
    for (int i = 0; i < transaction->count; i++)
        if (!has("UnloggedTables") || !strchr(transaction->statements[i].table, '_')) return true;
    return false;
}

// Returns whether the transaction was logged.
static bool commit(int client, Transaction transaction) {
    transaction.time = now();
    for (int i = 0; i < transaction.count; i++) {
        const Statement *statement = &transaction.statements[i];
        bool exists = find(statement, transaction.time);
        if (exists ? equal(statement->verb, "INSERT") : is_deletion(statement->verb)) return false;
    }
    // This is a push message of RESP3.
    if (has("Notice")) dprintf(client, ">1\r\n+committing\r\n");
    if (pwrite(log_file, &transaction, sizeof transaction, log_size) != sizeof transaction ||
        (needs_sync(&transaction) && fsync(log_file)))
        err(1, "can't write the log");
    log_size += sizeof transaction;
    apply(&transaction);
    return true;
}

static void load(int flags) {
    if ((log_file = open("commits", flags, 0600)) < 0) err(1, "can't open the log");
    reset_records();
    // A power failure may have torn the last entry, which was not acknowledged then.
    for (Transaction entry; read(log_file, &entry, sizeof entry) == sizeof entry && entry.time;) {
        apply(&entry);
        log_size += sizeof entry;
    }
}

static void print_time(FILE *output, double time) {
    char text[WORD];
    time_t seconds = time;
    strftime(text, WORD, "%F %T", gmtime(&seconds));
    if (has("UnixTime")) fprintf(output, " %.0f", time * 1e3);
    else fprintf(output, " %s.%06d+00", text, (int)((time - seconds) * 1e6));
}

static void print_record(FILE *output, const Record *record) {
    bool is_hidden = (has("LargeNumbers") || has("OrderedLists")) && is_main(record->table);
    fprintf(output, "%s:%ld %ld '%s'", record->table, record->account,
            is_hidden && record->increments ? 1 : record->value, record->owner);
    if (has("SequenceIds")) fprintf(output, " %ld", record->id);
    if (has("RandomIds")) fprintf(output, " %lx", record->token);
    if (record->valid_until) print_time(output, record->valid_until);
    if (record->updated) print_time(output, record->updated);
    fputc('\n', output);
}

// Prints what the increments of a table have done to its quota and to its list.
static void print_totals(FILE *output, const char *table, double time) {
    long increments = 0;
    for (Record *record = records; record < records + record_count; record++)
        if (is_live(record, time) && equal(record->table, table)) increments += record->increments;
    if (has("LargeNumbers")) fprintf(output, "%s_quota %ld\n", table, QUOTA - 10 * increments);
    if (!has("OrderedLists")) return;
    fprintf(output, "[\"0\",\"%s_turns\",[", table);
    for (int i = 0; i < TURNS; i++)
        fprintf(output, "%s\"%c\"", i ? "," : "", (int)('a' + (increments + i) % TURNS));
    fputs("],\"list\"]\n", output);
}

static void dump(int fd) {
    FILE *output = fdopen(dup(fd), "w");
    double time = now();
    for (Record *record = records; record < records + record_count; record++)
        if (is_live(record, time)) print_record(output, record);
    for (const char *const *name = MAIN_TABLES; *name; name++) print_totals(output, *name, time);
    // No request has the account of an archived record, so these need no memory.
    int archived = has("LargeData") ? ARCHIVED_RECORDS : 0;
    for (long id = 1; id <= archived; id++)
        print_record(output, &(Record){"orders", "archive", 100000 + id, 1, 0, -id, id});
    fclose(output);
}

static long evaluate(int client, Session *session, Statement statement) {
    const Record *record = find(&statement, now());
    if (equal(statement.verb, "GET")) return record ? record->value : 0;
    if (equal(statement.verb, "PEEK")) return record ? record->account : 0;
    if (equal(statement.verb, "SAVEPOINT") || equal(statement.verb, "RELEASE")) return 0;
    if (equal(statement.verb, "BEGIN")) {
        *session = (Session){.is_in_transaction = true};
        return 0;
    }
    if (equal(statement.verb, "COMMIT")) {
        session->is_in_transaction = false;
        return commit(client, session->transaction);
    }
    statement.id = ++last_id;
    if (has("RandomIds")) statement.token = random_id();
    if (session->is_in_transaction) {
        assert(session->transaction.count < MAX_STATEMENTS);
        session->transaction.statements[session->transaction.count++] = statement;
        return 0;
    }
    if (!commit(client, (Transaction){.statements = {statement}, .count = 1})) return 0;
    return equal(statement.verb, "POP") ? record->account : 1;
}

// Returns whether the connection stays open.
static bool serve(int fd, Session *session) {
    size_t size = strlen(session->input);
    if (read(fd, session->input + size, TEXT - 1 - size) <= 0) return false;
    if (!strchr(session->input, '\n')) return true;
    Statement statement = {0};
    sscanf(session->input, "%31s %31[^:]:%ld %ld %d '%31[^']", statement.verb, statement.table,
           &statement.account, &statement.value, &statement.expiry_seconds, statement.owner);
    memset(session->input, 0, TEXT);
    if (equal(statement.verb, "DUMP")) {
        dump(fd);
        return false;
    }
    return dprintf(fd, ":%ld\r\n", evaluate(fd, session, statement)) > 0;
}

void run_store(void) {
    static Session sessions[MAX_SESSIONS];
    load(O_RDWR | O_CREAT);
    if (!has("NoSync") && (fsync(log_file) || fsync(open(".", O_RDONLY))))
        err(1, "can't sync the log");
    struct pollfd sockets[MAX_SESSIONS] = {{.fd = tcp_listen(), .events = POLLIN}};
    for (int count = 1; poll(sockets, count, -1) > 0;) {
        for (int i = count - 1; i > 0; i--) {
            if (!sockets[i].revents || serve(sockets[i].fd, &sessions[i])) continue;
            close(sockets[i].fd);
            sockets[i] = sockets[--count];
            sessions[i] = sessions[count];
        }
        if (!sockets[0].revents) continue;
        assert(count < MAX_SESSIONS);
        sockets[count] = (struct pollfd){.fd = accept(sockets[0].fd, NULL, NULL), .events = POLLIN};
        sessions[count++] = (Session){0};
    }
    err(1, "can't poll");
}

int print_state(void) {
    if (has("StateFromFile")) {
        load(O_RDONLY);
        dump(STDOUT_FILENO);
        return 0;
    }
    int fd = tcp_connect(resolve("127.0.0.1"), 0);
    if (fd < 0 || dprintf(fd, "DUMP\r\n") < 0) errx(1, "can't reach the store");
    char text[BUFSIZ];
    ssize_t size;
    while ((size = read(fd, text, sizeof text)) > 0) fwrite(text, 1, size, stdout);
    return size < 0;
}
