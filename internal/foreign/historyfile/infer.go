package historyfile

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/foreign/stores"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/workloads/eventual"
)

// Workloads of other tools. Capsize's own lock and bank record more.
const (
	mutex          = "mutex"
	reentrantMutex = "reentrant-mutex" // a lock that its owner may acquire again
	accounts       = "accounts"        // a bank with unknown initial balances
	texts          = "texts"           // registers of strings, to which clients append
	multiRegister  = "multi-register"  // transactions that write a value again
	keyValue       = "key-value"       // strings with versions, or with appends that return them
	etcd           = "etcd"
)

// imported are the workloads of other tools.
var imported = []string{mutex, reentrantMutex, accounts, texts, multiRegister, keyValue, etcd}

// content is what the operations of a history hold. Their names alone mislead, since a test may call a transaction
// "read".
type content struct {
	operations []operation // of clients
	// written is a bit set, in words of 64 bits, of the hashes of the keys and values that were added, or written by
	// transactions. Most tests count their values up, so many share a word.
	written map[uint64]uint64
	seed    maphash.Seed

	appends    bool // A transaction appends to a list.
	usesLogs   bool // A transaction sends or polls messages.
	repeats    bool // a value was added twice, or transactions wrote a value of a register twice
	empties    bool // an operation removes the value of a register, or expects that it has none
	spellsNil  bool // a read returns the text nil
	revised    bool // an event has a revision
	states     bool // a change returns the old or the new value
	final      bool // an event is marked as final
	keyed      bool // an operation has a key
	otherBank  bool // a transfer is not of Capsize's own banks, whose keys begin with bank-
	otherWatch bool // a watch returned something else than changes with keys and revisions

	drained   int    // elements that drains returned
	noInteger string // describes the first addition or sum that a counter cannot have
}

// operation is what the operations of one name returned.
type operation struct {
	name     string
	returned kind
	listed   bool // one of them returned a list
	tried    int  // invocations that did not fail
}

// kind is a kind of value.
type kind uint8

const (
	nothing kind = iota
	number
	text
	list
	mixed
)

// noValue is what a register holds that was deleted, or not yet written in a history with deletes.
var noValue = histories.Word("nil")

func newContent() *content {
	return &content{written: make(map[uint64]uint64), seed: maphash.MakeSeed()}
}

func (c *content) find(name string) *operation {
	for i := range c.operations {
		if c.operations[i].name == name {
			return &c.operations[i]
		}
	}
	return nil
}

// add looks at the next event of a client.
func (c *content) add(e *histories.Event) error {
	op := c.find(e.F)
	if op == nil {
		if len(c.operations) == reading.MaxNames {
			return reading.ErrTooManyNames
		}
		c.operations = append(c.operations, operation{name: e.F})
		op = c.find(e.F)
	}
	c.revised = c.revised || e.Revision != 0
	c.final = c.final || e.Final
	c.keyed = c.keyed || e.Key != ""
	switch {
	case e.Type == histories.Invoke:
		op.tried++
		c.invoked(e)
	case e.Type == histories.Fail && !e.Refused:
		op.tried--
	case e.Type == histories.OK:
		c.succeeded(op, e)
	}
	return nil
}

func (c *content) succeeded(op *operation, e *histories.Event) {
	now := kindOf(e.Value)
	if now == list && statedParts(e) != nil {
		c.states = true
		now = kindOf(statedParts(e)[0].Value)
	}
	c.spellsNil = c.spellsNil || now == text && e.F == "read" && e.Value.Equal(histories.Int(noValue))
	op.listed = op.listed || now == list
	if op.returned == nothing || now == nothing {
		op.returned = max(op.returned, now)
	} else if op.returned != now {
		op.returned = mixed
	}
	if elements, is := e.Value.Ints(); is && e.F == "drain" {
		c.drained += len(elements)
	}
	if values, _ := e.Value.Ints(); e.F == "watch" {
		c.otherWatch = c.otherWatch || now == text || len(values) > 0
	}
	if now == text && c.noInteger == "" && (e.F == "read" || e.F == "add-and-get") {
		word, _ := e.Value.Int()
		spelling, _ := histories.TextOf(word)
		if _, err := strconv.ParseInt(spelling, 10, 64); err == nil { // any other text is a wrong sum
			c.noInteger = fmt.Sprintf("process %d reads the string %s", e.Process, e.Value)
		}
	}
}

