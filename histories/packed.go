package histories

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// A packed history is a header line followed by blocks, each of which is its length in four bytes and whole events. An
// event is a byte of flags followed by its fields as varints. Reading it takes a tenth of the time of a line of JSON.
// It has words as integers (see [Word]), which only the process that wrote it can spell, so its header has a random
// text of that process, and no other process accepts it.

// packedHeader returns the first line of the packed histories of this process.
var packedHeader = sync.OnceValue(func() string { return "packed history " + rand.Text() })

// The flags of a packed event. The lowest two bits are its type.
const (
	packedStale = 4 << iota
	packedFinal
	packedRefused
	packedError // the error and the attempts follow
	packedJSON  // the event is not of a client, and follows as JSON
)

const packedBlock = 64 << 10 // bytes from which a block is written

// nameTable has recent names of functions, keys and nodes by hash, so that a packed event needs only their positions.
type nameTable [1 << 12]string

// Packer writes a temporary history for a process that reads it several times, with [Scan] or [ReadFile]. Unlike a
// [Writer] it does not check the events, and it is no file format: only the same process can read what it writes.
//
// A Packer must not be used by several goroutines at once.
type Packer struct {
	out   io.Writer
	block []byte
	last  time.Duration
	names nameTable
}

// NewPacker writes the header. The caller must call Flush at the end.
func NewPacker(w io.Writer) (*Packer, error) {
	_, err := io.WriteString(w, packedHeader()+"\n")
	return &Packer{out: w, block: make([]byte, 4, 2*packedBlock)}, err
}

// Write writes one event.
func (p *Packer) Write(e *Event) error {
	if e.Process < 0 {
		p.block = packText(append(p.block, packedJSON), string(e.AppendJSON(nil)))
	} else {
		p.operation(e)
	}
	if len(p.block) < packedBlock {
		return nil
	}
	return p.Flush()
}

// Flush writes the events that are in the buffer.
func (p *Packer) Flush() error {
	binary.LittleEndian.PutUint32(p.block, uint32(len(p.block)-4))
	_, err := p.out.Write(p.block)
	p.block = p.block[:4]
	return err
}

func (p *Packer) operation(e *Event) {
	failed := e.Error != "" || e.Attempts != 0
	b := append(p.block, byte(e.Type)|flag(e.Stale, packedStale)|flag(e.Final, packedFinal)|
		flag(e.Refused, packedRefused)|flag(failed, packedError))
	b = binary.AppendUvarint(b, uint64(e.Time-p.last))
	b = binary.AppendUvarint(b, uint64(e.Process))
	b = p.value(p.name(p.name(p.name(b, e.F), e.Key), e.Node), &e.Value)
	b = binary.AppendUvarint(b, uint64(e.Revision))
	if failed {
		b = binary.AppendUvarint(packText(b, e.Error), uint64(e.Attempts))
	}
	p.block = b
	p.last = e.Time
}

func flag(set bool, bit byte) byte {
	if set {
		return bit
	}
	return 0
}

func packText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// name writes twice the position of a name in the table. If the name is new there, it adds 1, and the name follows.
func (p *Packer) name(b []byte, name string) []byte {
	at := uint64(0)
	for i := range len(name) {
		at = at*31 + uint64(name[i])
	}
	at %= uint64(len(p.names))
	if p.names[at] == name {
		return binary.AppendUvarint(b, 2*at)
	}
	p.names[at] = name
	return packText(binary.AppendUvarint(b, 2*at+1), name)
}

