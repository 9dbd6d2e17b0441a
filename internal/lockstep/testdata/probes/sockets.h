// These probes transfer data through sockets and pipes.

static void *write_data(void *unused) {
  struct iovec parts[] = {{data, 3}, {data + 3, 0}, {data + 3, 1 << 20}, {data + 3 + (1 << 20), (3 << 20) - 3}};
  return (void *)writev(ends[1], parts, COUNT(parts));
}

static long result_of(pthread_t thread) {
  void *result;
  pthread_join(thread, &result);
  return (long)result;
}

static void read_data(size_t step) {
  memset(received, 0, sizeof received);
  for (size_t at = 0; at < sizeof received;) {
    at += read(ends[0], received + at, step < sizeof received - at ? step : sizeof received - at);
  }
  SHOW(memcmp(received, data, sizeof data));
}

PROBE(waiting_for_all) {
  for (int is_tcp = 0; is_tcp < 2; is_tcp++) {
    is_tcp ? tcp_pair(ends) : socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    set_option(ends[1], SOL_SOCKET, SO_SNDBUF, 100 << 10);
    pthread_t writer = start(write_data);
    struct iovec parts[] = {{received + (1 << 20), 5}, {received + (1 << 20) + 5, 3 << 20}};
    SHOW(recv(ends[0], received, 1 << 20, MSG_WAITALL));
    parts[1].iov_len -= 5;
    SHOW(recvmsg(ends[0], &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, MSG_WAITALL));
    SHOW(memcmp(received, data, sizeof data));
    SHOW(result_of(writer));
    write(ends[1], "end", 3);
    close(ends[1]);
    SHOW(recv(ends[0], received, 100, MSG_WAITALL));
  }
}

PROBE(small_receive_buffer) {
  tcp_pair(ends);
  int size;
  set_option(ends[0], SOL_SOCKET, SO_RCVBUF, 64 << 10);
  getsockopt(ends[0], SOL_SOCKET, SO_RCVBUF, &size, &(socklen_t){sizeof size});
  SHOW(size);
  start(write_data);
  read_data(16 << 10);
}

PROBE(small_writes_without_a_reader) {
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  int written = 0;
  for (int i = 0; i < 200; i++) written += write(ends[0], "x", 1);
  SHOW(written);
  pipe(ends);
  write(ends[1], data, (64 << 10) - 1);
  SHOW(write(ends[1], "x", 1));
}

static void *send_file(void *unused) {
  int file = memfd_create("data", 0);
  write(file, data, sizeof data);
  return (void *)sendfile(ends[1], file, &(off_t){0}, 2 * sizeof data);
}

static void *splice_data(void *unused) {
  int through[2];
  pipe(through);
  long total = 0;
  while (total < sizeof data) {
    for (long left = write(through[1], data + total, 64 << 10); left > 0;) {
      long count = splice(through[0], NULL, ends[1], NULL, left, 0);
      left -= count;
      total += count;
    }
  }
  return (void *)total;
}

PROBE(sending_a_file) {
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  pthread_t sender = start(send_file);
  read_data(50000);
  SHOW(result_of(sender));
  sender = start(splice_data);
  read_data(50000);
  SHOW(result_of(sender));
}

static void *send_datagrams(void *address) {
  int sender = socket(AF_UNIX, SOCK_DGRAM, 0);
  for (int i = 0; i < 600; i++) sendto(sender, &i, sizeof i, 0, address, sizeof(struct sockaddr_un));
  return NULL;
}

PROBE(full_queue_of_datagrams) {
  struct sockaddr_un address = {AF_UNIX, "datagrams"};
  int receiver = socket(AF_UNIX, SOCK_DGRAM, 0), numbers[600];
  bind(receiver, (void *)&address, sizeof address);
  pthread_create(&(pthread_t){0}, NULL, send_datagrams, &address);
  usleep(5000);
  struct iovec parts[600];
  struct mmsghdr messages[600];
  for (int i = 0; i < 600; i++) {
    parts[i] = (struct iovec){numbers + i, sizeof *numbers};
    messages[i] = (struct mmsghdr){{.msg_iov = parts + i, .msg_iovlen = 1}};
  }
  SHOW(recvmmsg(receiver, messages, 600, 0, NULL));
  SHOW(numbers[599]);
  unlink(address.sun_path);
}