func (c *content) invoked(e *histories.Event) {
	switch e.F {
	case "add", "add-and-get":
		c.write(e.Key, e.Value)
		if kindOf(e.Value) == text && c.noInteger == "" {
			c.noInteger = fmt.Sprintf("process %d adds %.100s", e.Process, e.Value)
		}
	case "txn":
		steps, _ := e.Value.Micros()
		for i := range steps {
			switch m := &steps[i]; m.F {
			case "w":
				c.write(m.Key, m.Value)
			case "append":
				c.appends = true
			case "send", "poll":
				c.usesLogs = true
			}
		}
	case "write", "delete":
		c.empties = c.empties || e.Value.IsNil()
	case "cas":
		pair, _ := e.Value.Ints()
		c.empties = c.empties || slices.Contains(pair, noValue)
	case "transfer":
		c.otherBank = c.otherBank || !strings.HasPrefix(e.Key, "bank-")
	}
}

func (c *content) write(key string, v histories.Value) {
	if value, is := v.Int(); is && !c.repeats {
		hash := maphash.String(c.seed, key) + uint64(value)
		word, bit := hash/64, uint64(1)<<(hash%64)
		c.repeats = c.written[word]&bit != 0
		c.written[word] |= bit
	}
}

func kindOf(v histories.Value) kind {
	switch n, is := v.Int(); {
	case is && histories.IsWord(n):
		return text
	case is:
		return number
	case v.IsNil():
		return nothing
	}
	return list
}

// has reports whether clients performed one of the operations.
func (c *content) has(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return c.find(name) != nil })
}

func (c *content) returned(name string) kind { return cmp.Or(c.find(name), new(operation)).returned }

// workload returns the workload that the operations imply, or nothing.
func (c *content) workload() string {
	reads := c.returned("read")
	switch {
	case c.has(stores.EtcdOperations...):
		return etcd
	case c.has(stores.VersionedPut, stores.AppendReturningOld):
		return keyValue
	case c.has("acquire") && !c.has("steal", "read", "write"):
		return mutex
	case c.has("acquire"):
		return "lock"
	case c.has("watch"):
		return "watch"
	case c.has("put", "range", "delete-range"):
		return "ranges"
	case c.has("generate"):
		return "unique-ids"
	case c.has("echo"):
		return "echo"
	case c.has("broadcast"):
		return eventual.Broadcast
	case c.usesLogs:
		return "kafka"
	case c.has("txn") && c.appends:
		return "list-transactions"
	case c.has("txn") && c.repeats:
		return multiRegister
	case c.has("txn"):
		return "register-transactions"
	case c.has("append") && (c.returned("append") == text && reads != list || reads == text):
		return texts
	case c.has("write") && reads == list && !c.has("cas", "delete"):
		return "set" // jepsen.tests.causal-reverse: each write adds an element
	case c.has("write", "cas"), c.empties && !c.has("add", "append"):
		return "register"
	case c.has("append"):
		return "list-append"
	case c.has("enqueue", "dequeue"):
		return "queue"
	case c.otherBank:
		return accounts
	case c.has("transfer"):
		return "bank"
	case c.has("add-and-get"), c.has("add") && reads != nothing && !c.find("read").listed:
		return "counter"
	case c.has("add") && reads != nothing:
		return "set"
	case c.has("add") && c.repeats:
		return "counter"
	}
	return ""
}

// infer returns the workload of the history. It is empty if the history has only the terms of nodes.
func (h *History) infer() (string, error) {
	c := h.content
	_, maelstrom := h.report.Input["final?"]
	workload := c.workload()
	switch {
	case workload == "counter" && maelstrom && !c.keyed && !c.has("add-and-get") && h.options.Consistency == "":
		h.note("final reads are marked as Maelstrom marks them, whose counters only converge; --workload counter checks " +
			"linearizability")
		return eventual.PNCounter, nil
	case workload == "set" && c.has("write") && h.readsPairs():
		return "", &Refusal{Reason: "reads return pairs although single values are written, so it is not certain whether " +
			"they are sets or versions with values; pass --workload set, or write values as [nil value] and read [nil nil]"}
	case workload != "":
		return workload, nil
	case len(c.operations) == 0 && slices.ContainsFunc(h.others, reportsTerm):
		return "", nil
	case len(c.operations) == 0:
		return "", h.withoutClients()
	case c.has("add"):
		return "", invalid("--workload", "",
			"set or counter, since both have the operation add, and no read returned anything")
	case h.options.Total != nil:
		return accounts, nil
	}
	names := lists.Map(c.operations, func(op operation) string { return op.name })
	slices.Sort(names)
	want := fmt.Sprintf("one of %s, since the operations (%s) do not imply it", h.options.workloads(),
		strings.Join(names, ", "))
	if h.cut != nil {
		want += ", and the beginning of the history is missing"
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == "read" })
	if h.foreign && len(names) > 0 {
		want += "; " + h.uncertain(names).Error()
	}
	return "", invalid("--workload", "", want)
}

