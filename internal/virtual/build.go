package virtual

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/gobuild"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
	"github.com/capsize-raft/capsize/internal/instrument/overlay"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/virtual/libraries"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
	"github.com/capsize-raft/capsize/systems"
)

// A Builder builds each simulator once, so that a search tests one version of the source even if the user edits it
// meanwhile. The zero value is ready for use, and it is safe for concurrent use.
type Builder struct {
	// Delve is the path of that debugger, if the programs are built for it and each job runs under it on the terminal.
	// Only one job may then run at a time.
	Delve string

	mu sync.Mutex
	// programs has the programs by the names of their inputs.
	programs map[string]*Program
}

// Input is what a simulation is built from.
type Input struct {
	// Name identifies the input for its [Builder].
	Name string
	// Source returns the program of the nodes. It may download that.
	Source func(context.Context) (systems.Source, error)
	// Helpers has the packages of the programs that run beside the nodes, by their names.
	Helpers map[string]string
	// Flags are flags of the go command for all programs. They replace what Source says.
	Flags []string
	// Adapter is nil for a system file, which the simulator reads itself.
	Adapter systems.Simulated
	// WritesTraces is true if the nodes do, so that no check depends on the hooks in their library.
	WritesTraces bool
	// CallsGRPC is true if the system file has gRPC calls. Otherwise the simulator is built without their libraries.
	CallsGRPC bool
}

// InputOfFile returns the input of a system file. The simulation gets the build tags of the real program.
func InputOfFile(spec *command.Spec) Input {
	source := systems.Source{Dir: spec.Directory, Package: spec.Package, Tags: buildTags(spec.Install)}
	flags := secrets.Rewrite(spec.BuildFlags, secrets.Expand)
	return Input{
		Name:    fmt.Sprintf("%q %q %q %t", source, spec.Packages, flags, spec.UsesGRPC()),
		Helpers: spec.Packages, Flags: flags, CallsGRPC: spec.UsesProtos(),
		Source: func(context.Context) (systems.Source, error) { return source, nil },
	}
}

const simulatorPackage = self.Module + "/internal/virtual/simulator"

// The pods of --workers have no compiler, so these variables have the path and the limits of the program that they run.
const (
	BuiltVariable  = "_CAPSIZE_PROGRAM"
	LimitsVariable = "_CAPSIZE_PROGRAM_LIMITS" // one in each line
)

// Build returns the simulation of an input. It tells a person on progress what it does, unless that is nil.
func (b *Builder) Build(ctx context.Context, input Input, progress io.Writer) (*Program, error) {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" && runtime.GOARCH != "arm64" {
		return nil, fmt.Errorf("whole programs run in virtual time only on Linux for amd64 and arm64, not on %s for %s",
			runtime.GOOS, runtime.GOARCH)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.programs == nil {
		b.programs = make(map[string]*Program)
	}
	if p := b.programs[input.Name]; p != nil {
		return p, nil
	}
	if path := os.Getenv(BuiltVariable); path != "" {
		b.programs[input.Name] = &Program{path: path, Limits: lines(os.Getenv(LimitsVariable))}
		return b.programs[input.Name], nil
	}
	parts, err := input.resolve(ctx)
	if err != nil {
		return nil, errors.Join(ctx.Err(), err)
	}
	cache := filepath.Join(scratch.CacheDir(), "simulations")
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return nil, fmt.Errorf("make the cache of simulations: %w", err)
	}
	work, err := scratch.New(cache, build.DirPrefix)
	if err != nil {
		return nil, fmt.Errorf("make a directory for the build: %w", err)
	}
	defer func() { _ = work.Remove() }() // the next build removes what remains
	p := &Program{delve: b.Delve}
	if err := p.build(ctx, parts, buildCache(cache), work.Path, cmp.Or(progress, io.Discard)); err != nil {
		return nil, errors.Join(ctx.Err(), err)
	}
	b.programs[input.Name] = p
	return p, nil
}

// parts is everything that a simulator links.
type parts struct {
	mains   []mainPackage   // the program of the nodes is the last
	flags   buildFlags      // of all programs
	adapter adapterFunction // zero for a system file
	library string          // see [systems.Source]
	traced  bool            // see [Input].WritesTraces
	ownTags string          // the build tags for Capsize's source
	root    string          // of Capsize's source
}

