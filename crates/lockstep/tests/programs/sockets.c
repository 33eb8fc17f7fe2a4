// A server or a client: sockets server|client ADDRESS. The address is a Unix socket's path, or a TCP port (0 for a server).
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

// After some rounds of single bytes, TCP delays its acknowledgments. Nagle's algorithm would then stall the burst in the last round.
enum { ROUNDS = 30 };
static int bytes_in(int round) { return round == ROUNDS - 1 ? 5 : 1; }

static int nodelay(int socket) {
  int value = -1;
  socklen_t length = sizeof value;
  getsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &value, &length);
  return value;
}

static void set_nodelay(int socket, int value) { setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &value, sizeof value); }

int main(int count, char **arguments) {
  setvbuf(stdout, NULL, _IOLBF, 0);
  struct sockaddr_in tcp = {AF_INET, htons(atoi(arguments[2])), {htonl(INADDR_LOOPBACK)}};
  struct sockaddr_un local = {AF_UNIX};
  strcpy(local.sun_path, arguments[2]);
  int is_unix = arguments[2][0] == '/';
  struct sockaddr *address = is_unix ? (void *)&local : (void *)&tcp;
  socklen_t length = is_unix ? sizeof local : sizeof tcp;
  int link = socket(address->sa_family, SOCK_STREAM, 0);
  char message[1] = {0};

  if (strcmp(arguments[1], "server") == 0) {
    set_nodelay(link, 7);
    if (bind(link, address, length) || listen(link, 1)) return 1;
    getsockname(link, address, &length);
    printf("%d\n", ntohs(tcp.sin_port));
    link = accept(link, NULL, NULL);
    printf("inherited %d\n", nodelay(link));
    for (int round = 0; round < ROUNDS; round++) {
      for (int i = 0; i < bytes_in(round); i++) read(link, message, 1);
      write(link, message, 1);
    }
  } else {
    if (connect(link, address, length)) return 1;
    printf("default %d", nodelay(link));
    set_nodelay(link, 1);
    printf(", on %d", nodelay(link));
    set_nodelay(link, 0);
    printf(", off %d\n", nodelay(link));
    for (int round = 0; round < ROUNDS; round++) {
      for (int i = 0; i < bytes_in(round); i++) write(link, message, 1);
      read(link, message, 1);
    }
  }
  printf("done\n");
  return 0;
}
