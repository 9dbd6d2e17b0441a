package command

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// textTemplate is the template of an argument, a path or a body.
type textTemplate struct {
	parsed *template.Template
	// literal is the whole text of a template without actions, and nil for any other. Most paths and bodies of requests
	// are like that, and need not be executed each time.
	literal *string
	// plain is nil unless the template is a [plainTemplate].
	plain plainTemplate
}

// functions are the functions of templates. They replace the built-in ones that can make a text longer.
var functions = template.FuncMap{
	"base64": func(v any) (string, error) { return bounded(base64.StdEncoding.EncodeToString([]byte(expanded(v)))) },
	"json": func(v any) (string, error) {
		data, _ := json.Marshal(expanded(v)) // Every string can be encoded.
		return bounded(string(data))
	},
	"path":     func(v any) (string, error) { return bounded(url.PathEscape(expanded(v))) },
	"query":    func(v any) (string, error) { return bounded(url.QueryEscape(expanded(v))) },
	"print":    boundedPrinter(fmt.Sprint),
	"println":  boundedPrinter(fmt.Sprintln),
	"html":     boundedPrinter(template.HTMLEscaper),
	"js":       boundedPrinter(template.JSEscaper),
	"urlquery": boundedPrinter(template.URLQueryEscaper),
	"printf":   func(format string, args ...any) (string, error) { return bounded(fmt.Sprintf(format, args...)) },
	"host": func(address string) (string, error) {
		host, _, err := net.SplitHostPort(address)
		return host, err
	},
	"port": func(address string) (string, error) {
		_, port, err := net.SplitHostPort(address)
		return port, err
	},
	"add":   add,
	"mod":   func(a, b int) int { return a % b },
	"crc32": func(s string) int { return int(crc32.ChecksumIEEE([]byte(s))) },
	"fnv32a": func(s string) int {
		sum := fnv.New32a()
		_, _ = io.WriteString(sum, s) // a hash never returns an error
		return int(sum.Sum32())
	},
	"join":  func(list []string, separator string) (string, error) { return bounded(strings.Join(list, separator)) },
	"arg":   func() string { return newArgument },
	"eq":    equal,
	"ne":    func(a, b any) bool { return !equal(a, b) },
	"match": func(pattern string, v any) (bool, error) { return regexp.MatchString(pattern, fmt.Sprint(v)) },
}

// add returns the sum of two integers, which may be text, as kept values are.
func add(a, b any) (int, error) {
	x, errX := strconv.Atoi(textOf(a))
	y, errY := strconv.Atoi(textOf(b))
	if errX != nil || errY != nil {
		return 0, fmt.Errorf("want integers, not %q and %q", textOf(a), textOf(b))
	}
	return x + y, nil
}

// expanded returns a value as text with its secrets, so that a function encodes a secret and not its reference.
func expanded(v any) string { return secrets.Expand(fmt.Sprint(v)) }

// equal replaces the function eq of text/template, which returns an error for numbers of different types: those of an
// answer have another one than 0 in a template.
func equal(first any, others ...any) bool {
	return slices.ContainsFunc(others, func(other any) bool { return textOf(first) == textOf(other) })
}

func textOf(value any) string {
	if number, ok := value.(float64); ok {
		return strconv.FormatFloat(number, 'f', -1, 64) // not 1e+06
	}
	return fmt.Sprint(value)
}

// newArgument separates the arguments in the output of one template. A zero byte alone could be part of an answer.
const newArgument = "\x00next argument\x00"

func parseTemplate(where, s string) (textTemplate, error) {
	parsed, err := template.New(where).Funcs(functions).Option("missingkey=error").Parse(s)
	if err != nil {
		return textTemplate{}, fmt.Errorf("%s: %w", where, err)
	}
	t := textTemplate{parsed: parsed, plain: plainTemplateOf(parsed.Tree)}
	addMarkers(parsed)
	if !strings.Contains(s, "{{") && len(s) <= maxTemplateBytes {
		t.literal = &s
	}
	return t, nil
}

