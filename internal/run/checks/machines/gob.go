package machines

import (
	"encoding/json"
	"fmt"
	"math"
	"math/bits"
	"strconv"
	"time"
)

// decodeGob decodes a stream of encoding/gob into the values of a JSON document. The standard decoder needs the
// application's types, whereas this one uses the descriptions in the stream. It reports false for any other data, and
// for an interface whose type is described in the middle of a value.
func decodeGob(data []byte) (document any, isGob bool) {
	d := gobDecoder{rest: data, types: make(map[int64]gobType)}
	var values []any
	for len(d.rest) > 0 {
		message := d.bytes()
		following := d.rest
		d.rest = message
		if id := d.int(); id < 0 {
			d.define(-id)
		} else {
			values = append(values, d.topValue(id, 0))
		}
		if d.hasFailed || len(d.rest) > 0 {
			return nil, false
		}
		d.rest = following
	}
	if len(values) == 1 {
		return values[0], true
	}
	return values, len(values) > 0
}

type gobDecoder struct {
	rest      []byte
	types     map[int64]gobType
	hasFailed bool
}

// These are the IDs of the predefined types.
const (
	gobBool = iota + 1
	gobInt
	gobUint
	gobFloat
	gobBytes
	gobString
	_
	gobInterface
)

// These kinds are the numbers of the fields of gob's wireType. Higher numbers stand for types that encode themselves.
const (
	gobArray = iota
	gobSlice
	gobStruct
	gobMap
)

const maxGobDepth = 100

type gobType struct {
	kind         int
	key, element int64
	fields       []gobField
}

type gobField struct {
	name string
	id   int64
}

// fail discards the remaining data, so that every loop ends.
func (d *gobDecoder) fail() {
	d.hasFailed = true
	d.rest = nil
}

func (d *gobDecoder) take(count uint64) []byte {
	if count > uint64(len(d.rest)) {
		d.fail()
		return nil
	}
	taken := d.rest[:count]
	d.rest = d.rest[count:]
	return taken
}

// uint reads one byte below 128, or else a negated length and that many bytes.
func (d *gobDecoder) uint() (value uint64) {
	digits := d.take(1)
	if len(digits) == 1 && digits[0] >= 128 {
		digits = d.take(uint64(-digits[0]))
	}
	for _, digit := range digits {
		value = value<<8 | uint64(digit)
	}
	return value
}

func (d *gobDecoder) int() int64 {
	value := d.uint()
	return int64(value>>1) ^ -int64(value&1)
}

func (d *gobDecoder) bytes() []byte { return d.take(d.uint()) }

func (d *gobDecoder) eachElement(read func()) {
	for left := d.uint(); left > 0 && !d.hasFailed; left-- {
		read()
	}
}

// eachField calls read with the number of each field that a struct of count fields has sent.
func (d *gobDecoder) eachField(count int, read func(number int)) {
	number := -1
	for distance := d.uint(); distance > 0; distance = d.uint() {
		if distance >= uint64(count-number) {
			d.fail()
			return
		}
		number += int(distance)
		read(number)
	}
}

// define reads the description of a type.
func (d *gobDecoder) define(id int64) {
	const kinds, parts = 7, 3
	var t gobType
	d.eachField(kinds, func(kind int) {
		t.kind = kind
		d.eachField(parts, func(part int) {
			switch {
			case part == 0:
				d.nameAndID()
			case kind == gobStruct:
				d.eachElement(func() { t.fields = append(t.fields, d.nameAndID()) })
			case kind == gobMap && part == 1:
				t.key = d.int()
			case kind == gobArray && part == 2:
				d.int() // each value repeats this length
			default:
				t.element = d.int()
			}
		})
	})
	d.types[id] = t
}

func (d *gobDecoder) nameAndID() (f gobField) {
	d.eachField(2, func(number int) {
		if number == 0 {
			f.name = string(d.bytes())
		} else {
			f.id = d.int()
		}
	})
	return f
}

// topValue reads a value that is not part of another. It begins with a zero unless it is a struct.
func (d *gobDecoder) topValue(id int64, depth int) any {
	if d.types[id].kind != gobStruct && d.uint() != 0 {
		d.fail()
	}
	return d.value(id, depth)
}

func (d *gobDecoder) value(id int64, depth int) any {
	if depth > maxGobDepth {
		d.fail()
	}
	switch id {
	case gobBool:
		return d.uint() != 0
	case gobInt:
		return json.Number(strconv.FormatInt(d.int(), 10))
	case gobUint:
		return json.Number(strconv.FormatUint(d.uint(), 10))
	case gobFloat:
		return fmt.Sprint(math.Float64frombits(bits.ReverseBytes64(d.uint())))
	case gobBytes, gobString:
		return printable(string(d.bytes()))
	case gobInterface:
		if name := d.bytes(); len(name) == 0 {
			return nil
		}
		concrete := d.int()
		d.uint() // the size of the value
		return d.topValue(concrete, depth+1)
	}
	t, isDefined := d.types[id]
	if !isDefined {
		d.fail()
	}
	return d.composite(t, depth+1)
}

func (d *gobDecoder) composite(t gobType, depth int) any {
	object := make(map[string]any)
	switch t.kind {
	case gobArray, gobSlice:
		var elements []any
		d.eachElement(func() { elements = append(elements, d.value(t.element, depth)) })
		return elements
	case gobStruct:
		d.eachField(len(t.fields), func(i int) { object[t.fields[i].name] = d.value(t.fields[i].id, depth) })
		return object
	case gobMap:
		d.eachElement(func() {
			key := fmt.Sprint(d.value(t.key, depth))
			object[key] = d.value(t.element, depth)
		})
		return object
	}
	encoded := d.bytes()
	var moment time.Time
	if moment.GobDecode(encoded) == nil {
		return moment.UTC().Format(time.RFC3339Nano)
	}
	return printable(string(encoded))
}
