// Package remains removes what a run left on a machine when its checker was killed. In that case
// the agents heal everything and stop the nodes within seconds, so that only files are left. If the
// agents were killed too, there may be processes, cgroups, mounts and tables of the packet filter.
package remains

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/procstat"
	"github.com/capsize-raft/capsize/internal/base/words"
)

const (
	leaveLimit = 20 * time.Second // for agents to heal and exit after they have lost the checker
	killLimit  = 5 * time.Second  // for a process to end after SIGKILL
	pollEvery  = 200 * time.Millisecond
)

// agentProgram is the file name of the agent in a host's directory.
const agentProgram = "agent"

// A Shell runs an sh command line on a machine, as the user that ran the nodes, and returns its
// output.
type Shell func(ctx context.Context, command string) (string, error)

// Local is a Shell for this machine.
func Local(ctx context.Context, command string) (string, error) {
	output, err := exec.CommandContext(ctx, "sh", "-c", command).Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(exit.Stderr)))
	}
	return string(output), err
}

// Remove removes the directory of a dead run from a machine, with everything that the run left
// there: it waits until the run's agents have exited, kills the remaining processes that run from
// the directory, and removes the run's cgroups, tables and mounts. If another file system is
// mounted in the directory, Remove returns an error and keeps the directory.
func Remove(ctx context.Context, sh Shell, run, dir string) error {
	if !path.IsAbs(dir) || path.Dir(dir) == "/" {
		return fmt.Errorf("remove %q: want an absolute path with at least two elements", dir)
	}
	for _, step := range []func() error{
		func() error { return stopProcesses(ctx, sh, run, dir) },
		func() error { return removeTables(ctx, sh, run) },
		func() error { return unmountLayers(ctx, sh, dir) },
		func() error { _, err := sh(ctx, "rm -rf -- "+words.SingleQuoted(dir)); return err },
	} {
		if err := step(); err != nil {
			return fmt.Errorf("remove %s: %w", dir, err)
		}
	}
	return nil
}

// stopProcesses waits until the agents of a directory have exited, and kills the remaining
// processes.
func stopProcesses(ctx context.Context, sh Shell, run, dir string) error {
	left, err := wait(ctx, sh, dir, leaveLimit, func(users []user) bool {
		return !slices.ContainsFunc(users, func(u user) bool { return path.Base(u.program) == agentProgram })
	})
	if err != nil || len(left) == 0 {
		return errors.Join(err, removeCgroups(ctx, sh, run))
	}
	var kill strings.Builder
	kill.WriteString("kill -s KILL")
	for _, u := range left {
		kill.WriteString(" " + strconv.Itoa(u.pid))
	}
	// Some may have ended. A frozen process only dies when it is thawed.
	if _, err := sh(ctx, kill.String()+" 2>/dev/null; "+thawCommand(run)); err != nil {
		return err
	}
	if left, err = wait(ctx, sh, dir, killLimit, func(users []user) bool { return len(users) == 0 }); err != nil {
		return err
	}
	if len(left) > 0 {
		return fmt.Errorf("%d processes, pid %d first, still run %s after SIGKILL", len(left), left[0].pid, killLimit)
	}
	return removeCgroups(ctx, sh, run)
}

// wait polls the processes that use a directory until enough returns true or the limit is over, and
// returns the remaining ones.
func wait(ctx context.Context, sh Shell, dir string, limit time.Duration, enough func([]user) bool) ([]user, error) {
	for deadline := time.Now().Add(limit); ; {
		users, err := usersOf(ctx, sh, dir)
		if err != nil || enough(users) || time.Now().After(deadline) {
			return users, err
		}
		select {
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return users, context.Cause(ctx)
		}
	}
}

// user is a process that uses a directory.
type user struct {
	pid     int
	program string // its path if it is in the directory; otherwise empty
}

// usersOf returns the processes whose program or working directory is in a directory. It ignores
// processes with a terminal that only work there: somebody may be looking at the files.
func usersOf(ctx context.Context, sh Shell, dir string) ([]user, error) {
	links, err := sh(ctx, "ls -l /proc/[0-9]*/exe /proc/[0-9]*/cwd 2>/dev/null; cat /proc/[0-9]*/stat 2>/dev/null; [ "+
		"-d /proc/1 ]")
	if err != nil {
		return nil, fmt.Errorf("list its processes in /proc: %w", err)
	}
	return parseUsers(links, dir), nil
}

