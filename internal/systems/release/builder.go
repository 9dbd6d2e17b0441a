package release

import (
	"cmp"
	"os"
	"path/filepath"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// A Builder builds programs. The zero value builds them for this machine, and remembers none.
type Builder struct {
	// Target is the platform of the hosts. It is zero if they can run the programs of this machine.
	Target clusters.Platform
	// Built remembers the programs, so that none is built twice. It may be nil.
	Built *Programs
}

// targetSuffix distinguishes the programs for hosts of another platform in the cache.
func (b Builder) targetSuffix() string {
	if b.Target == (clusters.Platform{}) {
		return ""
	}
	return "-" + b.Target.OS + "-" + b.Target.Arch
}

// environment returns the variables with which the go command compiles for the target.
func (b Builder) environment() []string {
	if b.Target == (clusters.Platform{}) {
		return nil
	}
	return []string{"GOOS=" + b.Target.OS, "GOARCH=" + b.Target.Arch}
}

// Programs has the programs that were built for some runs. These runs test one version of the source, even if the user
// edits it meanwhile. The zero value is empty, and it is safe for concurrent use.
type Programs struct {
	mu    sync.Mutex
	paths map[string]string
	// private has the directories of the programs of working copies. Other checkers may test other states of the same
	// working copies, so these programs are not in the shared cache.
	private []*scratch.Dir
}

// Remove removes the programs of working copies.
func (p *Programs) Remove() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, dir := range p.private {
		_ = dir.Remove() // The next build removes what remains.
	}
	p.private = nil
	p.paths = nil
}

// once returns the program of a key, and calls build if there is none yet. The program is written to sharedPath, or
// with the given name to a private directory if that is empty.
func (b Builder) once(key, name, sharedPath string, build func(path string) error) (string, error) {
	p := cmp.Or(b.Built, new(Programs))
	p.mu.Lock()
	defer p.mu.Unlock()
	key += b.targetSuffix()
	if path, isBuilt := p.paths[key]; isBuilt {
		return path, nil
	}
	path := sharedPath
	if path == "" {
		dir, err := newScratch(filepath.Join(scratch.CacheDir(), "releases"))
		if err != nil {
			return "", err
		}
		p.private = append(p.private, dir)
		path = filepath.Join(dir.Path, name)
	}
	if err := build(path); err != nil {
		return "", err
	}
	if p.paths == nil {
		p.paths = make(map[string]string)
	}
	p.paths[key] = path
	return path, nil
}

// newScratch creates a temporary directory for a build in parent.
func newScratch(parent string) (*scratch.Dir, error) {
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return nil, err
	}
	return scratch.New(parent, "build-")
}
