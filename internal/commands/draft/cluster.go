package draft

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
	"github.com/capsize-raft/capsize/internal/commands/draft/pattern"
)

// cluster is the nodes of a compose file.
type cluster struct {
	pattern.Cluster
	project *compose.Project
	// source is the compose file as comments name it.
	source string
	// rivals are the other compose files that have nodes.
	rivals     []string
	nodes      []compose.Service
	dockerfile compose.Dockerfile

	// The name of a configuration file is its path in a container.
	arguments, variables, configs []setting
	// fixed names the settings whose templates are right only for this number of nodes.
	fixed []string
	// knowsPeers is true if a template names another node.
	knowsPeers bool
}

// read collects the hosts and the settings of the nodes.
func (c *cluster) read() error {
	if err := checkSizes(c.nodes); err != nil {
		return err
	}
	c.Names = namesOf(c.nodes)
	c.Hosts = make(map[string]int)
	for i, node := range c.nodes {
		for _, host := range node.Hosts {
			owners := lists.Filter(c.nodes, func(s compose.Service) bool { return slices.Contains(s.Hosts, host) })
			if len(owners) == 1 {
				c.Hosts[host] = i
			}
		}
	}
	c.arguments = argumentsOf(c.nodes)
	c.variables = variablesOf(c.nodes)
	text, _ := compose.ReadText(c.nodes[0].Build.Dockerfile) // A missing file becomes a gap in the install command.
	c.dockerfile = compose.ParseDockerfile(text, c.nodes[0].Build.Target)
	return nil
}

// settings returns all settings. A change of their texts changes those of the cluster.
func (c *cluster) settings() []setting { return slices.Concat(c.arguments, c.variables, c.configs) }

// mentions reports whether any setting contains a text.
func (c *cluster) mentions(part string) bool {
	return slices.ContainsFunc(c.settings(), func(s setting) bool {
		return strings.Contains(strings.Join(s.texts, "\n"), part)
	})
}

// absolute resolves a path in a node's container.
func (c *cluster) absolute(name string) string {
	return compose.Absolute(cmp.Or(c.nodes[0].WorkingDir, c.dockerfile.WorkingDir), name)
}

// writeCluster writes the keys that start the nodes.
func (w *writer) writeCluster(c *cluster, program *goProgram, api *api) {
	w.confirmServices(c)
	if program != nil && c.dockerfile.Exists {
		// A simulation does not read the image, so it needs the whole command line.
		for i, node := range c.nodes {
			c.nodes[i].Entrypoint = c.dockerfile.CommandLine(node)
			c.nodes[i].Command = nil
		}
		c.arguments = argumentsOf(c.nodes)
	}
	volumes, copies := w.sortMounts(c)
	w.findConfigs(c)
	ports := w.findPorts(c, api)
	w.writeImage(c)
	if source := w.findBuiltInHosts(c); source != "" {
		w.writeAliases(c, source)
	}
	w.writePorts(c, ports)
	w.writeData(c, volumes)
	if program != nil {
		w.writePackage(c, program)
		w.listFlags(program)
	}
	w.writeArguments(c)
	if program != nil && program.usesGRPC {
		w.skipServiceConfig(c)
	}
	w.writeVariables(c)
	w.writeFiles(c, copies)
	w.writeFormation(c)
	w.askAboutOthers(c)
	if w.hasServer {
		w.assume("settings", "a node takes the members of its cluster from this file, and not from its code")
	}
}

// wrapper matches a command line that does not begin with the program of a node, or that is unknown.
var wrapper = lazy.Compile(`^(\S*/)?(\S*\.sh|\S*entrypoint\S*|(ba)?sh|env|go|air|make|tini|dumb-init|supervisord)?( |$)`)

// writePackage names the Go program. That is a gap unless the command line of the nodes is known to be its own.
func (w *writer) writePackage(c *cluster, p *goProgram) {
	line := strings.Join(c.dockerfile.CommandLine(c.nodes[0]), " ")
	w.section("With this package of %s, checker simulate runs the program without the image.", p.source)
	value := choose(p.candidates)
	isForeign := w.hasServer && !w.isInImage(p.dir, c)
	if isForeign || wrapper.MatchString(line) || len(c.nodes[0].Entrypoint) == 0 && !strings.HasPrefix(line, "-") {
		value = gap(oneOf(p.candidates) + " once start is the command line of that program; or remove this line")
	} else if slices.Contains(c.fixed, "the aliases") {
		value = gap(oneOf(p.candidates) + " once the program needs no aliases; or remove this line")
	}
	w.line("package: %s", value)
}

