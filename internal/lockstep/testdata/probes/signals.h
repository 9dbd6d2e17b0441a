// These probes send signals, and pause processes.

static volatile pid_t taker;

static void note_taker(int signal) { taker = gettid(); }

static void *stay_busy(void *unused) {
  for (;;) usleep(50);
}

static void *await_user_signal(void *unused) {
  sigset_t set = mask(SIGUSR2);
  announce_sleep();
  return (void *)(long)sigwaitinfo(&set, NULL);
}

PROBE(main_thread_takes_signals) {
  handle(SIGUSR1, note_taker, 0);
  mask(SIGUSR2);
  for (int i = 0; i < 3; i++) start(stay_busy);
  pid_t self = getpid();
  int taken = 0;
  for (int i = 0; i < 10; i++) {
    taker = 0;
    if (fork() == 0) {
      await_sleeper();
      _exit(kill(self, SIGUSR1));
    }
    announce_sleep();
    while (wait(NULL) < 0 || taker == 0) usleep(100);
    taken += taker == self;
  }
  SHOW(taken);

  taker = 0;
  mask(SIGUSR1);
  kill(self, SIGUSR1);
  while (taker == 0) usleep(100);
  SHOW(taker != self);

  pthread_t waiter = start(await_user_signal);
  await_sleeper();
  kill(self, SIGUSR2);
  void *result;
  pthread_join(waiter, &result);
  SHOW(result);
}

// wait_in_call makes one of several calls, which returns when a byte arrives or at the latest with SIGUSR2.
static void wait_in_call(int which) {
  int events = epoll_create1(0);
  epoll_ctl(events, EPOLL_CTL_ADD, ends[0], &(struct epoll_event){EPOLLIN});
  sigset_t set = mask(SIGUSR2);
  if (which == 3) set_timeout(ends[0], SO_RCVTIMEO, (struct timeval){50});
  if (which == 4) write(ends[1], "x", 1);
  announce_sleep();
  switch (which) {
  case 0: SHOW(epoll_wait(events, &(struct epoll_event){}, 1, 50000)); break;
  case 1: SHOW(poll(&(struct pollfd){ends[0], POLLIN}, 1, 50000)); break;
  case 2: SHOW(read(ends[0], received, 1)); break;
  case 3: SHOW(recv(ends[0], received, 1, 0)); break;
  case 4: SHOW(recv(ends[0], received, 2, MSG_WAITALL)); break;
  case 5: SHOW(sigtimedwait(&set, NULL, &(struct timespec){50})); break;
  case 6: SHOW(write(ends[0], data, sizeof data) < sizeof data); break;
  }
}

// disturb_calls lets a child wait in each call, disturbs it, and then sends what it has waited for.
static void disturb_calls(void (*disturb)(pid_t)) {
  for (int which = 0; which < 7; which++) {
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    pid_t child = fork();
    if (child == 0) {
      wait_in_call(which);
      announce_sleep();
      _exit(0);
    }
    await_sleeper();
    disturb(child);
    for (int i = 0; i < 5 && *sleeper == 0; i++) usleep(2000);
    while (*sleeper == 0 && which != 1 && which != 2) usleep(1000); // only these two may be restarted
    write(ends[1], "x", 1);
    waitpid(child, NULL, 0);
    *sleeper = 0;
  }
}

static void pause_and_resume(pid_t child) {
  kill(child, SIGSTOP);
  await_state(child, 'T');
  kill(child, SIGCONT);
}

PROBE(pause_interrupts_calls) { disturb_calls(pause_and_resume); }

static volatile bool *is_handled;

static void note_signal(int signal) { *is_handled = true; }

static void send_user_signal(pid_t child) {
  *is_handled = false;
  kill(child, SIGUSR1);
  while (!*is_handled) usleep(1000);
}

PROBE(handler_interrupts_calls) {
  is_handled = shared_page();
  handle(SIGUSR1, note_signal, 0);
  disturb_calls(send_user_signal);
  handle(SIGUSR1, note_signal, SA_RESTART);
  disturb_calls(send_user_signal);
}

PROBE(parent_learns_of_a_pause) {
  sigset_t set = mask(SIGCHLD);
  pipe(ends);
  pid_t child = fork();
  if (child == 0) {
    raise(SIGSTOP);
    _exit(read(ends[0], received, 1) + 2);
  }
  for (int step = 0; step < 3; step++) {
    if (step == 1) kill(child, SIGCONT);
    if (step == 2) write(ends[1], "x", 1);
    siginfo_t info;
    int status;
    sigwaitinfo(&set, &info);
    printf("code %d, status %d, of the child %d\n", info.si_code, info.si_status, info.si_pid == child);
    SHOW(waitpid(child, &status, WUNTRACED | WCONTINUED) == child ? status : -1);
  }
}

PROBE(signal_file) {
  sigset_t set = mask(SIGRTMIN);
  int file = signalfd(-1, &set, 0), events = epoll_create1(0);
  epoll_ctl(events, EPOLL_CTL_ADD, file, &(struct epoll_event){EPOLLIN | EPOLLET});
  for (int i = 1; i <= 3; i++) {
    sigqueue(getpid(), SIGRTMIN, (union sigval){i});
    SHOW(epoll_wait(events, &(struct epoll_event){}, 1, 0));
    SHOW(epoll_wait(events, &(struct epoll_event){}, 1, 0));
  }
  struct signalfd_siginfo infos[4];
  SHOW(read(file, infos, 100));
  SHOW(read(file, infos, 2 * sizeof *infos + 5));
  SHOW(readv(file, (struct iovec[]){{infos + 2, sizeof *infos}, {infos + 3, sizeof *infos}}, 2));
  printf("%d %d %d\n", infos[0].ssi_int, infos[1].ssi_int, infos[2].ssi_int);
}

PROBE(signal_of_a_socket) {
  sigset_t set = mask(SIGIO);
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  fcntl(ends[0], F_SETOWN, getpid());
  fcntl(ends[0], F_SETFL, O_ASYNC);
  if (fork() == 0) {
    await_sleeper();
    write(ends[1], "x", 1);
    _exit(read(ends[1], received, 1));
  }
  announce_sleep();
  SHOW(sigwaitinfo(&set, NULL));
  write(ends[0], "x", 1);
}
