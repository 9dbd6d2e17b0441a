package virtual

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/systems/etcd"
	"github.com/capsize-raft/capsize/internal/systems/library"
	"github.com/capsize-raft/capsize/internal/systems/nats"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/systems"
)

func unexported(systems.Setup) (systems.System, systems.Groups, error) {
	return nil, systems.Groups{}, nil
}

func TestOnlyAnExportedFunctionCanBeLinked(t *testing.T) {
	name, err := nameOf(etcd.Simulated)
	if err != nil || name.name != "Simulated" || filepath.Base(name.importPath) != "etcd" {
		t.Errorf("%v, %v", name, err)
	}
	closure := func(s systems.Setup) (systems.System, systems.Groups, error) { return etcd.Simulated(s) }
	for _, simulated := range []systems.Simulated{unexported, closure, library.Dragonboat.Simulated} {
		if name, err := nameOf(simulated); err == nil {
			t.Errorf("%v was accepted", name)
		}
	}
}

func TestABuiltInSystemKeepsItsAbilitiesAndNeedsNoProgramFile(t *testing.T) {
	for program, c := range map[string]struct {
		simulated systems.Simulated
		groups    int
		files     []string
	}{
		"etcd":        {etcd.Simulated, 0, nil},
		"nats-server": {nats.Simulated, 4, []string{"nats.conf"}}, // with the meta group
		"node":        {library.SimulatedDragonboat, 3, nil},
	} {
		s, err := protocol.NewSystem(c.simulated, systems.Setup{Groups: 3}, []string{"n1", "n2", "n3"})
		if err != nil {
			t.Fatal(err)
		}
		if s.Program != program || s.Data != "data" || s.Can.Membership == nil || len(s.Groups.Names) != c.groups {
			t.Errorf("%s: %+v", program, s)
		}
		files, err := s.Files(t.Context())
		names := lists.Map(files, func(f clusters.File) string { return f.Name })
		if err != nil || !slices.Equal(names, c.files) {
			t.Errorf("%s: files %v, %v", program, names, err)
		}
	}
}
