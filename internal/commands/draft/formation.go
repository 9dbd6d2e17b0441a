package draft

import (
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
)

var (
	// sourceComment matches a comment to the end of its line, but not the slashes of a URL.
	sourceComment = lazy.Compile(`(?m)(^|\s)(//|#|/?\* ).*`)
	formingWord   = lazy.Compile(`(?i)(\b|_)(init|setup|join|bootstrap)`)
)

// formingService returns the service that seems to form a cluster of the started nodes, or nil.
func (c *cluster) formingService() *compose.Service {
	for _, s := range c.project.Services {
		words := strings.Join(slices.Concat([]string{s.Name}, s.Entrypoint, s.Command), " ")
		if !slices.Contains(c.Names, s.Name) && formingWord.MatchString(words) && len(s.Needed(c.nodes)) > 0 {
			return &s
		}
	}
	return nil
}

// findBuiltInHosts returns a source file that has the host names of the nodes, or else "". It looks only if no setting
// and no other service tells a node about the others.
func (w *writer) findBuiltInHosts(c *cluster) string {
	last := len(c.nodes) - 1
	namesPeer := func(s setting) bool { return c.Mentions(s.texts[0], last) || c.Mentions(s.texts[last], 0) }
	if last == 0 || c.formingService() != nil || slices.ContainsFunc(c.settings(), namesPeer) {
		return ""
	}
	// A program may also compute an address, as in "node%d:80" or f"node{i}:80".
	computed := regexp.MustCompile(`["'/]` + regexp.QuoteMeta(strings.TrimRight(c.Names[last], "0123456789")) +
		`(%[dsv]|\$?\{[^{}]*\}|" *\+ *\w+ *\+ *"):`)
	for file, text := range w.repo.serverSources(c.nodes[0].Build.Context) {
		text = sourceComment.ReplaceAllString(text, "")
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
		w.section("Compose lets the services reach each other by name, so .Dial gives names too. A search then " +
			"also changes the IP addresses of the nodes, so remove this line if they cannot survive that.")
		w.line("peers-by-name: true")
	}
	if last := c.nodes[len(c.nodes)-1]; slices.ContainsFunc(c.Names, func(name string) bool {
		return slices.Contains(last.DependsOn, name)
	}) {
		w.section("%s depends on another node in %s, so the nodes start one after the other.", last.Name, c.source)
		w.line("start-after: 2s")
		w.assume("start-after", "a node is ready for the next one after 2s")
	}
	if len(c.fixed) > 0 {
		w.Nodes = len(c.nodes)
		w.note("Pass --nodes %d to a run, because the draft cannot extend %s to more nodes.", w.Nodes, few(c.fixed))
		w.line("\ncluster-sizes: [%s]", gap(fmt.Sprint(w.Nodes, " if all of these services are members from the start")))
	}
	switch forming := c.formingService(); {
	case forming != nil:
		w.section("The service %s seems to form the cluster with the command line %q. A run does not start it, and has "+
			"other host names and perhaps other ports, so write its steps like this:",
			forming.Name, strings.Join(slices.Concat(forming.Entrypoint, forming.Command), " "))
	case !c.knowsPeers:
		w.section("No setting in %s names another node. Pass the peers in args or env, or join them like this:", c.source)
	default:
		return
	}
	w.line(formHint)
	w.line("form: %s", gap("the steps that form the cluster; remove this line if the nodes need none"))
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
