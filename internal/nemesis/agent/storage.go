package agent

import (
	"fmt"

	"github.com/capsize-raft/capsize/clusters"
)

// Storage asks where a process with a data directory has written since its first start.
type Storage struct {
	Process string `json:"process"`
}

func (s *Storage) validate() error { return validateName("process", s.Process) }

func (s Storage) handle(a *agent, _ uint64) (StorageReport, error) {
	tracker := a.trackers.get(s.Process)
	if tracker == nil {
		return StorageReport{}, fmt.Errorf("%s was not started with a data directory", s.Process)
	}
	var open []string
	if l := a.supervisor.running(s.Process); l != nil {
		open = l.OpenFiles()
	}
	return tracker.Report(open), nil
}

// trackers has a tracker for each process with a data directory. The zero value has none.
type trackers struct{ byProcess[storageTracker] }

// starting is called before each start of a process.
func (t *trackers) starting(root string, spec clusters.Process) {
	if spec.Data == "" {
		return
	}
	if tracker := t.get(spec.Name); tracker != nil {
		tracker.Restarting()
		return
	}
	t.add(spec.Name, newStorageTracker(root, spec))
}

// measure is called before a fault may take data from a process.
func (t *trackers) measure(process string) {
	if tracker := t.get(process); tracker != nil {
		tracker.Measure()
	}
}

func (t *trackers) close() {
	for _, tracker := range t.all() {
		tracker.Close()
	}
}
