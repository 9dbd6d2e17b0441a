package harness

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// maxInput is the size of the largest file that the report's page contains.
const maxInput = 256 << 10

// addInputs adds to a report what repeats the run on another machine: its files without the paths of this machine,
// the command, and what the files do not contain.
func (r *recorded) addInputs(report *reports.Run, judgement *Judgement) {
	if r.Facts.Command != "" { // no plan repeats the run
		return
	}
	report.Install, report.Elsewhere = installCommand(r.Facts.Version), "checker run --config plan.yaml"
	if r.Facts.InVirtualTime() {
		report.Elsewhere = "checker simulate --config plan.yaml"
	}
	for _, path := range []string{r.Dir.Plan(), r.Dir.Schedule(), r.Dir.System()} {
		text, err := yamlfile.Read(path)
		if err != nil {
			continue
		}
		var needs []string
		switch path {
		case r.Dir.Plan():
			text, needs = portable(text, r.provenance(report, judgement))
		case r.Dir.System():
			text, needs = portable(text, nil)
		default:
			if !r.Facts.Virtual && !r.plan.Faultless() { // The random faults of a seed depend on the machine.
				report.Elsewhere += " --schedule schedule.yaml"
			}
		}
		report.Needs = append(report.Needs, needs...)
		if name := filepath.Base(path); len(text) > maxInput {
			report.Needs = append(report.Needs, name+" from the run directory: the file is too large for this page")
		} else {
			report.Inputs = append(report.Inputs, reports.Field{Key: name, Value: string(text)})
		}
	}
	for _, name := range variablesOf(r.Dir) {
		report.Needs = append(report.Needs, "a secret in the environment variable "+name)
	}
	if source := r.Facts.WorkingCopy; source != nil {
		report.Needs = append(report.Needs, "the system's source in the same directory (it was "+source.String()+")")
	}
	if r.Facts.Release != "" && r.plan.SystemVersion == "" {
		report.Needs = append(report.Needs, "the same release of the system: "+r.Facts.Release)
	}
}

// provenance returns what the plan in the report of a run tells about that run.
func (r *recorded) provenance(report *reports.Run, judgement *Judgement) *rundir.Provenance {
	p, _ := rundir.ProvenanceOf(r.Dir.Plan())
	p.HasFailed = report.Verdict == StatusInvalid.String()
	if r.Facts.InVirtualTime() {
		p.Outcome = new(rundir.OutcomeOf(r.History.Events, judgement, &r.Facts))
	}
	return &p
}

// portable replaces the paths of this machine in a plan or a system file, and lists what they named. A plan also gets
// the given provenance, which is nil for a system file.
func portable(text []byte, provenance *rundir.Provenance) (_ []byte, needs []string) {
	var document yaml.Node
	if yaml.Unmarshal(text, &document) != nil || len(document.Content) != 1 {
		return text, nil
	}
	root := document.Content[0]
	for i := 0; i+1 < len(root.Content); i += 2 {
		key := root.Content[i].Value
		if key == "copy-of" || key == rundir.ProvenanceKey { // The former names a file of this machine.
			root.Content = slices.Delete(root.Content, i, i+2)
		}
	}
	if provenance != nil {
		var added yaml.Node
		_ = added.Encode(map[string]any{rundir.ProvenanceKey: provenance}) // It has only texts and booleans.
		root.Content = append(root.Content, added.Content...)
	}
	for pairs := root.Content; len(pairs) >= 2; pairs = pairs[2:] {
		key, value := pairs[0], pairs[1]
		key.HeadComment = "" // the command for this machine
		switch was := value.Value; key.Value {
		case "runs":
			value.SetString(DefaultPlan().Runs)
		case "directory":
			value.SetString("")
			needs = append(needs, "the system's own files in the same directory (they were in "+was+")")
		case "system-version":
			if workcopy.Is(was) {
				value.SetString(".")
			}
		case "node-binary", "agent-binary", "upgrade-to", "ssh-key", "ssh-known-hosts":
			if strings.Contains(was, "/") {
				value.SetString("./" + key.Value + "/" + filepath.Base(was)) // two programs may have one name
				needs = append(needs, "the file "+value.Value+" (it was "+was+")")
			}
		}
	}
	changed, err := yaml.Marshal(root)
	if err != nil {
		return text, nil
	}
	return changed, needs
}

// unchangedVersion matches a [Version] that Git can check out: a tag or a commit, without changes.
var unchangedVersion = lazy.Compile(`^(v\d[\w.-]*|[0-9a-f]{12})( \([0-9a-f]+\))?$`)

// installCommand returns the command that builds a version of Capsize in a clone, or "" if there is none. It names no
// address, because Capsize is not published and a stranger could register the path of its module.
func installCommand(version string) string {
	match := unchangedVersion.FindStringSubmatch(version)
	if match == nil {
		return ""
	}
	return "git checkout " + match[1] + " && CGO_ENABLED=0 go install ./cmd/checker"
}

// recordCommit records the commit of a system file's directory, unless the job of CI has named one.
func (r *run) recordCommit() {
	if !r.plan.HasSystemFile() || r.Facts().Job.Commit != "" {
		return
	}
	dir := r.plan.system.file.Directory
	commit, _ := remembered(&r.options.Session.commits, dir, func() (string, error) { // It returns no error.
		ctx, cancel := context.WithTimeout(context.Background(), gitTimeout)
		defer cancel()
		return commitOf(ctx, dir), nil
	})
	r.Update(func(f *rundir.Facts) { f.Job.Commit = commit })
}

const gitTimeout = 2 * time.Second

// commitOf returns the commit of the Git repository with a directory; "" if there is none, or if ctx ends first.
func commitOf(ctx context.Context, dir string) string {
	describe := workcopy.Git{Dir: dir}.Command(ctx, "describe", "--always", "--abbrev=12", "--exclude=*",
		"--dirty= with changes")
	describe.Cancel = func() error { return describe.Process.Signal(os.Interrupt) } // a kill would leave index.lock
	describe.WaitDelay = gitTimeout
	out, _ := describe.Output() // empty without Git or a repository
	return strings.TrimSpace(string(out))
}
