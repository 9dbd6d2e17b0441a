package harness

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// LocateWorkingCopy makes SystemVersion absolute if it names a directory with the source of a built-in system. A
// relative one starts at dir, or at the working directory if dir is empty. A release is never taken for a directory.
func LocateWorkingCopy(p *Plan, dir string) {
	system := systemsByName.get(p.System)
	version := p.SystemVersion
	if !system.hasWorkingCopies || version == "" || !workcopy.Is(version) && system.Version(version) == nil {
		return
	}
	located := workcopy.Locate(dir, version)
	if strings.Contains(filepath.ToSlash(version), "/") || files.Exists(located) {
		p.SystemVersion = located
	}
}

// readWorkingCopy returns the state of the plan's working copy; nil if it has none. The builds that follow have that
// state.
func (s *Session) readWorkingCopy(ctx context.Context, p *resolvedPlan) (*workcopy.State, error) {
	if !p.system.hasWorkingCopies || !workcopy.Is(p.SystemVersion) {
		return nil, nil
	}
	state, err := remembered(&s.workingCopies, p.SystemVersion, func() (workcopy.State, error) {
		return workcopy.Read(ctx, p.SystemVersion)
	})
	return &state, err
}

// recordWorkingCopy records the source of the system, unless it is nil.
func (r *run) recordWorkingCopy(source *workcopy.State) {
	if source == nil {
		return
	}
	r.Update(func(f *rundir.Facts) {
		f.WorkingCopy = source
		f.Release = source.String()
	})
}
