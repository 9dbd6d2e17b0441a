package limits

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

const (
	prefix      = "capsize-"             // of the cgroups that we make
	cpuPeriod   = 100 * time.Millisecond // the kernel's own default
	moveRounds  = 20                     // in which processes that are just being forked are caught
	changeLimit = 2 * time.Second        // for a freeze, a thaw, or the last process to leave
)

// controllers are those that we use, and what they limit, by their names of version 2 where the
// versions differ.
var controllers = map[Resource]string{CPU: "cpu", Memory: "memory", Processes: "pids", IO: "io", Freeze: "freezer"}

// mount is where a hierarchy of cgroups is mounted.
type mount struct {
	dir  string
	root string // which part of the hierarchy is mounted: not all of it, in a container
	v2   bool
}

// hierarchies finds the hierarchy of each controller.
type hierarchies struct {
	one     map[string]mount // version 1, by controller
	two     *mount
	systemd bool // owns them: see [scope]
}

func readHierarchies() (hierarchies, error) {
	text, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return hierarchies{}, err
	}
	h := parseHierarchies(string(text))
	h.systemd = systemdRuns()
	return h, nil
}

// parseHierarchies reads proc_pid_mountinfo(5).
func parseHierarchies(mountinfo string) hierarchies {
	h := hierarchies{one: make(map[string]mount)}
	for line := range strings.Lines(mountinfo) {
		before, after, found := strings.Cut(line, " - ")
		fields, super := strings.Fields(before), strings.Fields(after)
		if !found || len(fields) < 5 || len(super) < 3 {
			continue
		}
		m := mount{dir: fields[4], root: fields[3], v2: super[0] == "cgroup2"}
		switch {
		case m.v2 && h.two == nil:
			h.two = &m
		case super[0] == "cgroup":
			for option := range strings.SplitSeq(super[2], ",") {
				if option == "blkio" {
					option = "io"
				}
				h.one[option] = m
			}
		}
	}
	return h
}

// present returns the directory of the cgroup that a process is in, for a controller.
func (h hierarchies) present(controller string, cgroups string) (dir string, m mount, err error) {
	m, v1 := h.one[controller]
	if !v1 && h.two != nil {
		m = *h.two
	} else if !v1 {
		return "", m, errors.New("no hierarchy of cgroups with that controller is mounted")
	}
	for line := range strings.Lines(cgroups) {
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3)
		if len(fields) != 3 {
			continue
		}
		names := strings.Split(strings.ReplaceAll(fields[1], "blkio", "io"), ",")
		if v1 && !slices.Contains(names, controller) || !v1 && fields[0] != "0" {
			continue
		}
		inside, below := strings.CutPrefix(path.Clean(fields[2]), strings.TrimSuffix(m.root, "/"))
		if !below || strings.Contains(fields[2], "/..") {
			return "", m, fmt.Errorf("its cgroup %s is outside of the mount at %s", fields[2], m.dir)
		}
		return filepath.Join(m.dir, inside), m, nil
	}
	return "", m, errors.New("the process is in no cgroup of that controller")
}

// place returns where a cgroup can be created for a process: below its present one. In version 2 a cgroup with
// processes cannot limit its children, so it is the nearest ancestor that provides all controllers that any ancestor
// provides.
func (h hierarchies) place(controller string, cgroups string) (Cgroup, error) {
	dir, m, err := h.present(controller, cgroups)
	if err != nil {
		return Cgroup{}, err
	}
	at := Cgroup{Dir: dir, Parent: dir, V2: m.v2}
	if m.v2 {
		if at.Dir, err = distributor(m.dir, dir, controller); err != nil {
			return Cgroup{}, err
		}
	}
	return at, checkWritable(at.Dir)
}

// checkWritable returns why this process cannot make a cgroup in a directory, or move a process there.
func checkWritable(dir string) error {
	for _, needed := range []string{dir, filepath.Join(dir, "cgroup.procs")} {
		if err := unix.Access(needed, unix.W_OK); err != nil {
			return fmt.Errorf("%s cannot be written: %w", needed, err)
		}
	}
	return nil
}

// distributor finds the nearest cgroup, from dir up to top, that gives its children the most
// controllers.
func distributor(top, dir, controller string) (string, error) {
	best, most := dir, -1
	given := ""
	for at := dir; ; at = filepath.Dir(at) {
		text, err := os.ReadFile(filepath.Join(at, "cgroup.subtree_control"))
		if err != nil {
			return "", err
		}
		n := 0
		for name := range strings.FieldsSeq(string(text)) {
			if slices.Contains([]string{"cpu", "memory", "pids", "io"}, name) {
				n++
			}
		}
		if n > most {
			best, most, given = at, n, string(text)
		}
		if at == top || len(at) <= len(top) {
			break
		}
	}
	if controller != "freezer" && !slices.Contains(strings.Fields(given), controller) {
		return "", fmt.Errorf("no cgroup from %s up gives its children the controller %s (cgroup.subtree_control)", dir,
			controller)
	}
	return best, nil
}

