package procfs

import (
	"math/rand/v2"
	"strings"
	"testing"
)

var machine = Machine{IsPaused: func(thread int) bool { return thread == 7 }, Random: rand.New(rand.NewPCG(1, 1))}

func TestFilesLoseWhatDiffersBetweenRuns(t *testing.T) {
	const counters = " 1 7 7 0 -1 4194304 95 0 0 0 3 4 0 0 20 0 5 0 8123\n"
	const steady = " 1 7 7 0 -1 1 1 1 1 1 1 1 1 1 1 1 5 1 1\n"
	const socket = ": 0100007F:%s 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0 0 4711       1\n"
	row := func(slot, port string) string { return "   " + slot + strings.Replace(socket, "%s", port, 1) }
	for _, c := range []struct{ name, real, want string }{
		{"/proc/7/stat", "7 (a) b) t" + counters, "7 (a) b) T" + steady},
		{"/proc/8/task/8/stat", "8 (a) t" + counters, "8 (a) S" + steady},
		{"/proc/7/stat", "7 (a) Z" + counters, "7 (a) Z" + steady},
		{
			"/proc/7/status", "State:\tt (tracing stop)\nPid:\t7\nVmRSS:\t 9 kB\nvoluntary_ctxt_switches:\t5\n",
			"State:\tT (stopped)\nPid:\t7\nVmRSS:\t   16384 kB\n",
		},
		{
			"/proc/1/net/tcp", "sl\n" + row("1", "0051") + row("2", "0050") + strings.Replace(row("3", "0052"), "0A", "01", 1),
			"sl\n" + row("0", "0050") + row("0", "0051"),
		},
	} {
		if got, _ := machine.Text(c.name, func() string { return c.real }); got != c.want {
			t.Errorf("%s:\n%q, want\n%q", c.name, got, c.want)
		}
	}
	if _, isRewritten := machine.Text("/proc/7/maps", nil); isRewritten {
		t.Error("the mappings of a process are rewritten")
	}
}

func FuzzAnyTextIsRewrittenWithoutAPanic(f *testing.F) {
	f.Add("7 (a) t 1 2\nState:\tt\nPid:\t7\n")
	f.Fuzz(func(_ *testing.T, text string) {
		for _, name := range []string{"/proc/7/stat", "/proc/7/status", "/proc/net/tcp", "/proc/cpuinfo"} {
			machine.Text(name, func() string { return text })
		}
	})
}
