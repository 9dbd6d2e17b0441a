package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/systems"
)

// Restore is how the whole cluster is restored from a backup: see [systems.Restore]. The backup must be one file of at
// most 1 GiB.
type Restore struct {
	// Files lists tools that are copied only in runs with a restore. If one is missing, the fault is not supported.
	Files []File `yaml:"files,omitempty"`
	// Backup takes the backup. A command or the client program must write it to the file `.Backup`. For a request, the
	// answer is the backup.
	Backup *Call `yaml:"backup"`
	// Prepare is a command that makes the data of each node from `.Backup`.
	Prepare *Call `yaml:"prepare,omitempty"`
	// Load is a call that loads the backup into the new cluster. A request without a body sends the backup.
	Load *Call `yaml:"load,omitempty"`
	// KeepsRevisions is true if the revisions continue from the last revision in the backup.
	KeepsRevisions bool `yaml:"keeps-revisions,omitempty"`
}

// Rebuild is how the cluster is rebuilt from one survivor: see [systems.Rebuild].
type Rebuild struct {
	// Prepare is a command that changes the files of the survivor while it is down.
	Prepare *Call `yaml:"prepare,omitempty"`
	// KeepsRevisions is true if the revisions continue from the survivor's last revision.
	KeepsRevisions bool `yaml:"keeps-revisions,omitempty"`
}

// compileEmergencies validates the keys restore and rebuild.
func (s *Spec) compileEmergencies() error {
	if s.Restore != nil {
		if err := s.compileRestore(); err != nil {
			return err
		}
	}
	if s.Rebuild != nil {
		return s.compileRebuild()
	}
	return nil
}

func (s *Spec) compileRestore() error {
	r := s.Restore
	isUnfit := func(f File) bool {
		leavesDirectory := f.To != "" && !filepath.IsLocal(f.To)
		return f.From == "" || leavesDirectory || f.Template
	}
	switch {
	case r.Backup == nil:
		return errors.New("restore.backup: want a command that writes {{.Backup}}, or a request whose answer is the backup")
	case r.Prepare == nil && r.Load == nil && !s.startMentions(".Backup"):
		return errors.New("restore: want prepare, load, or {{.Backup}} in the command line of a node")
	case slices.ContainsFunc(r.Files, isUnfit):
		return errors.New("restore.files: want files that are no templates, and paths below the node's directory")
	}
	if err := s.checkEmergency("restore", r.Prepare, r.KeepsRevisions); err != nil {
		return err
	}
	for i, call := range []*Call{r.Backup, r.Prepare, r.Load} {
		name := []string{"backup", "prepare", "load"}[i]
		if call == nil {
			continue
		}
		if err := s.compileCall("restore."+name, name, call, nil); err != nil {
			return err
		}
	}
	return nil
}

func (s *Spec) compileRebuild() error {
	r := s.Rebuild
	if r.Prepare == nil && !s.startMentions(".Survivor") {
		return errors.New("rebuild: want prepare, or {{if .Survivor}} in the command line of a node")
	}
	if err := s.checkEmergency("rebuild", r.Prepare, r.KeepsRevisions); err != nil || r.Prepare == nil {
		return err
	}
	return s.compileCall("rebuild.prepare", "prepare", r.Prepare, nil)
}

// checkEmergency validates what restore and rebuild have in common.
func (s *Spec) checkEmergency(key string, prepare *Call, keepsRevisions bool) error {
	switch {
	case prepare != nil && len(prepare.Command) == 0:
		return fmt.Errorf("%s.prepare: want a command, because the node is down then", key)
	case s.Data == "":
		return fmt.Errorf("%s: want data too, which is removed from the nodes that are lost", key)
	case s.Status == nil && s.State == nil:
		return fmt.Errorf("%s: want status or state too, by which a node is known to have every write", key)
	case !keepsRevisions && s.needsRevisions():
		return fmt.Errorf("%s: want keeps-revisions: true, because watches, ranges and locks depend on revisions", key)
	}
	return nil
}

// startMentions reports whether the start of a node may depend on a name. The templates among the files are read later.
func (s *Spec) startMentions(name string) bool {
	mentions := func(text string) bool { return strings.Contains(text, name) }
	return slices.ContainsFunc(slices.Concat(s.Start, s.Args, s.Env), mentions) ||
		slices.ContainsFunc(s.Files, func(f File) bool { return f.Template })
}

