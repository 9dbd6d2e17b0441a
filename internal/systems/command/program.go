package command

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/systems"
)

// request is an operation, as a line of input for a client program.
type request struct {
	ID       int            `json:"id"`
	Workload string         `json:"workload,omitempty"` // empty for registers and for calls
	F        string         `json:"f"`
	Key      string         `json:"key,omitempty"`
	Group    string         `json:"group,omitempty"` // the Raft group of the key
	Value    any            `json:"value"`           // a [histories.Value], or the text of large values
	Stale    bool           `json:"stale,omitempty"` // a read that may return a stale value
	Args     map[string]any `json:"args,omitempty"`  // of a [Call], a watch or a lock
	// Request is the ID by which the server removes duplicates of a change. It is 0 unless the file promises that.
	Request int64 `json:"request,omitempty"`
}

// answer is the outcome, as a line of output of the program.
type answer struct {
	ID       *int            `json:"id"`   // of the request
	Type     string          `json:"type"` // docs/client-programs.md has the values
	Value    json.RawMessage `json:"value"`
	Revision int64           `json:"revision"`
	Attempts int             `json:"attempts"`
	Error    string          `json:"error"`
	// AnsweredBy is the name or the address of the node that has answered, if the program went on to another one.
	AnsweredBy string `json:"answered-by"`

	// The rest describes a node, in answers to the operations status and state.
	Leader string `json:"leader"` // its name or address; also with not-leader
	Role   string `json:"role"`
	Term   uint64 `json:"term"`
	// These are the indexes of a status. They are read by [indexIn], so that a wrong one does not cost the role.
	Last     json.RawMessage `json:"last"`
	Commit   json.RawMessage `json:"commit"`
	Snapshot json.RawMessage `json:"snapshot"`

	At    uint64            `json:"at"`
	Parts map[string]string `json:"parts"`

	Group       label    `json:"group"`
	Incarnation label    `json:"incarnation"`
	Members     []string `json:"members"`
	Groups      []answer `json:"groups"` // instead, if the node has several Raft groups
}

// operationAnswer ignores the fields of states and groups, since a program may use those names for its own purposes.
type operationAnswer struct {
	*answer
	At          any `json:"at"`
	Parts       any `json:"parts"`
	Group       any `json:"group"`
	Incarnation any `json:"incarnation"`
	Members     any `json:"members"`
	Groups      any `json:"groups"`
}

// label is a JSON string or number.
type label string

func (l *label) UnmarshalJSON(data []byte) error {
	if _, isNumber := decode(data).(json.Number); isNumber {
		*l = label(data)
		return nil
	}
	return json.Unmarshal(data, (*string)(l))
}

func (a answer) group() string { return incarnationOf(string(a.Group), string(a.Incarnation)) }

const (
	greeting    = "ready"                // first line of the program's output
	endGrace    = 500 * time.Millisecond // for the program to exit after its input was closed
	stderrLines = 5                      // quoted in an error
)

// programClient executes operations with a user's program, one process for each client. A program that does
// not answer in time is replaced by a new process. No operation is sent before the program is ready, because
// its start-up time must not count as the latency of the system under test.
type programClient struct {
	spec       *Spec
	system     *System
	node       string
	cluster    clusters.Cluster
	argv       []string
	nodeAt     func(leader string) string
	ready      func(context.Context) error // as in a [client]
	tlsDir     string                      // has the files of .TLS until Close; empty: there are none
	unusable   error                       // why the program cannot be started
	omitted    *omissions                  // of all clients of the system
	process    *clientProcess
	tokens     map[string]int64 // of the locks that the client has acquired
	asked      int
	attempts   int
	answeredBy string
	last       answer // to the last operation
	lastLine   []byte // that answer as it was printed
}

// clientProcess is a running client program.
type clientProcess struct {
	*HelperProcess
	status  string        // how it has exited; valid once ended is closed
	answers chan []byte   // lines of output; closed when the program closes its output
	ended   chan struct{} // closed when the process has exited
	errors  *lastLines
	ready   bool
	tooLong bool // a line exceeded the limit; valid once answers is closed
}