func (in Input) resolve(ctx context.Context) (all parts, err error) {
	if in.Adapter != nil {
		all.adapter, err = nameOf(in.Adapter)
		if err != nil {
			return all, err
		}
	}
	all.flags, err = parseBuildFlags(in.Flags)
	if err != nil {
		return all, err
	}
	source, err := in.Source(ctx)
	if err != nil {
		return all, err
	}
	dir, err := filepath.Abs(source.Dir)
	if err != nil {
		return all, err
	}
	for _, name := range slices.Sorted(maps.Keys(in.Helpers)) {
		all.mains = append(all.mains, locate(dir, in.Helpers[name], name))
	}
	node := locate(dir, source.Package, "")
	node.modFile = source.ModFile
	if file := all.flags.modFile; filepath.IsAbs(file) {
		node.modFile = file
	} else if file != "" {
		node.modFile = filepath.Join(dir, file)
	}
	all.mains = append(all.mains, node)
	all.flags.tags = cmp.Or(all.flags.tags, source.Tags)
	all.library = source.Library
	// An adapter of a user may read a system file of its own, which may have gRPC calls.
	isUsersAdapter := in.Adapter != nil && !strings.HasPrefix(all.adapter.importPath, self.Module+"/")
	if !in.CallsGRPC && !isUsersAdapter {
		all.ownTags = "capsize_no_grpc"
	}
	all.traced = in.WritesTraces
	all.root, err = build.SourceRoot()
	return all, err
}

// mainPackage is a program that becomes part of a simulator.
type mainPackage struct {
	dir, pattern string // for the go command
	helper       string // the name of the program; empty for that of the nodes
	modFile      string // replaces its go.mod, unless it is empty
}

func (m mainPackage) describe() string {
	if m.pattern == "." || strings.HasPrefix(m.pattern, "./") {
		return filepath.Join(m.dir, m.pattern)
	}
	return m.pattern
}

// locate returns the package that a pattern names in a directory.
func locate(dir, pattern, helper string) mainPackage {
	path := filepath.Join(dir, pattern)
	if filepath.IsAbs(pattern) {
		path = pattern
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return mainPackage{dir: path, pattern: ".", helper: helper} // it can be in another module than dir
	}
	return mainPackage{dir: dir, pattern: pattern, helper: helper}
}

// tagsFlag matches the flag -tags of the go command, also within the script of a shell. Arguments end with a zero byte.
var tagsFlag = lazy.Compile(`[\x00\s=]--?tags(?:\x00([^\x00]*)|[= ]+(?:"([^"]*)"|'([^']*)'|([\w.,]*)))`)

// buildTags returns the build tags that a command names, separated by commas.
func buildTags(argv []string) string {
	match := tagsFlag.FindStringSubmatch(strings.Join(argv, "\x00"))
	if match == nil {
		return ""
	}
	return strings.Join(strings.Fields(cmp.Or(match[1:]...)), ",")
}

// build compiles the simulator, unless the cache has that of the same source and the same checker.
func (p *Program) build(ctx context.Context, all parts, cache buildCache, work string, progress io.Writer) error {
	node := all.mains[len(all.mains)-1]
	hooks, err := overlay.Generate(ctx, node.dir)
	if err != nil {
		return err
	}
	listing := rewrite.Listing{Env: hooks.ListEnv(), Tags: all.flags.tags, Mod: all.flags.mod}
	sources, err := p.load(ctx, all.mains, work, listing)
	if err != nil {
		return err
	}
	p.Release = sources[len(sources)-1].ReleaseOf(all.library)
	stamp, err := stampOf(sources, hooks.Version)
	if err != nil {
		return fmt.Errorf("identify the source: %w", err)
	}
	key := cacheKey{Target: fmt.Sprintf("%#v %q", all, p.delve), Version: stamp}
	if entry, err := cache.Get(key); err == nil {
		return p.use(entry)
	}
	began := time.Now()
	fmt.Fprintf(progress, "building %s for virtual time\n", node.describe())
	main, err := all.writeCopies(work, sources, p.delve != "")
	if err != nil {
		return blameOlderGo(err, hooks.Version)
	}
	if again, _ := stampOf(sources, hooks.Version); again != stamp {
		key.Version = work // the source was edited while it was copied, so no later command may use this build
	}
	if err := all.writeWorkspace(ctx, work, hooks.Version); err != nil {
		return fmt.Errorf("write the workspace of the build: %w", err)
	}
	fresh := filepath.Join(work, "capsize.built", simulatorFile)
	command := overlay.Command{
		Dir: work, Progress: progress,
		Env:  []string{gobuild.Static, "GOFLAGS=-buildvcs=false", "GOWORK=" + filepath.Join(work, "go.work")},
		Args: append(p.buildArgs(all.flags.linker), "-o", fresh, "-tags="+all.ownTags, main),
	}
	losses, err := compileHooked(ctx, work, sources[len(sources)-1], func() error { return hooks.Go(ctx, command) })
	if err != nil {
		return errors.New(strings.ReplaceAll(err.Error(), protocol.CopyPrefix, ""))
	}
	if all.traced {
		losses = lists.Filter(losses, func(l edit.Loss) bool { return slices.Contains(openbugs.Causes(), l.Check) })
	}
	fmt.Fprintf(progress, "built in %s\n", time.Since(began).Round(time.Second/10))
	lost, _ := json.Marshal(losses) // They have only strings.
	if err := os.WriteFile(fresh+lossesSuffix, lost, 0o644); err != nil {
		return fmt.Errorf("keep the lost checks of the build: %w", err)
	}
	if err := saveSources(fresh, sources[len(sources)-1].Sources); err != nil {
		return fmt.Errorf("keep the source of the build: %w", err)
	}
	entry, err := cache.Put(key, filepath.Dir(fresh))
	if err != nil {
		return fmt.Errorf("keep the simulator: %w", err)
	}
	return p.use(entry)
}

