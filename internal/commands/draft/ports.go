package draft

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
	"github.com/capsize-raft/capsize/internal/commands/draft/pattern"
)

// port is a port that every node has, with the evidence for its purpose.
type port struct {
	pattern.Port
	// sources says where its number occurs.
	sources []string
	// words has the names of the settings with which a node configures its own port.
	words string
	// isDialed is true if a node has the address of another one's port.
	isDialed    bool
	isPublished bool
	// hasTLS is true if an address with this port has a scheme such as https.
	hasTLS bool
	// candidates are the numbers that the port for clients may have, if it is unknown.
	candidates []string
}

var (
	// portMention matches a port after the name of a setting, an address, or a word that may be a host. Its groups are
	// that name and its port, the host and the port of the address, and the word.
	portMention = lazy.Compile(`(?i)((?:[\w.-]*port|\B-p)\b)["']?[=:\x00 ]+["']?(\d{2,5})\b|` +
		`(\[::\]|[\w.-]*):(\d{2,5})\b|([\w.-]+)`)
	loopback      = lazy.Compile(`\b(?:localhost|127\.0\.0\.1|host\.docker\.internal):(\d+)\b`)
	wildcardHosts = []string{"", "0.0.0.0", "[::]"}

	labelWord    = lazy.Compile(`^-*[A-Za-z][\w.-]*[A-Za-z]{2}$`)
	clientWord   = lazy.Compile(`(?i)client|http|api|rest|public|web`)
	grpcWord     = lazy.Compile(`(?i)grpc|client`)
	httpWord     = lazy.Compile(`(?i)http|rest|web|gateway`)
	peerWord     = lazy.Compile(`(?i)raft.?(port|addr|bind|listen|\b)|adverti|peer|cluster|gossip|serf|p2p|internal|\brpc`)
	sideWord     = lazy.Compile(`(?i)metric|prom|debug|pprof|jmx|jdwp|monitor|admin|dashboard`)
	foreignWord  = lazy.Compile(`(?i)redis|postgres|mysql|mongo|jaeger|otel|smtp|(ex|re|sup|trans|im)port\W*$`)
	announceWord = lazy.Compile(`(?i)public|advertise|external`)

	// secureAddress matches an address whose scheme needs TLS. Its group is the host with the port.
	secureAddress = lazy.Compile(`(?i)\b(?:https|grpcs|wss|tls|ssl)://((?:\[::\]|[\w.-]*):\d{2,5})\b`)
	tlsWord       = lazy.Compile(`(?i)(^|[^a-z])(m?tls|ssl)|cert(ificate|file|s?([^a-z]|$))|keystore|\.(crt|pem)\b`)
	// turnsOff matches a line that switches something off.
	turnsOff = lazy.Compile(`(?i)[=:\x00 ]["']?(false|off|no|none|0)["',\s]*$|disable|\bno[_-]?(tls|ssl)`)
)

// findPorts finds and names the ports of the nodes. The port for clients comes first, and has the number 0 if it is
// unknown. The API may be nil.
func (w *writer) findPorts(c *cluster, a *api) []*port {
	w.replaceLoopback(c, c.collectPorts())
	ports := c.collectPorts()
	lists.Rank(ports, func(p *port) bool { return p.mayServeClients(a.isStore()) },
		func(p *port) bool { return a.isStore() && grpcWord.MatchString(p.words) && !p.isDialed },
		func(p *port) bool { return a == nil && clientWord.MatchString(p.words) },
		func(p *port) bool { return p.isPublished })
	// A name does not say which protocol a port has, so it is certain only if clients can reach no other.
	published := lists.Filter(ports, func(p *port) bool { return p.isPublished })
	isOnlyOne := len(ports) == 1 || len(published) == 1 && published[0] == ports[0]
	if !isOnlyOne || !ports[0].mayServeClients(a.isStore()) {
		numbers := lists.Map(ports, func(p *port) string { return strconv.Itoa(p.Numbers[0]) })
		ports = slices.Insert(ports, 0, &port{Numbers: make([]int, len(c.nodes)), candidates: numbers})
	}
	for i, p := range ports {
		switch {
		case i == 0:
			p.Name = "client"
		case p.servesPeers() && !slices.ContainsFunc(ports, (*port).isNamedPeer):
			p.Name = "peer"
		case p.servesPeers() || p.words != "" && !lists.AllEqual(p.Numbers): // Any other number may be no port of a node.
			p.Name = fmt.Sprint("port-", p.Numbers[0])
		}
	}
	ports = lists.Filter(ports, func(p *port) bool { return p.Name != "" })
	c.Ports = lists.Map(ports, func(p *port) pattern.Port { return p.Port })
	return ports
}

func (p *port) isNamedPeer() bool { return p.Name == "peer" }
func (p *port) servesPeers() bool { return p.isDialed || peerWord.MatchString(p.words) }

// mayServeClients reports whether nothing shows that the port has another purpose or another protocol.
func (p *port) mayServeClients(hasGRPC bool) bool {
	if sideWord.MatchString(p.words) || hasGRPC && httpWord.MatchString(p.words) {
		return false
	}
	isForPeers := peerWord.MatchString(p.words) || p.isDialed && p.words == ""
	return p.isPublished || clientWord.MatchString(p.words) || !isForPeers
}