// Capabilities returns what the file describes. The program reports its number of attempts.
func (c *programClient) Capabilities() systems.ClientCapabilities {
	can := systems.ClientCapabilities{
		Attempts: func() int { return c.attempts }, Documented: c.spec.documented(), Continue: c.takeTokens,
		AnsweredBy: func() string { return c.answeredBy },
	}
	if c.spec.Status != nil && c.spec.Status.Program {
		can.Status = c.status
	}
	return can
}

// status asks the program for the role of its node. An answer may name the leader instead.
func (c *programClient) status(ctx context.Context) (histories.Status, error) {
	if _, err := c.perform(ctx, request{F: "status"}); err != nil {
		return histories.Status{}, err
	}
	if c.last.Groups == nil {
		return c.statusOf(c.last), nil
	}
	groups := make([]histories.GroupStatus, len(c.last.Groups))
	for i, r := range c.last.Groups {
		groups[i] = histories.GroupStatus{Group: r.group(), Status: c.statusOf(r), Members: nodesOf(r.Members, c.nodeAt)}
	}
	return histories.Status{Up: true, Groups: &groups}, nil
}

func (c *programClient) statusOf(r answer) histories.Status {
	status := histories.Status{
		Up: true, Loose: !c.spec.Status.Consistent, Term: r.Term, Role: cmp.Or(strings.ToLower(r.Role), "follower"),
		Leader: c.nodeAt(r.Leader),
		Last:   c.index("last", r.Last), Commit: c.index("commit", r.Commit), Snapshot: c.index("snapshot", r.Snapshot),
	}
	if status.Role == "leader" || r.Role == "" && status.Leader == c.node {
		status.Role, status.Leader = "leader", c.node
	}
	return status
}

// index returns the index in a field of a status. If the field has something else, it records the mistake.
func (c *programClient) index(name string, field json.RawMessage) uint64 {
	index, isValid := indexIn(field)
	if !isValid {
		c.system.wrongIndex.note(fmt.Errorf("client.program answers a status with %q: %s, so the indexes are not checked: "+
			"want a natural number, or omit the field", name, excerpt(field)))
	}
	return index
}

// indexIn returns the index in a field of an answer, as a number or as text. It returns 0 if the node has none yet,
// which a log that counts from 0 may report as -1.
func indexIn(field json.RawMessage) (index uint64, isValid bool) {
	text := strings.Trim(string(field), `"`)
	if len(field) == 0 || text == "null" || text == "-1" {
		return 0, true
	}
	index, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, false
	}
	return index, true
}

// stateByProgram starts a client program to ask it for the state of its node.
func (s *System) stateByProgram(ctx context.Context, c clusters.Cluster, node string) (histories.State, error) {
	client := s.newProgram(c, node)
	defer func() { _ = client.Close() }() // always nil
	if _, err := client.perform(ctx, request{F: "state"}); err != nil {
		return histories.State{}, err
	}
	if client.last.Groups == nil && len(client.last.Parts) == 0 {
		return histories.State{}, errors.New("the client program answered without parts or groups")
	}
	state := histories.State{At: client.last.At, Parts: client.last.Parts}
	for _, r := range client.last.Groups {
		if state.Groups == nil {
			state = histories.State{Groups: make(map[string]histories.State)}
		}
		state.Groups[r.group()] = histories.State{At: r.At, Parts: r.Parts}
	}
	return state, nil
}