// confirmServices says which services are the nodes and what is left out, and asks if there is another reading.
func (w *writer) confirmServices(c *cluster) {
	if len(c.rivals) > 0 {
		w.ask("compose-file", "%s has the cluster; otherwise run checker init with %s", c.source, oneOf(c.rivals))
	}
	if doubt := c.project.Doubt(c.nodes); doubt != "" {
		w.ask("services", "the cluster consists of %s; %s", few(c.Names), doubt)
	}
	w.note("The nodes come from %s in %s. A run names them and their hosts n1, n2 and so on.", few(c.Names), c.source)
	others := lists.Filter(c.project.Services, func(s compose.Service) bool { return !slices.Contains(c.Names, s.Name) })
	if len(others) > 0 {
		w.note("These services are left out, because they do not look like nodes of that cluster: %s.", few(namesOf(others)))
	}
	for _, node := range c.nodes {
		if needed := node.Needed(others); len(needed) > 0 {
			w.ask("without-"+needed[0], "the nodes work without %s, which a run does not start", few(needed))
		}
		if len(node.Unused) > 0 {
			w.note("These settings of the services are not used: %s.", lists.And(node.Unused))
		}
	}
	for _, note := range c.project.Notes {
		w.note("%s", note)
	}
}

// askAboutOthers asks about each service that a run does not start, although the nodes still have its address.
func (w *writer) askAboutOthers(c *cluster) {
	for _, s := range c.project.Services {
		for _, host := range s.Hosts {
			address := regexp.MustCompile(`(^|[^\w.-])` + regexp.QuoteMeta(host) + `($|[^\w.-])`)
			isLeft := func(own setting) bool { return slices.ContainsFunc(own.texts, address.MatchString) }
			isAddress := net.ParseIP(host) != nil || c.mentions(host+":")
			if isAddress && !slices.Contains(c.Names, s.Name) && slices.ContainsFunc(c.settings(), isLeft) {
				w.ask("without-"+s.Name, "the nodes work without %s, whose address %s they still have", s.Name, host)
				w.note("The nodes still have the address %s of %s, which a run does not start. If that is a witness that votes, "+
					"make it a node, and list it under never-lead.", host, s.Name)
			}
		}
	}
}

func (w *writer) writeImage(c *cluster) {
	first := c.nodes[0]
	image := first.Image
	if first.Build.Context == "" {
		w.section("The image is that of %s in %s. Pull or build it before a run.", first.Name, c.source)
	} else {
		w.section("The image is built as for %s in %s.", first.Name, c.source)
		if files.IsBelow(w.path, first.Build.Context) {
			w.comment("", "Add runs to .dockerignore, or the results of each run may cause a new build.")
		}
		image = cmp.Or(image, w.name+":capsize")
		w.assume("build", "the Dockerfile needs no earlier build step")
	}
	origins := lists.Map(c.nodes, func(s compose.Service) string {
		return cmp.Or(strings.Join(w.buildCommand(s.Build, image), " "), s.Image)
	})
	if lists.AllEqual(origins) {
		w.line("image: %s", scalar(image))
	} else {
		w.line("image: %s", gap("one image for all nodes, such as "+image+"; those of the services differ"))
	}
	w.writeInstall(w.buildCommand(first.Build, image))
	if first.WorkingDir != "" {
		w.line("working-dir: %s", scalar(first.WorkingDir))
	}
}

// buildCommand returns the command that builds an image, or nil if the compose file does not build it.
func (w *writer) buildCommand(build compose.Build, image string) []string {
	if build.Context == "" {
		return nil
	}
	dockerfile := w.relative(build.Dockerfile)
	if !files.Exists(build.Dockerfile) {
		dockerfile = mistakes.GapMark("the path of the Dockerfile, which was not found")
	}
	argv := []string{"docker", "build", "--tag=" + image, "--file=" + dockerfile}
	if build.Target != "" {
		argv = append(argv, "--target="+build.Target)
	}
	for _, name := range slices.Sorted(maps.Keys(build.Args)) {
		argv = append(argv, "--build-arg="+name+"="+build.Args[name])
	}
	return append(argv, dotted(w.relative(build.Context)))
}

// sizeSetting matches the name of a setting that gives the number of nodes.
const sizeSetting = `(?i)((?:bootstrap.?expect|(?:cluster|group).?size|(?:num|number.?of|total|expected).?` +
	`(?:nodes|servers|replicas|peers)|(?:node|server|replica)s?.?count)["=:\x00 ]+)`

