package command

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
)

// Check returns the first mistake with which the file could be run, but would test less than it says. workloads are the
// names of all workloads. [Parse] accepts such files, so that their recorded runs can still be judged.
func (s *Spec) Check(workloads []string) error {
	if err := s.withLine(s.check(workloads)); err != nil {
		return err
	}
	return s.checkAllIsUsed()
}

func (s *Spec) check(workloads []string) error {
	_, err := s.readTemplates(2)
	if err == nil && len(s.Install) == 0 { // That command may also update the proto files, which New then checks.
		_, err = s.newGRPCTransport()
	}
	unwritten := errors.Is(err, fs.ErrNotExist) && len(s.Install) > 0 // that command may write it
	if err != nil && !unwritten {
		return err
	}
	for _, name := range s.Client.Workloads {
		if !slices.Contains(workloads, name) {
			return fmt.Errorf("client.workloads: unknown workload %q; %s", name, mistakes.ThereAre(workloads))
		}
	}
	if s.expectsAllByAccident() {
		return fmt.Errorf("expected-errors: %q matches every error, because it matches an empty text: remove the bar "+
			"or the ? that allows that", s.Expected)
	}
	if state := s.State; state != nil && !state.Program &&
		!slices.ContainsFunc(slices.Collect(maps.Values(state.Parts)), func(part string) bool { return part != state.At }) {
		return fmt.Errorf("state.parts: %q is the index at which nodes are compared, so they could not differ: select a "+
			"digest of the data", state.At)
	}
	return nil
}

// Warnings describes the parts of the file that probably say something else than their author has meant.
func (s *Spec) Warnings() []string {
	warnings := slices.Concat(s.warningsOfSequences(), s.warningsOfGRPC(), s.warningsOfRetention())
	for i, warning := range warnings {
		if s.CopyOf == nil { // the lines of a copy are not those of the user's file
			warnings[i] = s.withLine(errors.New(warning)).Error()
		}
	}
	return warnings
}

// expectsAllByAccident reports whether expected-errors matches the empty beginning of every text. The pattern .* is
// meant to match all.
func (s *Spec) expectsAllByAccident() bool {
	if s.expected == nil {
		return false
	}
	match := s.expected.FindStringIndex("\x00")
	return match != nil && match[0] == match[1]
}

// Swaps reports whether clients can compare and swap.
func (s *Spec) Swaps() bool { return s.Client.CAS != nil || s.Client.Swaps != nil && *s.Client.Swaps }

// HasRevisions reports whether the file selects a revision in every answer to a successful write.
func (s *Spec) HasRevisions() bool {
	return s.Client.Put != nil && !slices.ContainsFunc(s.Client.Put.Answers, func(a Answer) bool {
		return a.Revision == "" && (a.Means == meansOK || a.Means == meansNotFound)
	})
}

// notes returns what a run leaves out although the user may expect it.
func (s *Spec) notes() []string {
	notes := s.Warnings()
	if len(s.Client.Program) > 0 && s.Client.Swaps == nil && s.Client.hasRegisters() {
		notes = append(notes, "compare-and-swap is not tested: add `swaps: true` to `client` if the program performs it, "+
			"or else `swaps: false`")
	}
	return notes
}
