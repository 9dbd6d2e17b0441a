package rundir

import (
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/plans"
)

// Digest is the summary of a run in a few hundred bytes, for lists of runs, trends and comparisons. It is in each run
// directory, so that they need not read histories.
type Digest struct {
	ID       string         `json:"id" mask:"-"`
	Name     string         `json:"name" mask:"-"`
	Started  time.Time      `json:"started"`
	Ended    time.Time      `json:"ended,omitzero"` // zero: the run is in progress, or its checker was killed
	System   string         `json:"system" mask:"-"`
	Release  string         `json:"release,omitempty"` // of the system, if the plan names one
	Cluster  string         `json:"cluster" mask:"-"`
	Nodes    int            `json:"nodes"`
	Workload string         `json:"workload" mask:"-"`
	Nemesis  []string       `json:"nemesis,omitempty"` // requested fault groups
	Faults   map[string]int `json:"faults,omitempty"`  // that took effect, by name
	Seed     uint64         `json:"seed"`
	Capsize  string         `json:"capsize"`                    // its version
	Verdict  string         `json:"verdict,omitempty" mask:"-"` // empty: not judged
	Title    string         `json:"title,omitempty"`            // of a failure
	Kind     string         `json:"kind,omitempty" mask:"-"`
	Headline string         `json:"headline,omitempty"`
	By       []string       `json:"by,omitempty"`       // the checkers that returned the verdict, where it is not valid
	OK       int            `json:"ok"`                 // operations that succeeded
	HasKnown bool           `json:"hasKnown,omitempty"` // it has met a known finding of its system file
	Job      Job            `json:"job,omitzero" mask:"-"`
	// Rule is the name of the script that the run has played, if it has played one.
	Rule string `json:"rule,omitempty" mask:"-"`
	// Damaged: digest.json is incomplete, as after a full disk. The fields are from the run's other files.
	Damaged bool `json:"-"`
	Measures
}

// DigestOf returns the part of a run's digest that its plan determines. system is the title of the system.
func DigestOf(p *plans.Plan, system string) Digest {
	return Digest{
		Name: p.Name, System: system, Release: workcopy.Label(p.SystemVersion), Cluster: p.Cluster,
		Workload: p.Workload, Nemesis: p.Nemesis, Seed: p.Seed,
	}
}

// Finding returns the line for a list of runs: the title of a violation, or else why the run has its verdict.
func (d Digest) Finding() string {
	switch {
	case d.Title == "" || strings.HasPrefix(d.Headline, d.Title):
		return d.Headline
	case d.Verdict == string(checkers.Invalid):
		return d.Title
	}
	return d.Title + ": " + d.Headline
}

// Decided reports whether the verdict is valid or invalid.
func (d Digest) Decided() bool {
	return d.Verdict == string(checkers.Valid) || d.Verdict == string(checkers.Invalid)
}

// Judged returns the digest with the verdict and the results.
func (d Digest) Judged(verdict, headline string, results []checkers.Result) Digest {
	d.Verdict, d.Headline, d.Measures = verdict, headline, Measure(results)
	d.By = nil
	for _, r := range results {
		if r.Verdict != checkers.Valid && string(r.EffectiveVerdict()) == verdict {
			d.By = append(d.By, r.Checker)
		}
	}
	measured := checkers.MeasurementsOf(results...)
	d.Faults = measured.Faults.ByName
	d.OK = measured.Operations[""].OK
	return d
}

// Summarize adds the facts of a run to a digest that has what the plan says.
func (f *Facts) Summarize(d Digest) Digest {
	d.ID = f.ID
	d.Started, d.Ended = f.Started, f.Ended
	d.Capsize = f.Version
	d.Nodes = len(f.Nodes)
	d.Job = f.Job
	return d
}

// SaveDigest writes the summary that lists of runs show.
func SaveDigest(dir Directory, digest Digest) error { return WriteJSON(dir.Digest(), digest) }

// LoadDigest reads the file that SaveDigest wrote.
func LoadDigest(dir Directory) (digest Digest, err error) {
	err = ReadJSON(dir.Digest(), &digest)
	return digest, err
}
