package pattern

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

type tokenKind int

const (
	literal tokenKind = iota
	hostName
	hostIP
	address    // A host with one of the ports.
	portNumber // The number of a port that differs between the nodes.
	loop       // A list of nodes, whose text is a template already.
)

// token is a part of a text. The fields node and port say what it refers to, unless it is a literal or a loop.
type token struct {
	kind tokenKind
	text string
	node int
	port string
}

func (t token) refersToNode() bool { return t.kind != literal && t.kind != loop }

func textOf(tokens []token) string {
	return lists.Join(tokens, "", func(t token) string { return t.text })
}

var (
	// tokenPattern matches a reference to a secret, a gap, a word, a number or any other character.
	tokenPattern = lazy.Compile(`(?s)(?:secret|FILL-IN)\([^()]*\)|[A-Za-z]+|\d+|.`)
	// hostPattern matches what may be a host, with an optional port.
	hostPattern = lazy.Compile(`(?:secret|FILL-IN)\([^()]*\)|([\w.-]+)(?::(\d+)\b)?`)
	// aboutHosts matches the names of settings in which a plain word, such as "leader", can be a host.
	aboutHosts = lazy.Compile(`(?i)host|addr|peer|join|seed|member|server|nodes|url|leader|advertise|(id|name|node)\b`)
)

// Mentions reports whether a text has the host of a node. It needs no ports.
func (c *Cluster) Mentions(text string, node int) bool {
	return slices.ContainsFunc(hostPattern.FindAllStringSubmatch(text, -1), func(match []string) bool {
		owner, isHost := c.Hosts[match[1]]
		return isHost && owner == node
	})
}

// tokenize splits a text. In the tokens, every host has the first name of its node.
func (c *Cluster) tokenize(label, text string) (tokens []token) {
	done := 0
	for _, at := range hostPattern.FindAllStringSubmatchIndex(text, -1) {
		if at[2] < 0 {
			continue
		}
		host := text[at[2]:at[3]]
		node, isHost := c.Hosts[host]
		number := strings.TrimPrefix(text[at[3]:at[1]], ":")
		if !isHost || number == "" && !c.isMeantAsHost(label, text[:at[0]], host) {
			continue
		}
		tokens = append(tokens, c.splitPlain(text[done:at[0]])...)
		found := token{kind: hostName, text: c.Names[node], node: node}
		done = at[3]
		port := slices.IndexFunc(c.Ports, func(p Port) bool { return strconv.Itoa(p.Numbers[node]) == number })
		if port >= 0 {
			found = token{address, found.text + ":" + number, node, c.Ports[port].Name}
			done = at[1]
		} else if net.ParseIP(host) != nil {
			found = token{hostIP, found.text, node, c.Ports[0].Name}
		}
		tokens = append(tokens, found)
	}
	return append(tokens, c.splitPlain(text[done:])...)
}

// isMeantAsHost decides about a host's name without a port. It may also be a directory of the image, or an ordinary
// word, as in ROLE=leader.
func (c *Cluster) isMeantAsHost(label, before, host string) bool {
	if strings.HasSuffix(before, "/") {
		return strings.HasSuffix(before, "//")
	}
	const maxContext = 40
	line := before[max(0, len(before)-maxContext):]
	line = line[strings.LastIndexByte(line, '\n')+1:]
	isDistinct := len(c.Names) > 1 && strings.ContainsAny(host, "0123456789-_.")
	return isDistinct || aboutHosts.MatchString(label+" "+line)
}

// splitPlain splits a text without hosts.
func (c *Cluster) splitPlain(text string) []token {
	return lists.Map(tokenPattern.FindAllString(text, -1), func(part string) token {
		number, err := strconv.Atoi(part)
		for _, port := range c.Ports {
			node := slices.Index(port.Numbers, number)
			if err == nil && node >= 0 && len(port.Numbers) > 1 && !slices.Contains(port.Numbers[node+1:], number) {
				return token{portNumber, part, node, port.Name}
			}
		}
		return token{text: part}
	})
}
