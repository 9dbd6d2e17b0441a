package harness

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/systems"
)

// resolvedPlan is a plan with its system. Each exported function resolves its plan once, and all other code of this
// package gets the result.
type resolvedPlan struct {
	Plan
	system *resolvedSystem
}

// resolvedSystem has all that is known about the system of a plan before it is built. It is never changed.
type resolvedSystem struct {
	// System is the adapter, which has the limits. It is zero if only another program has registered the system, because
	// its runs can still be judged here.
	System
	// title is the name without the release.
	title string
	// file is the system file. It is empty, and not nil, if the plan has none. The cache of files shares it.
	file *command.Spec
	// settings has the values to test for each setting, the default first.
	settings map[string][]string
	known    known.List // of the plan
	groups   systems.Groups
	promises rundir.Promises
}

const maxGroups = 10_000

// resolve finds the system of a plan, and reads its file.
func (p Plan) resolve() (resolved *resolvedPlan, err error) {
	if p.Groups < 0 || p.Groups > maxGroups {
		return nil, InvalidValue("groups", p.Groups,
			fmt.Sprintf("1 to %d Raft groups, or 0 for the system's default", maxGroups))
	}
	p.LocateWorkingCopy("")
	s := &resolvedSystem{System: systemsByName.get(p.System), title: p.System, file: new(command.Spec)}
	if p.SystemFile != "" || p.System == plankey.SystemOfFile {
		s.file, err = p.readSystemFile()
		if err != nil {
			return nil, err
		}
		s.System = systemOfFile(s.file)
		s.title = s.file.Name
	}
	if s.Vary != nil {
		s.settings, err = s.Vary(&p)
		if err != nil {
			return nil, err
		}
	}
	if s.Groups != nil {
		s.groups, err = s.Groups(&p)
		if err != nil {
			return nil, err
		}
	}
	s.known, err = p.ownKnown()
	if err != nil {
		return nil, err
	}
	resolved = &resolvedPlan{p, s}
	s.promises = resolved.override(s.adapterPromises(&p))
	return resolved, nil
}

func (p *Plan) hasSystemFile() bool { return p.SystemFile != "" }

// client returns a client of the system without a connection.
func (p *resolvedPlan) client() (systems.KV, error) { return p.system.Client(&p.Plan) }

// systemName returns the name of the system, with its release if the plan has one.
func (p *resolvedPlan) systemName() string {
	if p.SystemVersion != "" {
		return p.system.title + "-" + workcopy.Label(p.SystemVersion)
	}
	return p.system.title
}

// readSystemFile returns the system file with the nodes, the groups and the settings of the plan.
func (p *Plan) readSystemFile() (*command.Spec, error) {
	if !p.hasSystemFile() {
		return nil, &UsageError{"system-file", "", "want a YAML file that describes the system (docs/your-own-raft.md)"}
	}
	variant := fmt.Sprintf("%d groups, %d nodes, %q", p.Groups, p.Nodes, p.Settings)
	return cachedFile(p.SystemFile, variant, p.adaptSystemFile)
}

// adaptSystemFile returns a copy of the system file with the settings of the plan, which it tries with its nodes.
func (p *Plan) adaptSystemFile() (*command.Spec, error) {
	shared, err := loadSystemFile(p.SystemFile, p.Groups)
	if err != nil {
		return nil, err
	}
	spec := new(*shared)
	if err := spec.Set(p.Settings); err != nil {
		return nil, &UsageError{"settings", strings.Join(p.Settings, ","), err.Error()}
	}
	if err := spec.Try(p.Nodes); err != nil {
		return nil, &UsageError{"system-file", p.SystemFile, fmt.Sprintf("with %d nodes: %v", p.Nodes, err)}
	}
	return spec, nil
}

// loadSystemFile returns a system file with a number of groups, or with its own for 0. The caller must not change it.
func loadSystemFile(path string, groups int) (*command.Spec, error) {
	return cachedFile(path, fmt.Sprintf("%d groups", groups), func() (*command.Spec, error) {
		spec, err := command.Load(path)
		if err != nil {
			return nil, &UsageError{"system-file", path, err.Error()}
		}
		relocateCopy(spec, filepath.Dir(path))
		if groups > 0 && groups <= spec.MaxGroups { // validateGroups rejects any other number
			if err := spec.SetGroups(groups); err != nil {
				return nil, &UsageError{"system-file", path, fmt.Sprintf("with %d groups: %v", groups, err)}
			}
		}
		return spec, nil
	})
}

// parsedFiles has the system files that were read last. A search draws, validates and runs each test through three
// exported functions, and parsing the file in each of them would take a good part of a simulation's time.
var parsedFiles = struct {
	sync.Mutex
	byKey map[string]*command.Spec
}{byKey: make(map[string]*command.Spec)}

const maxCachedFiles = 64

// cachedFile returns the result of parse, or an earlier one for the same variant of a file that has not changed.
func cachedFile(path, variant string, parse func() (*command.Spec, error)) (*command.Spec, error) {
	text, _ := yamlfile.Read(path) // parse reports an error
	absolute, _ := filepath.Abs(path)
	key := fmt.Sprintf("%q %q %s", absolute, variant, text)
	parsedFiles.Lock()
	spec := parsedFiles.byKey[key]
	parsedFiles.Unlock()
	if spec != nil {
		return spec, nil
	}
	spec, err := parse()
	if err != nil {
		return nil, err
	}
	parsedFiles.Lock()
	defer parsedFiles.Unlock()
	if len(parsedFiles.byKey) >= maxCachedFiles {
		clear(parsedFiles.byKey)
	}
	parsedFiles.byKey[key] = spec
	return spec, nil
}

// fileDefaults returns the system file as the source of a plan's defaults, which are needed before the plan is complete
// enough to be resolved. A file that cannot be read changes no default, and [Plan.Validate] reports it.
func (p *Plan) fileDefaults() *command.Spec {
	spec, err := loadSystemFile(p.SystemFile, 0)
	if err != nil {
		return new(command.Spec)
	}
	return spec
}
