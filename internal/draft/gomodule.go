package draft

import (
	"cmp"
	"fmt"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/draft/compose"
)

// goProgram is the main package that is probably the server.
type goProgram struct {
	// dir and module are absolute paths, and pkg is dir as the system file names it.
	dir, module, pkg string
	// reason is a sentence that says why this package was chosen.
	reason string
	// oneAddressLibrary is a required library whose nodes have one address for all peers, if there is one.
	oneAddressLibrary string
	usesGRPC          bool
	flags             []goFlag
}

// goFlag is a flag that a file defines. Its details are the source text of its default and its usage.
type goFlag struct{ file, name, details string }

var (
	addressFlag       = lazy.Compile(`(?i)addr|port$|listen|bind|^(raft|http|grpc)$`)
	serverName        = lazy.Compile(`(?i)serve|node|daemon|d$`)
	helperPath        = lazy.Compile(`(?i)client|cli\b|ctl|bench|test|tool|script|demo|gen\b|load|example|dashboard|board`)
	oneAddressLibrary = lazy.Compile(`^github\.com/(hashicorp/raft|lni/dragonboat(/v\d+)?)$`)
	// flagDefinition matches a flag of the packages flag and pflag. Its groups are the name, and the default and usage.
	flagDefinition = lazy.Compile(`(?m)\.(?:String|Bool|Duration|U?[Ii]nt\d*)(?:Slice|Array)?(?:Var)?P?\(` +
		`(?:&[\w.]+, )?"([\w.-]+)", (.*, .*")\)\s*$`)
)

// findProgram returns the most likely main package of the repository's Go modules, or nil. The cluster may be nil.
func (w *writer) findProgram(c *cluster) *goProgram {
	dirs := w.mainPackages()
	if len(dirs) == 0 {
		return nil
	}
	slices.SortStableFunc(dirs, func(a, b string) int { return w.rateProgram(b, c) - w.rateProgram(a, c) })
	p := &goProgram{dir: dirs[0], module: w.moduleOf(dirs[0]), pkg: dotted(w.relative(dirs[0]))}
	if p.module != w.repo.root && w.rateProgram(p.dir, c) < 0 {
		return nil // It is a tool in a repository of another language.
	}
	goMod := filepath.Join(p.module, "go.mod")
	source := w.relative(goMod)
	required, err := requiredModules(goMod)
	if err != nil {
		w.note("%s is left out, because it cannot be read: %v", source, err)
		return nil
	}
	w.Sources = append(w.Sources, source)
	p.oneAddressLibrary = cmp.Or(lists.Filter(required, oneAddressLibrary.MatchString)...)
	p.flags = w.flagsOf(p.dir)
	p.usesGRPC = slices.Contains(required, "google.golang.org/grpc")
	p.reason = fmt.Sprintf("This is the only main package of %s.", source)
	if len(dirs) > 1 {
		others := few(lists.Map(dirs[1:], w.relative))
		p.reason = fmt.Sprintf("This main package of %s looks more like the server than %s.", source, others)
	}
	return p
}

func requiredModules(goMod string) ([]string, error) {
	text, err := compose.ReadText(goMod)
	if err != nil {
		return nil, err
	}
	parsed, err := modfile.ParseLax("go.mod", []byte(text), nil)
	if err != nil {
		return nil, err
	}
	return lists.Map(parsed.Require, func(r *modfile.Require) string { return r.Mod.Path }), nil
}

// dotted makes a relative path one that the go command does not take for an import path.
func dotted(name string) string {
	if name == "." || name == ".." || strings.HasPrefix(name, "../") {
		return name
	}
	return "./" + name
}

func isGoSource(name string) bool {
	return path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go")
}

