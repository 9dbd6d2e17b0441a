// These probes wait for threads and processes.

static pthread_mutex_t *robust;

static void *end_with_mutex(void *unused) {
  pthread_mutex_lock(robust);
  write(ends[1], "x", 1);
  await_sleeper();
  return NULL;
}

PROBE(owner_of_a_mutex_ends) {
  pthread_mutexattr_t kind;
  pthread_mutexattr_init(&kind);
  pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST);
  pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED);
  pipe(ends);
  for (int way = 0; way < 3; way++) {
    robust = shared_page();
    pthread_mutex_init(robust, &kind);
    if (way == 0) {
      start(end_with_mutex);
    } else if (fork() == 0) {
      end_with_mutex(NULL);
      way == 1 ? raise(SIGKILL) : execl("/bin/true", "true", NULL);
    }
    read(ends[0], received, 1);
    announce_sleep();
    SHOW(pthread_mutex_lock(robust) == EOWNERDEAD);
  }
}

static pthread_t main_thread;

static void *join_main_thread(void *unused) {
  SHOW(pthread_join(main_thread, NULL));
  return NULL;
}

PROBE(main_thread_ends_first) {
  main_thread = pthread_self();
  start(join_main_thread);
  pthread_exit(NULL);
}

PROBE(wrong_futexes) {
  int word = 1;
  struct timespec wrong = {0, 1000000000};
  SHOW(syscall(SYS_futex, &word, FUTEX_WAIT, 0, NULL));
  SHOW(syscall(SYS_futex, &word, FUTEX_WAIT, 1, &wrong));
  SHOW(syscall(SYS_futex, NULL, FUTEX_WAIT, 0, NULL));
  SHOW(syscall(SYS_futex, (char *)&word + 1, FUTEX_WAKE, 1));
  SHOW(syscall(SYS_futex, &word, FUTEX_WAIT_BITSET, 1, NULL, NULL, 0));
  SHOW(syscall(SYS_futex, &word, FUTEX_CMP_REQUEUE, 1, 1, ends, 0));
}

PROBE(descriptor_of_a_process) {
  pipe(ends);
  pid_t child = fork();
  if (child == 0) _exit(read(ends[0], received, 1) + 2);
  struct pollfd watched = {syscall(SYS_pidfd_open, child, 0), POLLIN};
  SHOW(poll(&watched, 1, 1));
  write(ends[1], "x", 1);
  SHOW(poll(&watched, 1, -1));
  siginfo_t info;
  SHOW(waitid(P_PIDFD, watched.fd, &info, WEXITED) == 0 ? info.si_status : -1);
}
