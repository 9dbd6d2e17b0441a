package limits

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const scopeLimit = 3 * time.Second // for systemd to start a scope

// systemdRuns reports whether systemd manages this machine, as sd_booted(3) does.
func systemdRuns() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// scope is a transient unit of systemd with delegation. Only there may another program make cgroups: elsewhere systemd
// may disable their controllers at any time (systemd.resource-control(5), Delegate=).
//
// A scope ends with its last process. The holder keeps the scope, and with it the counters of a program that was killed
// at its limit. The holder reads a pipe of this process, and so ends with this process.
type scope struct {
	name string // of the cgroups in it

	holder  *exec.Cmd // nil before the start
	cgroups string    // of the unit, as in /proc/PID/cgroup
	failed  error     // why it did not start
}

// place is [hierarchies.place], but inside of the scope if systemd owns the hierarchy. It starts the scope if
// necessary.
func (s *scope) place(h hierarchies, controller, cgroups string) (Cgroup, error) {
	from, m, err := h.present(controller, cgroups)
	if err != nil {
		return Cgroup{}, err
	}
	if !h.systemd || controller == "freezer" && !m.v2 { // systemd does not use the freezer of version 1
		at, err := h.place(controller, cgroups)
		if strings.HasSuffix(at.Dir, ".slice") {
			return Cgroup{}, fmt.Errorf("%s belongs to systemd, which cannot be reached from this namespace", at.Dir)
		}
		return at, err
	}
	if err := checkWritable(from); err != nil { // the program must be able to return
		return Cgroup{}, fmt.Errorf("%w (run as root, or under systemd-run --user --scope)", err)
	}
	if s.holder == nil && s.failed == nil {
		s.failed = s.start(h)
	}
	if s.failed != nil {
		return Cgroup{}, fmt.Errorf("start a scope with systemd-run: %w", s.failed)
	}
	dir, _, err := h.present(controller, s.cgroups)
	if err != nil {
		return Cgroup{}, err
	}
	at := Cgroup{Dir: dir, Parent: from, V2: m.v2}
	enabled := strings.Fields(at.read("cgroup.subtree_control"))
	if !strings.HasSuffix(dir, ".scope") || m.v2 && controller != "freezer" && !slices.Contains(enabled, controller) {
		return Cgroup{}, fmt.Errorf("systemd does not delegate the controller %s to this user", controller)
	}
	return at, checkWritable(dir)
}

func (s *scope) start(h hierarchies) error {
	args := []string{"--scope", "--quiet", "--collect", "--property=Delegate=yes", "--description=" + s.name}
	if os.Geteuid() != 0 {
		args = append(args, "--user")
	}
	holder := exec.Command("systemd-run", append(args, "cat")...)
	var complaint bytes.Buffer
	holder.Stderr, holder.WaitDelay = &complaint, time.Second
	pipe, err := holder.StdinPipe()
	if err != nil {
		return err
	}
	echo, err := holder.StdoutPipe()
	if err == nil {
		err = holder.Start()
	}
	if err != nil {
		return err
	}
	s.holder = holder // keeps the pipe open until Wait
	// systemd-run becomes cat when it is in the scope.
	late := time.AfterFunc(scopeLimit, func() { _ = echo.Close() })
	_, _ = io.WriteString(pipe, "\n") // after an error there is no echo
	_, err = echo.Read(make([]byte, 1))
	if inTime := late.Stop(); !inTime || err != nil {
		s.close()
		if !inTime {
			return fmt.Errorf("no answer within %s", scopeLimit)
		}
		return fmt.Errorf("%s: %s", holder.ProcessState, strings.TrimSpace(complaint.String()))
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", holder.Process.Pid))
	if s.cgroups = string(text); err != nil || h.two == nil {
		return err
	}
	return s.enableControllers(hierarchies{two: h.two})
}

// enableControllers passes the delegated controllers of version 2 on. Only a cgroup without processes can do that, so
// the holder moves into a child.
func (s *scope) enableControllers(h hierarchies) error {
	dir, _, err := h.present("", s.cgroups)
	if err != nil || !strings.HasSuffix(dir, ".scope") {
		return err
	}
	unit, leaf := Cgroup{Dir: dir}, Cgroup{Dir: filepath.Join(dir, "holder")}
	if err := os.Mkdir(leaf.Dir, 0o755); err != nil {
		return err
	}
	problems := []error{leaf.write("cgroup.procs", strconv.Itoa(s.holder.Process.Pid))}
	delegated := strings.Fields(unit.read("cgroup.controllers"))
	for _, controller := range controllers {
		if slices.Contains(delegated, controller) {
			problems = append(problems, unit.write("cgroup.subtree_control", "+"+controller))
		}
	}
	return errors.Join(problems...)
}

// close ends the holder. systemd removes the scope when it is empty. The next place starts another one.
func (s *scope) close() {
	if s.holder != nil {
		_ = s.holder.Process.Kill() // it may have ended
		_ = s.holder.Wait()         // closes the pipe
	}
	*s = scope{name: s.name}
}
