package harness

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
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
	// file is the system file. It is empty, and not nil, if the plan has none.
	file *command.Spec
	// settings has the values to test for each setting, the default first.
	settings map[string][]string
	known    known.List // of the plan
	groups   systems.Groups
	promises rundir.Promises
}

const maxGroups = 10_000

// resolve finds the system of a plan, and reads its file.
func resolve(p Plan) (resolved *resolvedPlan, err error) {
	if p.Groups < 0 || p.Groups > maxGroups {
		return nil, InvalidValue("groups", p.Groups,
			fmt.Sprintf("1 to %d Raft groups, or 0 for the system's default", maxGroups))
	}
	LocateWorkingCopy(&p, "")
	KeepSystemFile(&p)
	s := &resolvedSystem{System: systemsByName.get(p.System), title: p.System, file: new(command.Spec)}
	if p.SystemFile != "" || p.System == plankey.SystemOfFile {
		s.file, err = adaptSystemFile(&p)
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
	s.known, err = ownKnown(p)
	if err != nil {
		return nil, err
	}
	resolved = &resolvedPlan{p, s}
	s.promises = resolved.override(s.adapterPromises(&p))
	return resolved, nil
}

// client returns a client of the system without a connection.
func (p *resolvedPlan) client() (systems.KV, error) { return p.system.Client(&p.Plan) }

// systemName returns the name of the system, with its release if the plan has one.
func (p *resolvedPlan) systemName() string {
	if p.SystemVersion != "" {
		return p.system.title + "-" + workcopy.Label(p.SystemVersion)
	}
	return p.system.title
}

// parsedFile is a parsed system file, before the values of a plan are applied to it.
type parsedFile struct {
	spec *command.Spec
	// err says why the file could not be read. The spec is then empty, and not nil.
	err error
	// adoptSecrets lets this process know the secrets in the file. Only its first call has an effect.
	adoptSecrets func() error
}

// KeepSystemFile reads the plan's system file unless the plan has it already, so that its copies need not read it
// again. [Validate] reports an error.
func KeepSystemFile(p *Plan) {
	if file := systemFileOf(p); file != nil {
		spec := file.spec
		p.KeepFile(plans.File{
			Path: p.SystemFile, Workload: spec.DefaultWorkload(), ReadyLimit: spec.ReadyLimit,
			HasDurableReads: spec.Data != "" && len(spec.Client.Reads) > 0, Parsed: file,
		})
	}
}

// systemFileOf returns the file that the plan has kept, or else reads it.
func systemFileOf(p *Plan) *parsedFile {
	if kept, isKept := p.File().Parsed.(*parsedFile); isKept {
		return kept
	}
	if !p.HasSystemFile() {
		return nil
	}
	f := &parsedFile{spec: new(command.Spec)}
	f.adoptSecrets = sync.OnceValue(func() error { return adoptSecretsOf(f.spec) })
	spec, err := command.Load(p.SystemFile)
	if err != nil {
		f.err = invalid("system-file", p.SystemFile, err.Error())
		return f
	}
	relocateCopy(spec, filepath.Dir(p.SystemFile))
	f.spec = spec
	return f
}

// adaptSystemFile returns a copy of the system file with the groups and the settings of the plan, which it tries with
// the plan's nodes.
func adaptSystemFile(p *Plan) (spec *command.Spec, err error) {
	file := systemFileOf(p)
	if file == nil {
		return nil, invalid("system-file", "", "want a YAML file that describes the system (docs/your-own-raft.md)")
	}
	if file.err != nil {
		return nil, file.err
	}
	spec = new(*file.spec)
	if p.Groups > 0 && p.Groups <= spec.MaxGroups { // validateGroups rejects any other number
		spec, err = spec.WithGroups(p.Groups)
		if err != nil {
			return nil, invalid("system-file", p.SystemFile, fmt.Sprintf("with %d groups: %v", p.Groups, err))
		}
	}
	if err := spec.Set(p.Settings); err != nil {
		return nil, invalid("settings", strings.Join(p.Settings, ","), err.Error())
	}
	if err := spec.Try(p.Nodes); err != nil {
		return nil, invalid("system-file", p.SystemFile, fmt.Sprintf("with %d nodes: %v", p.Nodes, err))
	}
	return spec, nil
}

// fileDefaults returns the system file as the source of a plan's defaults, which are needed before the plan is complete
// enough to be resolved. A file that cannot be read changes no default, and [Validate] reports it.
func fileDefaults(p *Plan) *command.Spec {
	if file := systemFileOf(p); file != nil {
		return file.spec
	}
	return new(command.Spec)
}
