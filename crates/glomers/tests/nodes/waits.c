// A node for challenge 3a, with a thread per request. Its argument selects a mistake:
//   deadlock  a read and a broadcast take two locks in different orders
//   polls     a thread wakes up 5,000 times per second
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static pthread_mutex_t locks[2] = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_MUTEX_INITIALIZER};
static char values[1 << 16];
static int deadlocks;

static char *field(const char *line, const char *key, char *out) {
    sscanf(strstr(line, key) + strlen(key), "%*[: \"]%31[^\",}]", out);
    return out;
}

static void *serve(void *line) {
    char src[32], type[32], id[32], value[32];
    int is_read = !strcmp(field(line, "\"type\"", type), "read"), first = deadlocks && is_read;
    pthread_mutex_lock(&locks[first]);
    pthread_mutex_lock(&locks[!first]);
    if (!strcmp(type, "broadcast"))
        strcat(strcat(values, *values ? "," : ""), field(line, "\"message\"", value));
    printf("{\"src\":\"n0\",\"dest\":\"%s\",\"body\":{\"type\":\"%s_ok\",\"in_reply_to\":%s",
           field(line, "\"src\"", src), type, field(line, "\"msg_id\"", id));
    if (is_read) printf(",\"messages\":[%s]", values);
    puts("}}");
    fflush(stdout);
    pthread_mutex_unlock(&locks[0]);
    pthread_mutex_unlock(&locks[1]);
    free(line);
    return NULL;
}

static void *poll_forever(void *unused) {
    for (;;) usleep(200);
    return unused;
}

int main(int count, char **arguments) {
    pthread_t thread;
    char line[4096];
    deadlocks = !strcmp(arguments[count - 1], "deadlock");
    if (!strcmp(arguments[count - 1], "polls")) pthread_create(&thread, NULL, poll_forever, NULL);
    while (fgets(line, sizeof line, stdin)) {
        pthread_create(&thread, NULL, serve, strdup(line));
        pthread_detach(thread);
    }
}
