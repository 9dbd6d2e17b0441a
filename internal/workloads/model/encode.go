package model

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"

	"go.starlark.net/starlark"
)

// This file turns values into strings and back. A search keeps every state that it has reached, and a string is both
// small and comparable. The encoding never leaves this process.

// maxStateBytes bounds the time of a step, which copies the whole state. It suffices for about 10,000 numbers.
const maxStateBytes = 32 << 10

var errTooLarge = fmt.Errorf("the state exceeds %d KiB, so it may grow without end", maxStateBytes>>10)

// These tags begin the encoding of a value.
const (
	noneTag byte = iota
	falseTag
	trueTag
	intTag
	bigIntTag
	floatTag
	textTag
	bytesTag
	listTag
	tupleTag
	dictTag
	setTag
	unknownTag
)

func encode(v starlark.Value) (string, error) {
	var e encoder
	err := e.add(v)
	return string(e.data), err
}

type encoder struct {
	data       []byte
	hasUnknown bool
}

func (e *encoder) addNumber(tag byte, n uint64) {
	e.data = binary.AppendUvarint(append(e.data, tag), n)
}

func (e *encoder) addText(tag byte, text string) {
	e.addNumber(tag, uint64(len(text)))
	e.data = append(e.data, text...)
}

// add ends at the limit of the size, so a list that contains itself is an error too.
func (e *encoder) add(value starlark.Value) error {
	if len(e.data)+max(starlark.Len(value), 0) > maxStateBytes {
		return errTooLarge
	}
	switch v := value.(type) {
	case starlark.NoneType:
		e.data = append(e.data, noneTag)
	case starlark.Bool:
		tag := falseTag
		if v {
			tag = trueTag
		}
		e.data = append(e.data, tag)
	case starlark.Int:
		if n, isSmall := v.Int64(); isSmall {
			e.addNumber(intTag, uint64(n))
		} else {
			e.addText(bigIntTag, v.String())
		}
	case starlark.Float:
		e.addNumber(floatTag, math.Float64bits(float64(v)))
	case starlark.String:
		e.addText(textTag, string(v))
	case starlark.Bytes:
		e.addText(bytesTag, string(v))
	case *starlark.List:
		return e.addElements(listTag, v)
	case starlark.Tuple:
		return e.addElements(tupleTag, v)
	case *starlark.Dict:
		return e.addDict(v)
	case *starlark.Set:
		return e.addSet(v)
	case *unknown:
		e.data = append(e.data, unknownTag)
		e.hasUnknown = true
	default:
		return fmt.Errorf("a state cannot hold a value of the type %s", v.Type())
	}
	return nil
}

func (e *encoder) addElements(tag byte, list starlark.Indexable) error {
	e.addNumber(tag, uint64(list.Len()))
	for i := range list.Len() {
		if err := e.add(list.Index(i)); err != nil {
			return err
		}
	}
	return nil
}

// addDict keeps the order of the keys, on which a model may rely as a program in Python does.
func (e *encoder) addDict(dict *starlark.Dict) error {
	e.addNumber(dictTag, uint64(dict.Len()))
	for key, value := range dict.Entries() {
		if err := e.addKey(key); err != nil {
			return err
		}
		if err := e.add(value); err != nil {
			return err
		}
	}
	return nil
}

// addSet sorts the elements, so that the order in which they were added makes no further states.
func (e *encoder) addSet(set *starlark.Set) error {
	e.addNumber(setTag, uint64(set.Len()))
	begin := len(e.data)
	var elements []string
	for element := range set.Elements() {
		from := len(e.data)
		if err := e.addKey(element); err != nil {
			return err
		}
		elements = append(elements, string(e.data[from:]))
	}
	slices.Sort(elements)
	e.data = append(e.data[:begin], strings.Join(elements, "")...)
	return nil
}

func (e *encoder) addKey(key starlark.Value) error {
	hadUnknown := e.hasUnknown
	e.hasUnknown = false
	if err := e.add(key); err != nil {
		return err
	}
	if e.hasUnknown {
		return errors.New("an unknown value cannot be the key of a dict, or an element of a set")
	}
	e.hasUnknown = hadUnknown
	return nil
}

// decode returns a copy of an encoded value, whose unknown parts belong to a call.
func decode(encoded string, c *call) starlark.Value { return (&decoder{encoded, c}).value() }

type decoder struct {
	rest string
	call *call
}

func (d *decoder) tag() byte {
	tag := d.rest[0]
	d.rest = d.rest[1:]
	return tag
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint([]byte(d.rest[:min(len(d.rest), binary.MaxVarintLen64)]))
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) text() string {
	size := d.number()
	text := d.rest[:size]
	d.rest = d.rest[size:]
	return text
}

func (d *decoder) elements(perEntry uint64) []starlark.Value {
	all := make([]starlark.Value, perEntry*d.number())
	for i := range all {
		all[i] = d.value()
	}
	return all
}

func (d *decoder) value() starlark.Value {
	switch tag := d.tag(); tag {
	case falseTag, trueTag:
		return starlark.Bool(tag == trueTag)
	case intTag:
		return starlark.MakeInt64(int64(d.number()))
	case bigIntTag:
		n, _ := new(big.Int).SetString(d.text(), 10)
		return starlark.MakeBigInt(n)
	case floatTag:
		return starlark.Float(math.Float64frombits(d.number()))
	case textTag:
		return starlark.String(d.text())
	case bytesTag:
		return starlark.Bytes(d.text())
	case listTag:
		return starlark.NewList(d.elements(1))
	case tupleTag:
		return starlark.Tuple(d.elements(1))
	case dictTag:
		all := d.elements(2)
		dict := starlark.NewDict(len(all) / 2)
		for entry := range slices.Chunk(all, 2) {
			_ = dict.SetKey(entry[0], entry[1]) // It was a key before.
		}
		return dict
	case setTag:
		all := d.elements(1)
		set := starlark.NewSet(len(all))
		for _, element := range all {
			_ = set.Insert(element) // It was an element before.
		}
		return set
	case unknownTag:
		return d.call.unknown(storedName)
	}
	return starlark.None
}