// read returns a file of the cgroup, or nothing.
func (c Cgroup) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(c.Dir, name))
	return strings.TrimSpace(string(text))
}

// count returns the number in a file of the cgroup, or the one after a key.
func (c Cgroup) count(name, key string) uint64 {
	for line := range strings.Lines(c.read(name)) {
		value := strings.TrimSpace(line)
		if key != "" {
			var found bool
			if value, found = strings.CutPrefix(value, key+" "); !found {
				continue
			}
		}
		n, _ := strconv.ParseUint(value, 10, 64)
		return n
	}
	return 0
}

func (c Cgroup) write(name, value string) error {
	file, err := os.OpenFile(filepath.Join(c.Dir, name), os.O_WRONLY|os.O_TRUNC, 0)
	if err != nil {
		return err
	}
	if _, err = file.WriteString(value); err != nil {
		err = fmt.Errorf("write %s: %w", value, err)
	}
	return errors.Join(err, file.Close())
}

// fill makes the cgroup and moves a program into it, all of it: also what is just being forked.
func (c Cgroup) fill(leader tree.Process) error {
	if err := os.Mkdir(c.Dir, 0o755); err != nil {
		return err
	}
	for range moveRounds {
		inside := strings.Fields(c.read("cgroup.procs"))
		moved := 0
		for _, member := range leader.Members() {
			if slices.Contains(inside, strconv.Itoa(member.Pid)) || !member.Runs() {
				continue
			}
			moved++
			if err := c.write("cgroup.procs", strconv.Itoa(member.Pid)); err != nil && member.Runs() {
				return fmt.Errorf("move pid %d: %w", member.Pid, err)
			}
		}
		if moved == 0 {
			return nil
		}
	}
	return fmt.Errorf("%s: after %d rounds there were still processes of pid %d to move", c.Dir, moveRounds, leader.Pid)
}

// remove moves all processes back to where they came from and removes the cgroup. One that is
// gone is no error.
func (c Cgroup) remove() error {
	if !strings.HasPrefix(filepath.Base(c.Dir), prefix) {
		return fmt.Errorf("%s is not a cgroup of this program", c.Dir)
	}
	if _, err := os.Stat(c.Dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := c.freeze(false); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err // what is frozen cannot leave
	}
	parent := Cgroup{Dir: c.Parent}
	var problem error
	for end := time.Now().Add(changeLimit); ; time.Sleep(time.Millisecond) {
		for pid := range strings.FieldsSeq(c.read("cgroup.procs")) {
			if err := parent.write("cgroup.procs", pid); err != nil && !errors.Is(err, unix.ESRCH) {
				problem = fmt.Errorf("move pid %s back to %s: %w", pid, c.Parent, err)
			}
		}
		err := unix.Rmdir(c.Dir)
		if err == nil || errors.Is(err, unix.ENOENT) {
			return nil
		}
		if time.Now().After(end) {
			return errors.Join(fmt.Errorf("remove cgroup %s: %w", c.Dir, err), problem)
		}
	}
}

// freeze freezes or thaws the cgroup, and waits until the kernel reports that for all its processes. The error is
// fs.ErrNotExist if the cgroup has no freezer.
func (c Cgroup) freeze(freeze bool) error {
	name, value := "freezer.state", map[bool]string{true: "FROZEN", false: "THAWED"}[freeze]
	if c.V2 {
		name, value = "cgroup.freeze", map[bool]string{true: "1", false: "0"}[freeze]
	}
	if _, err := os.Stat(filepath.Join(c.Dir, name)); err != nil {
		return err
	}
	for end := time.Now().Add(changeLimit); ; time.Sleep(time.Millisecond) {
		// Version 1 gives up if a task does not freeze at once, so this repeats the request.
		if err := c.write(name, value); err != nil {
			return fmt.Errorf("%s of %s: %w", name, c.Dir, err)
		}
		if c.frozen() == freeze {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("%s of %s is not %s after %s", name, c.Dir, value, changeLimit)
		}
	}
}

func (c Cgroup) frozen() bool {
	if c.V2 {
		return c.count("cgroup.events", "frozen") == 1
	}
	return c.read("freezer.state") == "FROZEN"
}
