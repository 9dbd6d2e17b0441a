package harness

import (
	"cmp"
	"fmt"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
)

// validateSystemFile rejects a system file that would test less than it says.
func (p *resolvedPlan) validateSystemFile() error {
	if !p.HasSystemFile() {
		return nil
	}
	spec := p.system.file
	if err := cmp.Or(spec.Check(Workloads()), checkModels(spec.Consistency), p.checkKnownKinds()); err != nil {
		return invalid("system-file", p.SystemFile, err.Error())
	}
	return nil
}

// Warnings describes the parts of the plan's system file that have no effect.
func Warnings(p *Plan) []string {
	resolved, err := resolve(*p)
	if err != nil || !p.HasSystemFile() {
		return nil // Validate reports the error
	}
	spec := resolved.system.file
	warnings := spec.Warnings()
	if spec.CopyOf != nil && !files.Exists(spec.Directory) {
		warnings = append(warnings, fmt.Sprintf("this is a copy of %s, which is neither there nor in this checkout: run "+
			"the command in a checkout of your system, or add --system FILE", spec.CopyOf.File))
	}
	if len(spec.Traits.MayLead(p.NodeNames())) == 0 {
		warnings = append(warnings, "never-lead: it names every node of this cluster, so no leader is expected, and no "+
			"quorum is required to serve")
	}
	return warnings
}

// declared returns the optional checks that the system file asks for.
func (p *resolvedPlan) declared() verdict.Declared {
	spec := p.system.file
	declared := verdict.Declared{Revisions: spec.HasRevisions(), Trace: spec.Trace != "", Swaps: spec.Swaps()}
	if spec.Status != nil {
		declared.StatusLeader = spec.Status.Leader
		declared.StatusTerm = spec.Status.Term
	}
	return declared
}

// validateCopy rejects the system file of a run that somebody has moved into another checkout, where it would still
// test the program of the first.
func (p *resolvedPlan) validateCopy() error {
	spec := p.system.file
	if spec.CopyOf == nil || spec.CopyOf.Checkout == "" {
		return nil
	}
	dir, err := filepath.Abs(filepath.Dir(p.SystemFile))
	if err != nil {
		return fmt.Errorf("find %s: %w", p.SystemFile, err)
	}
	own, inCheckout := files.Checkout(dir)
	tested, _ := files.Checkout(spec.Directory)
	if !inCheckout || tested != spec.CopyOf.Checkout || files.Same(own, tested) || files.Exists(Directory(dir).Facts()) {
		return nil
	}
	return invalid("system-file", p.SystemFile, fmt.Sprintf("this copy from a run would test the program in %s, not "+
		"that of this checkout: add --system with your own file, or make a regression test with checker regress --save",
		spec.Directory))
}

// notesOnCopy returns what a user must know who repeats a run with its copy of the system file.
func (p *resolvedPlan) notesOnCopy() (notes []string) {
	spec := p.system.file
	if spec.CopyOf == nil {
		return nil
	}
	if spec.CopyOf.HasChanged() {
		notes = append(notes, fmt.Sprintf("%s has changed since the first run, but this run uses the saved copy: add "+
			"--system %s to use the present file", spec.CopyOf.File, words.Shell(spec.CopyOf.File)))
	}
	working, _ := filepath.Abs(".") // without one there is no checkout either
	tested, _ := files.Checkout(spec.Directory)
	if own, found := files.Checkout(working); found && tested != "" && !files.Same(own, tested) {
		notes = append(notes, "this run tests the program in "+spec.Directory+", not that of the checkout "+own)
	}
	return notes
}

// startAllowance returns what is added to the limits for serving after a fault, for a system file with ready-limit. A
// real restart is healed once the node serves, but a simulated one once its process runs, which may be long before.
func (p *resolvedPlan) startAllowance() time.Duration {
	if p.system.file.ReadyLimit == 0 || !isSimulatedProgram(&p.Plan) {
		return 0
	}
	return p.ReadyLimit
}
