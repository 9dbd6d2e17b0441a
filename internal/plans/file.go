package plans

import (
	"cmp"
	"time"
)

// File is what a plan keeps of its system file. It is never changed, because the copies of a plan share it.
type File struct {
	Path string
	// Workload and ReadyLimit replace the defaults of a plan, unless they are zero.
	Workload   string
	ReadyLimit time.Duration
	// HasDurableReads is true if the file describes an application that keeps its data, and has reads that show them.
	HasDurableReads bool
	// Parsed is the whole file, in a form that only the package which has read it knows.
	Parsed any
}

// HasSystemFile reports whether a file describes the system.
func (p *Plan) HasSystemFile() bool { return p.SystemFile != "" }

// KeepFile lets the plan and its copies use a file for as long as SystemFile names it.
func (p *Plan) KeepFile(file File) { p.file = &file }

// File returns the file that the plan has kept. It is zero if the plan has none, or has not read it yet.
func (p *Plan) File() File {
	if p.file == nil || p.file.Path != p.SystemFile {
		return File{}
	}
	return *p.file
}

// DefaultWorkload returns the workload for a user who has chosen none: "register", unless the system has no registers.
func (p *Plan) DefaultWorkload() string { return cmp.Or(p.File().Workload, Default().Workload) }
