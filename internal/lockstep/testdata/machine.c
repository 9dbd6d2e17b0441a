// Each scenario shows something that the supervisor decides in place of the kernel. The first argument selects it.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static struct sockaddr_in address = {AF_INET};

static int open_port(int kind, int shares) {
  int fd = socket(AF_INET, kind, 0);
  setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &shares, sizeof shares);
  if (bind(fd, (void *)&address, sizeof address) != 0) return -1;
  listen(fd, 1);
  return fd;
}

// It prints which of the sockets on one port gets each client, also after one of them has been closed.
static void share_port(int kind) {
  struct pollfd servers[3];
  for (int i = 0; i < 3; i++) servers[i] = (struct pollfd){open_port(kind, 1), POLLIN};
  for (int client = 0; client < 24; client++) {
    if (client == 12) close(servers[2].fd);
    int fd = socket(AF_INET, kind, 0);
    if (kind == SOCK_STREAM) connect(fd, (void *)&address, sizeof address);
    if (kind == SOCK_DGRAM) sendto(fd, "x", 1, 0, (void *)&address, sizeof address);
    int count = client < 12 ? 3 : 2, chosen = 0;
    poll(servers, count, -1);
    while (servers[chosen].revents == 0) chosen++;
    kind == SOCK_STREAM ? accept(servers[chosen].fd, NULL, NULL) : read(servers[chosen].fd, &(char){0}, 1);
    putchar('a' + chosen);
  }
  puts("");
}

static void print_port(int fd) {
  struct sockaddr_in own;
  getsockname(fd, (void *)&own, &(socklen_t){sizeof own});
  printf("%d\n", ntohs(own.sin_port));
}

static void choices(void) {
  int sender = socket(AF_INET, SOCK_DGRAM, 0), listener = socket(AF_INET, SOCK_STREAM, 0);
  sendto(sender, "x", 1, 0, (void *)&address, sizeof address);
  listen(listener, 1);
  print_port(sender);
  print_port(listener);
  struct stat status;
  fstat(sender, &status);
  printf("inode %ld\nprocessors %ld %ld\n", status.st_ino, sysconf(_SC_NPROCESSORS_ONLN), sysconf(_SC_NPROCESSORS_CONF));
}

static void shared_ports(void) {
  share_port(SOCK_STREAM);
  share_port(SOCK_DGRAM);
}

// It prints for how many seconds the port of a killed server cannot be bound.
static void time_wait(void) {
  int server = open_port(SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0), seconds = 0;
  pid_t child = fork();
  if (child == 0) _exit(accept(server, NULL, NULL) + pause());
  close(server);
  connect(client, (void *)&address, sizeof address);
  sleep(1);
  syscall(SYS_kill, child, 9);
  for (; seconds < 100 && open_port(SOCK_STREAM, 0) < 0; seconds++) sleep(1);
  printf("%d\n", seconds);
}

// Each letter is a step: r asks for io_uring, m sends ten messages, and s sleeps for a second.
static void steps(const char *letters) {
  int ends[2];
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  for (; *letters != 0; letters++) {
    if (*letters == 'r' && (syscall(SYS_io_uring_setup, 1, NULL) != -1 || errno != ENOSYS)) abort();
    if (*letters == 's') sleep(1);
    for (int i = 0; *letters == 'm' && i < 10; i++) write(ends[0], "x", 1);
  }
}

int main(int count, char **arguments) {
  address.sin_port = htons(7000);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (strcmp(arguments[1], "choices") == 0) choices();
  if (strcmp(arguments[1], "shared-ports") == 0) shared_ports();
  if (strcmp(arguments[1], "time-wait") == 0) time_wait();
  if (strcmp(arguments[1], "steps") == 0) steps(arguments[2]);
}
