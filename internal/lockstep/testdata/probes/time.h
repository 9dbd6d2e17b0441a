// These probes read clocks, and wait for timers.

PROBE(wrong_times) {
  sigset_t set = mask(SIGUSR1);
  timer_t timer;
  timer_create(CLOCK_MONOTONIC, NULL, &timer);
  int file = timerfd_create(CLOCK_MONOTONIC, 0);
  struct timespec times[] = {{0, 1000000000}, {0, -1}, {-1, 0}}, time;
  for (int i = 0; i < COUNT(times); i++) {
    time = times[i];
    SHOW(nanosleep(&time, NULL));
    SHOW(clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &time, NULL));
    SHOW(ppoll(NULL, 0, &time, NULL));
    SHOW(pselect(0, NULL, NULL, NULL, &time, NULL));
    SHOW(sigtimedwait(&set, NULL, &time));
    SHOW(timer_settime(timer, 0, &(struct itimerspec){.it_value = time}, NULL));
    SHOW(timerfd_settime(file, 0, &(struct itimerspec){time, {1}}, NULL));
    SHOW(setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {time.tv_sec, time.tv_nsec}}, NULL));
  }
  SHOW(nanosleep(NULL, NULL));
  SHOW(clock_gettime(99, &time));
  SHOW(clock_nanosleep(99, 0, &(struct timespec){}, NULL));
  SHOW(timer_create(99, NULL, &timer));
  SHOW(timerfd_create(99, 0));
  SHOW(timerfd_settime(file, 64, &(struct itimerspec){}, NULL));
  SHOW(getitimer(9, &(struct itimerval){}));
}

static timer_t start_timer(int signal, int value, long interval) {
  timer_t timer;
  timer_create(CLOCK_MONOTONIC, &(struct sigevent){.sigev_signo = signal, .sigev_value = {value}}, &timer);
  timer_settime(timer, 0, &(struct itimerspec){{0, interval}, {0, millisecond}}, NULL);
  return timer;
}

// The expirations of a timer whose signal is pending are counted, and not queued.
PROBE(overruns) {
  int signals[] = {SIGUSR1, SIGRTMIN, SIGUSR2};
  long intervals[] = {millisecond, millisecond, 1};
  for (int i = 0; i < COUNT(signals); i++) {
    sigset_t set = mask(signals[i]);
    long long began = now(CLOCK_MONOTONIC);
    timer_t timer = start_timer(signals[i], 0, intervals[i]);
    usleep(30000);
    siginfo_t info;
    sigwaitinfo(&set, &info);
    SHOW(info.si_overrun == timer_getoverrun(timer));
    SHOW(info.si_overrun >= 28 * millisecond / intervals[i]);
    SHOW(info.si_overrun <= (now(CLOCK_MONOTONIC) - began) / intervals[i]);
    timer_delete(timer);
  }
}

PROBE(two_timers_with_one_signal) {
  sigset_t set = mask(SIGUSR1);
  start_timer(SIGUSR1, 1, 0);
  start_timer(SIGUSR1, 2, 0);
  usleep(5000);
  siginfo_t first, second;
  sigwaitinfo(&set, &first);
  sigwaitinfo(&set, &second);
  SHOW(first.si_int + second.si_int);
}

PROBE(origin_of_an_alarm) {
  sigset_t set = mask(SIGALRM);
  ualarm(1000, 0);
  siginfo_t info;
  SHOW(sigwaitinfo(&set, &info) == SIGALRM && info.si_code == SI_KERNEL);
}

PROBE(timer_file_of_a_daemon) {
  pipe(ends);
  if (fork() == 0) {
    int file = timerfd_create(CLOCK_MONOTONIC, 0);
    timerfd_settime(file, 0, &(struct itimerspec){.it_value = {0, 10 * millisecond}}, NULL);
    if (fork() == 0) write(ends[1], received, read(file, received, 8));
    _exit(0);
  }
  SHOW(read(ends[0], received, 100));
}

PROBE(state_of_the_clock) {
  struct timex state = {};
  time_t before = time(NULL);
  SHOW(adjtimex(&state) >= 0);
  SHOW(before <= state.time.tv_sec && state.time.tv_sec <= time(NULL) + 1);
}

PROBE(sleep_takes_no_processor_time) {
  clockid_t clocks[] = {CLOCK_PROCESS_CPUTIME_ID, CLOCK_THREAD_CPUTIME_ID};
  for (int i = 0; i < COUNT(clocks); i++) {
    long long before = now(clocks[i]);
    usleep(100000);
    SHOW(now(clocks[i]) - before < 50 * millisecond);
    while (now(clocks[i]) - before < 3 * millisecond) {
    }
  }
}

static unsigned long long read_with_rdtsc(void) { return __rdtsc(); }

static unsigned long long read_with_rdtscp(void) { return __rdtscp(&(unsigned){0}); }

// A processor makes between a half and ten cycles in a nanosecond.
static void time_a_sleep(unsigned long long (*read_counter)(void)) {
  long long began = now(CLOCK_MONOTONIC);
  unsigned long long first = read_counter();
  usleep(100000);
  unsigned long long cycles = read_counter() - first;
  SHOW(cycles > 50 * millisecond && cycles < 10 * (now(CLOCK_MONOTONIC) - began));
}

PROBE(cycle_counter) {
  time_a_sleep(read_with_rdtsc);
  time_a_sleep(read_with_rdtscp);
  unsigned long long end = __rdtsc() + 3 * millisecond;
  while (__rdtsc() < end) {
  }

  handle(SIGSEGV, ignore, 0);
  sigset_t set;
  sigfillset(&set);
  sigprocmask(SIG_SETMASK, &set, NULL);
  read_with_rdtsc();
  sigprocmask(SIG_SETMASK, NULL, &set);
  SHOW(sigismember(&set, SIGSEGV));
  SHOW(signal(SIGSEGV, SIG_DFL) == ignore);
}

PROBE(cycle_counter_in_handwritten_code) {
  static const char code[] = "\x0f\x31\x48\xc1\xe2\x20\x48\x09\xd0\xc3"; // rdtsc; shl rdx, 32; or rax, rdx; ret
  void *page = mmap(NULL, sizeof code, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  time_a_sleep(memcpy(page, code, sizeof code));
  SHOW(system("exit 3"));
}
