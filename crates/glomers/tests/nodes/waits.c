// A node for challenge 3a, with a thread per request. Its argument selects a behavior:
//   deadlock  a read and a broadcast take two locks in different orders
//   polls     a thread wakes up 10,000 times per second
//   forgets   a broadcast is acknowledged, but not stored
//   warms-up  broadcasts are refused for the first three seconds
//   serial    the main thread serves all requests
//   sleeps    the same, and another thread wakes up every four seconds
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static pthread_mutex_t locks[2] = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_MUTEX_INITIALIZER};
static char values[1 << 16];
static int deadlocks, forgets;
static time_t ready_at;

static char *field(const char *line, const char *key, char *out) {
    sscanf(strstr(line, key) + strlen(key), "%*[: \"]%31[^\",}]", out);
    return out;
}

static void *serve(void *line) {
    char src[32], type[32], id[32], value[32];
    int is_read = !strcmp(field(line, "\"type\"", type), "read"), first = deadlocks && is_read;
    pthread_mutex_lock(&locks[first]);
    pthread_mutex_lock(&locks[!first]);
    int is_refused = !strcmp(type, "broadcast") && time(NULL) < ready_at;
    if (!strcmp(type, "broadcast") && !is_refused && !forgets)
        strcat(strcat(values, *values ? "," : ""), field(line, "\"message\"", value));
    printf("{\"src\":\"n0\",\"dest\":\"%s\",\"body\":{\"type\":\"%s\",\"in_reply_to\":%s",
           field(line, "\"src\"", src), is_refused ? "error" : strcat(type, "_ok"),
           field(line, "\"msg_id\"", id));
    if (is_refused) printf(",\"code\":11");
    if (is_read) printf(",\"messages\":[%s]", values);
    puts("}}");
    fflush(stdout);
    pthread_mutex_unlock(&locks[0]);
    pthread_mutex_unlock(&locks[1]);
    free(line);
    return NULL;
}

static void *wake_forever(void *period_us) {
    for (;;) usleep((long)period_us);
    return NULL;
}

int main(int count, char **arguments) {
    pthread_t thread;
    char line[4096];
    const char *mode = arguments[count - 1];
    deadlocks = !strcmp(mode, "deadlock");
    forgets = !strcmp(mode, "forgets");
    if (!strcmp(mode, "warms-up")) ready_at = time(NULL) + 3;
    if (!strcmp(mode, "polls")) pthread_create(&thread, NULL, wake_forever, (void *)100);
    if (!strcmp(mode, "sleeps")) pthread_create(&thread, NULL, wake_forever, (void *)4000000);
    while (fgets(line, sizeof line, stdin)) {
        if (!strcmp(mode, "serial") || !strcmp(mode, "sleeps")) {
            serve(strdup(line));
            continue;
        }
        pthread_create(&thread, NULL, serve, strdup(line));
        pthread_detach(thread);
    }
}
