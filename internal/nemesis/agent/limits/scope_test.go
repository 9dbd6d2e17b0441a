//go:build linux

package limits

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/proctest"
)

func (p *program) cgroups() string {
	p.t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", p.pid()))
	if err != nil {
		p.t.Fatal(err)
	}
	return string(text)
}

// systemctl is the witness.
func TestUnderSystemdLimitsAreInADelegatedScope(t *testing.T) {
	if !systemdRuns() {
		t.Skip("systemd does not run")
	}
	needCgroup(t, Processes)
	systemctl := func(args ...string) string {
		if os.Geteuid() != 0 {
			args = append(args, "--user")
		}
		out, _ := exec.Command("systemctl", args...).CombinedOutput() // the output has the error
		return strings.TrimSpace(string(out))
	}
	p := newProgram(t)
	l, before := limiter(t, p, true), p.cgroups()
	apply(t, l, Limit{Processes: 50, Frozen: true})
	unit := regexp.MustCompile(`([^/]+\.scope)/capsize-`).FindStringSubmatch(p.cgroups())
	if unit == nil || systemctl("show", "-p", "Delegate", unit[1]) != "Delegate=yes" {
		t.Fatalf("in no delegated scope: %s", p.cgroups())
	}
	clearLimits(t, l)
	if after := p.cgroups(); strings.Contains(after, unit[1]) {
		t.Errorf("it was in %s, and is in %s", before, after)
	}
	p.must("ready?")
	proctest.Eventually(t, "the scope is gone", func() bool { return systemctl("is-active", unit[1]) == "inactive" })
}

// withSystemdRun puts a script in the place of systemd-run.
func withSystemdRun(t *testing.T, script string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "systemd-run"), []byte("#!/bin/sh -e\n"+script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

func TestAProgramEntersTheScopeAndReturns(t *testing.T) {
	p := newProgram(t)
	l, before := limiter(t, p, true), p.cgroups()
	l.hierarchies = hierarchies{two: l.hierarchies.two, systemd: true}
	own, _, err := l.hierarchies.present("freezer", before)
	unit := filepath.Join(own, fmt.Sprintf("test-%d.scope", p.pid()))
	if err != nil || systemdRuns() || os.Mkdir(unit, 0o755) != nil {
		t.Skip("needs a writable cgroup of version 2 that systemd does not own")
	}
	withSystemdRun(t, `case "$*" in *--scope*Delegate=yes*) echo $$ > `+unit+`/cgroup.procs; exec cat;; esac`)
	apply(t, l, Limit{Frozen: true})
	if !strings.Contains(p.cgroups(), filepath.Base(unit)+"/capsize-") || !seen(t, l).Frozen {
		t.Errorf("not frozen in the scope: %s", p.cgroups())
	}
	apply(t, l, Limit{})
	if after := p.cgroups(); after != before {
		t.Errorf("it was in %s, and is in %s", before, after)
	}
	for _, dir := range []string{filepath.Join(unit, "holder"), unit} {
		proctest.Eventually(t, dir+" is empty", func() bool { return os.Remove(dir) == nil })
	}
}

func TestWithoutAScopeNoCgroupIsMadeInASlice(t *testing.T) {
	withSystemdRun(t, "echo Failed to connect to bus >&2; exit 1")
	top := cgroupTree(t, map[string]string{
		"cgroup.subtree_control": "cpu", "a.slice/cgroup.subtree_control": "cpu", "a.slice/cgroup.procs": "",
		"a.slice/b.scope/cgroup.subtree_control": "", "a.slice/b.scope/cgroup.procs": "",
	})
	for systemd, want := range map[bool]string{true: "Failed to connect to bus", false: "a.slice belongs to systemd"} {
		h := hierarchies{two: &mount{dir: top, root: "/", v2: true}, systemd: systemd}
		if at, err := new(scope).place(h, "cpu", "0::/a.slice/b.scope\n"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v, %v; want %s", at, err, want)
		}
	}
}
