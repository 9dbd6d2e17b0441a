// Package lockstep runs unchanged Linux programs one thread at a time and in virtual time, so that a seed determines
// all that they do.
//
// [Run] starts a copy of this executable as the supervisor of a [job.Job]. The supervisor gets namespaces of its own
// (isolate.go), starts the program there, and traces it and its descendants (package supervisor). It traces no
// other process, and none of them survives it. It also ends when its caller does.
//
// # Threads that never wait
//
// A system call takes a microsecond of virtual time, and computation takes none. A thread that never waits would
// therefore stop the clock, so the supervisor lets time pass for it:
//
//   - A thread that yields, reads the clock in a loop, or polls descriptors that are not ready pauses in each round,
//     for up to 1 ms.
//   - A thread that spins without a system call is preempted, and pauses for up to 1 ms. Its loop must change no memory
//     and no register from round to round, so that it does not matter when the supervisor has noticed it. The loop may
//     lock a mutex, but if it takes a spin lock, another thread may never get that lock. Without hardware breakpoints,
//     such a test takes far more real time.
//   - After 20,000 calls without a rest, as in an endless exchange of messages, all calls take up to 0.1 ms.
//   - A thread that computes for 10 s of processor time ends the test without a verdict. The calls at which the
//     supervisor does not stop, such as getpid and sigaction, count as computation.
//
// The supervisor cannot tell long work from an endless loop. So if a thread never waits, a million readings of the
// clock cost up to 20 s, and a million calls cost up to 100 s.
//
// # Differences from Linux
//
// System calls behave as on Linux, apart from these differences:
//
//   - Threads switch only at system calls and in spins. They use processor time only in their system calls, timers on
//     processor time never expire, and their policy is SCHED_BATCH.
//   - The instruction rdtsc counts 3 cycles in a nanosecond. It is real in the code of a just-in-time compiler, and in
//     a library in the data directory during faults of the disk.
//   - The node's directory and TMPDIR are in memory. /run and /dev/shm are private, and so are new entries of /tmp.
//   - Neither a read nor a write through mmap changes the times of a file. A file from before the test keeps its real
//     times. F_SETLKW detects no deadlock.
//   - TCP sends no keepalive probes, and holds no data back. SO_RCVBUF, TCP_WINDOW_CLAMP, TCP_USER_TIMEOUT, TCP_CORK,
//     MSG_MORE, TCP_DEFER_ACCEPT, TCP_CONGESTION, SO_MAX_PACING_RATE and a timeout of SO_LINGER have no effect. A
//     listener queues 4,096 connections, and only the port of a listener can be in TIME_WAIT.
//   - The call adjtimex shows an error of at most 1 ms. A clock fault cancels no timer with TFD_TIMER_CANCEL_ON_SET.
//   - These fail as on a kernel that lacks them: io_uring, semop, mq_open, mutexes with priority inheritance,
//     futex_waitv, userfaultfd, perf_event_open, ptrace, SO_TIMESTAMP, setting the clock, sleeping on processor time,
//     and io_submit for more than reads and writes in the node's directory.
//   - A thread that waits to open a named pipe, or for a message queue of System V, ends the test without a verdict.
//   - With faults of the disk, the kernel writes mapped pages by a real timer, and whenever any program calls sync. A
//     node that writes its data through mmap may therefore not repeat its history.
//   - In a log of more than 16 MiB, the line for which a fault waits may be cut, so that the fault does not begin.
package lockstep

import (
	"errors"
	"fmt"
)

// ErrUnavailable is wrapped by the error of a supervisor that cannot work on this machine, whatever the program is.
var ErrUnavailable = errors.New("this machine cannot run programs under the supervisor")

func unavailable(reason string) error { return fmt.Errorf("%w: %s", ErrUnavailable, reason) }
