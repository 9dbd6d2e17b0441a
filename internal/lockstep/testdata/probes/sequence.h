// This probe makes calls that the seed chooses, on files of every kind, whether or not they make sense there.

static struct {
  const char *name;
  int fd;
  bool has_timeout;
} files[20];
static int file_count;

static void add_file(const char *name, int fd) {
  files[file_count].name = name;
  files[file_count].fd = fd;
  files[file_count++].has_timeout = setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 1}, 16) == 0;
  set_timeout(fd, SO_SNDTIMEO, (struct timeval){0, 1});
  set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
}

static void add_pair(const char *name) {
  add_file(name, ends[0]);
  add_file(name, ends[1]);
}

static void add_files(void) {
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  add_pair("stream");
  socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends);
  add_pair("packets");
  socketpair(AF_UNIX, SOCK_DGRAM, 0, ends);
  add_pair("datagrams");
  tcp_pair(ends);
  add_pair("tcp");
  pipe(ends);
  fcntl(ends[0], F_SETPIPE_SZ, 1 << 20);
  add_pair("pipe");
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  bind_loopback(listener);
  listen(listener, 1);
  add_file("listener", listener);
  add_file("unconnected", socket(AF_INET, SOCK_STREAM, 0));
  add_file("udp", socket(AF_INET, SOCK_DGRAM, 0));
  add_file("file", open("sequence", O_RDWR | O_CREAT, 0600));
  add_file("directory", open(".", O_RDONLY));
  add_file("null", open("/dev/null", O_RDONLY));
  add_file("closed", 99);
}

// would_hang reports whether a read of a file has nothing that ends it.
static bool would_hang(int file, size_t size) {
  int fd = files[file].fd;
  bool is_readable = (fcntl(fd, F_GETFL) & O_ACCMODE) != O_WRONLY;
  return size > 0 && is_readable && !files[file].has_timeout && poll(&(struct pollfd){fd, POLLIN}, 1, 0) == 0;
}

static void make_call(int file) {
  static const size_t sizes[] = {0, 1, 7, 100, 5000};
  static const int receiving[] = {0, MSG_PEEK, MSG_WAITALL, MSG_WAITALL | MSG_PEEK, MSG_DONTWAIT, MSG_OOB};
  int fd = files[file].fd, flags = receiving[rand() % COUNT(receiving)];
  size_t size = sizes[rand() % COUNT(sizes)];
  struct iovec from[] = {{data, size / 2}, {data + 9, size - size / 2}};
  struct iovec to[] = {{received, size / 2}, {received + size / 2, size - size / 2}};
  struct pollfd watched = {fd, POLLIN | POLLRDHUP};
  memset(received, 0, size + 1);
  printf("%s %d, size %zu, flags %#x: ", files[file].name, file, size, flags);
  switch (rand() % 12) {
  case 0: SHOW(would_hang(file, size) ? 0 : read(fd, received, size)); break;
  case 1: SHOW(would_hang(file, size) ? 0 : readv(fd, to, 2)); break;
  case 2: SHOW(recv(fd, received, size, flags)); break;
  case 3: SHOW(recvmsg(fd, &(struct msghdr){.msg_iov = to, .msg_iovlen = 2}, flags)); break;
  case 4: SHOW(write(fd, data, size)); break;
  case 5: SHOW(writev(fd, from, 2)); break;
  case 6: SHOW(send(fd, data, size, 0)); break;
  case 7: SHOW(sendmsg(fd, &(struct msghdr){.msg_iov = from, .msg_iovlen = 2}, 0)); break;
  case 8: SHOW(accept(fd, NULL, NULL)); break;
  case 9: SHOW(poll(&watched, 1, 1) == 1 ? watched.revents : 0); break;
  case 10: SHOW(fdatasync(fd)); break;
  case 11: SHOW(rand() % 4 == 0 ? shutdown(fd, SHUT_WR) : 0); break;
  }
  if (received[size / 2] != 0) printf("  with %d in the middle\n", received[size / 2]);
}

PROBE(random_calls) {
  signal(SIGPIPE, SIG_IGN);
  add_files();
  for (int i = 0; i < 400; i++) make_call(rand() % file_count);
  unlink("sequence");
}