// parseUsers parses the symbolic links in the output of ls -l, and lines of proc_pid_stat(5).
func parseUsers(text, dir string) []user {
	found := make(map[int]user)
	terminal := make(map[int]bool)
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		if stat, err := procstat.Parse(line); err == nil && !stat.Ended() {
			terminal[stat.Pid] = stat.HasTerminal
			continue
		}
		link, target, is := strings.Cut(line, " -> ")
		if !is || !within(target, dir) {
			continue
		}
		pid, err := strconv.Atoi(path.Base(path.Dir(link)))
		if err != nil {
			continue
		}
		u := found[pid]
		u.pid = pid
		if path.Base(link) == "exe" {
			u.program = strings.TrimSuffix(target, " (deleted)")
		}
		found[pid] = u
	}
	var users []user
	for pid, u := range found {
		if _, runs := terminal[pid]; runs && (u.program != "" || !terminal[pid]) {
			users = append(users, u)
		}
	}
	slices.SortFunc(users, func(a, b user) int { return a.pid - b.pid })
	return users
}

func within(file, dir string) bool { return file == dir || strings.HasPrefix(file, dir+"/") }

// cgroupsOf returns a command that lists a run's cgroups, inner ones first.
func cgroupsOf(run string) string {
	return "find /sys/fs/cgroup -depth -type d -name " + words.SingleQuoted("capsize-"+run+"-*") + " 2>/dev/null"
}

// thawCommand returns a command that thaws a run's cgroups.
func thawCommand(run string) string {
	return cgroupsOf(run) + ` | while read -r g; do
[ ! -e "$g/freezer.state" ] || echo THAWED > "$g/freezer.state"
[ ! -e "$g/cgroup.freeze" ] || echo 0 > "$g/cgroup.freeze"
done`
}

// removeCgroups removes the cgroups of a run, which are empty by now. It does nothing on a machine
// without cgroups.
func removeCgroups(ctx context.Context, sh Shell, run string) error {
	if _, err := sh(ctx, cgroupsOf(run)+` | while read -r g; do rmdir "$g" || exit 1; done`); err != nil {
		return fmt.Errorf("remove its cgroups: %w", err)
	}
	return nil
}

// removeTables removes the nftables tables of a run. Since Linux 5.12 the kernel removes them when
// their agent ends.
func removeTables(ctx context.Context, sh Shell, run string) error {
	output, err := sh(ctx, "! command -v nft >/dev/null || nft list tables 2>/dev/null; true")
	if err != nil {
		return fmt.Errorf("list its nftables tables: %w", err)
	}
	for _, table := range parseTables(output, run) {
		if _, err := sh(ctx, "nft delete "+table); err != nil {
			return fmt.Errorf("remove its nftables table: %w", err)
		}
	}
	return nil
}

// parseTables returns the tables of a run, such as "table inet capsize_0102_150405_abcdef_n1".
func parseTables(text, run string) []string {
	name := strings.Map(func(r rune) rune {
		if r < 0x80 && (r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z') {
			return r
		}
		return '_'
	}, "capsize_"+run+"_")
	var tables []string
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 3 && fields[0] == "table" && strings.HasPrefix(fields[2], name) {
			tables = append(tables, strings.Join(fields, " "))
		}
	}
	return tables
}

// unmountLayers unmounts the disk layers in a directory, whose processes have ended.
func unmountLayers(ctx context.Context, sh Shell, dir string) error {
	mounts, err := sh(ctx, "cat /proc/self/mountinfo")
	if err != nil {
		return fmt.Errorf("list mounts: %w", err)
	}
	layers, foreign := parseMounts(mounts, dir)
	if len(foreign) > 0 {
		return fmt.Errorf("another file system is mounted at %s: unmount it first", foreign[0])
	}
	for _, layer := range layers {
		if _, err := sh(ctx, "umount -l -- "+words.SingleQuoted(layer)); err != nil {
			return fmt.Errorf("unmount a disk layer: %w", err)
		}
	}
	return nil
}

// parseMounts parses proc_pid_mountinfo(5) and returns what is mounted at or below a directory,
// latest first: the agents' disk layers, and other file systems.
func parseMounts(text, dir string) (layers, foreign []string) {
	for line := range strings.Lines(text) {
		before, after, _ := strings.Cut(line, " - ")
		// A path may contain any white space that the kernel does not escape, such as a no-break space.
		fields, super := strings.Split(before, " "), strings.Fields(after)
		if len(fields) < 5 || len(super) < 1 {
			continue
		}
		at := unescape(fields[4])
		switch {
		case !within(at, dir):
		case super[0] == "fuse.capsize":
			layers = append(layers, at)
		default:
			foreign = append(foreign, at)
		}
	}
	slices.Reverse(layers)
	return layers, foreign
}

// unescape decodes the octal escapes that the kernel uses for whitespace and backslashes in paths.
func unescape(s string) string {
	return strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace(s)
}
