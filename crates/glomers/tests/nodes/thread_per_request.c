// A single node for unique-ids that starts a thread for each request, and has no other threads.
// With an argument, it increments its counter without the lock.
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static long last;
static int is_locked;

static char *field(const char *line, const char *key, char *out) {
    sscanf(strstr(line, key) + strlen(key), "%*[: \"]%31[^\",}]", out);
    return out;
}

static void *answer(void *line) {
    char src[32], dest[32], type[32], id[32], extra[32] = "";
    if (!strcmp(field(line, "\"type\"", type), "generate")) {
        if (is_locked) pthread_mutex_lock(&lock);
        sprintf(extra, ",\"id\":%ld", last);
        last++;
        if (is_locked) pthread_mutex_unlock(&lock);
    }
    printf("{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{\"type\":\"%s_ok\",\"in_reply_to\":%s%s}}\n",
           field(line, "\"dest\"", dest), field(line, "\"src\"", src), type,
           field(line, "\"msg_id\"", id), extra);
    fflush(stdout);
    free(line);
    return NULL;
}

int main(int count, char **arguments) {
    is_locked = count == 1;
    pthread_t thread;
    for (char line[999]; fgets(line, sizeof line, stdin); pthread_detach(thread))
        pthread_create(&thread, NULL, answer, strdup(line));
}
