// A probe prints what some system calls do, in a way that is the same on any Linux, however busy it is. The tests run
// each probe with and without the supervisor, and compare the two outputs.
//
// Without arguments the program lists its probes. Otherwise it takes a seed, and runs the probes that follow it.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/timex.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

static struct {
  const char *name;
  void (*run)(void);
} probes[100];
static int probe_count;

#define PROBE(function)                                           \
  static void function(void);                                     \
  __attribute__((constructor)) static void add_##function(void) { \
    probes[probe_count].name = #function;                         \
    probes[probe_count++].run = function;                         \
  }                                                               \
  static void function(void)

#define COUNT(array) (int)(sizeof array / sizeof *array)

// SHOW prints an expression with its value, or with the error of a call.
#define SHOW(...) show(#__VA_ARGS__, (long)(__VA_ARGS__))

static void show(const char *expression, long result) {
  if (result == -1) {
    printf("%s: %s\n", expression, strerror(errno));
  } else {
    printf("%s: %ld\n", expression, result);
  }
}

static const long long millisecond = 1000000;

static long long nanoseconds(struct timespec time) { return time.tv_sec * 1000000000LL + time.tv_nsec; }

static long long now(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return nanoseconds(time);
}

static void *shared_page(void) { return mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0); }

// A thread stores its ID in sleeper just before the call in which another one expects it.
static volatile pid_t *sleeper;

static void announce_sleep(void) { *sleeper = gettid(); }

static void await_state(pid_t thread, char wanted) {
  char path[64], text[512];
  sprintf(path, "/proc/%d/stat", thread);
  do {
    usleep(2000);
    int file = open(path, O_RDONLY);
    text[read(file, text, sizeof text - 1)] = 0;
    close(file);
  } while (strrchr(text, ')')[2] != wanted);
}

// await_sleeper returns when the thread that has called announce_sleep waits in its call.
static void await_sleeper(void) {
  while (*sleeper == 0) usleep(1000);
  await_state(*sleeper, 'S');
  *sleeper = 0;
}

static pthread_t start(void *(*function)(void *)) {
  pthread_t thread;
  pthread_create(&thread, NULL, function, NULL);
  return thread;
}

static void ignore(int signal) {}

static void handle(int signal, void (*handler)(int), int flags) {
  sigaction(signal, &(struct sigaction){.sa_handler = handler, .sa_flags = flags}, NULL);
}

static sigset_t mask(int signal) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, signal);
  pthread_sigmask(SIG_BLOCK, &set, NULL);
  return set;
}

static void set_option(int socket, int level, int name, int value) {
  setsockopt(socket, level, name, &value, sizeof value);
}

static void set_timeout(int socket, int name, struct timeval timeout) {
  setsockopt(socket, SOL_SOCKET, name, &timeout, sizeof timeout);
}

// bind_loopback binds a socket to a free port, and returns its address.
static struct sockaddr_in bind_loopback(int socket) {
  struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
  bind(socket, (void *)&address, sizeof address);
  getsockname(socket, (void *)&address, &(socklen_t){sizeof address});
  return address;
}

static int dial(struct sockaddr_in address) {
  int client = socket(AF_INET, SOCK_STREAM, 0);
  connect(client, (void *)&address, sizeof address);
  return client;
}

static void tcp_pair(int ends[2]) {
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in address = bind_loopback(listener);
  listen(listener, 1);
  ends[1] = dial(address);
  ends[0] = accept(listener, NULL, NULL);
  close(listener);
}

// These are shared by the threads of a probe.
static int ends[2];
static char data[4 << 20], received[4 << 20];

#include "probes/files.h"
#include "probes/sequence.h"
#include "probes/signals.h"
#include "probes/sockets.h"
#include "probes/threads.h"
#include "probes/time.h"

static void run(int probe) {
  printf("== %s\n", probes[probe].name);
  if (fork() == 0) {
    sleeper = shared_page();
    alarm(60); // for a probe that hangs
    probes[probe].run();
    _exit(0);
  }
  int status;
  wait(&status);
  if (status != 0) printf("FAILED with the status %#x\n", status);
}

int main(int count, char **arguments) {
  setvbuf(stdout, NULL, _IOLBF, 0);
  if (count == 1) {
    for (int i = 0; i < probe_count; i++) puts(probes[i].name);
    return 0;
  }
  for (int i = 0; i < sizeof data; i++) data[i] = i % 251;
  srand(atoi(arguments[1]));
  for (int name = 2; name < count; name++) {
    for (int i = 0; i < probe_count; i++) {
      if (strcmp(probes[i].name, arguments[name]) == 0) run(i);
    }
  }
}
