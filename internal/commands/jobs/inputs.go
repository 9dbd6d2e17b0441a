package jobs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/programs"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// Task is what every worker receives. It keeps the local files below one directory by their absolute paths, the mirror,
// so that relative paths keep their meaning, and removing a prefix makes the paths in its results local again.
type Task struct {
	Args    []string          `json:"args"` // of the checker, without --shard and --runs
	Env     map[string]string `json:"env,omitempty"`
	Workers int               `json:"workers"`
	Collect bool              `json:"collect,omitempty"`
	Dir     string            `json:"dir"` // the local working directory

	Absolute  []string `json:"absolute,omitempty"`  // paths that Args, Env and Documents may have as values
	Documents []string `json:"documents,omitempty"` // YAML files that name other files
	Path      []string `json:"path,omitempty"`      // directories of programs that were found in $PATH
	Kubectl   string   `json:"kubectl,omitempty"`   // the local one, for an image that has none
	InImage   []string `json:"inImage,omitempty"`   // files that the image has below imageDir

	Attached bool              `json:"attached,omitempty"` // a checker outside the cluster fetches the results
	Secrets  map[string]string `json:"secrets,omitempty"`  // variables; never in a manifest
}

// absolute returns the path of a local file from the root.
func (j *Job) absolute(path string) string {
	if !filepath.IsAbs(path) {
		path = filepath.Join(j.Task.Dir, path)
	}
	return filepath.ToSlash(filepath.Clean(path))
}

// addName lets the workers translate a path that the user may have written.
func (j *Job) addName(path string) {
	if filepath.IsAbs(path) && filepath.Dir(path) != path {
		j.Task.Absolute = lists.AppendNew(j.Task.Absolute, path)
	}
}

// AddDocuments adds YAML files, such as a configuration file or a matrix, except for those that do not exist.
func (j *Job) AddDocuments(ctx context.Context, paths ...string) error {
	for _, path := range paths {
		if files.Exists(path) && !slices.Contains(j.Task.Documents, j.absolute(path)) {
			j.Task.Documents = append(j.Task.Documents, j.absolute(path))
		}
	}
	return j.AddFiles(ctx, "", paths...)
}

// AddFiles adds the files and directories that exist among some paths, which are relative to dir.
func (j *Job) AddFiles(ctx context.Context, dir string, paths ...string) error {
	list := &command.Spec{Name: "workers", Directory: dir}
	for _, path := range paths {
		isAbsolute := filepath.IsAbs(path) && files.Exists(path)
		isInDir := path != "" && files.Exists(filepath.Join(dir, path))
		if isAbsolute || isInDir {
			list.Files = append(list.Files, command.File{From: path})
		}
	}
	return j.install(ctx, list)
}

// install runs the install command of a system file, because the workers have no compiler, and adds its files
// with the secrets that its templates name.
func (j *Job) install(ctx context.Context, spec *command.Spec) error {
	plain := lists.Map(spec.Files, func(f command.File) command.File { // the workers execute the templates
		f.Template = false
		return f
	})
	system, err := command.New(ctx,
		&command.Spec{Name: spec.Name, Directory: spec.Directory, Install: spec.Install, Files: plain})
	if err != nil {
		return fmt.Errorf("prepare the files for the workers: %w", err)
	}
	found, err := system.Files(ctx)
	if err != nil {
		return fmt.Errorf("list the files for the workers: %w", err)
	}
	if j.files == nil {
		j.files = make(map[string]bool)
	}
	for _, file := range found {
		j.files[j.absolute(file.Local)] = true
	}
	for _, file := range spec.Files {
		j.addName(file.From)
		if path, err := exec.LookPath(file.From); err == nil && filepath.Base(file.From) == file.From && j.files[path] {
			j.Task.Path = append(j.Task.Path, filepath.Dir(path))
		}
	}
	texts, err := spec.TemplateTexts()
	if err != nil {
		return fmt.Errorf("read the templates for the workers: %w", err)
	}
	return j.addSecrets(spec.Directory, texts)
}