// parseRequestTemplate parses a template of a request and executes it once, so that a misspelt name is
// reported before anything starts. [Spec.Try] does the same for the templates of nodes.
func parseRequestTemplate(where, s string) (textTemplate, error) {
	t, err := parseTemplate(where, s)
	if err != nil {
		return textTemplate{}, err
	}
	return t, t.try(operation{Key: "k", Value: int64(1), Expected: int64(1)})
}

// parseTransactionTemplate does the same for the request of a transaction.
func parseTransactionTemplate(where, s string) (textTemplate, error) {
	t, err := parseTemplate(where, s)
	if err != nil {
		return textTemplate{}, err
	}
	return t, t.try(sampleTransaction())
}

func sampleTransaction() operation {
	return operation{Value: transaction{{F: "r", Key: "k"}, {F: "append", Key: "k", Value: histories.Int(1)}}}
}

func parseTemplates(where string, list []string) ([]textTemplate, error) {
	parsed := make([]textTemplate, len(list))
	for i, s := range list {
		var err error
		if parsed[i], err = parseTemplate(fmt.Sprintf("%s[%d]", where, i), s); err != nil {
			return nil, err
		}
	}
	return parsed, nil
}

// fill executes the template within the limits of an [execution].
func (t textTemplate) fill(with any) (string, error) {
	if t.literal != nil {
		return secrets.Expand(*t.literal), nil
	}
	e := &execution{name: t.parsed.Name(), maxBytes: maxTemplateBytes}
	if o, ok := with.(interface{ valueBytes() int }); ok {
		e.maxBytes += valueCopies * o.valueBytes()
	}
	if o, isOperation := with.(operation); isOperation {
		if text, isFilled := t.plain.fill(o, e.maxBytes); isFilled {
			return secrets.Expand(text), nil
		}
	}
	if err := t.parsed.Execute(e, with); err != nil {
		return "", err
	}
	return secrets.Expand(e.output.String()), nil
}

// try executes a template with this data and explains the error, if any.
func (t textTemplate) try(with any) error {
	if _, err := t.fill(with); err != nil {
		return t.explain(err, with)
	}
	return nil
}

// explain returns an error of the template with its key in the file.
func (t textTemplate) explain(err error, with any) error {
	return fmt.Errorf("%s: %w", t.parsed.Name(), explainTemplateError(err, with))
}

// nodeView is the data of the templates of a node's command line.
type nodeView struct {
	Node   string // its name: n1
	Index  int    // its number, from 0
	Dir    string // its directory
	Groups int    // the number of Raft groups
	// Restart is false at the first start of a node, and at its first one as a new member or from a backup.
	Restart bool
	// Backup is the path of the backup in the calls of a restore, and at the first start after it. Otherwise it is empty.
	Backup string
	// Survivor is true at the first start of the node from which the cluster is rebuilt.
	Survivor bool
	// Joins is true for a node that was removed and joins again without data, also at its later restarts.
	Joins       bool
	Incarnation int    // how often it has done that
	ID          string // of its member, as the system lists it; only if it joins or is changed
	settings
	*kept

	through string         // see Through
	listed  []listedMember // by that node
	all     []string
	ports   []string // names in the file
	listen  func(node, port string) string
	dial    func(from, to, port string) string
	hasTLS  bool
}

// Peer is a node in the templates of another node's command line.
type Peer struct {
	Node  string
	Index int
	Self  bool
	ID    string // of its member; only for a node that joins or is changed
	// Comma is a comma, unless the peer is the last one of its list.
	Comma string

	view *nodeView
}

// Listen returns the address, host:port, on which this node binds the named port.
func (v *nodeView) Listen(port string) (string, error) { return v.listenAddress(v.Node, port) }

