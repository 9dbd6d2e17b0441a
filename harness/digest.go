package harness

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// LoadDigest reads the summary that lists of runs show. If it is missing, as in runs of older versions, or incomplete,
// as after a full disk, it is computed from the other files. Without a readable verdict the digest has none.
func LoadDigest(d Directory) (rundir.Digest, error) {
	digest, err := rundir.LoadDigest(d)
	if err == nil {
		return digest, nil
	}
	damaged := !errors.As(err, new(*fs.PathError)) // it was read, but not understood
	plan, err := rundir.PlanOf(d)
	if err != nil && (!damaged || errors.Is(err, fs.ErrNotExist)) {
		return digest, err
	}
	if err != nil {
		plan = Plan{Name: filepath.Base(filepath.Dir(string(d)))}
	}
	facts, err := rundir.LoadFacts(d)
	if err != nil {
		facts = rundir.Facts{ID: filepath.Base(string(d))}
		facts.Started, _ = rundir.DirectoryTime(facts.ID) // zero: the list shows the run last
	}
	title := plan.System
	if plan.HasSystemFile() {
		title = cmp.Or(fileDefaults(&plan).Name, title) // a list of runs also shows one whose file is damaged
	}
	digest = facts.Summarize(rundir.DigestOf(&plan, title))
	digest.Damaged = damaged
	judgement, err := rundir.LoadJudgement(d)
	if err != nil {
		return digest, nil
	}
	digest.Title, digest.Kind = judgement.Title, judgement.Kind
	return digest.Judged(judgement.Verdict, judgement.Headline, judgement.Results), nil
}

func (p *resolvedPlan) digest() rundir.Digest { return rundir.DigestOf(&p.Plan, p.system.title) }