// AddPlans adds the files and the secrets that plans name. The workers only validate the unused ones.
func (j *Job) AddPlans(ctx context.Context, used, unused []harness.Plan) error {
	added := make(map[string]bool)
	for i, plan := range slices.Concat(used, unused) {
		key := fmt.Sprintf("%q", []any{
			plan.System, plan.SystemVersion, plan.SystemFile, plan.Schedule, plan.NodeBinary, plan.AgentBinary, plan.UpgradeTo,
			plan.NodeEnv, plan.NodeArgs, plan.Cluster,
		})
		if added[key] {
			continue
		}
		added[key] = true
		if err := j.AddDocuments(ctx, plan.SystemFile, plan.Schedule); err != nil {
			return err
		}
		if i >= len(used) {
			continue
		}
		if err := j.addPrograms(ctx, &plan); err != nil {
			return err
		}
	}
	return nil
}

func (j *Job) addPrograms(ctx context.Context, plan *harness.Plan) error {
	if workcopy.Is(plan.SystemVersion) {
		return harness.InvalidValue("--system-version", plan.SystemVersion,
			"a release, because workers do not get a working copy; --shard divides a search among machines that have it")
	}
	j.makesPods = j.makesPods || plan.Cluster == "kubernetes"
	if j.makesPods && j.Task.Attached && runtime.GOOS != "windows" {
		j.Task.Kubectl, _ = exec.LookPath("kubectl") // Run reports a missing one
	}
	if err := j.AddFiles(ctx, "", plan.NodeBinary, plan.AgentBinary, plan.UpgradeTo, j.Task.Kubectl); err != nil {
		return err
	}
	if err := j.addSecrets("", [][]string{plan.NodeEnv, plan.NodeArgs}); err != nil {
		return err
	}
	if plan.SystemFile != "" {
		return j.addSystemFile(ctx, plan)
	}
	if plan.Cluster == plans.Virtual {
		return j.addSimulator(ctx, plan)
	}
	if usesInstalledProgram(plan) {
		return j.install(ctx, &command.Spec{Files: []command.File{{From: plan.System}}})
	}
	return nil
}

// addSimulator adds the program that runs a plan in virtual time, because the pods have no compiler.
func (j *Job) addSimulator(ctx context.Context, plan *harness.Plan) error {
	path, limits, err := harness.RunOptions{Session: &j.builds, Out: j.Out}.BuildSimulator(ctx, *plan)
	if err != nil {
		return err
	}
	j.Task.Env[virtual.BuiltVariable] = path
	j.Task.Env[virtual.LimitsVariable] = strings.Join(limits, "\n")
	return j.AddFiles(ctx, "", path)
}

// usesInstalledProgram reports whether a built-in system, such as etcd, would run a program from the local $PATH.
func usesInstalledProgram(plan *harness.Plan) bool {
	if programs.Has(plan.System) || runtime.GOOS != "linux" || plan.NodeBinary != "" || plan.SystemVersion != "" {
		return false
	}
	_, err := exec.LookPath(plan.System)
	return err == nil
}

// addProtos adds the proto files of a system file, with their imports.
func (j *Job) addProtos(ctx context.Context, spec *command.Spec) error {
	paths, err := spec.ProtoFiles()
	if err != nil {
		return err
	}
	for _, dir := range spec.ProtoPaths {
		j.addName(dir)
	}
	return j.AddFiles(ctx, "", paths...)
}