// collectPorts returns the ports that the settings, the services and the Dockerfile mention.
func (c *cluster) collectPorts() (ports []*port) {
	var mentions []*port
	for _, s := range c.settings() {
		mentions = append(mentions, c.portsIn(s)...)
	}
	mentions = append(mentions, c.declaredPorts()...)
	// A mention with the number of every node shows which numbers belong together, so these come first.
	lists.Rank(mentions, func(p *port) bool { return !slices.Contains(p.Numbers, 0) })
	for _, mention := range mentions {
		number := cmp.Or(mention.Numbers...)
		if number <= 0 || slices.Max(mention.Numbers) > math.MaxUint16 {
			continue
		}
		at := slices.IndexFunc(ports, func(p *port) bool { return slices.Contains(p.Numbers, number) })
		if at < 0 {
			mention.Numbers = lists.Map(mention.Numbers, func(own int) int { return cmp.Or(own, number) })
			ports = append(ports, mention)
			continue
		}
		ports[at].merge(mention)
	}
	return ports
}

func (p *port) merge(mention *port) {
	if lists.AllEqual(p.Numbers) && p.Numbers[0] == mention.Numbers[0] && !slices.Contains(mention.Numbers, 0) {
		p.Numbers = mention.Numbers // The earlier mention was about the first node, as in LEADER_PORT.
	}
	p.sources = lists.AppendNew(p.sources, mention.sources[0])
	p.words += mention.words
	p.isDialed = p.isDialed || mention.isDialed
	p.isPublished = p.isPublished || mention.isPublished
	p.hasTLS = p.hasTLS || mention.hasTLS
}

// mentions lists the ports of one source. The nth port of each node is taken to have the same purpose.
type mentions struct {
	source string
	nodes  int
	ports  []*port
}

// add notes the number of a node's port, and returns the port.
func (m *mentions) add(node, number int) *port {
	at := slices.IndexFunc(m.ports, func(p *port) bool { return p.Numbers[node] == number })
	if at < 0 {
		at = slices.IndexFunc(m.ports, func(p *port) bool {
			return p.Numbers[node] == 0 && slices.Contains(p.Numbers, number)
		})
	}
	if at < 0 {
		at = slices.IndexFunc(m.ports, func(p *port) bool { return p.Numbers[node] == 0 })
	}
	if at < 0 {
		at = len(m.ports)
		m.ports = append(m.ports, &port{Numbers: make([]int, m.nodes), sources: []string{m.source}})
	}
	m.ports[at].Numbers[node] = number
	return m.ports[at]
}

func (c *cluster) declaredPorts() []*port {
	declared := mentions{source: "the ports of the services", nodes: len(c.nodes)}
	for i, node := range c.nodes {
		for _, own := range node.Ports {
			p := declared.add(i, own.Number)
			p.isPublished = p.isPublished || own.IsPublished
		}
	}
	exposed := mentions{source: "the Dockerfile", nodes: len(c.nodes)}
	for _, number := range c.dockerfile.Exposed {
		exposed.add(0, number)
	}
	checks := setting{"the health check", lists.Map(c.nodes, func(s compose.Service) string { return s.Healthcheck })}
	checked := c.portsIn(checks)
	for _, p := range checked {
		p.words = "" // A health check does not configure the port.
	}
	return slices.Concat(declared.ports, checked, exposed.ports)
}

// portsIn returns the ports that a setting mentions. Those of the node itself are kept apart from those of its peers,
// because the two may come in different orders.
func (c *cluster) portsIn(s setting) []*port {
	own := mentions{source: s.label(), nodes: len(c.nodes)}
	dialed := own
	for node, text := range s.texts {
		found := c.occurrencesIn(node, text)
		for _, o := range found {
			isInList := func(other occurrence) bool { return other.owner != node && other.label == o.label }
			if o.owner != node {
				p := dialed.add(o.owner, o.number)
				p.isDialed = p.isDialed || !announceWord.MatchString(s.name)
				p.hasTLS = p.hasTLS || o.hasTLS
			} else if !slices.ContainsFunc(found, isInList) {
				p := own.add(node, o.number)
				p.words += " " + o.label
				p.hasTLS = p.hasTLS || o.hasTLS
			}
		}
	}
	return append(own.ports, dialed.ports...)
}

// occurrence is the number of a node's port in a text. The label is the name of the setting before it.
type occurrence struct {
	owner, number int
	label         string
	hasTLS        bool
}

