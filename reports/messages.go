package reports

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/histories/messages"
)

const (
	messagesDrawn  = 60
	operationsWith = 4                      // operations of a proof whose messages are drawn
	longestTraffic = 500 * time.Millisecond // of an operation; the rest is left out
	lossLimit      = 2 * time.Second        // after which a message counts as not received
	clientsLane    = "clients"
)

// passed is a message with its lanes.
type passed struct {
	messages.Message
	from, to       string
	sent, received time.Duration // -1: unknown
	own            bool          // the request of an operation of the proof, or the answer to it
}

func (p *passed) begin() time.Duration {
	if p.sent < 0 {
		return p.received
	}
	return p.sent
}

// exchange has the messages of the operations of a proof, and those between nodes: from the first to the last operation
// if they are few, or else while the operations were in flight.
type exchange struct {
	*sequence
	Omitted int
}

// exchanged returns the messages of the first operations of a proof; nil without records.
func (f *nodeFiles) exchanged(core []histories.Operation) *exchange {
	if len(f.run.Messages) == 0 || f.run.Started.IsZero() {
		return nil
	}
	core = slices.Clone(core[:min(len(core), operationsWith)])
	for i, op := range core {
		core[i].Return = min(op.Return, op.Call+longestTraffic)
	}
	all, names := f.traffic(core)
	for _, op := range core {
		request, answer := ownMessages(op, all)
		for _, p := range []*passed{request, answer} {
			if p != nil {
				p.own = true
			}
		}
	}
	list := slices.DeleteFunc(all, func(p *passed) bool { return p.Client() && !p.own })
	if len(list) > messagesDrawn {
		list = slices.DeleteFunc(list, func(p *passed) bool { return !inFlight(core, p.begin()) })
	}
	if len(list) == 0 {
		return nil
	}
	slices.SortFunc(list, func(a, b *passed) int {
		return cmp.Or(cmp.Compare(a.begin(), b.begin()), cmp.Compare(a.Number, b.Number))
	})
	shown := list[:min(len(list), messagesDrawn)]
	return &exchange{drawMessages(f.run.Nodes, names, shown), len(list) - len(shown)}
}

func inFlight(core []histories.Operation, at time.Duration) bool {
	return slices.ContainsFunc(core, func(op histories.Operation) bool { return at >= op.Call && at <= op.Return })
}

// traffic returns the messages in the time of the operations, and the names that the programs know the nodes by.
func (f *nodeFiles) traffic(core []histories.Operation) (all []*passed, names map[string]string) {
	byNumber, node := make(map[int64]*passed), make(map[string]string) // node has Capsize's names
	wall := f.run.checked().WallClock()
	from, to := core[0].Call, core[0].Return
	for _, op := range core {
		from, to = min(from, op.Call), max(to, op.Return)
	}
	for _, owner := range f.run.Nodes {
		path := f.run.Messages[owner]
		if path == "" {
			continue
		}
		_ = messages.Read(path, func(m *messages.Message) { // the checker reports an error
			if !m.Received {
				node[m.Src] = owner
			}
			at, known := wall.At(owner, time.Unix(0, m.Time))
			if !known || at < from || at > to && !(m.Repeated && at < to+lossLimit) {
				return
			}
			p := byNumber[m.Number]
			if p == nil {
				p = &passed{Message: *m, sent: -1, received: -1}
				p.Body = f.run.mask.Text(p.Body)
				byNumber[m.Number] = p
				all = append(all, p)
			}
			if m.Received {
				p.received = at
			} else {
				p.sent = at
			}
		})
	}
	all = slices.DeleteFunc(all, func(p *passed) bool {
		return p.begin() > to || to-from > longestTraffic && !inFlight(core, p.begin())
	})
	lane := func(name string) string {
		if strings.HasPrefix(name, "c") {
			return clientsLane
		}
		return cmp.Or(node[name], name)
	}
	names = make(map[string]string)
	for theirs, ours := range node {
		names[ours] = theirs
	}
	for _, p := range all {
		p.from, p.to = lane(p.Src), lane(p.Dest)
	}
	return all, names
}

var (
	requestID = lazy.Compile(`"msg_id":\s*(\d+)`)
	answerID  = lazy.Compile(`"in_reply_to":\s*(\d+)`)
)

