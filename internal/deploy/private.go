package deploy

import (
	"crypto/rand"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// makeHostsDir returns the directory for the hosts of a local cluster.
//
// Rendered templates and logs have secrets in clear text while the nodes run, and CI publishes the directory of a run
// that was killed too. So with secrets the hosts are in a private directory, and the run directory has only a link,
// which checker clean follows. Data that the user wants to keep stays in the run directory.
func (d *Deployment) makeHostsDir() (dir string, err error) {
	if d.plan.Directory != "" {
		return d.plan.Directory, nil
	}
	if !secrets.InUse() || d.plan.KeepData {
		return d.record.Dir.Cluster(), nil
	}
	for _, parent := range hostsParents(string(d.record.Dir)) { // the user may have no writable cache
		_ = os.MkdirAll(parent, 0o755) // New reports what matters
		d.private, err = scratch.New(parent, "capsize-hosts-")
		if err == nil {
			break
		}
	}
	if err != nil {
		return "", err
	}
	// A node may change its user. Other users can therefore pass through the directory, but they cannot list it.
	if err := os.Chmod(d.private.Path, 0o711); err != nil {
		return "", err
	}
	dir = filepath.Join(d.private.Path, rand.Text()[:hostsNameLength])
	return dir, os.Symlink(dir, d.record.Dir.Cluster())
}

// hostsNameLength makes a name hard to guess, and yet leaves room for the paths of Unix sockets below it.
const hostsNameLength = 8

// rootCacheDir replaces the cache in root's home, which other users cannot enter. Unlike the temporary directory, it is
// on a disk and allows programs to run.
const rootCacheDir = "/var/cache/capsize"

// hostsParents returns the places for a private directory, the best one first. A node of another user must reach it if
// it could have reached the run directory.
func hostsParents(runDir string) []string {
	cache := scratch.CacheDir()
	switch {
	case isReachableByAll(cache) || !isReachableByAll(runDir):
		return []string{cache, os.TempDir()}
	case os.Geteuid() == 0:
		return []string{rootCacheDir, os.TempDir()}
	}
	return []string{os.TempDir(), cache}
}

// isReachableByAll reports whether every user may pass through a directory and its parents, as far as they exist.
func isReachableByAll(dir string) bool {
	if info, err := os.Stat(dir); err == nil && info.Mode()&0o001 == 0 {
		return false
	}
	parent := filepath.Dir(dir)
	return parent == dir || isReachableByAll(parent)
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
