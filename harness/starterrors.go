package harness

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/answers"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/nemesis/control"
)

// startErrors has the last error of each node that does not serve requests yet.
type startErrors struct {
	mu   sync.Mutex
	last map[string]error // by node
}

// set records the last error of a node. Nil means that the node serves requests.
func (s *startErrors) set(node string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.last, node)
		return
	}
	if s.last == nil {
		s.last = make(map[string]error)
	}
	s.last[node] = err
}

func (s *startErrors) all() map[string]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.last)
}

const (
	slowStart = 4 * time.Second // after which the progress explains why nodes are not ready
	tailLines = 5
)

// explainSlowStart prints the last error of each node that is not ready after slowStart. It returns early if ctx ends.
func (d *deployment) explainSlowStart(ctx context.Context) {
	if !control.Sleep(ctx, slowStart) {
		return
	}
	errs := d.startErrors.all()
	for _, node := range slices.Sorted(maps.Keys(errs)) {
		d.run.progress.Say("%s does not serve requests yet: %s%s", node, shortText(errs[node]), d.logTail(ctx, node))
	}
}

// shortText returns the text of a client's error within the limit of the history.
func shortText(err error) string { return answers.Shorten(secrets.Hide(err.Error())) }

// logTail returns the last log lines of a node, as the end of a message.
func (d *deployment) logTail(ctx context.Context, node string) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stateTimeout)
	defer cancel()
	local, err := d.fetchLog(ctx, node)
	if err != nil {
		return ""
	}
	data, err := os.ReadFile(local)
	text := strings.TrimSpace(string(data[max(0, len(data)-4096):]))
	if err != nil || text == "" {
		return "; its log is empty"
	}
	lines := strings.Split(text, "\n")
	lines = lines[max(0, len(lines)-tailLines):]
	return fmt.Sprintf("; its last log lines:\n    %s", strings.Join(lines, "\n    "))
}

// fetchLog copies the log of a node to the run directory and returns its path. collect replaces the copy.
func (d *deployment) fetchLog(ctx context.Context, node string) (string, error) {
	process, host := d.process(node), d.cluster.Host(node)
	name, err := filepath.Rel(host.Dir(), process.Log)
	if err != nil {
		return "", err
	}
	local := filepath.Join(d.run.dir.Node(node), process.Name+".log")
	if err := host.Get(ctx, name, local); err != nil || !secrets.InUse() {
		return local, err
	}
	return local, secrets.HideInFile(local)
}