// An entry of the cache has a simulator, and beside it the lost checks and the editable source of its build.
const (
	simulatorFile = "simulator"
	lossesSuffix  = ".losses"
	sourcesSuffix = ".sources"
)

// use makes the simulator in an entry of the cache that of the program.
func (p *Program) use(entry *cacheEntry) error {
	p.entry = entry
	p.path = filepath.Join(entry.Dir, simulatorFile)
	var losses []edit.Loss
	text, err := os.ReadFile(p.path + lossesSuffix)
	if err == nil {
		err = json.Unmarshal(text, &losses)
	}
	if err != nil {
		return fmt.Errorf("the cache is damaged, so remove %s: %w", entry.Dir, err)
	}
	for _, loss := range losses {
		p.Limits = append(p.Limits, loss.Note)
		p.LostChecks = append(p.LostChecks, loss.Check)
	}
	p.Unobserved = libraries.Unobserved(p.LostChecks)
	return nil
}

// load lists the packages of each program, and notes what the build leaves out of them.
func (p *Program) load(
	ctx context.Context, mains []mainPackage, work string, how rewrite.Listing,
) (sources []*rewrite.Program, err error) {
	for _, main := range mains {
		how.ModFile = main.modFile
		source, err := rewrite.Load(ctx, main.dir, main.pattern, work, how)
		if err != nil && main.helper != "" {
			return nil, fmt.Errorf("packages.%s: %w", main.helper, err)
		}
		if err != nil {
			return nil, err
		}
		for _, pkg := range source.Cgo {
			p.Limits = append(p.Limits, "cgo cannot be simulated, so "+pkg+" was built without it")
		}
		sources = append(sources, source)
	}
	return sources, nil
}

// writeCopies writes the copies of all programs below a directory, and returns the main package that links them.
func (all parts) writeCopies(dir string, sources []*rewrite.Program, debug bool) (main string, err error) {
	var helpers []string
	if all.adapter != (adapterFunction{}) {
		link, err := all.adapter.write(dir)
		if err != nil {
			return "", err
		}
		helpers = append(helpers, link)
	}
	for i, source := range sources {
		options := rewrite.Options{
			Simulator: simulatorPackage, Standard: overlay.ProcessVariables, Helper: all.mains[i].helper,
			Strings: all.flags.variables, Debug: debug,
		}
		if options.Helper == "" {
			options.Helpers = helpers
			options.Cover = true
			options.Library = all.library
		}
		main, err = source.Write(dir, options)
		if err != nil {
			return "", err
		}
		helpers = append(helpers, main)
	}
	return main, nil
}

// blameOlderGo adds the likely cause to an error in source that the toolchain may understand, but not this program.
func blameOlderGo(err error, toolchain string) error {
	own := version.Lang(runtime.Version())
	if own == "" || version.Compare(version.Lang(toolchain), own) <= 0 {
		return err
	}
	return fmt.Errorf("%w; Capsize was built with %s, so build it with %s if the program uses newer syntax",
		err, own, toolchain)
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// stampOf identifies the source of the programs, the toolchain, and the checker, which stands for Capsize's own source.
func stampOf(sources []*rewrite.Program, toolchain string) (string, error) {
	checker, err := os.Executable()
	if err != nil {
		return "", err
	}
	info, err := os.Stat(checker)
	if err != nil {
		return "", err
	}
	var stamp strings.Builder
	stamp.WriteString(fmt.Sprintln(toolchain, info.Size(), info.ModTime().UnixNano()))
	for _, source := range sources {
		digest, err := source.Digest()
		if err != nil {
			return "", err
		}
		stamp.WriteString(digest + "\n")
	}
	return stamp.String(), nil
}

// writeWorkspace makes the copies in a directory a module, which finds Capsize's source beside it. Its go line is that
// of the toolchain, because go list has named the program's GODEBUG settings as differences from that.
func (all parts) writeWorkspace(ctx context.Context, dir, toolchain string) error {
	modules := []string{".", all.root}
	if all.adapter != (adapterFunction{}) {
		more, err := all.adapter.modules(ctx, all.mains[len(all.mains)-1].dir)
		if err != nil {
			return err
		}
		modules = append(modules, more...)
	}
	language := "go " + strings.TrimPrefix(toolchain, "go") + "\n"
	module := "module " + strings.TrimSuffix(protocol.CopyPrefix, "/") + "\n\n" + language
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte(module), 0o644); err != nil {
		return err
	}
	workspace := []byte(language)
	for _, module := range modules {
		workspace = fmt.Appendf(workspace, "use %q\n", module)
	}
	return os.WriteFile(filepath.Join(dir, "go.work"), workspace, 0o644)
}
