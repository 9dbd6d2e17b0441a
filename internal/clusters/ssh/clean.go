package ssh

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/clusters/remains"
)

// claimFile marks a directory that is removed when its run ends. It has the process ID of a shell
// whose working directory this is, and which runs as long as the run's connection. A directory
// without the mark is to be kept, or an earlier version created it.
const claimFile = ".claimed"

const cleanLimit = time.Minute // for the remains of all runs on a host

// claim creates the run's directory, and marks it as in use until the connection ends. The shell
// that creates the directory also holds the mark, so there is no time in between.
func (h *host) claim() (made bool, err error) {
	s := new(script) // the end of its input ends the shell
	dir := words.SingleQuoted(h.dir)
	if err := h.start(s, "mkdir -p -- "+words.SingleQuoted(path.Dir(h.dir))+" && { [ ! -e "+dir+
		" ] || { echo it exists already, so it belongs to another run >&2; false; }; } && "+
		"mkdir -- "+dir+" && echo made && cd -- "+dir+" && echo $$ > "+claimFile+
		" && echo claimed && exec cat"); err != nil {
		return false, err
	}
	lines := bufio.NewScanner(s.out)
	for lines.Scan() {
		switch lines.Text() {
		case "made":
			made = true
		case "claimed":
			return made, nil // the session ends with the connection
		}
	}
	if err := s.Wait(); s.stderr.String() == "" {
		return made, err
	}
	return made, errors.New(s.stderr.String())
}

// CleanOptions select the hosts and directories to clean.
type CleanOptions struct {
	// The hosts and the files to log in, as in [Options].
	Hosts                   []string
	Key, KnownHosts, Config string

	Root  string // the directory of all runs on the hosts; empty means /var/lib/capsize
	Force bool   // also remove the directories of running runs, and those to be kept
}

// Cleaned lists the directories of runs on hosts, each as "/var/lib/capsize/<run> on <host>".
type Cleaned struct {
	Removed []string
	Left    []string // each with the reason
}

// Clean removes what killed runs left on hosts. It cleans all reachable hosts, also if it returns
// an error.
func Clean(ctx context.Context, o CleanOptions) (Cleaned, error) {
	machines, err := Options{Hosts: o.Hosts, Key: o.Key, KnownHosts: o.KnownHosts, Config: o.Config}.machines(ctx)
	if err != nil {
		return Cleaned{}, err
	}
	c := &Cluster{options: ConnectOptions{Kind: "ssh"}, hosts: make(map[string]*host)}
	for _, machine := range machines {
		c.nodes = append(c.nodes, machine.Node)
		c.hosts[machine.Node] = newHost(machine, "")
	}
	o.Root = cmp.Or(o.Root, root)
	return c.clean(func(h *host) (one Cleaned, err error) {
		if err = h.login(ctx, nil, 0); err == nil {
			one, err = h.clean(ctx, o.Root, o.Force)
			if err != nil && h.notRoot != "" {
				err = errors.Join(err, h.errorf("%s", h.notRoot))
			}
		}
		return one, errors.Join(err, h.disconnect())
	})
}

// Clean removes what other killed runs left on the cluster's hosts. [New] has done that once.
func (c *Cluster) Clean(ctx context.Context) (Cleaned, error) {
	return c.clean(func(h *host) (Cleaned, error) { return h.clean(ctx, path.Dir(h.dir), false) })
}

func (c *Cluster) clean(each func(*host) (Cleaned, error)) (Cleaned, error) {
	var mu sync.Mutex
	var all Cleaned
	err := c.everyHost(func(h *host) error {
		one, err := each(h)
		mu.Lock()
		defer mu.Unlock()
		all.Removed, all.Left = append(all.Removed, one.Removed...), append(all.Left, one.Left...)
		return err
	})
	slices.Sort(all.Removed)
	slices.Sort(all.Left)
	return all, err
}

// clean removes the directories of dead runs below root.
func (h *host) clean(ctx context.Context, root string, force bool) (Cleaned, error) {
	ctx, cancel := context.WithTimeout(ctx, cleanLimit)
	defer cancel()
	var cleaned Cleaned
	output, err := h.shell(ctx, listClaims(root))
	if err != nil {
		return cleaned, fmt.Errorf("list the directories of runs on %s: %w", h.machine.Address, err)
	}
	var problems []error
	for _, found := range parseClaims(output) {
		if found.dir == h.dir {
			continue
		}
		name := found.dir + " on " + h.machine.Address
		isForwarded := h.machine.Port != 22 && h.arrival() != h.reached // such ports share an address
		if isForwarded || h.machine.hasAlias() {
			name = found.dir + " on " + h.machine.title()
		}
		if reason := found.inUse(); reason != "" && !force {
			cleaned.Left = append(cleaned.Left, name+": "+reason)
			continue
		}
		if err := remains.Remove(ctx, h.shell, path.Base(found.dir), found.dir); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", h.machine.Address, err))
			continue
		}
		cleaned.Removed = append(cleaned.Removed, name)
	}
	return cleaned, errors.Join(problems...)
}

// claimed is the directory of a run on a host.
type claimed struct {
	dir     string
	holder  string // the process ID in its mark; empty if there is none
	working string // the working directory of that process, if it exists
}

// listClaims returns a command that prints a line for each directory below root: its path, the
// process ID in its mark, and the working directory of that process. It fails on a host without
// /proc.
func listClaims(root string) string {
	return "cd -- " + words.SingleQuoted(root) +
		" 2>/dev/null || exit 0; [ -d /proc/self ] || { echo it has no /proc >&2; exit 1; }; " +
		`root=$(pwd -P); for dir in *; do [ -d "$dir" ] || continue; pid=$(cat "$dir/` + claimFile + `" 2>/dev/null); ` +
		`printf '%s\t%s\t%s\n' "$root/$dir" "$pid" "$(readlink "/proc/${pid:-0}/cwd")"; done`
}

func parseClaims(text string) []claimed {
	var found []claimed
	for line := range strings.Lines(text) {
		if fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t"); len(fields) == 3 {
			found = append(found, claimed{dir: fields[0], holder: fields[1], working: fields[2]})
		}
	}
	return found
}

// inUse returns why a directory must not be removed, or "" if its run is dead.
func (c claimed) inUse() string {
	switch {
	case c.holder == "":
		return "it was kept by --keep-data or left by an earlier version"
	case c.working == c.dir:
		return "its run is still active"
	}
	return ""
}
