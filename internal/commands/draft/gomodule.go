package draft

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
)

// goProgram is the main package that is probably the server.
type goProgram struct {
	// dir and module are absolute paths, and source is the file go.mod as comments name it.
	dir, module, source string
	// candidates are the packages that may be the server, as the system file names them. The first one is dir.
	candidates []string
	// oneAddressLibrary is a required library whose nodes have one address for all peers, if there is one.
	oneAddressLibrary string
	usesGRPC          bool
	// flags has a line for each flag, with the source text of its default and its usage, after a line for its file.
	flags []string
}

var (
	clientProgram     = lazy.Compile(`(?i)(client|cli|ctl|bench\w*)$`)
	settingsFile      = lazy.Compile(`/(cmd|config|serve)/[^/]*(start|serve|run|root|config|flags)[^/]*$`)
	builtFiles        = lazy.Compile(`(^|/)(\.\.\.|[^/]*\.go)$`)
	mainFunction      = lazy.Compile(`(?m)^func main\(\)`)
	serverName        = lazy.Compile(`(?i)serve|node|daemon|d$`)
	helperPath        = lazy.Compile(`(?i)client|cli\b|ctl|bench|test|tool|script|demo|gen\b|load|example|dashboard|board`)
	oneAddressLibrary = lazy.Compile(`github\.com/(hashicorp/raft|lni/dragonboat(/v\d+)?) \S+\s*\n`)
	// flagDefinition matches a flag of the packages flag and pflag. Its groups are the name, and the default and usage.
	flagDefinition = lazy.Compile(`(?m)\.(?:String|Bool|Duration|U?[Ii]nt\d*)(?:Slice|Array)?(?:Var)?P?\(` +
		`(?:&[\w.]+, )?"([\w.-]+)", (.*, (?:.*"|\x60[^\x60]*\x60))\)\s*$`)
)

