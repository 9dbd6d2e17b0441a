"""Lists the tests of some modules of CPython's suite, or runs tests, each in a process of its own.

Usage: unit.py list MODULE... or unit.py run TEST...
"""

import os
import select
import signal
import sys
import unittest
from collections.abc import Iterator

TIMEOUT_SECONDS = 40
SKIPPED = 77


def tests_in(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from tests_in(test)
        else:
            yield test


def load(name: str) -> unittest.TestSuite:
    return unittest.defaultTestLoader.loadTestsFromName("test." + name)


def status_of(suite: unittest.TestSuite) -> int:
    result = unittest.TextTestRunner(stream=sys.stdout).run(suite)
    sys.stdout.flush()
    if not result.wasSuccessful():
        return 1
    return SKIPPED if result.skipped else 0


def run(name: str) -> int:
    """Returns the exit status of a test. The tests use all alarms themselves, so the parent watches the time."""
    suite = load(name)
    child = os.fork()
    if child == 0:
        os.setpgid(0, 0)
        os._exit(status_of(suite))
    end = os.pidfd_open(child)
    if not select.select([end], [], [], TIMEOUT_SECONDS)[0]:
        os.killpg(child, signal.SIGKILL)
    os.close(end)
    status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    return status if status >= 0 else 128 - status


def main() -> None:
    support = __import__("test.support").support
    support.use_resources = []  # which switches off the tests that need a network
    for name in sys.argv[2:]:
        if sys.argv[1] == "list":
            print(*(test.id().removeprefix("test.") for test in tests_in(load(name))), sep="\n")
        else:
            print(f"\nRESULT {name} {run(name)}", flush=True)


if __name__ == "__main__":
    main()
