package cli

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

//go:embed templates/*.tmpl
var templates embed.FS

// workflow has the values of a template for CI.
type workflow struct {
	platform        string
	Repository, Ref string // of Capsize
	System          string // a built-in one, or a file relative to the root of the user's repository
	WorkingCopy     string // the source of a built-in system, relative to that root
	Simulates       bool   // it runs in virtual time
	IsSupervised    bool   // it needs the supervisor for that, and so privileges that the job may lack
	LacksRules      bool   // no rule of Raft can apply to it
	Stage           string // on GitLab
}

// projectFile is a file that init creates.
type projectFile struct {
	path string
	text []byte
	next string // what the user does with it; may be empty
}

// plainRef matches names of git revisions that are neither options nor expressions.
var plainRef = lazy.Compile(`^\w[\w./+-]*$`)

// validate rejects values that the platforms would evaluate, or that must not be committed.
func (w workflow) validate() error {
	evaluated := func(text string) bool {
		return strings.ContainsFunc(text, func(r rune) bool { return r == '$' || !unicode.IsPrint(r) || r == '\uFFFD' })
	}
	address, err := url.Parse(w.Repository) // fails for git@host:path, which has no password
	switch {
	case w.platform != "github" && w.platform != "gitlab":
		return harness.InvalidValue("--ci", w.platform, "github or gitlab")
	case err == nil && address.User != nil && strings.HasPrefix(address.Scheme, "http"):
		return &harness.UsageError{Reason: "--repository has a user or a token, which would be committed with the " +
			"workflow: omit it, and let an earlier step configure the credentials of git"}
	case w.Repository == "" || evaluated(w.Repository):
		return harness.InvalidValue("--repository", w.Repository, "the address of a git repository of Capsize that you "+
			"trust and that CI can clone; there is no default, because Capsize has no public address yet")
	case !plainRef.MatchString(w.Ref):
		return harness.InvalidValue("--ref", w.Ref, "a tag, a branch or a commit")
	case !filepath.IsLocal(w.System):
		return harness.InvalidValue("FILE", w.System, "a file in the repository of the working directory")
	case w.WorkingCopy != "" && (!filepath.IsLocal(w.WorkingCopy) || !words.IsPlain(w.WorkingCopy)):
		return harness.InvalidValue("--system-version", w.WorkingCopy,
			"a directory in the repository of the working directory, without spaces or characters that CI would evaluate")
	case evaluated(w.System):
		return harness.InvalidValue("FILE", w.System, "a name of printable characters without $, which CI would evaluate")
	}
	return nil
}

// pinnedRef returns the revision of Capsize that the user has named, or else that of this program; "" if it is unknown.
func (w workflow) pinnedRef() string { return cmp.Or(w.Ref, self.Revision()) }

// unpinnedWarning is printed if a workflow has no pinned revision.
const unpinnedWarning = "warning: this checker does not know its own commit, so the workflow has the ref HEAD, and " +
	"runs whatever is newest in the repository of Capsize: replace HEAD with a tag or a commit, or pass --ref"

// Arguments returns the flags that each test of a working copy has; nothing for a system file.
func (w workflow) Arguments() string {
	if w.WorkingCopy == "" {
		return ""
	}
	return "--system-version " + w.WorkingCopy + " --known shipped"
}

// inRepository returns a path relative to the root of the repository. It begins with "./", so that it is taken for a
// path, whatever its extension.
func inRepository(path string) string {
	dir := workcopy.Locate("", filepath.Dir(path))
	relative, err := filepath.Rel(workcopy.Locate("", repositoryRoot()), filepath.Join(dir, filepath.Base(path)))
	if err != nil {
		return path // it is on another volume, which [workflow.validate] rejects
	}
	if relative == "." {
		return relative
	}
	return "./" + filepath.ToSlash(relative)
}

// files returns the files that test the system in CI. They belong in the root of the repository.
func (w workflow) files() (list []projectFile, err error) {
	root := repositoryRoot()
	w.platform = strings.ToLower(w.platform)
	w.Ref = cmp.Or(w.pinnedRef(), "HEAD")
	if err := w.validate(); err != nil {
		return nil, err
	}
	if !w.Simulates && w.WorkingCopy == "" {
		w.Simulates, w.IsSupervised = canSimulate(filepath.Join(root, w.System))
		w.LacksRules = lacksRules(filepath.Join(root, w.System))
	}
	const included = ".gitlab/capsize.yml"
	switch own := filepath.Join(root, ".gitlab-ci.yml"); {
	case w.platform == "github":
		action, _ := capsize.Source.ReadFile("action.yml") // it is embedded
		list = []projectFile{
			{path: filepath.Join(root, ".github/workflows/capsize.yml")},
			{path: filepath.Join(root, ".github/actions/capsize/action.yml"), text: action},
		}
	case files.Exists(own):
		w.Stage = testStage(own)
		list = []projectFile{{
			path: filepath.Join(root, included),
			next: "add {local: " + included + "} to the list \"include\" of .gitlab-ci.yml, and create a pipeline schedule",
		}}
	default:
		w.Stage = "test"
		list = []projectFile{{path: own, next: "create a pipeline schedule for the nightly search"}}
	}
	list[0].text, err = fillTemplate(w.platform+".tmpl", w)
	return list, err
}

// canSimulate reports whether a system file describes a program that can run in virtual time, and whether that needs
// the supervisor.
func canSimulate(path string) (can, isSupervised bool) {
	plan := harness.DefaultPlan()
	plan.System, plan.SystemFile = "command", path
	plan.Cluster = plans.Virtual
	harness.KeepSystemFile(&plan)
	plan.Workload = plan.DefaultWorkload()
	return harness.Validate(&plan) == nil, harness.NeedsSupervisor(&plan)
}

// fillTemplate returns the text of a file that a command creates.
func fillTemplate(name string, values any) ([]byte, error) {
	page, err := template.New(name).Funcs(template.FuncMap{"quote": strconv.Quote}).ParseFS(templates, "templates/"+name)
	var text bytes.Buffer
	if err == nil {
		err = page.Execute(&text, values)
	}
	if err != nil {
		return nil, fmt.Errorf("fill in %s: %w", name, err)
	}
	return text.Bytes(), nil
}

// repositoryRoot returns the relative path of the git repository that contains the working directory, or else ".".
func repositoryRoot() string {
	dir, _ := os.Getwd() // without one, no file can be written either
	root, found := files.Checkout(dir)
	if !found {
		return "."
	}
	relative, _ := filepath.Rel(dir, root) // both are absolute
	return relative
}

// testStage returns a stage that the project's pipeline has, because a job in any other one breaks the whole pipeline.
func testStage(pipeline string) string {
	var project struct{ Stages []string }
	text, _ := yamlfile.Read(pipeline)
	for documents := yaml.NewDecoder(bytes.NewReader(text)); documents.Decode(&project) == nil; {
		continue // a header with inputs may precede the pipeline
	}
	stages := slices.DeleteFunc(project.Stages, func(stage string) bool { return stage == ".pre" || stage == ".post" })
	if len(stages) == 0 || slices.Contains(stages, "test") {
		return "test"
	}
	return stages[len(stages)-1] // no other stage waits for it
}

// lacksRules reports whether a system file is complete, but allows no rule. A draft may still get what they need.
func lacksRules(path string) bool {
	if _, err := command.Load(path); err != nil {
		return false
	}
	plan := harness.DefaultPlan()
	plan.System = plankey.SystemOfFile
	plan.SystemFile = path
	return !harness.HasRules(plan)
}