// findProgram returns the most likely main package of the repository's Go modules, or nil. The cluster may be nil.
func (w *writer) findProgram(c *cluster) *goProgram {
	dirs := w.mainPackages()
	if len(dirs) == 0 {
		return nil
	}
	isServer := func(dir string) bool {
		name, _ := files.RestBelow(dir, w.repo.root)
		return !helperPath.MatchString(name)
	}
	best := lists.Rank(dirs, func(dir string) bool { return w.isInImage(dir, c) },
		func(dir string) bool { return !clientProgram.MatchString(dir) })
	isStarted := func(dir string) bool {
		return c != nil && path.Base(cmp.Or(c.dockerfile.CommandLine(c.nodes[0])...)) == filepath.Base(dir)
	}
	lists.Rank(best, isStarted, isServer, func(dir string) bool { return serverName.MatchString(filepath.Base(dir)) })
	p := &goProgram{dir: best[0], module: w.moduleOf(best[0])}
	p.candidates = lists.Map(best, func(dir string) string { return dotted(w.relative(dir)) })
	if !isServer(p.dir) && !w.isInImage(p.dir, c) {
		if p.module != w.repo.root {
			return nil // It is a tool in a repository of another language.
		}
		p.candidates = append(p.candidates, "a server that you add")
	}
	goMod := filepath.Join(p.module, "go.mod")
	p.source = w.relative(goMod)
	required, err := compose.ReadText(goMod)
	if err != nil {
		w.noteUnread(goMod, err)
		return nil
	}
	w.Sources = append(w.Sources, p.source)
	p.oneAddressLibrary = strings.TrimSpace(oneAddressLibrary.FindString(required + "\n"))
	p.flags = w.flagsOf(p.dir)
	p.usesGRPC = strings.Contains(required, "google.golang.org/grpc ")
	return p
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

// mainPackages returns the directories of the programs that belong to a module. A plugin has no function main, and
// a directory with several of them does not build as a package.
func (w *writer) mainPackages() (dirs []string) {
	mains := make(map[string]int)
	for _, file := range w.repo.find(isGoSource) {
		text, _ := compose.ReadText(file) // An unreadable file has no function.
		isIgnored := strings.Contains(text, "build ignore") || strings.Contains(text, "build tools")
		if dir := filepath.Dir(file); mainFunction.MatchString(text) && !isIgnored && w.moduleOf(dir) != "" {
			dirs = lists.AppendNew(dirs, dir)
			mains[dir]++
		}
	}
	return lists.Filter(dirs, func(dir string) bool { return mains[dir] == 1 })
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

// isInImage reports whether the Dockerfile of the nodes builds a main package. The cluster may be nil.
func (w *writer) isInImage(dir string, c *cluster) bool {
	name, _ := files.RestBelow(dir, w.moduleOf(dir))
	isBuilt := func(word string) bool { return path.Clean(builtFiles.ReplaceAllString(word, "$1.")) == name }
	return c != nil && slices.ContainsFunc(c.dockerfile.GoBuilds, isBuilt)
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
		start = fmt.Sprintf("[%s, %s]", scalar("./"+program), gap("its arguments for one node"))
	}
	w.writeUsualPorts()
	w.section(`Each argument is a template, such as '--id={{.Node}}', '--listen={{.Listen "client"}}' or ` +
		`'--data={{.Dir}}/data'. A file with template: true can use the same names.`)
	w.line(commaHint, "client")
	if p != nil {
		w.listFlags(p)
	}
	w.line("start: %s", start)
	w.section("Disk faults reach this directory below the node's.")
	w.line("data: %s", gap("the directory of the durable data; remove this line if a node stores nothing"))
	w.section(`If the nodes join the first one, start them in order, and give the others its address, as in ` +
		`'{{if .Index}}{{(index .Peers 0).Dial "client"}}{{end}}'. Or add steps, each of which is an HTTP request, ` +
		"a gRPC method or a command:")
	w.line("# start-after: serving")
	w.line(formHint)
}

// writeUsualPorts writes the ports of a node, which are a gap if a server's code decides them.
func (w *writer) writeUsualPorts() {
	const shared = "{client: {number: 8080, peer: true}}"
	const separate = "{client: {number: 8080}, peer: {number: 8081, peer: true}}"
	w.section("A run chooses free ports if it must, so pass them to the node. Templates refer to them by name.")
	ports := gap(separate + "; or " + shared + " if clients and peers share a port")
	if len(w.repo.find(programSource.MatchString)) == 0 {
		ports = shared // An API without a program shows only this port.
	}
	w.line("ports: %s", ports)
}

// writeBuild writes how a Go program gets to the nodes, and returns its name there.
func (w *writer) writeBuild(p *goProgram) string {
	name := plainName(filepath.Base(p.dir))
	inModule, _ := files.RestBelow(p.dir, p.module)
	install := []string{"go", "build", "-o", "bin/" + name, dotted(inModule)}
	if module := w.relative(p.module); module != "." {
		install = slices.Insert(install, 1, "-C", module)
	}
	w.section("This main package of %s is the server. The next keys build %s.", p.source, p.candidates[0])
	w.line("package: %s", choose(p.candidates))
	w.writeInstall(install)
	w.line("files: [{from: %s}]", scalar(w.relative(filepath.Join(p.module, "bin", name))))
	if p.oneAddressLibrary != "" {
		w.section("go.mod requires %s, in which all peers reach a node at the same address.", p.oneAddressLibrary)
		w.line("one-address: %s", gap("true if the nodes use the transport of that library; otherwise false"))
	}
	return name
}

// flagsOf returns the flags that a program defines in its own package, or in a package for commands or settings.
func (w *writer) flagsOf(main string) (lines []string) {
	const maxFlags = 40
	for _, file := range w.repo.find(isGoSource) {
		if filepath.Dir(file) != main && !settingsFile.MatchString(filepath.ToSlash(file)) {
			continue
		}
		text, _ := compose.ReadText(file) // An unreadable file has no flags.
		for i, flag := range flagDefinition.FindAllStringSubmatch(text, max(0, maxFlags-len(lines))) {
			if i == 0 {
				lines = append(lines, w.relative(file)+" defines these flags:")
			}
			lines = append(lines, "--"+flag[1]+": "+flag[2])
		}
	}
	return lines
}

func (w *writer) listFlags(p *goProgram) {
	for _, line := range p.flags {
		w.comment("", "%s", line)
	}
}