// mainPackages returns the directories of the main packages that belong to a module.
func (w *writer) mainPackages() (dirs []string) {
	isDecided := make(map[string]bool)
	for _, file := range w.repo.find(isGoSource) {
		dir := filepath.Dir(file)
		if isDecided[dir] {
			continue
		}
		text, _ := compose.ReadText(file) // An unreadable file has no package clause.
		parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.PackageClauseOnly)
		if err != nil || strings.Contains(text, "build ignore") || strings.Contains(text, "build tools") {
			continue
		}
		isDecided[dir] = true
		if parsed.Name.Name == "main" && w.moduleOf(dir) != "" {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// moduleOf returns the root of the module that has a directory of the repository, or else "".
func (w *writer) moduleOf(dir string) string {
	for ; !files.Exists(filepath.Join(dir, "go.mod")); dir = filepath.Dir(dir) {
		if dir == w.repo.root {
			return ""
		}
	}
	return dir
}

// rateProgram returns how much speaks for a main package as the server.
func (w *writer) rateProgram(dir string, c *cluster) int {
	name, _ := below(w.repo.root, dir)
	var builds, commandLine []string
	if c != nil {
		builds = c.dockerfile.GoBuilds
		commandLine = slices.Concat(c.nodes[0].Entrypoint, c.nodes[0].Command, c.dockerfile.CommandLine)
	}
	isBuilt := func(word string) bool { return path.Clean(word) == name || isGoSource(word) && path.Dir(word) == name }
	return sum([]sign{
		{slices.ContainsFunc(builds, isBuilt), 4},
		{slices.Contains(lists.Map(commandLine, path.Base), filepath.Base(dir)), 4},
		{serverName.MatchString(path.Base(name)), 2},
		{name == "." || plainName(path.Base(name)) == w.name, 1},
		{helperPath.MatchString(name), -3},
	})
}

// writeProcess writes the keys that start a node without a compose file. The program may be nil.
func (w *writer) writeProcess(p *goProgram) {
	start := "[" + gap("the command line of a node") + "]"
	if p == nil {
		w.section("Neither a compose file nor a Go module says how a node is built. These files are copied to each node.")
		w.line("files: [{from: %s}]", gap("the program or its directory"))
		w.writeInstall(nil)
	} else {
		program := w.writeBuild(p)
		start = fmt.Sprintf("[%s, %s]", scalar("./"+program), gap("the arguments of a node"))
	}
	peer := w.writeUsualPorts(p)
	w.section(`Each argument is a template, such as '--id={{.Node}}', '--listen={{.Listen "client"}}' or ` +
		`'--data={{.Dir}}/data'. A file with template: true can use the same names.`)
	w.line(commaHint, peer)
	if p != nil {
		w.listFlags(p)
	}
	w.line("start: %s", start)
	w.section("Disk faults reach this directory below the node's. Remove the line if a node stores nothing.")
	w.line("data: data")
	w.section(`If the nodes join the first one, start them in order, and give the others its address, as in ` +
		`'{{if .Index}}{{(index .Peers 0).Dial "client"}}{{end}}'. Or add steps, each of which is an HTTP request, ` +
		"a gRPC method or a command:")
	w.line("# start-after: serving")
	w.line(formHint)
}

// writeUsualPorts writes the ports of a program, which may be nil, and returns the name of the port for peers.
func (w *writer) writeUsualPorts(p *goProgram) string {
	w.section("A run chooses free ports if it must, so pass them to the node.")
	isAddress := func(f goFlag) bool { return addressFlag.MatchString(f.name) }
	if p != nil && len(lists.Filter(p.flags, isAddress)) == 1 {
		w.comment("", "The program has only one flag for an address, so clients and peers seem to share a port.")
		w.line("ports: {client: {number: 8080, peer: true}}")
		return "client"
	}
	w.comment("", "If clients and peers share one port, remove peer and give client peer: true.")
	w.line("ports: {client: {number: 8080}, peer: {number: 8081, peer: true}}")
	return "peer"
}

// writeBuild writes how a Go program gets to the nodes, and returns its name there.
func (w *writer) writeBuild(p *goProgram) string {
	name := plainName(filepath.Base(p.dir))
	inModule, _ := below(p.module, p.dir)
	install := []string{"go", "build", "-o", "bin/" + name, dotted(inModule)}
	if module := w.relative(p.module); module != "." {
		install = slices.Insert(install, 1, "-C", module)
	}
	w.section("%s", p.reason)
	w.line("package: %s", scalar(p.pkg))
	w.writeInstall(install)
	w.line("files: [{from: %s}]", scalar(w.relative(filepath.Join(p.module, "bin", name))))
	if p.oneAddressLibrary != "" {
		w.section("go.mod requires %s, in which all peers reach a node at the same address.", p.oneAddressLibrary)
		w.line("one-address: true")
	}
	return name
}

// flagsOf returns the flags that a program defines in its own package, or in a package for commands or settings.
func (w *writer) flagsOf(main string) (all []goFlag) {
	const maxFlags, minFlags = 40, 3
	for _, file := range w.repo.find(isGoSource) {
		dir := filepath.Dir(file)
		isOwn := dir == main
		if !isOwn && !slices.Contains([]string{"cmd", "config", "serve"}, filepath.Base(dir)) {
			continue
		}
		text, _ := compose.ReadText(file) // An unreadable file has no flags.
		flags := flagDefinition.FindAllStringSubmatch(text, maxFlags-len(all))
		if len(flags) == 0 || !isOwn && (len(flags) < minFlags || !serverFile.MatchString(filepath.Base(file))) {
			continue
		}
		for _, flag := range flags {
			all = append(all, goFlag{w.relative(file), flag[1], flag[2]})
		}
	}
	return all
}

func (w *writer) listFlags(p *goProgram) {
	for i, flag := range p.flags {
		if i == 0 || flag.file != p.flags[i-1].file {
			w.comment("", "%s defines these flags:", flag.file)
		}
		w.comment("", "--%s: %s", flag.name, flag.details)
	}
}

var serverFile = lazy.Compile(`start|serve|run|root|config|flags`)