// ownMessages returns the request and the answer of an operation: those of one client that passed at the operation's
// node closest to its start and its end. The record does not have the operation itself.
func ownMessages(op histories.Operation, all []*passed) (request, answer *passed) {
	best := time.Duration(-1)
	for _, r := range all {
		id := requestID.FindStringSubmatch(r.Body)
		if r.from != clientsLane || r.to != op.Node || id == nil {
			continue
		}
		var reply *passed
		for _, a := range all {
			if to := answerID.FindStringSubmatch(a.Body); to != nil && to[1] == id[1] && a.Dest == r.Src {
				reply = a
			}
		}
		distance := r.begin() - op.Call
		if reply != nil {
			distance += op.Return - reply.begin()
		} else if op.Type == histories.OK {
			continue
		}
		if best < 0 || distance < best {
			best, request, answer = distance, r, reply
		}
	}
	return request, answer
}

const (
	messageRow  = 21
	messageHead = 34
)

// drawMessages draws a vertical lane for each node, for the clients and for each service, and an arrow for each
// message. A message that no node received ends on its way.
func drawMessages(nodes []string, names map[string]string, list []*passed) *sequence {
	lanes := []string{clientsLane}
	for _, node := range nodes {
		if slices.ContainsFunc(list, func(p *passed) bool { return p.from == node || p.to == node }) {
			lanes = append(lanes, node)
		}
	}
	var moments []time.Duration // each has a row
	for _, p := range list {
		for _, lane := range []string{p.from, p.to} {
			if !slices.Contains(lanes, lane) {
				lanes = append(lanes, lane)
			}
		}
		moments = append(moments, p.begin(), max(p.begin(), p.received))
	}
	slices.Sort(moments)
	moments = slices.Compact(moments)
	wide := px(pictureWidth-sequenceLeft) / px(len(lanes))
	x := func(lane string) px { return sequenceLeft + (px(slices.Index(lanes, lane))+0.5)*wide }
	rows := make(map[time.Duration]px)
	s := &sequence{Width: pictureWidth, Ladder: messagesLadder(nodes, list)}
	last := ""
	for i, at := range moments {
		rows[at] = messageHead + px(i+1)*messageRow
		if text := clock(at); text != last {
			s.Labels = append(s.Labels, textAt("tick", "start", text, 0, rows[at]+4))
			last = text
		}
	}
	s.Height = messageHead + px(len(moments)+1)*messageRow
	for _, lane := range lanes {
		name := lane
		if theirs := names[lane]; theirs != "" && theirs != lane {
			name += " (" + theirs + ")"
		}
		s.Lanes = append(s.Lanes, stroke{"", x(lane), messageHead - 10, x(lane), s.Height - 6})
		s.Labels = append(s.Labels, textAt("lane-name", "middle", short(name, 24), x(lane), 14))
	}
	for _, p := range list {
		x1, x2 := x(p.from), x(p.to)
		lost := p.received < 0 && slices.Contains(nodes, p.to) // clients and services have no record
		if lost {
			x2 = x1 + (x2-x1)*0.6
		}
		s.passed(p, lost, x1, x2, rows[p.begin()], rows[max(p.begin(), p.received)])
	}
	return s
}

// passed draws a message from its sender to its receiver.
func (s *sequence) passed(p *passed, lost bool, x1, x2, y1, y2 px) {
	class, text := "message", says(p.Body)
	if p.own {
		class = "message own"
	}
	if lost {
		class, text = class+" lost", "✗ "+text
	}
	anchor, at := "start", x1+8
	if x2 < x1 {
		anchor, at = "end", x1-8
	}
	s.Arrows = append(s.Arrows, arrowTo(class, p.Src+" → "+p.Dest+": "+p.Body, x1, y1, (x1+x2)/2, (y1+y2)/2, x2, y2))
	s.Labels = append(s.Labels, textAt("body", anchor, short(text, 46), at, y1-4))
}

// says shortens the body of a message to its type and its other fields.
func says(body string) string {
	var fields map[string]any
	if json.Unmarshal([]byte(body), &fields) != nil {
		return body
	}
	words := []string{fmt.Sprint(fields["type"])}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains([]string{"type", "msg_id", "in_reply_to"}, name) {
			value, _ := json.Marshal(fields[name]) // it has been read from JSON
			words = append(words, name+" "+strings.ReplaceAll(string(value), `"`, ""))
		}
	}
	return strings.Join(words, ", ")
}
