// Stops after a failed write in the way that the first argument names, below as many frames as the second says.
#include <cassert>
#include <cerrno>
#include <csignal>
#include <execinfo.h>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <optional>
#include <thread>
#include <unistd.h>
#include <vector>

std::string way;
int depth;

void printStack() {
  void *frames[256];
  backtrace_symbols_fd(frames, backtrace(frames, 256), 2);
}

void printStackAtAbort() {
  signal(SIGABRT, [](int) { printStack(); signal(SIGABRT, SIG_DFL); });
}

void writeStream() {
  std::ofstream log("/dev/full");
  log.exceptions(std::ios::badbit | std::ios::failbit);
  log << "entry" << std::flush;
}

void stop() {
  int fd = open("/dev/full", O_WRONLY);
  std::vector<int> log(3);
  size_t commit = 12;
  printStackAtAbort();
  if (way == "bug-vector") log.at(commit);
  if (way == "bug-map") std::map<int, int>().at(1);
  if (way == "bug-optional") std::optional<int>().value();
  if (way == "bug-logic") throw std::logic_error("a second vote in this term");
  if (way == "bug-assert") assert(commit <= log.size());
  if (way == "bug-sanitizer-heap") log.data()[3] = 1;
  if (way == "bug-sanitizer-null") *static_cast<volatile int *>(nullptr) = 1;
  if (way == "bug-after-error") { if (write(fd, "e", 1) < 0) perror("write"); log.at(commit); }
  if (way == "unclear-fatal") { std::cerr << "FATAL: the term went backwards\n"; abort(); }
  if (way == "stop-stream") writeStream();
  if (way == "stop-stream-caught") {
    try { writeStream(); } catch (const std::exception &e) { std::cerr << "fatal: " << e.what() << "\n"; abort(); }
  }
  if (way == "stop-system-error" && write(fd, "e", 1) < 0) throw std::system_error(errno, std::generic_category(), "log");
  if (way == "stop-filesystem") std::filesystem::resize_file("/dev/full", 1);
  if (way == "stop-assert") assert(fsync(fd) == 0);
  if (way == "stop-perror" && write(fd, "e", 1) < 0) { perror("write"); abort(); }
  if (way == "bug-thread") std::thread([&] { log.at(commit); }).join();
  if (way == "bug-thrown-text") throw "this node has voted again";
  if (way == "bug-division") std::cout << commit / (log.size() - 3);
  if (way == "bug-double-free") { delete log.data(); log.clear(); log.shrink_to_fit(); }
  if (way == "unclear-joinable-thread") { std::thread timer(pause); if (write(fd, "e", 1) < 0) perror("log"); }
  if (way == "unclear-own-exception" && write(fd, "e", 1) < 0) throw std::runtime_error("append failed");
  if (way == "unclear-bad-stream") { std::ofstream out("/dev/full"); out << 1 << std::flush; assert(out.good()); }
  if (way == "stop-silent") abort();
}

void below(int frames) { frames == 0 ? stop() : below(frames - 1); }

int main(int, char **arguments) {
  way = arguments[1];
  depth = std::stoi(arguments[2]);
  below(depth);
  return 1;
}
