package deploy

import (
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// makeHostsDir returns the directory for the hosts of a local cluster.
//
// Rendered templates and logs have secrets in clear text while the nodes run, and CI publishes the directory of a run
// that was killed too. So with secrets the hosts are in a private directory, and the run directory has only a link,
// which checker clean follows. Data that the user wants to keep stays in the run directory.
func (d *Deployment) makeHostsDir() (dir string, err error) {
	if !secrets.InUse() || d.plan.KeepData {
		return d.record.Dir.Cluster(), nil
	}
	for _, parent := range []string{scratch.CacheDir(), os.TempDir()} { // the user may have no writable cache
		_ = os.MkdirAll(parent, 0o755) // New reports what matters
		d.private, err = scratch.New(parent, "capsize-hosts-")
		if err == nil {
			dir = filepath.Join(d.private.Path, "cluster")
			return dir, os.Symlink(dir, d.record.Dir.Cluster())
		}
	}
	return "", err
}

// removeHostsDir removes the private directory of makeHostsDir, unless the cluster could not remove its hosts. The next
// run or checker clean does that then.
func (d *Deployment) removeHostsDir() {
	if d.private == nil {
		return
	}
	if _, err := os.Stat(d.record.Dir.Cluster()); err == nil {
		return
	}
	_ = os.Remove(d.record.Dir.Cluster()) // a link that leads nowhere does no harm
	_ = d.private.Remove()                // it is empty
	d.private = nil
}