// Dial returns the address that this node announces for the named port: that of Listen, or its host name.
func (v *nodeView) Dial(port string) (string, error) { return Peer{Node: v.Node, view: v}.Dial(port) }

func (v *nodeView) listenAddress(node, port string) (string, error) {
	if !slices.Contains(v.ports, port) {
		return "", &unknownPort{port, v.ports}
	}
	return v.listen(node, port), nil
}

// Peers returns all nodes, including this one.
func (v *nodeView) Peers() []Peer {
	peers := make([]Peer, len(v.all))
	for i, node := range v.all {
		peers[i] = Peer{Node: node, Index: i, Self: node == v.Node, ID: idIn(v.listed, node), view: v}
	}
	return withCommas(peers)
}

// withCommas sets the field Comma in a list of peers, and returns the list.
func withCommas(peers []Peer) []Peer {
	for i := range peers {
		peers[i].Comma = ","
	}
	if len(peers) > 0 {
		peers[len(peers)-1].Comma = ""
	}
	return peers
}

// Others returns all other nodes.
func (v *nodeView) Others() []Peer {
	var others []Peer
	for _, p := range v.Peers() {
		if !p.Self {
			others = append(others, p)
		}
	}
	return withCommas(others)
}

// Listen returns the address on which the peer binds the named port. It is the same for all nodes.
func (p Peer) Listen(port string) (string, error) { return p.view.listenAddress(p.Node, port) }

// Dial returns the address at which this node reaches the peer's port. A partition can cut only connections
// to this address.
func (p Peer) Dial(port string) (string, error) {
	if _, err := p.Listen(port); err != nil {
		return "", err
	}
	return p.view.dial(p.view.Node, p.Node, port), nil
}

// conditionView is the data of a rule's condition: the operation and its answer.
type conditionView struct {
	operation
	Answer any    // decoded JSON, or a string
	Event  string // the type of a server-sent event
}

// reportView is the data of the templates over a node's status, and over one member in its list.
type reportView struct {
	Answer any
	Node   string // that has reported its status
}

// clientView is the data of the templates of a client program.
type clientView struct {
	Node   string // the client's node
	Index  int
	Groups int
	settings
	*kept

	nodes  *nodeView // whose addresses to dial are those for clients
	tlsDir string    // empty: the system has no TLS
}

// clientViewOf returns the data for the client program of a node. dial returns the address of any node's port.
func clientViewOf(node nodeView, dial func(node, port string) string) *clientView {
	node.dial = func(_, to, port string) string { return dial(to, port) }
	return &clientView{
		Node: node.Node, Index: node.Index, Groups: node.Groups, settings: node.settings, kept: node.kept, nodes: &node,
	}
}

// Peers returns all nodes, including that of the client.
func (v *clientView) Peers() []Peer { return v.nodes.Peers() }

// Others returns all other nodes.
func (v *clientView) Others() []Peer { return v.nodes.Others() }

// Dial returns the address at which the client reaches a port of its node.
func (v *clientView) Dial(port string) (string, error) { return v.nodes.Dial(port) }

// operation is the data of the templates of a client's request.
type operation struct {
	Key      string
	Group    string // the name of the Raft group of the key, or of a request that is sent for each group
	Value    any    // what is written: an int64, its text in a run with large values, or a transaction
	Expected any    // of cas
	Token    string // of the owner of a plain lock
	Request  int64  // a unique number of the request in the run
	*kept
}

// valueBytes returns the size of the operation's large values, and of those that its steps have kept.
func (o operation) valueBytes() int {
	value, _ := o.Value.(string)
	expected, _ := o.Expected.(string)
	return len(value) + len(expected) + o.keptBytes()
}

// firstKey returns the key, which in a transaction is that of the first step.
func (o operation) firstKey() string {
	if steps, _ := o.Value.(transaction); len(steps) > 0 {
		return steps[0].Key
	}
	return o.Key
}
