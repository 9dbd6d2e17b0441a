// Each scenario uses a family of system calls, and prints what it has observed. The first argument selects it.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/select.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static long long now(clockid_t clock) {
  struct timespec t;
  clock_gettime(clock, &t);
  return t.tv_sec * 1000000000LL + t.tv_nsec;
}

static long long began;
static long long ms(void) { return (now(CLOCK_MONOTONIC) - began) / 1000000; }

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void *print_letters(void *letter) {
  for (int i = 0; i < 20; i++) {
    pthread_mutex_lock(&mutex);
    write(1, letter, 1);
    pthread_mutex_unlock(&mutex);
    sched_yield();
  }
  return NULL;
}

static void threads(void) {
  pthread_t all[3];
  for (int i = 0; i < 3; i++) pthread_create(&all[i], NULL, print_letters, "abc" + i);
  for (int i = 0; i < 3; i++) pthread_join(all[i], NULL);
}

static void randomness(void) {
  unsigned long long a, b;
  getrandom(&a, sizeof a, 0);
  read(open("/dev/urandom", O_RDONLY), &b, sizeof b);
  printf("%llx %llx %p %d %lld\n", a, b, (void *)&a, getpid(), now(CLOCK_REALTIME));
}

static void hour(void) {
  sleep(3600);
  struct timeval day;
  gettimeofday(&day, NULL);
  printf("%lld %ld %ld\n", ms(), (long)time(NULL), (long)day.tv_sec);
}

static void timeouts(void) {
  int ends[2];
  pipe(ends);
  struct pollfd watched = {ends[0], POLLIN, POLLIN};
  int ready = poll(&watched, 1, 100);
  printf("poll %d %d %lld\n", ready, watched.revents, ms());
  if (fork() == 0) usleep(50000), write(ends[1], "x", 1), _exit(0);
  fd_set set;
  FD_ZERO(&set);
  FD_SET(ends[0], &set);
  struct timeval left = {1, 0};
  ready = select(ends[0] + 1, &set, NULL, NULL, &left);
  printf("select %d %ld %lld\n", ready, left.tv_usec / 10000, ms());
  pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
  struct timespec until = {time(NULL) + 2, 0};
  pthread_mutex_lock(&mutex);
  ready = pthread_cond_timedwait(&condition, &mutex, &until);
  printf("condition %d %lld\n", ready == ETIMEDOUT, (ms() + 5) / 10);
  while (ms() < 5000) {
  }
  printf("busy %lld\n", ms() / 10);
}

static void ignore(int signal) {}

static void signals(void) {
  sigaction(SIGALRM, &(struct sigaction){.sa_handler = ignore}, NULL);
  alarm(2);
  struct timespec left;
  int result = nanosleep(&(struct timespec){10, 0}, &left);
  printf("alarm %d %ld %lld\n", result, left.tv_sec, ms());
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGUSR1);
  sigprocmask(SIG_BLOCK, &set, NULL);
  timer_t timer;
  timer_create(CLOCK_MONOTONIC, &(struct sigevent){.sigev_signo = SIGUSR1, .sigev_value.sival_int = 7}, &timer);
  timer_settime(timer, 0, &(struct itimerspec){.it_value = {1, 0}}, NULL);
  siginfo_t info;
  sigwaitinfo(&set, &info);
  printf("timer %d %lld\n", info.si_value.sival_int, ms());
  pid_t child = fork();
  if (child == 0) sleep(1), _exit(3);
  kill(child, SIGSTOP);
  alarm(5);
  int status;
  result = waitpid(child, &status, 0);
  printf("paused %d %lld\n", result == -1 && errno == EINTR, ms());
  kill(child, SIGCONT);
  waitpid(child, &status, 0);
  printf("resumed %d\n", WEXITSTATUS(status));
  for (int i = 0; i < 3; i++) {
    int signal = (int[]){SIGKILL, SIGTERM, SIGABRT}[i];
    child = fork();
    if (child == 0) {
      pthread_t thread;
      pthread_create(&thread, NULL, (void *(*)(void *))pause, NULL);
      pause();
    }
    usleep(1000);
    kill(child, signal);
    waitpid(child, &status, 0);
    printf("killed %d\n", WTERMSIG(status));
  }
}

