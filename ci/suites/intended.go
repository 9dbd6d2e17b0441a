//go:build linux && amd64

package main

import "regexp"

// difference is a way in which the supervisor is meant to differ from Linux.
type difference struct {
	// reason is a part of the sentence that describes it in docs/virtual-time.md.
	reason string
	// tests matches the suite and the name of each test that it fails, with a space between them.
	tests string
	// isEndless is true if these tests would only work until their timeout, so that they are not run.
	isEndless bool
}

var differences = []difference{
	{reason: "timers on processor time never expire", tests: `ItimerTest.test_itimer_(prof|virtual)$`, isEndless: true},
	{reason: "computes for 10 s", tests: `^posix pthread_(cancel.5-2|sigmask.18-1)$`, isEndless: true},
	{reason: "`sigaction`, count as computation", tests: `StressTest.test_stress_modifying_handlers$`, isEndless: true},
	// These two pass if they may take 44 s and 124 s of virtual time.
	{reason: "a million readings of the clock cost up to 20 s", tests: `^posix clock_gettime.4-1$`, isEndless: true},
	{reason: "a million calls cost up to 100 s", tests: `^glib mainloop/mainloop/unix-fd$`, isEndless: true},
	{reason: "the policy `SCHED_BATCH`", tests: `test_setscheduler_with_policy$`},
	{reason: "Threads switch only at system calls", tests: `test_can_interrupt_tight_loops$`},
	{reason: "`SO_TIMESTAMP`", tests: `^nix .*timestamp`},
	{reason: "`mq_open`", tests: `^posix fork.19-1$`},
}

// differenceOf returns why a test is meant to fail under the supervisor, or zero.
func differenceOf(suite, test string) difference {
	for _, d := range differences {
		if regexp.MustCompile(d.tests).MatchString(suite + " " + test) {
			return d
		}
	}
	return difference{}
}
