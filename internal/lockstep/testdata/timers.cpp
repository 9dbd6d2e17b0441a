// An event loop like that of Asio: a timerfd in an epoll set, and timeouts from std::random_device.
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cstdio>
#include <random>

int main() {
  int poller = epoll_create1(0), timer = timerfd_create(CLOCK_MONOTONIC, 0);
  epoll_event event{EPOLLIN, {}};
  epoll_ctl(poller, EPOLL_CTL_ADD, timer, &event);
  itimerspec periodic{{0, 100000000}, {0, 100000000}};
  timerfd_settime(timer, 0, &periodic, nullptr);
  int ready = epoll_wait(poller, &event, 1, -1);
  usleep(450000);
  unsigned long long count;
  read(timer, &count, sizeof count);
  printf("ready %d, expired %llu\n", ready, count);

  // A closed timer must leave the set, and must not fire into the file that takes its place.
  close(timer);
  epoll_ctl(poller, EPOLL_CTL_ADD, eventfd(0, 0), &event);
  printf("after close %d\n", epoll_wait(poller, &event, 1, 1000));
  printf("random %u\n", std::random_device{}());
}
