package systems

import (
	"context"

	"github.com/capsize-raft/capsize/clusters"
)

// MaxBackup is the size of the largest backup, in bytes. The harness holds it in memory.
const MaxBackup = 1 << 30

// Restore is how operators restore a whole cluster from a backup. The harness takes the backup on a node that has every
// acknowledged write, ends all processes, removes their data, and copies the backup to every host. It then calls
// Prepare, starts the nodes, and calls Load. At least one of Prepare, Process and Load is set.
//
// The argument file is the absolute path of the backup on the host of the node.
type Restore struct {
	// Tools returns further files for every host, which only runs with a restore need. Nil: there are none.
	Tools func(ctx context.Context) ([]clusters.File, error)
	// Unavailable says why the restore is not possible here, for example because a tool is not installed.
	Unavailable error
	// Backup takes a backup of a running node. It returns the content, or else writes the file and returns nil.
	Backup func(ctx context.Context, c clusters.Cluster, node, file string) ([]byte, error)
	// Prepare makes the data of a node that is down from the backup. The nodes then start at the same time, and know each
	// other. Nil: they start without data, and form their cluster as they did at first.
	Prepare func(ctx context.Context, c clusters.Cluster, node, file string) error
	// Process is the first process of each node after the loss. Nil: it is the usual one, like all later ones.
	Process func(c clusters.Cluster, node, file string) clusters.Process
	// Load makes a new cluster that serves take over the backup. It is repeated on the next node after an error that
	// proves that it had no effect.
	Load func(ctx context.Context, c clusters.Cluster, node, file string, content []byte) error
	// KeepsRevisions is true if the revisions continue from those in the backup. Otherwise later ones are not recorded.
	KeepsRevisions bool
}

// Rebuild is how operators rebuild a cluster from one survivor after its quorum is lost for good. The harness kills the
// other nodes, stops the survivor in an orderly way, calls Prepare, and starts it as the only member. The others then
// join without data, through [Capabilities].Membership. At least one of Prepare and Process is set.
type Rebuild struct {
	// Prepare changes the files of the survivor while it is down.
	Prepare func(ctx context.Context, c clusters.Cluster, node string) error
	// Process is the first process of the survivor after the loss. Nil: it is the usual one, like all later ones.
	Process func(c clusters.Cluster, node string) clusters.Process
	// KeepsRevisions is true if the revisions continue from those of the survivor. Otherwise later ones are not recorded.
	KeepsRevisions bool
}
