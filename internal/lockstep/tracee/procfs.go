package tracee

// This file rewrites the files of /proc that would differ between two runs, because they describe the load of the
// real machine, or show that every thread is stopped by its tracer.

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// MachineMemory is the size of the memory that programs see, in bytes. Half of it is free.
	MachineMemory = 8 << 30
	// ResidentMemory is what each process is said to use of it.
	ResidentMemory = 16 << 20
	// CyclesPerNanosecond is the speed of the processor's cycle counter.
	CyclesPerNanosecond = 3
)

// Machine is what the files show instead of the real machine.
type Machine struct {
	Booted time.Time
	Uptime time.Duration
	// IsPaused reports whether a signal has stopped the process of a thread.
	IsPaused func(thread int) bool
	Random   *rand.Rand
	// Inodes has the number that is shown for each real inode of a socket or a pipe. It grows as they are seen.
	Inodes map[string]string
}

// fixed has the texts that never change, by the last element of their path.
var fixed = map[string]string{
	"mountinfo": "1 1 0:1 / / rw - tmpfs tmpfs rw\n",
	"mounts":    "tmpfs / tmpfs rw 0 0\n",
	"cgroup":    "0::/\n",
	"cgroups":   "",
	"loadavg":   "0.00 0.00 0.00 1/1 1\n",
	"statm":     "4096 4096 1024 1024 0 1024 0\n",
	"schedstat": "0 0 0\n",
	"diskstats": "",
	"vmstat":    "",
	"smaps":     "",
	"io":        "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n",
	"boot_id":   "00000000-0000-4000-8000-000000000000\n",
	"meminfo": fmt.Sprintf("MemTotal: %d kB\nMemFree: %d kB\nMemAvailable: %[2]d kB\nBuffers: 0 kB\nCached: 0 kB\n"+
		"SwapTotal: 0 kB\nSwapFree: 0 kB\n", MachineMemory>>10, MachineMemory>>11),
}

// Text returns the text of a file below /proc, and reports false if the real one can be used.
func (m Machine) Text(name string, real io.Reader) (text string, isRewritten bool) {
	read := func() string {
		text, _ := io.ReadAll(io.LimitReader(real, 32<<10)) // the file of a process that has ended is empty
		return string(text)
	}
	switch base := path.Base(name); {
	case name == "/proc/stat":
		const times = " 1 1 1 1 0 0 0 0 0 0\n"
		return fmt.Sprintf("cpu %scpu0%[1]sbtime %d\n", times, m.Booted.Unix()), true
	case name == "/proc/uptime":
		return fmt.Sprintf("%.2f 0.00\n", m.Uptime.Seconds()), true
	case name == "/proc/cpuinfo":
		return firstProcessor(read()), true
	case name == "/proc/sys/kernel/random/uuid":
		r := m.Random
		return fmt.Sprintf("%08x-%04x-4%03x-8%03x-%012x\n", r.Uint32(), r.IntN(1<<16), r.IntN(1<<12), r.IntN(1<<12),
			r.Int64N(1<<48)), true
	case base == "stat":
		return m.stat(read()), true
	case base == "status":
		return m.status(read()), true
	case base == "tcp" || base == "tcp6":
		return m.listeners(real), true
	default:
		text, isRewritten = fixed[base]
		return text, isRewritten
	}
}

// firstProcessor rewrites the file of proc_cpuinfo(5) to that of a machine with one processor.
func firstProcessor(text string) string {
	const megahertz = CyclesPerNanosecond * 1000
	values := map[string]string{
		"cpu MHz": fmt.Sprintf("%d.000", megahertz), "bogomips": fmt.Sprintf("%d.00", 2*megahertz),
		"siblings": "1", "cpu cores": "1",
	}
	first, _, _ := strings.Cut(text, "\n\n")
	var steady strings.Builder
	for line := range strings.Lines(first + "\n\n") {
		key, _, _ := strings.Cut(line, ":")
		if value := values[strings.TrimSpace(key)]; value != "" {
			line = key + ": " + value + "\n"
		}
		steady.WriteString(line)
	}
	return steady.String()
}

