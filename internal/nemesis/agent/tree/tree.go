// Package tree runs a program as a whole tree of processes, whatever its start script does.
//
// Process groups and sessions cannot do that, because timeout(1), sudo(8), setsid(1) and daemons leave them, and
// cgroups need privileges. So [Start] puts a keeper above the program: a copy of this executable that adopts every
// orphan (PR_SET_CHILD_SUBREAPER in prctl(2)). The program is then exactly the descendants of its keeper. The keeper
// also writes the program's log. When its last descendant has ended, it exits or waits for another program.
package tree

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/procstat"
)

// KeeperName is the name of a keeper in lists of processes. The kernel keeps 15 bytes of it.
const KeeperName = "capsize-keeper"

// spareName is the name of a keeper whose program has ended. To all functions of this package it has ended too.
const spareName = "capsize-spare"

// Process identifies a process. The kernel may reuse its pid, but not with the same start time.
type Process struct {
	Pid   int    `json:"pid"`
	Start uint64 `json:"start"`
}

func procPath(pid int, name string) string { return "/proc/" + strconv.Itoa(pid) + "/" + name }

// running returns the identity of a process, and whether it runs. A process whose first thread has ended looks like a
// zombie while its other threads run.
func running(pid int) (Process, bool) {
	s, err := procstat.Read(pid)
	if err == nil && s.Ended() {
		_, threads := Threads(pid)
		return Process{pid, s.Start}, threads > 0
	}
	return Process{pid, s.Start}, err == nil && s.Name != spareName
}

// Find returns the identity of a process that has not been reaped yet.
func Find(pid int) (Process, error) {
	s, err := procstat.Read(pid)
	return Process{pid, s.Start}, err
}

// Runs reports whether the process still runs.
func (p Process) Runs() bool {
	now, runs := running(p.Pid)
	return runs && now == p
}

func (p Process) name() string { return StatusField(p.Pid, "Name") }

// String returns the pid with the name of the program, as long as the process runs.
func (p Process) String() string {
	if name := p.name(); p.Runs() {
		return fmt.Sprintf("pid %d (%s)", p.Pid, name)
	}
	return fmt.Sprintf("pid %d", p.Pid)
}

// Members returns the running processes of the tree with this root, each parent before its children. A keeper is no
// member of its tree. A process that forks or ends meanwhile may hide its children, so callers that must reach all of
// them repeat the call.
func (p Process) Members() []Process {
	root, _ := procstat.Read(p.Pid) // it may have ended
	if !p.Runs() {
		return nil
	}
	children := childrenReader()
	members := []Process{p}
	for i := 0; i < len(members); i++ {
		for _, pid := range children(members[i].Pid) {
			if child, runs := running(pid); runs && !slices.Contains(members, child) {
				members = append(members, child)
			}
		}
	}
	if root.Name == KeeperName {
		return members[1:]
	}
	return members
}

// listsChildren reports whether the kernel was built with CONFIG_PROC_CHILDREN.
var listsChildren = sync.OnceValue(func() bool {
	_, err := os.Stat(fmt.Sprintf("/proc/self/task/%d/children", os.Getpid()))
	return err == nil
})

// childrenReader returns a function that lists the children of a process. Without help from the kernel it must read the
// state of every process, which takes milliseconds.
func childrenReader() func(pid int) []int {
	if listsChildren() {
		return func(pid int) (children []int) {
			for _, thread := range numbersIn(procPath(pid, "task")) {
				text, _ := procstat.Text(procPath(pid, "task/"+strconv.Itoa(thread)+"/children")) // it may have ended
				children = append(children, numbers(strings.Fields(text))...)
			}
			return children
		}
	}
	byParent := make(map[int][]int)
	for pid, s := range All() {
		byParent[s.Parent] = append(byParent[s.Parent], pid)
	}
	return func(pid int) []int { return byParent[pid] }
}

// All returns the state of every process, by pid.
func All() map[int]procstat.Stat {
	all := make(map[int]procstat.Stat)
	for _, pid := range numbersIn("/proc") {
		if s, err := procstat.Read(pid); err == nil {
			all[pid] = s
		}
	}
	return all
}

// numbersIn returns the names in a directory of /proc that are numbers, and none if its process has ended.
func numbersIn(path string) []int {
	dir, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = dir.Close() }() // only read
	names, _ := dir.Readdirnames(-1)
	return numbers(names)
}

func numbers(words []string) (found []int) {
	for _, word := range words {
		if n, err := strconv.Atoi(word); err == nil {
			found = append(found, n)
		}
	}
	return found
}

// Threads counts the threads of a process, and those of them that are stopped. Threads that have ended do not count.
func Threads(pid int) (stopped, all int) {
	for _, thread := range numbersIn(procPath(pid, "task")) {
		s, err := procstat.ReadFile(procPath(pid, "task/"+strconv.Itoa(thread)+"/stat"))
		if err != nil || s.Ended() {
			continue
		}
		all++
		if s.State == 'T' || s.State == 't' {
			stopped++
		}
	}
	return stopped, all
}

// StatusField returns a line of /proc/PID/status (proc_pid_status(5)), or nothing.
func StatusField(pid int, key string) string {
	text, _ := procstat.Text(procPath(pid, "status")) // it may have ended
	return files.Field([]byte(text), key, ":")
}