func (c *programClient) perform(ctx context.Context, r request) (histories.Reply, error) {
	c.attempts = 1
	c.answeredBy = ""
	if err := c.start(ctx); err != nil {
		return histories.Reply{}, histories.Definite(err)
	}
	if c.ready != nil {
		if err := c.ready(ctx); err != nil {
			return histories.Reply{}, err
		}
	}
	c.asked++
	r.ID = c.asked
	if c.spec.Traits.RemovesDuplicates && allowsRepetition(r.Workload) && r.isChange() {
		r.Request = attached.TakeID(ctx, c.system.requests.Add(1))
	}
	value, _ := r.Value.(histories.Value)
	steps, _ := value.Micros()
	if key := (operation{Key: r.Key, Value: transaction(steps)}).firstKey(); key != "" {
		group, err := c.spec.groupOf(key)
		if err != nil {
			return histories.Reply{}, histories.InHarness(err)
		}
		r.Group = group
	}
	line, err := json.Marshal(r)
	if err != nil {
		return histories.Reply{}, histories.InHarness(err)
	}
	said, err := c.process.ask(ctx, append(line, '\n'))
	var reply histories.Reply
	if err == nil {
		if reply, err = c.read(r, said); !errors.Is(err, errAnswer) {
			return reply, err
		}
	}
	c.process.kill() // a late answer would be taken for that of the next operation
	c.process = nil
	return reply, err
}

// start starts the program, if necessary, and waits until it is ready.
func (c *programClient) start(ctx context.Context) error {
	if c.process == nil {
		process, err := c.startProcess()
		if err != nil {
			return histories.InHarness(fmt.Errorf("start the client program: %w", err))
		}
		c.process = process
	}
	if c.process.ready {
		return nil
	}
	end := startup.Begin(ctx)
	defer end()
	select {
	case <-ctx.Done():
		return fmt.Errorf("%w, which has not printed %q yet: %w", startup.ErrUnfinished, greeting, ctx.Err())
	case line, open := <-c.process.answers:
		if c.process.ready = open && string(bytes.TrimSpace(line)) == greeting; c.process.ready {
			return nil
		}
		err := fmt.Errorf("the first line of the client program is not %q: %s", greeting, excerpt(line))
		if !open {
			err = c.process.exitError()
		}
		c.process.kill()
		c.process = nil
		return err
	}
}

// errAnswer means that the program printed a line that is not an answer to the operation.
var errAnswer = errors.New("the client program printed no valid answer")

func (c *programClient) read(r request, line []byte) (histories.Reply, error) {
	c.lastLine = line
	var a answer
	var decoded any = &operationAnswer{answer: &a}
	if r.Workload == "" && (r.F == "status" || r.F == "state") {
		decoded = &a
	}
	if err := json.Unmarshal(line, decoded); err != nil {
		return histories.Reply{}, fmt.Errorf("%w: %s: %w (print other text to standard error)", errAnswer, excerpt(line), err)
	}
	if a.ID == nil || *a.ID != r.ID {
		return histories.Reply{}, fmt.Errorf("%w: %s: want the id of the operation, %d", errAnswer, excerpt(line), r.ID)
	}
	if slices.ContainsFunc(a.Groups, func(r answer) bool { return r.Group == "" }) {
		return histories.Reply{}, fmt.Errorf("%w: %s: want the name of each group in group", errAnswer, excerpt(line))
	}
	if c.last = a; a.Attempts > 0 {
		c.attempts = a.Attempts
	}
	if a.AnsweredBy != "" {
		c.answeredBy = c.nodeAt(a.AnsweredBy)
	}
	c.omitted.noteOnLock(r, a)
	value, err := answerValue(r, a.Value)
	if err == nil && a.Type == meansOK {
		value, err = resultOf(r, value)
	}
	if err != nil {
		return histories.Reply{}, fmt.Errorf("%w: %s: %w", errAnswer, excerpt(line), err)
	}
	switch said := (answers.Error{Text: a.Error}); a.Type {
	case meansOK:
		c.omitted.note(r, a, line)
		return histories.Reply{Value: value, Revision: a.Revision}, missingResult(r.Workload, r.F, value)
	case meansFail:
		return histories.Reply{}, histories.Definite(said)
	case meansRefused:
		return histories.Reply{}, &histories.Refusal{Found: value, Said: !value.IsNil(), Revision: a.Revision}
	case meansNotLeader:
		return histories.Reply{}, &histories.NotLeader{Leader: c.nodeAt(a.Leader), Answer: a.Error}
	case meansCompacted:
		if r.F == "watch" {
			return histories.Reply{}, compacted(a.Revision)
		}
	case "not-sent":
		return histories.Reply{}, fmt.Errorf("%w: %w", histories.ErrNotSent, said)
	case "info":
		return histories.Reply{}, said
	}
	return histories.Reply{}, fmt.Errorf("%w: %s: type %q: want ok, fail, refused, not-leader, not-sent or info",
		errAnswer, excerpt(line), a.Type)
}