// needsRevisions reports whether the file has a workload that cannot do without revisions.
func (s *Spec) needsRevisions() bool {
	needs := func(workload string) bool { return slices.Contains([]string{"watch", "ranges", "lock"}, workload) }
	return s.Client.Watch != nil || s.Client.Watches || slices.ContainsFunc(s.Client.Workloads, needs)
}

// inEmergency returns the view with which the parts of templates for an emergency are tried.
func (v nodeView) inEmergency() *nodeView {
	v.Backup = "/backup"
	v.Survivor = true
	return &v
}

// restore returns the capability of a file with the key restore.
func (s *System) restore() *systems.Restore {
	spec := s.spec.Restore
	r := &systems.Restore{Backup: s.backUp, KeepsRevisions: spec.KeepsRevisions}
	r.Process = func(c clusters.Cluster, node, file string) clusters.Process {
		return s.process(c, s.restoreView(c, node, file))
	}
	if spec.Prepare != nil {
		r.Prepare = func(ctx context.Context, c clusters.Cluster, node, file string) error {
			_, err := s.callNow(ctx, c, spec.Prepare, invocation{node: node, view: s.restoreView(c, node, file)})
			return err
		}
	}
	if spec.Load != nil {
		r.Load = s.load
	}
	var tools []clusters.File
	for _, f := range spec.Files {
		found, err := f.find(s.spec.Directory)
		if err != nil {
			r.Unavailable = fmt.Errorf("restore.files: %w", err)
		}
		tools = append(tools, found...)
	}
	r.Tools = func(context.Context) ([]clusters.File, error) { return tools, r.Unavailable }
	return r
}

func (s *System) restoreView(c clusters.Cluster, node, file string) *nodeView {
	view := s.viewOf(c, node)
	view.Backup = file
	view.Restart = false
	return view
}

func (s *System) backUp(ctx context.Context, c clusters.Cluster, node, file string) (content []byte, err error) {
	call := s.spec.Restore.Backup
	in := invocation{node: node, view: s.restoreView(c, node, file)}
	if call.Program {
		err = withLocalFile(&in, func(local string) (err error) {
			if _, err = s.call(ctx, c, call, in); err != nil {
				return err
			}
			content, err = os.ReadFile(local)
			return err
		})
		return content, err
	}
	answer, err := s.call(payload.WithSize(ctx, systems.MaxBackup/3), c, call, in) // an answer may have three values
	if err != nil || len(call.Command) > 0 {
		return nil, err
	}
	return answer.data, nil
}

func (s *System) load(ctx context.Context, c clusters.Cluster, node, file string, content []byte) error {
	call := s.spec.Restore.Load
	in := invocation{node: node, view: s.restoreView(c, node, file)}
	if call.Body == "" {
		in.body = content
	}
	send := func() error {
		_, err := s.call(ctx, c, call, in)
		return err
	}
	if !call.Program {
		return send()
	}
	return withLocalFile(&in, func(local string) error {
		if err := os.WriteFile(local, content, 0o600); err != nil {
			return histories.InHarness(err)
		}
		return send()
	})
}

// withLocalFile calls do with an unused path on the machine of the client program, which gets it as args.file.
func withLocalFile(in *invocation, do func(path string) error) error {
	dir, err := os.MkdirTemp("", "capsize-backup-")
	if err != nil {
		return histories.InHarness(err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // the result does not depend on it
	local := filepath.Join(dir, "backup")
	in.args = map[string]any{"file": local}
	return do(local)
}

// rebuild returns the capability of a file with the key rebuild.
func (s *System) rebuild() *systems.Rebuild {
	spec := s.spec.Rebuild
	survivor := func(c clusters.Cluster, node string) *nodeView {
		view := s.viewOf(c, node)
		view.Survivor = true
		return view
	}
	r := &systems.Rebuild{KeepsRevisions: spec.KeepsRevisions}
	r.Process = func(c clusters.Cluster, node string) clusters.Process { return s.process(c, survivor(c, node)) }
	if spec.Prepare != nil {
		r.Prepare = func(ctx context.Context, c clusters.Cluster, node string) error {
			_, err := s.callNow(ctx, c, spec.Prepare, invocation{node: node, view: survivor(c, node)})
			return err
		}
	}
	return r
}