static void large(void) {
  enum { size = 20 << 20 };
  static char data[size];
  int listener = socket(AF_INET, SOCK_STREAM, 0), ends[2][2];
  struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
  socklen_t length = sizeof address;
  bind(listener, (void *)&address, length);
  listen(listener, 1);
  getsockname(listener, (void *)&address, &length);
  ends[0][1] = socket(AF_INET, SOCK_STREAM, 0);
  connect(ends[0][1], (void *)&address, length);
  ends[0][0] = accept(listener, NULL, NULL);
  pipe(ends[1]);
  for (int i = 0; i < 2; i++) {
    if (fork() == 0) _exit(write(ends[i][1], data, size) == size);
    close(ends[i][1]);
    sleep(1);
    long total = 0, n;
    while ((n = read(ends[i][0], data, 1 << 16)) > 0) total += n;
    int status;
    wait(&status);
    printf("%ld %d\n", total, WEXITSTATUS(status));
  }
}

static void locks(void) {
  sem_t *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  sem_init(shared, 1, 0);
  if (fork() == 0) {
    flock(open("lock", O_CREAT | O_RDWR, 0600), LOCK_EX);
    sleep(1);
    sem_post(shared);
    sleep(2);
    _exit(0);
  }
  sem_wait(shared);
  printf("semaphore %lld\n", ms() / 10);
  flock(open("lock", O_RDWR), LOCK_EX);
  printf("lock %lld\n", ms() / 10);
}

static void *execute(void *unused) { return execl("/bin/echo", "echo", "executed", NULL), NULL; }

static void exec_in_thread(void) {
  pthread_t thread;
  pthread_create(&thread, NULL, execute, NULL);
  pause();
}

// The child's monotonic clock runs ten times as fast, and its wall clock is frozen a day ahead.
static void clocks(void) {
  enum { option = 0x43415053, set_clocks = 2 };
  pid_t child = fork();
  if (child == 0) {
    sleep(10);
    printf("child %lld %ld\n", ms() / 100, (long)time(NULL));
    exit(0);
  }
  long long wall = now(CLOCK_REALTIME), monotonic = now(CLOCK_MONOTONIC);
  long long lines[] = {wall, wall + 86400000000000, 0, monotonic, monotonic, 10LL << 32};
  prctl(option, set_clocks, child, lines);
  wait(NULL);
  printf("parent %lld\n", (ms() + 50) / 100);
}

// It prints the longest time that a sleep of 1 ms has taken.
static void lag(void) {
  long long longest = 0;
  for (int i = 0; i < 2000; i++) {
    long long before = ms();
    usleep(1000);
    if (ms() - before > longest) longest = ms() - before;
  }
  printf("%lld\n", longest);
}

static void delays(void) {
  enum { option = 0x43415053, delay_threads = 3 };
  prctl(option, delay_threads, 10000000000LL, 0);
  system("cp calls other && ./other lag");
  lag();
}

// The kernel lists listening sockets in a random order, a few for each read, and numbers them for the whole machine.
static void listeners(void) {
  for (int i = 0; i < 100; i++) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, (void *)&(struct sockaddr_in){AF_INET}, sizeof(struct sockaddr_in));
    listen(listener, 1);
  }
  system("grep -c ' 0A ' /proc/net/tcp; readlink /proc/self/fd/4");
}

static void submit(int operation) {
  aio_context_t context = 0;
  syscall(SYS_io_setup, 4, &context);
  struct iocb request = {.aio_lio_opcode = operation, .aio_fildes = creat("file", 0600), .aio_buf = (long)"abc",
                         .aio_nbytes = 3};
  syscall(SYS_io_submit, context, 1, &(struct iocb *){&request});
  struct io_event event = {0};
  for (int i = 0; i < 2; i++) {
    long count = syscall(SYS_io_getevents, context, 1, 1, &event, &(struct timespec){2, 0});
    printf("%ld %lld %lld\n", count, event.res, ms());
  }
}

