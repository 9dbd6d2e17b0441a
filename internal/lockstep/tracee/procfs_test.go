package tracee

import (
	"math/rand/v2"
	"strings"
	"testing"
)

var machine = Machine{
	IsPaused: func(thread int) bool { return thread == 7 }, Random: rand.New(rand.NewPCG(1, 1)),
	Inodes: make(map[string]string),
}

func TestFilesLoseWhatDiffersBetweenRuns(t *testing.T) {
	const counters = " 1 7 7 0 -1 4194304 95 0 0 0 3 4 0 0 20 0 5 0 8123\n"
	const steady = " 1 7 7 0 -1 1 1 1 1 1 1 1 1 1 1 1 5 1 1\n"
	row := func(slot, port, inode string) string {
		return "   " + slot + ": 0100007F:" + port + " 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0 0 " +
			inode + " 1\n"
	}
	for _, c := range []struct{ name, real, want string }{
		{"/proc/7/stat", "7 (a) b) t" + counters, "7 (a) b) T" + steady},
		{"/proc/8/task/8/stat", "8 (a) t" + counters, "8 (a) S" + steady},
		{"/proc/7/stat", "7 (a) Z" + counters, "7 (a) Z" + steady},
		{
			"/proc/7/status", "State:\tt (tracing stop)\nPid:\t7\nVmRSS:\t 9 kB\nvoluntary_ctxt_switches:\t5\n",
			"State:\tT (stopped)\nPid:\t7\nVmRSS:\t   16384 kB\n",
		},
		{
			"/proc/cpuinfo", "processor\t: 0\ncpu MHz\t\t: 2417.3\ncpu cores\t: 8\n\nprocessor\t: 1\n\n",
			"processor\t: 0\ncpu MHz\t\t: 3000.000\ncpu cores\t: 1\n\n",
		},
		{
			"/proc/1/net/tcp",
			"sl\n" + row("1", "0051", "7") + row("2", "0050", "8") + strings.Replace(row("3", "0052", "9"), "0A", "01", 1),
			"sl\n" + row("0", "0050", "10000") + row("0", "0051", "10001"),
		},
	} {
		if got, _ := machine.Text(c.name, strings.NewReader(c.real)); got != c.want {
			t.Errorf("%s:\n%q, want\n%q", c.name, got, c.want)
		}
	}
	for real, want := range map[string]string{"socket:[7]": "socket:[10001]", "pipe:[5]": "pipe:[10002]", "/a": "/a"} {
		if got := machine.Link(real); got != want {
			t.Errorf("the link to %s leads to %s, want %s", real, got, want)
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
			machine.Text(name, strings.NewReader(text))
		}
		machine.Link(text)
	})
}
