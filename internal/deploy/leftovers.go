package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/clusters/docker"
	"github.com/capsize-raft/capsize/internal/clusters/ssh/openssh"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// leftovers describes what each active run of this process would leave behind if the process ended now, by run ID.
var leftovers = struct {
	sync.Mutex
	of map[string]string
}{of: make(map[string]string)}

// Leftovers returns a line for each active run of this process: what would remain if the process ended now, and the
// command that removes it.
func Leftovers() []string {
	leftovers.Lock()
	defer leftovers.Unlock()
	return slices.Sorted(maps.Values(leftovers.of))
}

// addLeftovers is called before the run creates its cluster.
func (d *Deployment) addLeftovers() {
	if guest.IsSupervised() { // everything ends with the supervisor, and the name of the command would depend on PATH
		return
	}
	leftovers.Lock()
	defer leftovers.Unlock()
	leftovers.of[d.record.ID] = d.describeLeftovers()
}

// clearLeftovers is called when the run has removed its cluster.
func (d *Deployment) clearLeftovers() {
	leftovers.Lock()
	defer leftovers.Unlock()
	delete(leftovers.of, d.record.ID)
}

func (d *Deployment) describeLeftovers() string {
	switch d.plan.Cluster {
	case "docker":
		return fmt.Sprintf("containers and network capsize-%s: %s clean", d.record.ID, self.Command())
	case "kubernetes":
		return fmt.Sprintf("pods of run %s, which expire within two minutes", d.record.ID)
	case "ssh":
		var command strings.Builder
		command.WriteString(self.Command() + " clean --hosts " + words.Shell(strings.Join(d.plan.Hosts, ",")))
		for _, flag := range [][2]string{
			{"ssh-key", d.plan.SSHKey}, {"ssh-known-hosts", d.plan.SSHKnownHosts},
			{"ssh-config", d.plan.SSHConfig},
		} {
			if flag == [2]string{"ssh-config", openssh.NoConfig} {
				command.WriteString(" --ssh-config none")
			} else if flag[1] != "" {
				command.WriteString(" --" + flag[0] + " " + rundir.ShellPath(flag[1]))
			}
		}
		return fmt.Sprintf("directories of run %s on its hosts: %s", d.record.ID, command.String())
	default:
		return fmt.Sprintf("data of the nodes in %s: %s clean --runs %s", d.record.Dir.Cluster(),
			self.Command(), rundir.ShellPath(d.plan.Runs))
	}
}

// hasAnnouncedRemains is set once this process has looked for the remains of others.
var hasAnnouncedRemains atomic.Bool

// AnnounceRemains names the containers that killed runs have left, because their nodes may still use the machine.
func AnnounceRemains(ctx context.Context) {
	if hasAnnouncedRemains.Swap(true) {
		return
	}
	const maxNames = 10
	names, _ := docker.Remains(ctx) // the run reports an engine that does not answer
	if len(names) == 0 {
		return
	}
	listed := strings.Join(names[:min(len(names), maxNames)], ", ")
	if len(names) > maxNames {
		listed += fmt.Sprintf(" and %d more", len(names)-maxNames)
	}
	announce.Note(ctx, fmt.Sprintf("killed runs have left the containers %s; to remove them: %s clean", listed,
		self.Command()))
}
