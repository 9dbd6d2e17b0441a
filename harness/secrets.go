package harness

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// resolveSecrets reads the secrets that the plan and its system file name. Validate does not, because a run can be
// judged and listed without them.
func (p *resolvedPlan) resolveSecrets() error {
	p.NodeEnv = secrets.Rewrite(p.NodeEnv, secrets.WithAbsolutePaths) // the saved plan is repeated in any directory
	p.NodeArgs = secrets.Rewrite(p.NodeArgs, secrets.WithAbsolutePaths)
	p.learnObviousSecrets()
	if err := secrets.Resolve("", [][]string{p.NodeEnv, p.NodeArgs}); err != nil {
		return &UsageError{Reason: err.Error()}
	}
	spec := p.system.file
	if err := secrets.Resolve(spec.Directory, spec); err != nil {
		return &UsageError{Reason: p.SystemFile + ": " + err.Error()}
	}
	return nil
}

// learnObviousSecrets keeps the secrets that the plan and its system file have in clear text out of all results.
func (p *Plan) learnObviousSecrets() {
	flags, _ := yaml.Marshal([][]string{p.NodeEnv, p.NodeArgs, p.Settings}) // only strings
	mask.Learn(string(flags))
	if text, err := yamlfile.Read(p.SystemFile); err == nil { // not every plan has one
		mask.Learn(string(text))
	}
}

// noteClearSecrets warns of obvious secrets in the saved plan and system file.
func (r *run) noteClearSecrets() {
	for _, path := range []string{r.Dir.Plan(), r.Dir.System()} {
		text, _ := yamlfile.Read(path) // not every run has a system file
		if _, names := new(mask.Mask).YAML(string(text)); len(names) > 0 {
			r.Note("%s in the run directory has secrets in clear text (%s). Reports mask them, but the saved files do not. "+
				"Write secret(env:NAME) or secret(file:PATH) in their place, and they are never saved",
				filepath.Base(path), strings.Join(names, ", "))
		}
	}
}

// hideSecretsOfNodes removes the named secrets from the files that the nodes wrote: those that were collected, and
// those that remain with --keep-data.
func (r *run) hideSecretsOfNodes() error {
	if !secrets.InUse() {
		return nil
	}
	var problems []error
	for _, dir := range []string{r.Dir.Node(""), r.Dir.Cluster()} {
		_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			var info fs.FileInfo
			if err == nil {
				info, err = entry.Info()
			}
			if err == nil && info.Mode().IsRegular() && survivesChange(path, info.Mode()) {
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

// survivesChange reports whether a file is neither a compiled program nor compressed. The mode and the name do not
// suffice for that, because a rendered configuration is executable by default.
func survivesChange(path string, mode fs.FileMode) bool {
	end := filepath.Ext(path)
	if mode&0o111 == 0 && end != ".zst" && end != ".gz" {
		return true
	}
	file, err := os.Open(path)
	if err != nil {
		return true // the change reports it
	}
	defer func() { _ = file.Close() }() // only read
	const headerLength = 16             // within which each of these formats has a byte that no text has
	text := bufio.NewReader(file)
	for range headerLength {
		c, _, err := text.ReadRune()
		if err != nil {
			break
		}
		if c == 0 || c == utf8.RuneError {
			return false
		}
	}
	return true
}

// masked returns a judgement without the secrets of its run, for verdict.json and all that is made of it.
func masked(dir Directory, j *Judgement) *Judgement {
	return secrets.Rewrite(j, mask.Of(dir.Plan(), dir.System()).Text)
}
