// A test that starts its application on a loopback port, and sends it one request. The application
// executes the shell command in the argument.

#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int listener;

static void send_text(int connection, const char *text) {
    send(connection, text, strlen(text), MSG_NOSIGNAL);
}

static void *serve(void *command) {
    char request[100];
    int connection = accept(listener, NULL, NULL);
    if (read(connection, request, sizeof request) > 0) {
        send_text(connection, system(command) == 0 ? "HTTP/1.1 200 OK\r\n\r\n"
                                                   : "HTTP/1.1 500 Error\r\n\r\n");
    }
    return NULL;
}

int main(int count, char **arguments) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t length = sizeof address;
    listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, (struct sockaddr *)&address, length);
    listen(listener, 1);
    getsockname(listener, (struct sockaddr *)&address, &length);
    pthread_t application;
    pthread_create(&application, NULL, serve, arguments[count - 1]);

    char reply[100] = "";
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    connect(connection, (struct sockaddr *)&address, length);
    send_text(connection, "POST /add HTTP/1.1\r\n\r\n");
    if (read(connection, reply, sizeof reply - 1) < 0) perror("no reply");
    return strstr(reply, "200 OK") == NULL;
}