// addSystemFile adds what the system file of a plan names.
func (j *Job) addSystemFile(ctx context.Context, plan *harness.Plan) error {
	spec, err := command.Load(plan.SystemFile)
	if err != nil {
		return err
	}
	j.origins = append(j.origins, spec.Origin())
	j.addName(spec.Directory)
	if err := j.addSecrets(spec.Directory, spec); err != nil {
		return err
	}
	if spec.Model != nil && spec.CopyOf == nil {
		if err := j.AddFiles(ctx, spec.Directory, spec.Model.File); err != nil {
			return err
		}
	}
	if plan.Cluster == plans.Virtual {
		isData := func(f command.File) bool { return !protocol.HasPackage(spec, []string{cmp.Or(f.To, f.From)}) }
		data := &command.Spec{Name: spec.Name, Directory: spec.Directory, Files: lists.Filter(spec.Files, isData)}
		if err := j.install(ctx, data); err != nil {
			return err
		}
		if err := j.addProtos(ctx, spec); err != nil {
			return err
		}
		return j.addSimulator(ctx, plan)
	}
	if err := j.install(ctx, spec); err != nil {
		return err
	}
	if err := j.addProtos(ctx, spec); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(spec.Releases)) {
		if release, err := spec.InRelease(name); err == nil && (name == plan.UpgradeTo || plan.Schedule != "") {
			if err := j.install(ctx, release); err != nil {
				return err
			}
		}
	}
	return j.AddFiles(ctx, spec.Directory, slices.DeleteFunc(spec.Client.Program, func(word string) bool {
		word = files.Resolve(spec.Directory, word)
		info, err := os.Stat(word) // the image has its own interpreters
		return err != nil || !info.Mode().IsRegular() || strings.HasPrefix(word, "/usr/bin/") || filepath.Dir(word) == "/bin"
	})...)
}

func (j *Job) addSecrets(dir string, data any) error {
	if j.secrets == nil {
		j.secrets = make(map[string]string)
	}
	if err := secrets.Export(j.secrets, dir, data); err != nil && j.Task.Attached {
		return &harness.UsageError{Reason: err.Error()}
	}
	return nil
}

// namedFiles returns the local paths of the files that a worker receives, by their names in the archive.
func (j *Job) namedFiles() (map[string]string, error) {
	named := make(map[string]string)
	var size harness.Bytes
	for path := range j.files {
		if info, err := os.Stat(path); err == nil && !slices.Contains(j.Task.InImage, path) {
			named[strings.TrimPrefix(path, "/")] = path
			size += harness.Bytes(info.Size())
		}
	}
	if size > inputLimits.bytes || len(named) > inputLimits.files {
		return nil, &harness.UsageError{Reason: fmt.Sprintf("workers receive at most %s in %d files, but the tests need %d "+
			"bytes in %d: name fewer files in the system file", inputLimits.bytes, inputLimits.files, size, len(named))}
	}
	return named, nil
}

// forPlatform replaces the programs among named files by those for the platform of a pod. It leaves out a kubectl for
// which there is no such replacement, because the image may have one.
func (j *Job) forPlatform(
	ctx context.Context, named map[string]string, platform clusters.Platform,
) (map[string]string, error) {
	replaced := maps.Clone(named)
	var programs, tools []clusters.File
	for _, name := range slices.Sorted(maps.Keys(named)) {
		info, err := os.Stat(named[name])
		if err != nil || info.Mode()&0o111 == 0 { // pack reports the error
			continue
		}
		file := clusters.File{Local: named[name], Name: name, Mode: info.Mode()}
		if j.Task.Kubectl != "" && file.Local == j.absolute(j.Task.Kubectl) {
			tools = append(tools, file)
			delete(replaced, name)
		} else {
			programs = append(programs, file)
		}
	}
	programs, err := build.ForPlatform(ctx, programs, platform)
	if err != nil {
		return nil, err
	}
	tools, _ = build.ForPlatform(ctx, tools, platform)
	for _, file := range slices.Concat(programs, tools) {
		replaced[file.Name] = file.Local
	}
	return replaced, nil
}

// inputs returns the files that a worker waits for, by name: the task, and an archive of the named files.
func (j *Job) inputs(named map[string]string) (map[string][]byte, error) {
	task, err := json.MarshalIndent(j.Task, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode the task: %w", err)
	}
	var archive bytes.Buffer
	if err := pack(&archive, named); err != nil {
		return nil, err
	}
	return map[string][]byte{taskFile: task, filesFile: archive.Bytes()}, nil
}