// withoutClients returns the refusal of a history that has no operations of clients.
func (h *History) withoutClients() error {
	switch {
	case h.report.Cut.Evidence != "":
		return &Refusal{Reason: h.source + " has no whole operation, and its beginning is missing: " + h.report.Cut.Evidence}
	case h.count == 0 && len(h.report.Operations) == 0:
		return &Refusal{Reason: fmt.Sprintf("%s has no events if it is read as %s: want a history with operations of clients",
			h.source, h.report.Format)}
	case h.foreign:
		return &Refusal{Reason: h.source + " has only operations that are ignored: want some of clients, whose processes " +
			"are integers"}
	}
	return &Refusal{Reason: h.source + " has no operations of clients; to check traces and logs, name the run directory"}
}

func isCounter(workload string) bool {
	return workload == "counter" || workload == eventual.GCounter || workload == eventual.PNCounter
}

// readsPairs reports whether each read returned two elements, and one of them an element that was not written.
func (h *History) readsPairs() bool {
	written := make(map[int64]bool)
	pairs, strange := true, false
	_ = h.each(func(e *histories.Event) error { // an error occurs again when the history is loaded
		if n, is := e.Value.Int(); is && e.F == "write" {
			written[n] = true
		}
		if elements, is := e.Value.Ints(); is && e.F == "read" && e.Type == histories.OK {
			pairs = pairs && len(elements) == 2
			strange = strange || pairs && !(written[elements[0]] && written[elements[1]])
		}
		return nil
	})
	return pairs && strange
}

// knownOperations has the operations that the checkers of a workload understand. Any other one may have changed what
// those returned.
var knownOperations = map[string]string{
	"register": "read write cas delete", texts: "read write append delete", "list-append": "read append",
	keyValue: "read write append delete " + stores.VersionedPut + " " + stores.AppendReturningOld,
	"set":    "read add write", "counter": "read add add-and-get", "queue": "read enqueue dequeue drain",
	accounts: "read transfer", mutex: "acquire release", "unique-ids": "generate", "echo": "echo",
	"list-transactions": "txn", "register-transactions": "txn", multiRegister: "txn",
	eventual.Broadcast: "read add broadcast", eventual.GSet: "read add", eventual.GCounter: "read add",
	eventual.PNCounter: "read add", reentrantMutex: "acquire release",
}

// unknownOperations returns the operations that the workload does not have, unless all of them failed.
func (h *History) unknownOperations() (names []string) {
	known, listed := knownOperations[h.report.Workload]
	for _, op := range h.content.operations {
		if listed && h.foreign && op.tried > 0 && !slices.Contains(strings.Fields(known), op.name) {
			names = append(names, op.name)
		}
	}
	return names
}

// uncertain asks for the meanings of operations.
func (h *History) uncertain(names []string) error {
	m := h.options.Mapping
	m.Operations = maps.Clone(h.report.Operations)
	for name, meaning := range m.Operations {
		if slices.Contains(names, meaning) {
			m.Operations[name] = reading.Open
		}
	}
	return &reading.Uncertain{Mapping: m}
}

// otherNames are what tests call the operations of a workload.
var otherNames = map[string]map[string]string{
	"set":              {"write": "add"},
	eventual.Broadcast: {"broadcast": "add"},
}

// rename gives operations the names that the checkers of the workload know.
func (h *History) rename() {
	names := otherNames[h.report.Workload]
	for i := range h.events {
		if name, other := names[h.events[i].F]; other && h.events[i].Process >= 0 {
			h.events[i].F = name
		}
	}
	for name, meaning := range h.report.Operations {
		h.report.Operations[name] = cmp.Or(names[meaning], meaning)
	}
}

// withoutDeletes turns each delete into a write of a value that stands for none. Strings are empty then. For registers
// it is noValue, which they also have at the beginning, and which a read of nothing returns.
func (h *History) withoutDeletes() error {
	empty := histories.Int(histories.Word(""))
	registers := h.report.Workload != texts && h.report.Workload != keyValue
	if registers {
		empty = histories.Int(noValue)
	}
	begun := slices.Contains(histories.Recorded(h.events), -1)
	return h.rewrite(func(yield func(*histories.Event) error) func(*histories.Event) error {
		if registers && !begun {
			yield = histories.Beginning(noValue, yield)
		}
		return func(e *histories.Event) error {
			switch {
			case e.Process < 0 || !e.Value.IsNil():
			case e.F == "delete" || e.F == "write":
				e.F, e.Value = "write", empty
			case registers && (e.F == "read" && e.Type == histories.OK || e.Refused):
				e.Value = empty
			}
			return yield(e)
		}
	})
}