func (p *Packer) value(b []byte, v *Value) []byte {
	b = append(b, byte(v.kind))
	switch v.kind {
	case integer:
		b = binary.AppendUvarint(b, uint64(v.n))
	case integers:
		b = binary.AppendUvarint(b, uint64(len(v.list)))
		for _, n := range v.list {
			b = binary.AppendUvarint(b, uint64(n))
		}
	case micros:
		b = binary.AppendUvarint(b, uint64(len(*v.micros)))
		for i := range *v.micros {
			m := &(*v.micros)[i]
			b = binary.AppendUvarint(p.value(p.name(p.name(b, m.F), m.Key), &m.Value), uint64(m.Revision))
		}
	case exchange:
		b = append(binary.AppendUvarint(b, uint64(len(v.exchangeText()))), v.exchangeText()...)
	}
	return b
}

// unpacker reads what a [Packer] wrote.
type unpacker struct {
	lines  *lineReader // counts events as lines, for [Scanner.Left]
	block  []byte
	at     int // in block
	index  int // of the next event
	last   time.Duration
	names  nameTable
	memory valueMemory
}

// next reads an event. After the last one it returns io.EOF.
func (u *unpacker) next(e *Event) error {
	for u.at == len(u.block) {
		if err := u.fill(); err != nil {
			return err
		}
	}
	flags := u.block[u.at]
	u.at++
	if flags&packedJSON != 0 {
		err := e.UnmarshalJSON([]byte(u.text()))
		u.index = e.Index + 1
		return err
	}
	u.last += time.Duration(u.number())
	*e = Event{}
	e.Index = u.index
	e.Time = u.last
	e.Type = Type(flags & 3)
	e.Stale = flags&packedStale != 0
	e.Final = flags&packedFinal != 0
	e.Refused = flags&packedRefused != 0
	e.Process = int(u.number())
	e.F = u.name()
	e.Key = u.name()
	e.Node = u.name()
	u.value(&e.Value)
	e.Revision = u.number()
	if flags&packedError != 0 {
		e.Error = u.text()
		e.Attempts = int(u.number())
	}
	u.index++
	return nil
}

func (u *unpacker) fill() error {
	u.lines.number = u.index
	u.lines.end += int64(len(u.block))
	var head [4]byte
	_, err := io.ReadFull(u.lines.r, head[:])
	if err != nil {
		return err
	}
	size := int(binary.LittleEndian.Uint32(head[:]))
	if cap(u.block) < size {
		u.block = make([]byte, 2*size)
	}
	u.block = u.block[:size]
	u.at = 0
	if _, err = io.ReadFull(u.lines.r, u.block); errors.Is(err, io.EOF) {
		return fmt.Errorf("a block is missing: %w", io.ErrUnexpectedEOF)
	}
	return err
}

func (u *unpacker) number() int64 {
	n := uint64(0)
	for shift := 0; ; shift += 7 {
		b := u.block[u.at]
		u.at++
		n |= uint64(b&0x7f) << (shift & 63)
		if b < 0x80 {
			return int64(n)
		}
	}
}

// numbers fills a list. It is like a loop over number, but keeps its position in a register.
func (u *unpacker) numbers(list []int64) {
	block, at := u.block, u.at
	for i := range list {
		n, size := binary.Uvarint(block[at:])
		list[i] = int64(n)
		at += size
	}
	u.at = at
}

func (u *unpacker) text() string {
	size := int(u.number())
	u.at += size
	return string(u.block[u.at-size : u.at])
}

func (u *unpacker) name() string {
	at := u.number()
	if at&1 == 1 {
		u.names[at>>1] = u.text()
	}
	return u.names[at>>1]
}

// value reads a value into a zero one.
func (u *unpacker) value(v *Value) {
	v.kind = valueKind(u.number())
	switch v.kind {
	case integer:
		v.n = u.number()
	case integers:
		v.list = u.memory.lists.Make(int(u.number()))
		u.numbers(v.list)
	case micros:
		*v = u.memory.micros(int(u.number()))
		for i := range *v.micros {
			m := &(*v.micros)[i]
			m.F, m.Key = u.name(), u.name()
			u.value(&m.Value)
			m.Revision = u.number()
		}
	case exchange:
		*v = exchangeIn(u.text())
	}
}
