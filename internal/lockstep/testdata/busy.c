// Threads that never wait. The argument names a scenario.
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static atomic_int turn;
static int ends[2];

static long microseconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

// Three threads take turns through a spin lock, with all signals blocked, and print when they have got theirs.
static void *take_turns(void *argument) {
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, NULL);
  for (int own = (long)argument; own < 12; own += 3) {
    while (atomic_load(&turn) != own)
      for (int i = 0; i < 4; i++) __builtin_ia32_pause();
    usleep(1000);
    printf("%d at %ld\n", own, microseconds());
    atomic_store(&turn, own + 1);
  }
  return NULL;
}

static void spin_lock(void) {
  pthread_t threads[3];
  for (long i = 0; i < 3; i++) pthread_create(&threads[i], NULL, take_turns, (void *)i);
  for (int i = 0; i < 3; i++) pthread_join(threads[i], NULL);
}

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void *set_under_mutex(void *unused) {
  usleep(100);
  pthread_mutex_lock(&mutex);
  turn = 1;
  pthread_mutex_unlock(&mutex);
  return NULL;
}

// A loop is preempted at its lowest address. Here that is the jump to pthread_mutex_unlock, so it holds the mutex.
static void poll_under_mutex(void) {
  pthread_t other;
  pthread_create(&other, NULL, set_under_mutex, NULL);
  for (int seen = 0; !seen;) {
    pthread_mutex_lock(&mutex);
    seen = turn;
    pthread_mutex_unlock(&mutex);
  }
  printf("seen\n");
}

static void *interrupt_soon(void *unused) {
  for (usleep(100);; usleep(100)) atomic_store(&turn, 1);
}

// Only memory shows that this loop ends, because its registers and flags repeat. It must not be preempted.
static void count_in_memory(void) {
  pthread_t other;
  pthread_create(&other, NULL, interrupt_soon, NULL);
  static long left = 400000000L << 8;
  __asm__ volatile("1: subq $256, %0; jnz 1b" : "+m"(left));
  printf("another thread has run: %d\n", atomic_load(&turn));
}

static void *count_without_end(void *unused) {
  pthread_setname_np(pthread_self(), "counter");
  for (volatile long rounds = 0;; rounds++) {
  }
}

static void endless_count(void) {
  pthread_t other;
  pthread_create(&other, NULL, count_without_end, NULL);
  pthread_join(other, NULL);
}

static void *send_late(void *unused) {
  sleep(1);
  write(ends[1], "x", 1);
  return NULL;
}

// Polls for a byte that comes after a second, and prints after how many milliseconds it has seen that byte.
static void poll_with(int (*has_byte)(void)) {
  long began = microseconds();
  pthread_t other;
  pthread_create(&other, NULL, send_late, NULL);
  while (!has_byte()) {
  }
  printf("%ld\n", (microseconds() - began) / 1000);
}

static int poller;
static struct epoll_event event = {.events = EPOLLIN};

static int by_read(void) { return read(ends[0], &event, 1) == 1; }
static int by_epoll(void) { return epoll_wait(poller, &event, 1, 0) == 1; }
static int by_epoll_with_mask(void) { return epoll_pwait(poller, &event, 1, 0, NULL) == 1; }
static int by_epoll_and_clock(void) { return microseconds() && by_epoll_with_mask(); }

static void *echo(void *end) {
  for (char byte; read(*(int *)end, &byte, 1) == 1;) write(*(int *)end, &byte, 1);
  return NULL;
}

// Two threads answer each other without end, while a third one sleeps for two seconds.
static void flood(void) {
  pthread_t threads[2];
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  for (int i = 0; i < 2; i++) pthread_create(&threads[i], NULL, echo, &ends[i]);
  write(ends[0], "x", 1);
  sleep(2);
}

int main(int count, char **arguments) {
  const char *name = arguments[1];
  setvbuf(stdout, NULL, _IOLBF, 0);
  socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends);
  poller = epoll_create1(0);
  epoll_ctl(poller, EPOLL_CTL_ADD, ends[0], &event);
  if (!strcmp(name, "spin lock")) spin_lock();
  if (!strcmp(name, "mutex")) poll_under_mutex();
  if (!strcmp(name, "count in memory")) count_in_memory();
  if (!strcmp(name, "endless count")) endless_count();
  if (!strcmp(name, "read")) poll_with(by_read);
  if (!strcmp(name, "epoll_wait")) poll_with(by_epoll);
  if (!strcmp(name, "epoll_pwait")) poll_with(by_epoll_with_mask);
  if (!strcmp(name, "epoll_pwait and clock")) poll_with(by_epoll_and_clock);
  if (!strcmp(name, "flood")) flood();
  return 0;
}