// occurrencesIn returns the ports in the text of a node.
func (c *cluster) occurrencesIn(node int, text string) (found []occurrence) {
	// A port without a host belongs to a host that closely precedes it, as in {host: node2, port: 8002}.
	const maxDistance = 2
	lastHost := node
	lastHostAt := 0
	var label string
	hasOneLoopback := len(loopback.FindAllString(text, 2)) == 1
	secure := lists.Map(secureAddress.FindAllStringSubmatch(text, maxSettings), func(m []string) string { return m[1] })
	for i, parts := range portMention.FindAllStringSubmatch(text, maxSettingBytes) {
		name, host, word := parts[1], parts[3], parts[5]
		owner, isNode := c.Hosts[host+word]
		isFieldOfHost := name != "" && !strings.HasPrefix(name, "-") && i-lastHostAt <= maxDistance
		isSecondPort := name+host+word == "" && i-lastHostAt == 1 // as in node2:7002:8002
		switch {
		case isNode:
			lastHost = owner
			lastHostAt = i
		case isFieldOfHost || isSecondPort:
			owner = lastHost
		default:
			owner = node
		}
		if name != "" || !isNode && labelWord.MatchString(word) && !strings.Contains(text, word+"://") {
			label = name + word
		}
		isOwn := slices.Contains(wildcardHosts, host) || hasOneLoopback && loopback.MatchString(parts[0])
		number, _ := strconv.Atoi(parts[2] + parts[4]) // A word has no number.
		if number > 0 && (isNode || isOwn) && !foreignWord.MatchString(label) && len(found) < maxSettings {
			found = append(found, occurrence{owner, number, label, slices.Contains(secure, parts[0])})
		}
	}
	return found
}

// replaceLoopback replaces the addresses that lead to a node through the machine of Compose by that node's own address,
// because a run publishes no ports.
func (w *writer) replaceLoopback(c *cluster, ports []*port) {
	addresses := make(map[string]string)
	published := make(map[string]string)
	for i, node := range c.nodes {
		for _, p := range ports {
			if !lists.AllEqual(p.Numbers) {
				addresses[strconv.Itoa(p.Numbers[i])] = fmt.Sprint(node.Name, ":", p.Numbers[i])
			}
		}
		for _, p := range node.Ports {
			if p.OnHost != 0 {
				published[strconv.Itoa(p.OnHost)] = fmt.Sprint(node.Name, ":", p.Number)
			}
		}
	}
	maps.Copy(addresses, published)
	// The first node often publishes a port under the number that all nodes bind.
	mayMeanItself := func(match []string) bool {
		isBound := func(p compose.Port) bool { return strconv.Itoa(p.Number) == match[1] }
		isCommon := lists.All(c.nodes, func(s compose.Service) bool {
			return slices.ContainsFunc(s.Ports, isBound) || len(s.Ports) == 0 && published[match[1]] != ""
		})
		return isCommon || addresses[match[1]] == ""
	}
	for _, s := range c.settings() {
		if lists.All(loopback.FindAllStringSubmatch(strings.Join(s.texts, " "), -1), mayMeanItself) {
			continue
		}
		w.assume("localhost-in-"+s.label(), "the addresses on localhost in %s mean the nodes", s.label())
		for i, text := range s.texts {
			s.texts[i] = loopback.ReplaceAllStringFunc(text, func(address string) string {
				_, number, _ := strings.Cut(address, ":")
				return cmp.Or(addresses[number], address)
			})
		}
	}
}

func (w *writer) writePorts(c *cluster, ports []*port) {
	w.section("The ports come from %s. Clients use the one named client, and peer: true marks those that the nodes "+
		"use among themselves. In a run all nodes use the numbers of the first.", c.source)
	peer := ports[max(0, slices.IndexFunc(ports, (*port).isNamedPeer))]
	namesPeers := slices.ContainsFunc(ports, func(p *port) bool { return p.isDialed })
	w.line(commaHint, peer.Name)
	w.line("ports:")
	for _, p := range ports {
		number := strconv.Itoa(p.Numbers[0])
		if len(p.sources) == 0 {
			number = gap(cmp.Or(oneOf(p.candidates), "the port for clients") + "; it may repeat the number of another port")
		} else {
			w.comment("  ", "This port occurs in %s.", few(p.sources))
		}
		// A run can change a number only if the settings give it both to its node and to the peers.
		if !lists.AllEqual(p.Numbers) && (!namesPeers || p.words == "") {
			number = gap(number + " once every node binds it and its peers know that; each service has another number")
		}
		if p.servesPeers() || p == peer {
			number += ", peer: true"
		}
		if p.hasTLS {
			number += ", tls: true"
		}
		if w.hasServer || !p.isDialed && (p.Name != "client" || p == peer) {
			w.assume("ports", "the key ports is right about which port serves clients and which serve peers")
		}
		w.line("  %s: {number: %s}", p.Name, number)
	}
	// A certificate does not show which ports use it, and the clients of a run trust only the authority of that run.
	if slices.ContainsFunc(ports, func(p *port) bool { return p.hasTLS }) || slices.ContainsFunc(c.settings(), mayUseTLS) {
		w.assume("tls", "each port with TLS has tls: true, and the nodes then use the files .TLS.Cert, .TLS.Key and .TLS.CA")
	}
}

// mayUseTLS reports whether a setting has a line about TLS or certificates that does not switch them off.
func mayUseTLS(s setting) bool {
	for line := range strings.Lines(strings.Join(s.texts, "\n")) {
		isComment := strings.HasPrefix(strings.TrimSpace(line), "#")
		if !isComment && tlsWord.MatchString(line) && !turnsOff.MatchString(line) {
			return true
		}
	}
	return false
}