static void *read_byte(void *unused) {
  announce_sleep();
  return (void *)(read(ends[0], received, 1) == 1 ? received[0] : 0L);
}

static void *accept_and_read(void *unused) {
  announce_sleep();
  int connection = accept(ends[0], NULL, NULL);
  return (void *)(read(connection, received, 1) == 1 ? received[0] : 0L);
}

static void *wait_for_event(void *unused) {
  struct epoll_event event;
  announce_sleep();
  return (void *)(epoll_wait(ends[0], &event, 1, -1) == 1 ? event.data.u64 : 0);
}

// replace lets the number of a descriptor lead to a socket that has other data.
static void replace(int fd) {
  int other[2];
  socketpair(AF_UNIX, SOCK_STREAM, 0, other);
  write(other[1], "n", 1);
  dup2(other[0], fd);
}

PROBE(blocked_call_keeps_its_file) {
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  pthread_t thread = start(read_byte);
  await_sleeper();
  replace(ends[0]);
  write(ends[1], "o", 1);
  SHOW(result_of(thread));

  ends[0] = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in address = bind_loopback(ends[0]);
  listen(ends[0], 1);
  thread = start(accept_and_read);
  await_sleeper();
  replace(ends[0]);
  write(dial(address), "a", 1);
  SHOW(result_of(thread));

  int event = eventfd(0, 0);
  ends[0] = epoll_create1(0);
  epoll_ctl(ends[0], EPOLL_CTL_ADD, event, &(struct epoll_event){EPOLLIN, {.u64 = 7}});
  thread = start(wait_for_event);
  await_sleeper();
  close(ends[0]);
  eventfd_write(event, 1);
  SHOW(result_of(thread));

  pipe(ends);
  thread = start(write_data);
  poll(&(struct pollfd){ends[0], POLLIN}, 1, -1);
  replace(ends[1]);
  read_data(1 << 20);
  SHOW(result_of(thread));
}

// A server that has closed a connection first cannot bind its port again, unless both sockets have SO_REUSEADDR.
PROBE(time_wait) {
  for (int variant = 0; variant < 6; variant++) {
    bool client_closes_first = variant == 4, has_unread_data = variant == 5;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    set_option(listener, SOL_SOCKET, SO_REUSEADDR, variant < 4 && variant & 1);
    struct sockaddr_in address = bind_loopback(listener);
    listen(listener, 1);
    int client = dial(address), server = accept(listener, NULL, NULL);
    if (client_closes_first) close(client);
    if (has_unread_data) write(client, "x", 1);
    if (client_closes_first || has_unread_data) poll(&(struct pollfd){server, POLLIN}, 1, -1);
    close(server);
    if (!client_closes_first) read(client, received, 1);
    close(listener);
    usleep(5000);
    listener = socket(AF_INET, SOCK_STREAM, 0);
    set_option(listener, SOL_SOCKET, SO_REUSEADDR, variant < 4 && variant & 2);
    SHOW(bind(listener, (void *)&address, sizeof address));
  }
}

static void echo_in_two_parts(int flags) {
  for (int i = 0; i < 4; i++) {
    send(ends[1], "a", 1, 0);
    send(ends[1], "b", 1, i == 3 ? flags : 0);
    SHOW(recv(ends[0], received, 2, MSG_WAITALL));
    write(ends[0], "c", 1);
    read(ends[1], received, 1);
  }
}

// TCP holds this data back for a moment. Under the supervisor, the alarm would come before a timer of the kernel.
PROBE(data_that_is_held_back) {
  tcp_pair(ends);
  echo_in_two_parts(MSG_MORE);
  set_option(ends[1], IPPROTO_TCP, TCP_CORK, 1);
  write(ends[1], "d", 1);
  SHOW(read(ends[0], received, 1));

  struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
  int listener = socket(AF_INET6, SOCK_STREAM, 0);
  if (bind(listener, (void *)&address, sizeof address) == 0) {
    listen(listener, 1);
    getsockname(listener, (void *)&address, &(socklen_t){sizeof address});
    ends[1] = socket(AF_INET6, SOCK_STREAM, 0);
    connect(ends[1], (void *)&address, sizeof address);
    ends[0] = accept(listener, NULL, NULL);
  } else {
    tcp_pair(ends);
  }
  echo_in_two_parts(0);
}
