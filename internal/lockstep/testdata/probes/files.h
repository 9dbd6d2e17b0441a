// This probe shows which times of a file and of its directory each call changes, and that they agree with the clock.

// The kernel's stamps may be a tick behind the clock.
static const long long tick = 11 * millisecond;

static long long last_change;

static void show_stamp(const char *name, long long stamp) {
  if (stamp > now(CLOCK_REALTIME) + tick) printf(" %s in the future", name);
  if (stamp > last_change) printf(" %s", name);
}

static void show_times(const char *path) {
  struct stat status;
  struct statx extended;
  if (lstat(path, &status) != 0) return;
  statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_MTIME, &extended);
  printf(", %s:", path);
  show_stamp("modified", nanoseconds(status.st_mtim));
  show_stamp("changed", nanoseconds(status.st_ctim));
  if (extended.stx_mtime.tv_nsec != status.st_mtim.tv_nsec) printf(" statx disagrees");
}

// await_tick returns when the kernel's stamps differ from all earlier ones.
static void await_tick(void) {
  usleep(10);
  last_change = now(CLOCK_REALTIME);
  while (now(CLOCK_REALTIME_COARSE) <= last_change) usleep(1000);
}

#define CHANGE(...)                  \
  await_tick();                      \
  __VA_ARGS__;                       \
  printf("%s", #__VA_ARGS__);        \
  show_times("times");               \
  show_times("times/a");             \
  show_times("times/b");             \
  puts("")

PROBE(file_times) {
  int file, source = memfd_create("source", 0);
  write(source, "abc", 3);
  CHANGE(mkdir("times", 0700));
  CHANGE(mkdir("times", 0700));
  int directory = open("times", O_RDONLY);
  CHANGE(file = open("times/a", O_RDWR | O_CREAT, 0600));
  CHANGE(open("times/a", O_RDWR | O_CREAT, 0600));
  CHANGE(write(file, "x", 1));
  CHANGE(write(file, "", 0));
  CHANGE(open("times/a", O_RDWR | O_CREAT | O_EXCL | O_TRUNC, 0600));
  CHANGE(openat(directory, "a", O_RDWR | O_TRUNC));
  CHANGE(pwrite(file, "x", 1, 5));
  CHANGE(ftruncate(file, 2));
  CHANGE(truncate("times/a", 1));
  CHANGE(sendfile(file, source, &(off_t){0}, 3));
  CHANGE(fsync(file));
  CHANGE(fchmod(file, 0644));
  CHANGE(utimes("times/a", NULL));
  CHANGE(futimens(file, NULL));
  CHANGE(futimens(file, (struct timespec[]){{0, UTIME_NOW}, {0, UTIME_OMIT}}));
  CHANGE(futimens(file, (struct timespec[]){{5}, {7}}));
  struct stat status;
  fstat(file, &status);
  struct stat by_path;
  stat(realpath("times/a", NULL), &by_path);
  SHOW(memcmp(&by_path, &status, sizeof status));
  printf("set to %ld and %ld\n", status.st_atime, status.st_mtime);
  CHANGE(renameat(directory, "a", AT_FDCWD, "times/b"));
  CHANGE(symlink("b", "times/a"));
  CHANGE(unlink("times/a"));
  CHANGE(link("times/b", "times/a"));
}
