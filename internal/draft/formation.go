package draft

import (
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/draft/compose"
)

var programSource = lazy.Compile(
	`\.(go|py|java|kt|scala|rs|[jt]s|cs|cc?|cpp|h|hpp|exs?|erl|rb)$|entrypoint|^application`)

// maxSourceFiles bounds the files that are searched for host names.
const maxSourceFiles = 1000

// findBuiltInHosts returns a source file that has the host names of the nodes, or else "". It looks only if no setting
// tells a node about the others.
func (w *writer) findBuiltInHosts(c *cluster) string {
	last := len(c.nodes) - 1
	namesPeer := func(s setting) bool { return c.Mentions(s.texts[0], last) || c.Mentions(s.texts[last], 0) }
	if last == 0 || slices.ContainsFunc(c.settings(), namesPeer) {
		return ""
	}
	// A program may also compute an address, as in "node%d:80" or f"node{i}:80".
	computed := regexp.MustCompile(`["'/]` + regexp.QuoteMeta(strings.TrimRight(c.Names[last], "0123456789")) +
		`(%[dsv]|\$?\{[^{}]*\}|" *\+ *\w+ *\+ *"):`)
	sources := w.repo.find(programSource.MatchString)
	for _, file := range sources[:min(len(sources), maxSourceFiles)] {
		name, isInContext := below(c.nodes[0].Build.Context, file)
		if !isInContext || helperPath.MatchString(name) {
			continue
		}
		text, _ := compose.ReadText(file) // An unreadable file names no host.
		if computed.MatchString(text) || c.Mentions(text, 0) && c.Mentions(text, last) {
			return w.relative(file)
		}
	}
	return ""
}

// writeAliases lets the nodes keep the host names of their services, which a source file has. No template that is made
// afterwards replaces these names.
func (w *writer) writeAliases(c *cluster, source string) {
	w.section("%s seems to have the host names of the services, so the nodes keep them as aliases.", source)
	w.line("aliases:")
	for _, host := range slices.Sorted(maps.Keys(c.Hosts)) {
		if net.ParseIP(host) == nil {
			w.line("  %s: n%d", scalar(host), c.Hosts[host]+1)
			delete(c.Hosts, host)
		}
	}
	c.fixed = append(c.fixed, "the aliases")
	c.knowsPeers = true
}

// writeFormation writes how the nodes find each other.
func (w *writer) writeFormation(c *cluster) {
	usesIP := func(host string) bool { return net.ParseIP(host) != nil && c.mentions(host) }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(c.Hosts)), usesIP) {
		w.section("Compose lets the services reach each other by name, so .Dial gives names too.")
		w.line("peers-by-name: true")
	}
	if last := c.nodes[len(c.nodes)-1]; slices.ContainsFunc(c.Names, func(name string) bool {
		return slices.Contains(last.DependsOn, name)
	}) {
		w.section("%s depends on another node in %s, so the nodes start one after the other.", last.Name, c.source)
		w.line("start-after: 2s")
	}
	if len(c.fixed) > 0 {
		w.Nodes = len(c.nodes)
		w.note("Pass --nodes %d to a run, because no rule for more nodes was found for %s.", w.Nodes, few(c.fixed))
		w.section("No rule for %s extends beyond the nodes in %s.", few(c.fixed), c.source)
		w.line("cluster-sizes: [%d]", w.Nodes)
	}
	if !c.knowsPeers {
		w.section("No setting in %s names another node. Pass the peers in args or env, or join them like this:", c.source)
		w.line(formHint)
		w.line("form: %s", gap("the steps that form the cluster; remove this line if the nodes need none"))
	}
}

const formHint = `# form: [{for: others, method: POST, path: '/join?id={{.Node}}&address={{query (.Dial "peer")}}'}]`

// skipServiceConfig keeps grpc-go from asking for a TXT record before it connects to a peer. Older engines of Docker do
// not answer that in a network without a route to others, which delays each start of a node by ten seconds.
func (w *writer) skipServiceConfig(c *cluster) {
	const name = "GRPC_ENABLE_TXT_SERVICE_CONFIG"
	if !c.mentions(name) {
		c.variables = append(c.variables, setting{name, slices.Repeat([]string{name + "=false"}, len(c.nodes))})
		w.note("%s is added, because go.mod requires grpc-go, which may otherwise wait for a DNS record.", name)
	}
}