// state returns the letter for the state of a thread whose real state is known.
func (m Machine) state(thread, real string) string {
	id, _ := strconv.Atoi(thread) // no thread has the ID 0
	switch {
	case real == "Z" || real == "X":
		return real
	case m.IsPaused(id):
		return "T"
	}
	return "S"
}

// stat rewrites the file of proc_pid_stat(5).
func (m Machine) stat(text string) string {
	const firstCounter, threads = 6, 17 // among the fields after the name
	end := strings.LastIndex(text, ") ")
	if end < 0 {
		return text
	}
	fields := strings.Fields(text[end+1:])
	id, _, _ := strings.Cut(text, " ")
	for i := range fields {
		switch {
		case i == 0:
			fields[i] = m.state(id, fields[i])
		case i >= firstCounter && i != threads:
			fields[i] = "1"
		}
	}
	return text[:end] + ") " + strings.Join(fields, " ") + "\n"
}

// status rewrites the file of proc_pid_status(5).
func (m Machine) status(text string) string {
	_, id, _ := strings.Cut(text, "\nPid:\t")
	id, _, _ = strings.Cut(id, "\n")
	var steady strings.Builder
	for line := range strings.Lines(withoutLines(text, "SigQ", "Cpus_", "voluntary", "nonvoluntary")) {
		key, value, _ := strings.Cut(line, ":\t")
		switch {
		case key == "State" && value != "":
			letter := m.state(id, value[:1])
			names := map[string]string{"S": "sleeping", "T": "stopped", "Z": "zombie", "X": "dead"}
			line = fmt.Sprintf("State:\t%s (%s)\n", letter, names[letter])
		case strings.HasPrefix(key, "Vm") || strings.HasPrefix(key, "Rss"):
			line = fmt.Sprintf("%s:\t%8d kB\n", key, ResidentMemory>>10)
		}
		steady.WriteString(line)
	}
	return steady.String()
}

func withoutLines(text string, prefixes ...string) string {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		if !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(line, prefix) }) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

// listeners rewrites the table of proc_net_tcp(5). It keeps the listening sockets, by which an agent finds the servers
// among the processes of a node, and sorts them, because the kernel's order is random.
func (m Machine) listeners(real io.Reader) string {
	const local, remote, state, user, inode, listening = 1, 2, 3, 7, 9, "0A"
	lines := bufio.NewScanner(real) // one read returns only about 27 lines
	lines.Scan()
	table := []string{lines.Text()}
	var rows [][]string
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) <= inode || fields[state] != listening { // the connections come last
			break
		}
		rows = append(rows, fields)
	}
	slices.SortFunc(rows, func(a, b []string) int { return strings.Compare(a[local], b[local]) })
	for _, f := range rows {
		table = append(table, fmt.Sprintf("   0: %s %s 0A 00000000:00000000 00:00000000 00000000 %5s 0 %s 1",
			f[local], f[remote], f[user], m.Inode(f[inode])))
	}
	return strings.Join(table, "\n") + "\n"
}

// Link rewrites the target of a link in /proc/PID/fd.
func (m Machine) Link(target string) string {
	kind, inode, _ := strings.Cut(strings.TrimSuffix(target, "]"), ":[")
	if kind != "socket" && kind != "pipe" {
		return target
	}
	return kind + ":[" + m.Inode(inode) + "]"
}

// Inode replaces a number that the kernel counts for the whole machine, so that even its length differs between runs.
func (m Machine) Inode(real string) string {
	const first = 10000
	if m.Inodes[real] == "" {
		m.Inodes[real] = strconv.Itoa(first + len(m.Inodes))
	}
	return m.Inodes[real]
}
