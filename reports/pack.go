package reports

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

// The script reads the scene as JSON, a line end, and columns of integers, each a zigzag varint as in
// encoding/binary. All of it is compressed by gzip and written in base64. scene.Sizes has the length of each column:
//
//	calls     µs since the call of the operation before
//	waits     1 + µs until it ended or was given up; 0: never
//	kinds     pictures.Kind, and kindFinal, kindOutcome
//	processes since the process of the operation before
//	nodes     in the texts
//	keys      in the texts, since the key of the operation before
//	operations in the texts
//	numbers   those left out of those texts, each since the last one of the same key
//	places, numbers of the cells of fail, ok and unknown: each place since the one before
const (
	kindOutcome = 4  // times the pictures.Kind of the outcome, which a proof's operation has besides
	kindFinal   = 16 // one of the last reads
)

const (
	maxPacked = 1400 << 10 // bytes, compressed: two thirds of a page of 3 MB, as base64
	maxChosen = 150_000    // as many as a browser draws in a frame
	gap       = '\x01'     // stands for a number in a text
)

// textsScene are the texts that operations refer to.
type textsScene struct {
	Nodes []string `json:"nodes"`
	Keys  []string `json:"keys"`
	// the name of the operation; what it did, with gaps for numbers, and its error in a second line
	Operations [][2]string `json:"operations"`
}

// scene is what the script draws.
type scene struct {
	*pictures.Timeline
	Rate  rateScene  `json:"rate"`
	Texts textsScene `json:"texts"` // of the operations
	Cells cellsScene `json:"cells"`
	Logs  []logScene `json:"logs"`
	Sizes []int      `json:"sizes"` // of the columns that follow
}

// rateScene counts the operations that ended, by outcome, in parts of the time.
type rateScene struct {
	Width pictures.Micros          `json:"width"`
	Ended [pictures.Outcomes][]int `json:"ended"`
}

const finestRates = 4096 // parts

// pack writes the scene with as many of the operations as fit.
func pack(d *detail) (string, error) {
	parts := d.Parts(finestRates)
	s := &scene{Timeline: d.Timeline, Logs: d.logs, Rate: rateScene{pictures.Micros(parts.Length()), d.Ended(parts)}}
	most := min(len(d.operations), maxChosen)
	for {
		d.choose(most)
		packed, err := s.write(d)
		if err != nil {
			return "", err
		}
		if len(packed) <= maxPacked || most < 1000 {
			return base64.StdEncoding.EncodeToString(packed), nil
		}
		most = int(float64(most) * min(0.9, 0.95*maxPacked/float64(len(packed))))
	}
}

func (s *scene) write(d *detail) ([]byte, error) {
	columns := newColumns()
	for i := range d.operations {
		if d.chosen[i] {
			columns.operation(&d.operations[i], &d.Operations[i])
		}
	}
	s.Texts, s.Sizes = columns.texts, nil
	var body []byte
	add := func(column []int64) {
		s.Sizes = append(s.Sizes, len(column))
		for _, n := range column {
			body = binary.AppendVarint(body, n)
		}
	}
	for _, column := range columns.of {
		add(column)
	}
	places, numbers, total := d.cells()
	for kind := range places {
		add(differences(places[kind]))
		add(numbers[kind])
	}
	s.Cells = cellsScene{Across: cellsAcross, Rows: cellRows, Total: total}
	head, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	for _, part := range [][]byte{bytes.Map(upright, head), {'\n'}, body} {
		if _, err := w.Write(part); err != nil {
			return nil, err
		}
	}
	err = w.Close()
	return packed.Bytes(), err
}

func differences(list []int64) []int64 {
	before := int64(0)
	for i, n := range list {
		list[i], before = n-before, n
	}
	return list
}

// columns holds each field of the operations in a column of its own, which compresses better.
type columns struct {
	of    [8][]int64
	texts textsScene

	nodes, keys map[string]int
	operations  map[[2]string]int
	last        []int64 // by key
	before      struct{ call, process, key int64 }
}

func newColumns() *columns {
	return &columns{
		nodes: make(map[string]int), keys: make(map[string]int), operations: make(map[[2]string]int),
		texts: textsScene{Nodes: []string{}, Keys: []string{}, Operations: [][2]string{}},
	}
}

func (c *columns) operation(op *histories.Operation, drawn *pictures.Operation) {
	wait := int64(0)
	if drawn.Took >= 0 {
		wait = 1 + drawn.Took.Microseconds()
	}
	code := int64(drawn.Kind()) + kindOutcome*int64(drawn.Outcome)
	if op.Final {
		code += kindFinal
	}
	call, process := op.Call.Microseconds(), int64(op.Process)
	node := place(c.nodes, &c.texts.Nodes, op.Node)
	key := place(c.keys, &c.texts.Keys, op.Key)
	if int(key) == len(c.last) {
		c.last = append(c.last, 0)
	}
	text := oneLine(describe(*op))
	if op.Error != "" {
		text += "\n" + short(oneLine(op.Error), 100)
	}
	text, c.of[7] = withoutNumbers(printable(text), &c.last[key], c.of[7])
	described := [2]string{short(printable(op.F), 40), text}
	at, known := c.operations[described]
	if !known {
		at = len(c.texts.Operations)
		c.operations[described], c.texts.Operations = at, append(c.texts.Operations, described)
	}
	for i, n := range [...]int64{
		call - c.before.call, wait, code, process - c.before.process, node, key - c.before.key, int64(at),
	} {
		c.of[i] = append(c.of[i], n)
	}
	c.before.call, c.before.process, c.before.key = call, process, key
}

// place returns the index of a name in a list, and appends a new one.
func place(known map[string]int, list *[]string, name string) int64 {
	at, ok := known[name]
	if !ok {
		at = len(*list)
		known[name], *list = at, append(*list, short(printable(name), 200))
	}
	return int64(at)
}

// withoutNumbers replaces each number that can be restored as it was by a gap, and appends the numbers, each as its
// difference from the last one.
func withoutNumbers(text string, last *int64, numbers []int64) (string, []int64) {
	const maxDigits = 15 // a browser counts to 1<<53
	var b strings.Builder
	b.Grow(len(text))
	for i := 0; i < len(text); {
		end := i
		for end < len(text) && text[end] >= '0' && text[end] <= '9' {
			end++
		}
		switch {
		case end == i:
			b.WriteByte(text[i])
			end++
		case end-i > maxDigits || text[i] == '0' && end-i > 1:
			b.WriteString(text[i:end])
		default:
			n := int64(0)
			for _, digit := range []byte(text[i:end]) {
				n = 10*n + int64(digit-'0')
			}
			b.WriteByte(gap)
			numbers, *last = append(numbers, n-*last), n
		}
		i = end
	}
	return b.String(), numbers
}