static void submit_write(void) { submit(IOCB_CMD_PWRITE); }
static void submit_fsync(void) { submit(IOCB_CMD_FSYNC); }

static void *print_byte(void *address) {
  char byte = *(volatile char *)address;
  printf("%c %lld\n", byte, ms() / 1000);
  return NULL;
}

// Two threads touch a page that a slow file system has yet to deliver.
static void mapped(void) {
  char *page = mmap(NULL, 1, PROT_READ, MAP_SHARED, open("slow/file", O_RDONLY), 0);
  pthread_t both[2];
  for (int i = 0; i < 2; i++) pthread_create(&both[i], NULL, print_byte, page), sleep(1);
  printf("free %lld\n", ms() / 1000);
  for (int i = 0; i < 2; i++) pthread_join(both[i], NULL);
}

static void signal_file(void) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGUSR1);
  sigaddset(&set, SIGCHLD);
  sigprocmask(SIG_BLOCK, &set, NULL);
  int file = signalfd(-1, &set, 0), events = epoll_create1(0);
  struct epoll_event event = {.events = EPOLLIN};
  epoll_ctl(events, EPOLL_CTL_ADD, file, &event);
  pid_t child = fork();
  if (child == 0) sleep(1), sigqueue(getppid(), SIGUSR1, (union sigval){7}), sleep(1), _exit(3);
  int ready = epoll_wait(events, &event, 1, 5000);
  struct signalfd_siginfo info;
  int size = read(file, &info, sizeof info);
  printf("queued %d %d %d %d %d %lld\n", ready, size, info.ssi_signo, info.ssi_int, info.ssi_pid == child, ms());
  printf("taken %d\n", epoll_wait(events, &event, 1, 0));
  read(file, &info, sizeof info);
  printf("child %d %d %lld\n", info.ssi_signo, info.ssi_status, ms());
  raise(SIGUSR1);
  printf("raised %d\n", epoll_wait(events, &event, 1, 0));
  sigdelset(&set, SIGUSR1);
  signalfd(file, &set, 0);
  printf("other mask %d\n", epoll_wait(events, &event, 1, 100));
  sigaddset(&set, SIGUSR1);
  file = signalfd(-1, &set, SFD_NONBLOCK);
  size = read(file, &info, sizeof info);
  printf("earlier %d %d\n", size, read(file, &info, sizeof info) == -1 && errno == EAGAIN);
}

// The timers of TCP run in real time, so the kernel does not get these options. A program still reads them back.
static void keepalive(void) {
  int fd = socket(AF_INET, SOCK_STREAM, 0);
  for (int i = 0; i < 2; i++) {
    int option = (int[]){TCP_KEEPIDLE, TCP_USER_TIMEOUT}[i], value = 1;
    int result = setsockopt(fd, IPPROTO_TCP, option, &value, sizeof value);
    getsockopt(fd, IPPROTO_TCP, option, &value, &(socklen_t){sizeof value});
    printf("%d %d\n", result, value);
  }
}

static void fifo(void) {
  mkfifo("fifo", 0600);
  open("fifo", O_RDONLY);
}

int main(int count, char **arguments) {
  struct {
    const char *name;
    void (*run)(void);
  } all[] = {{"threads", threads}, {"randomness", randomness}, {"hour", hour},     {"timeouts", timeouts},
             {"signals", signals}, {"large", large},           {"locks", locks},   {"exec", exec_in_thread},
             {"clocks", clocks},   {"lag", lag},               {"delays", delays},
             {"fifo", fifo},       {"aio", submit_write}, {"aio-fsync", submit_fsync},
             {"listeners", listeners}, {"mapped", mapped}, {"signalfd", signal_file}, {"keepalive", keepalive}};
  setvbuf(stdout, NULL, _IOLBF, 0);
  began = now(CLOCK_MONOTONIC);
  for (int i = 0; i < sizeof all / sizeof *all; i++)
    if (strcmp(all[i].name, arguments[1]) == 0) return all[i].run(), 0;
  return 2;
}
