package harness

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// resolveSecrets reads the secrets that the plan and its system file name, and adopts those that they have in clear
// text. Validate does not, because a run can be judged and listed without them.
func (p *resolvedPlan) resolveSecrets() error {
	p.NodeEnv = secrets.Rewrite(p.NodeEnv, secrets.WithAbsolutePaths) // the saved plan is repeated in any directory
	p.NodeArgs = secrets.Rewrite(p.NodeArgs, secrets.WithAbsolutePaths)
	p.Settings = secrets.Rewrite(p.Settings, secrets.WithAbsolutePaths)
	var missing []string
	if err := secrets.Resolve("", p.Plan); err != nil {
		missing = append(missing, err.Error())
	}
	spec := p.system.file
	if err := secrets.Resolve(spec.Directory, spec); err != nil {
		missing = append(missing, p.SystemFile+": "+err.Error())
	}
	if len(missing) > 0 {
		return &UsageError{Reason: strings.Join(missing, "; ")}
	}
	if err := ReferToSecrets(&p.Plan); err != nil {
		return &UsageError{Reason: err.Error()}
	}
	if p.HasSystemFile() {
		secrets.Preserve(secrets.ReaderOf(spec.Expected))
	} else if secrets.InUse() {
		if isDocumented := p.documentedErrors(); isDocumented != nil {
			secrets.PreserveResult(p.System, isDocumented)
		}
	}
	return nil
}

// ReferToSecrets replaces the obvious secrets that the plan has in clear text by references such as
// secret(env:DB_PASSWORD), as a run does before it saves its plan. From then on this process and its children know the
// values of these references, and of those that a run saves in its copy of the system file.
func ReferToSecrets(p *Plan) error {
	mask.LearnEnvironment()
	if file := systemFileOf(p); file != nil {
		if err := file.adoptSecrets(); err != nil {
			return fmt.Errorf("%s: %w", p.SystemFile, err)
		}
	}
	text, err := yaml.Marshal(p)
	if err != nil {
		return fmt.Errorf("encode the plan: %w", err)
	}
	referring, err := mask.Refer(text)
	if err != nil || bytes.Equal(referring, text) {
		return err
	}
	return yaml.Unmarshal(referring, p)
}

func adoptSecretsOf(spec *command.Spec) error {
	// The install command may not have written the templates yet. The system reads them again, and reports their errors.
	templates, _ := spec.TemplateTexts()
	for _, template := range templates {
		mask.LearnTemplate(template)
	}
	text, err := yaml.Marshal(spec)
	if err != nil {
		return err
	}
	_, err = mask.Refer(text)
	return err
}

// checkSecretsOf rejects a schedule whose triggers spell out a secret, because a run saves them as they are.
func checkSecretsOf(planned nemesis.Schedule) error {
	for _, step := range planned.Steps {
		for _, trigger := range []*schedule.Trigger{step.When, step.Until} {
			if trigger == nil {
				continue
			}
			if err := mask.CheckPattern("log", trigger.Log); err != nil {
				return &UsageError{Reason: "the schedule: " + err.Error()}
			}
		}
	}
	return nil
}

// variablesOf returns the environment variables from which a saved run reads its secrets.
func variablesOf(dir Directory) []string {
	plan, _ := yamlfile.Read(dir.Plan())
	system, _ := yamlfile.Read(dir.System()) // Not every run has a system file.
	return secrets.VariablesIn([]string{string(plan), string(system)})
}

// announceSecrets names the secrets that Capsize has recognized by itself, and the variables that a repetition needs.
func (r *run) announceSecrets() {
	inFiles := r.plan.system.file.LearnSecrets()
	if !secrets.InUse() {
		return
	}
	isUnset := func(name string) bool { return os.Getenv(name) == "" }
	variables := lists.Filter(variablesOf(r.Dir), isUnset)
	if found := lists.Union(variables, inFiles); len(found) > 0 {
		r.progress.Say("Capsize hides %s, but may have missed other secrets", lists.And(found))
	}
	if len(variables) > 0 {
		r.progress.Say("set %s to repeat this run", lists.And(variables))
	}
}

const referenceTrace = "trace.jsonl.zst"

// hideSecretsOfNodes removes the secrets from the files that the nodes wrote: those that were collected, and those that
// remain with --keep-data.
func (r *run) hideSecretsOfNodes() error {
	if !secrets.HidesAny() {
		return nil
	}
	// The reference node's traces are large, and have no secret. If the node was killed, the tail of its trace also has an
	// offset into the compressed part, which must not change.
	hasTail := func(node string) bool {
		return files.Exists(filepath.Join(r.Dir.Node(node), referenceTrace+tracefile.TailName))
	}
	keepsTraces := !secrets.InUse() || slices.ContainsFunc(r.Facts().Nodes, hasTail)
	var problems []error
	for _, dir := range []string{r.Dir.Node(""), r.Dir.Cluster()} {
		_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if keepsTraces && strings.HasPrefix(filepath.Base(path), referenceTrace) {
				return nil
			}
			var info fs.FileInfo
			if err == nil {
				info, err = entry.Info()
			}
			if err == nil && info.Mode().IsRegular() && rundir.MayHaveSecrets(path) && !isCompiled(path, info.Mode()) {
				err = secrets.HideInFile(path)
			}
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				problems = append(problems, fmt.Errorf("remove the secrets from %s: %w", path, err))
			}
			return nil
		})
	}
	return errors.Join(problems...)
}

// isCompiled reports whether a file is a compiled program, which would not survive a change. The mode does not suffice
// for that, because a rendered configuration is executable by default.
func isCompiled(path string, mode fs.FileMode) bool {
	if mode&0o111 == 0 {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false // the change reports it
	}
	defer func() { _ = file.Close() }() // only read
	const headerLength = 16             // within which each format of programs has a byte that no text has
	text := bufio.NewReader(file)
	for range headerLength {
		c, _, err := text.ReadRune()
		if err != nil {
			break
		}
		if c == 0 || c == utf8.RuneError {
			return true
		}
	}
	return false
}

// masked returns a judgement without the secrets of its run, for verdict.json and all that is made of it.
func masked(dir Directory, j *Judgement) *Judgement {
	return secrets.RewriteTexts(j, mask.Of(dir.Plan(), dir.System()).Text)
}