// Close stops the program.
func (c *programClient) Close() error {
	if c.process != nil {
		c.process.end()
		c.process = nil
	}
	if c.tlsDir != "" {
		_ = os.RemoveAll(c.tlsDir) // it is in the directory for temporary files
	}
	return nil
}

func (c *programClient) startProcess() (*clientProcess, error) {
	if c.unusable != nil {
		return nil, c.unusable
	}
	stderr := new(lastLines)
	process, err := startHelper(c.cluster, HelperCommand{Dir: c.spec.Directory, Argv: c.argv, Stderr: stderr})
	if err != nil {
		return nil, err
	}
	p := &clientProcess{HelperProcess: process, answers: make(chan []byte), ended: make(chan struct{}), errors: stderr}
	go p.listen(answers.MaxBytes + int(c.spec.MaxValueSize))
	return p, nil
}

// listen passes on the program's lines until the process exits, or prints one that is longer than maxBytes.
func (p *clientProcess) listen(maxBytes int) {
	defer close(p.ended)
	lines := bufio.NewScanner(usertext.NewReader(p.Stdout))
	lines.Buffer(nil, maxBytes+len("\n"))
	for lines.Scan() {
		p.answers <- slices.Clone(lines.Bytes())
	}
	p.tooLong = errors.Is(lines.Err(), bufio.ErrTooLong)
	close(p.answers)
	p.status = p.Wait()
}

// ask sends a line and waits for the program's next line.
func (p *clientProcess) ask(ctx context.Context, line []byte) ([]byte, error) {
	written := make(chan error, 1)
	go func() { _, err := p.Stdin.Write(line); written <- err }()
	for {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case err := <-written:
			if err != nil {
				return nil, p.exitError()
			}
			written = nil
		case said, open := <-p.answers:
			if !open {
				return nil, p.exitError()
			}
			return said, nil
		}
	}
}

// exitError returns the error of an operation during which the output of the program ended.
func (p *clientProcess) exitError() error {
	if p.kill(); p.tooLong {
		return fmt.Errorf("read the client program's line: %w", answers.ErrTooLong)
	}
	return fmt.Errorf("the client program exited: %s%s", p.status, p.errors)
}

// end closes the program's input, and kills the program if it does not exit.
func (p *clientProcess) end() {
	_ = p.Stdin.Close() // may be closed already
	select {
	case <-p.ended:
	case <-time.After(endGrace):
		p.kill()
	}
}

// kill kills the program and the processes that it has started.
func (p *clientProcess) kill() {
	if wait.Closed(p.ended) {
		return // its ID may belong to another process by now
	}
	_ = p.Stdin.Close() // may be closed already
	p.Kill()
	for range p.answers { // discard late lines
	}
	<-p.ended
}

// lastLines keeps the end of a program's standard error.
type lastLines struct {
	mu   sync.Mutex
	text []byte
}

func (l *lastLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, b...)
	if over := len(l.text) - 4096; over > 0 {
		l.text = append(l.text[:0], l.text[over:]...)
	}
	return len(b), nil
}

func (l *lastLines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := strings.Split(strings.TrimSpace(string(l.text)), "\n")
	text := strings.Join(lines[max(0, len(lines)-stderrLines):], "; ")
	if text == "" {
		return ""
	}
	return ": " + text
}
