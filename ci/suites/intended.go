//go:build linux && amd64

package main

import "regexp"

// difference is a way in which the supervisor is meant to differ from Linux.
type difference struct {
	// reason describes it in a sentence. The comment of package lockstep lists all differences.
	reason string
	// tests matches the suite and the name of each test that it fails, with a space between them.
	tests string
	// isEndless is true if these tests would only work until their timeout, so that they are not run.
	isEndless bool
}

var differences = []difference{
	{reason: "Timers on processor time never expire.", tests: `ItimerTest.test_itimer_(prof|virtual)$`, isEndless: true},
	{
		reason: "A thread that computes for 10 s without a system call ends the test.",
		tests:  `^posix pthread_(cancel.5-2|sigmask.18-1)$`, isEndless: true,
	},
	{
		reason: "The supervisor does not stop at sigaction, so a loop of such calls counts as computation.",
		tests:  `StressTest.test_stress_modifying_handlers$`, isEndless: true,
	},
	// These two pass if they may take 44 s and 124 s of virtual time.
	{reason: "A million readings of the clock cost up to 20 s.", tests: `^posix clock_gettime.4-1$`, isEndless: true},
	{reason: "A million calls cost up to 100 s.", tests: `^glib mainloop/mainloop/unix-fd$`, isEndless: true},
	{reason: "Threads have the policy SCHED_BATCH.", tests: `test_setscheduler_with_policy$`},
	{reason: "Threads switch only at system calls and in spins.", tests: `test_can_interrupt_tight_loops$`},
	{reason: "The supervisor refuses SO_TIMESTAMP.", tests: `^nix .*timestamp`},
	{reason: "The supervisor refuses mq_open.", tests: `^posix fork.19-1$`},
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
