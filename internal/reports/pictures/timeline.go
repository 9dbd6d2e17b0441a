package pictures

import (
	"math"
	"strconv"
	"time"
)

// Timeline is what happened in a run, on one time axis. Package reports gathers it. The pictures and the script of the
// report's page draw from it, so that both show a fault or a node alike. Its texts are safe to show as text, and as
// nothing else: they may be those of a system under test.
type Timeline struct {
	Title      string      `json:"-"` // verdict, system and seed
	Headline   string      `json:"-"`
	Invalid    bool        `json:"-"`
	Operations []Operation `json:"-"` // in order of their calls

	Zero      time.Time  `json:"zero,omitzero"` // the wall clock at the time 0; zero: the run has none
	Begin     Micros     `json:"begin"`         // of the axis, later than that of the run
	End       Micros     `json:"end"`
	Latency   Scale      `json:"latency"`
	Faults    []Fault    `json:"faults"` // in order of injection
	Nodes     []string   `json:"nodes"`  // the lanes: nodes, and then Raft groups if there are several
	Stays     []Stay     `json:"stays"`  // those of each lane in order of their beginning
	Signs     []Sign     `json:"signs"`
	Clocks    []Clock    `json:"clocks"`    // that were off
	Incidents []Incident `json:"incidents"` // violations first

	LanesTitle string `json:"lanesTitle,omitempty"` // empty: the lanes are only the nodes
}

// Micros is a time since the run began. The script counts whole microseconds.
type Micros time.Duration

// MarshalJSON writes their number.
func (m Micros) MarshalJSON() ([]byte, error) {
	return strconv.AppendInt(nil, time.Duration(m).Microseconds(), 10), nil
}

// Never is the time of what did not happen.
const Never = Micros(-time.Microsecond)

// Kind is how an operation is drawn: by its outcome, or as part of a proof. The script knows the numbers.
type Kind uint8

const (
	Fail Kind = iota // below ok: a failed compare-and-swap is nothing unusual
	OK
	Info
	Proof
)

// Outcomes is the number of kinds that are outcomes.
const Outcomes = int(Proof)

// Operation is a client's operation.
type Operation struct {
	Call    time.Duration
	Took    time.Duration // until it returned, or its client gave up; negative: neither happened
	Outcome Kind
	Proof   bool // part of the proof of a violation
}

// Kind returns how the operation is drawn.
func (o *Operation) Kind() Kind {
	if o.Proof {
		return Proof
	}
	return o.Outcome
}

// Fault is the life of a fault, with [Never] for what did not happen. It took effect at Landed and was active until
// Over.
type Fault struct {
	Name   string   `json:"name"` // what it did to which nodes, in few words
	Text   string   `json:"text"` // everything that is known of it, on one line
	Nodes  []string `json:"nodes"`
	Inject Micros   `json:"inject"`
	Landed Micros   `json:"landed"`
	Heal   Micros   `json:"heal"`
	Healed Micros   `json:"healed"`
	Over   Micros   `json:"over"` // the end of the run where it was not healed
	Row    int      `json:"row"`  // of its bar, by Arrange
}

// State is what a node was. Where two states share a pixel, the earlier of these constants is drawn on top.
type State string

const (
	Rival     State = "rival" // one of several leaders of a term
	Leader    State = "lead"
	Down      State = "down" // its process does not run
	Paused    State = "paused"
	Silent    State = "silent" // it did not answer
	Seeking   State = "seek"   // it knows no leader
	Following State = "follow"
)

// Stay is a time in which a node's state did not change, as far as its status was polled.
type Stay struct {
	Node  int      `json:"lane"` // its place in Nodes
	From  Micros   `json:"from"`
	To    Micros   `json:"to"`
	State State    `json:"state"`
	Text  string   `json:"text"`
	Names []string `json:"names,omitempty"` // to write into the lane, the longest first
}

// Sign is an event of one node: its process exited by itself, or else its log has an error.
type Sign struct {
	Node   int    `json:"lane"`
	At     Micros `json:"at"`
	Exited bool   `json:"ended"`
	Text   string `json:"text"`
}

// Clock is a node's clock that was off.
type Clock struct {
	Node   string      `json:"node"`
	Points [][2]Micros `json:"points"` // time, and offset from the checker's clock
}

// Incident is a violation, or another event of the whole cluster.
type Incident struct {
	At       Micros `json:"at"`
	Violates bool   `json:"violates"`
	Text     string `json:"text"`
}

// Scale maps latencies to heights, logarithmically, in whole decades. Above it is a strip for operations that neither
// returned nor were given up.
type Scale struct {
	Low   float64 `json:"low"` // powers of ten, in seconds
	High  float64 `json:"high"`
	Strip float64 `json:"strip"` // share of the height; 0: there is no such operation
}

// ScaleOf returns the scale that holds these operations.
func ScaleOf(operations []Operation) Scale {
	shortest, longest, strip := time.Millisecond, time.Millisecond, 0.0
	for i := range operations {
		if took := operations[i].Took; took >= 0 {
			shortest, longest = min(shortest, took), max(longest, took)
		} else {
			strip = 0.11
		}
	}
	s := scaleOf(shortest, longest)
	s.High, s.Strip = max(s.High, s.Low+2), strip
	return s
}

func scaleOf(shortest, longest time.Duration) Scale {
	low := math.Floor(math.Log10(max(shortest, time.Microsecond).Seconds()))
	return Scale{Low: low, High: max(low+1, math.Ceil(math.Log10(max(longest, time.Microsecond).Seconds())))}
}

// At returns the place of a latency, as a share of the height from above.
func (s Scale) At(took time.Duration) float64 {
	if took < 0 {
		return s.Strip / 2
	}
	position := (math.Log10(max(took, time.Nanosecond).Seconds()) - s.Low) / (s.High - s.Low)
	return 1 - min(max(position, 0), 1)*(1-s.Strip)
}

// Parts divides the time axis into parts of one length. The last one holds the rest.
type Parts struct {
	begin, end time.Duration
	length     time.Duration
	n          int
}

// Parts returns at most that number of parts, whose length is round.
func (t *Timeline) Parts(most int) Parts {
	span := time.Duration(t.End - t.Begin)
	length := RoundStep(span, most)
	return Parts{time.Duration(t.Begin), time.Duration(t.End), length, max(1, int((span+length-1)/length))}
}

// Length is that of all parts but the last.
func (p Parts) Length() time.Duration { return p.length }

func (p Parts) of(t time.Duration) int { return min(max(int((t-p.begin)/p.length), 0), p.n-1) }

// ends returns the beginning and the end of a part.
func (p Parts) ends(part int) (from, to time.Duration) {
	from = p.begin + time.Duration(part)*p.length
	return from, min(from+p.length, p.end)
}

// Ended counts the operations by outcome and by the part in which they returned or were given up.
func (t *Timeline) Ended(p Parts) [Outcomes][]int {
	var ended [Outcomes][]int
	for kind := range ended {
		ended[kind] = make([]int, p.n)
	}
	for i := range t.Operations {
		if op := &t.Operations[i]; op.Took >= 0 && op.Call+op.Took >= p.begin {
			ended[op.Outcome][p.of(op.Call+op.Took)]++
		}
	}
	return ended
}

// RoundStep returns the smallest round step that divides a span into at most that number of parts.
func RoundStep(span time.Duration, most int) time.Duration {
	for unit := time.Millisecond; ; unit *= 10 {
		for _, times := range []time.Duration{1, 2, 5} {
			if span/(unit*times) < time.Duration(most) {
				return unit * times
			}
		}
	}
}
