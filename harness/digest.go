package harness

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/reports"
)

// LoadDigest reads the summary that lists of runs show. If it is missing, as in runs of older versions, or incomplete,
// as after a full disk, it is computed from the other files. Without a readable verdict the digest has none.
func LoadDigest(d Directory) (reports.Digest, error) {
	var digest reports.Digest
	data, err := os.ReadFile(d.Digest())
	if err == nil && json.Unmarshal(data, &digest) == nil {
		return digest, nil
	}
	damaged := err == nil
	plan, err := planOf(d)
	if err != nil && (!damaged || errors.Is(err, fs.ErrNotExist)) {
		return digest, err
	}
	if err != nil {
		plan = Plan{Name: filepath.Base(filepath.Dir(string(d)))}
	}
	facts, err := LoadFacts(d)
	if err != nil {
		facts = Facts{ID: filepath.Base(string(d))}
		facts.Started, _ = DirectoryTime(facts.ID) // zero: the list shows the run last
	}
	digest = digestOf(&plan, &facts)
	digest.Damaged = damaged
	judgement, err := loadJudgement(d)
	if err != nil {
		return digest, nil
	}
	return digest.Judged(judgement.Verdict, judgement.Headline, judgement.Results), nil
}

// digestOf returns the digest of a run without a verdict.
func digestOf(plan *Plan, facts *Facts) reports.Digest {
	return reports.Digest{
		ID: facts.ID, Name: plan.Name, Started: facts.Started, Ended: facts.Ended, Capsize: facts.Version,
		System: plan.systemTitle(), Release: plan.SystemVersion, Cluster: plan.Cluster, Nodes: len(facts.Nodes),
		Workload: plan.Workload, Nemesis: plan.Nemesis, Seed: plan.Seed, Job: facts.Job,
	}
}

func saveDigest(d Directory, digest reports.Digest) error {
	data, err := json.Marshal(digest)
	if err != nil {
		return fmt.Errorf("write %s: %w", d.Digest(), err)
	}
	return WriteFile(d.Digest(), append(data, '\n'))
}