// template returns the template for a setting, or else a gap. Every text begins with prefix, which the result lacks.
func (w *writer) template(c *cluster, s setting, prefix string) string {
	name := s.label()
	t, found := c.Find(s.name, lists.Map(s.texts, func(text string) string { return text[len(prefix):] }))
	if !found {
		return mistakes.GapMark("a template for " + name + ", because none gives the values of all services")
	}
	if t.IsFixed {
		c.fixed = lists.AppendNew(c.fixed, name)
	}
	if t.IsReordered {
		w.assume("order-in-"+name, "the order of the peers in %s does not matter", name)
	}
	c.knowsPeers = c.knowsPeers || strings.Contains(t.Text, ".Peers") || strings.Contains(t.Text, ".Others")
	keepsNames := c.Names[0] == "n1" && c.Names[len(c.Names)-1] == fmt.Sprint("n", len(c.Names))
	if strings.Contains(t.Text, ".Node}}") && !keepsNames {
		w.assume("names", "the program accepts the names n1, n2 and so on, which .Node gives, instead of %s", few(c.Names))
	}
	if slices.ContainsFunc(c.Names, func(own string) bool { return c.Mentions(t.Text, slices.Index(c.Names, own)) }) {
		w.assume("service-in-"+name, "the name of a service that remains in %s does not refer to a node", name)
	}
	if len(lists.Set(loopback.FindAllString(t.Text, -1))) > 1 {
		// Each node has a network of its own in a run, so such a list cannot lead to its peers.
		t.Text = loopback.ReplaceAllString(t.Text, mistakes.GapMark("$0; or the .Dial of a node if it means one"))
	}
	size := regexp.MustCompile(fmt.Sprint(sizeSetting, len(c.nodes), `\b`))
	return strings.TrimPrefix(size.ReplaceAllString(prefix+t.Text, "${1}{{len $$.Peers}}"), prefix)
}

// commaHint shows the list that most servers need.
const commaHint = `# A list with commas is '{{range .Others}}{{.Dial "%s"}}{{.Comma}}{{end}}', ` +
	`and .Peers includes the node itself.` + "\n" + `# For id=address, begin each item with {{.Node}}= or {{.Index}}=.`

// idleCommand matches the command line of a container that only waits until somebody starts a server in it.
var idleCommand = lazy.Compile(`\bsshd\b|sleep infinity$|tail -f /dev/null$|^(\S*/)?(init|systemd|(ba)?sh)$`)

func (w *writer) writeArguments(c *cluster) {
	if line := strings.Join(c.dockerfile.CommandLine(c.nodes[0]), " "); idleCommand.MatchString(line) {
		w.line("start: [%s]", gap("the command line of a node; the services run only "+line))
		return
	}
	if len(c.arguments) == 0 {
		return
	}
	hasEntrypoint := lists.Map(c.nodes, func(s compose.Service) bool { return len(s.Entrypoint) > 0 })
	hasCommand := lists.Map(c.nodes, func(s compose.Service) bool { return len(s.Command) > 0 })
	if slices.Contains(hasEntrypoint, true) {
		w.section("These templates give the entrypoint and the command of each node in %s.", c.source)
		w.line("start:")
	} else {
		w.section("These templates give the command of each node in %s.", c.source)
		w.line("args:")
	}
	if !lists.AllEqual(hasEntrypoint) {
		w.line("  - %s", gap("the entry point of the image for the nodes whose service does not replace it"))
	} else if !lists.AllEqual(hasCommand) && !hasEntrypoint[0] {
		w.assume("command", "the services without a command do not need the CMD of the image")
	}
	for _, argument := range c.arguments {
		for word := range strings.SplitSeq(w.template(c, argument, ""), pattern.Break) {
			w.line("  - %s", scalar(word))
		}
	}
}

// writeVariables writes a map, or a list if some node lacks a variable, because an empty value is not the same as none.
func (w *writer) writeVariables(c *cluster) {
	if len(c.variables) == 0 {
		return
	}
	w.section("These templates give the environment of each node in %s.", c.source)
	w.line("env:")
	needsList := func(s setting) bool { return slices.Contains(s.texts, "") || !plainScalar.MatchString(s.name) }
	isList := slices.ContainsFunc(c.variables, needsList)
	for _, variable := range c.variables {
		prefix := variable.name + "="
		if needsList(variable) {
			prefix = ""
		}
		text := w.template(c, variable, prefix)
		if isList {
			w.line("  - %s", scalar(prefix+text))
		} else {
			w.line("  %s: %s", scalar(variable.name), scalar(text))
		}
	}
}
