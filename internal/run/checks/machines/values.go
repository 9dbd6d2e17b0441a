package machines

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// valuePair has what two nodes have in one place. A missing value and a zero value are both empty, because many
// encodings omit zeros.
type valuePair [2]string

// part is a single value within a difference. A result and a state rarely have the same shape, so they are matched by
// their parts: the scalars of an object or a list, and the words of a text.
type part struct {
	of   difference
	path jsondiff.Path
	// word is the position in a text, beginning with 1. It is 0 for a whole value.
	word   int
	values valuePair
}

// field is the same for the parts at one place in all elements of a collection.
func (p part) field() string {
	return fmt.Sprint(jsondiff.Difference{Path: p.path}.Field(""), " ", p.word, p.of.isOrder())
}

// maxSwapped is the longest list whose elements count singly if their order differs. Longer lists that were made from a
// map would show nearly every pair of their elements.
const maxSwapped = 3

func (d difference) parts() (all []part) {
	if d.Kind == jsondiff.Order {
		all = []part{{of: d, path: d.Path, values: valuePair{d.A, d.B}}}
		a, _ := d.a.([]any)
		b, _ := d.b.([]any)
		for i := 0; i < min(len(a), len(b)) && len(a) <= maxSwapped; i++ {
			all = append(all, part{d, d.Path, i + 1, valuePair{fmt.Sprint(a[i]), fmt.Sprint(b[i])}})
		}
		return slices.DeleteFunc(all, isEqual)
	}
	if !isComposite(d.a) && !isComposite(d.b) {
		a, b := formsOf(d.A), formsOf(d.B)
		if len(a) == len(b) && d.Kind == jsondiff.Value {
			for i := range a {
				all = append(all, part{d, d.Path, i, valuePair{a[i], b[i]}})
			}
			return slices.DeleteFunc(all, isEqual)
		}
		if a[0] != "" && b[0] != "" {
			all = []part{{of: d, path: d.Path, values: valuePair{a[0], b[0]}}}
		}
	}
	return slices.Concat(all, d.partsOnlyIn(0, d.a, d.b), d.partsOnlyIn(1, d.b, d.a))
}

func isEqual(p part) bool { return p.values[0] == p.values[1] }

// partsOnlyIn returns the values that one side of the difference has, and the other lacks.
func (d difference) partsOnlyIn(side int, own, other any) (all []part) {
	shared := valuesIn(other)
	add := func(path jsondiff.Path, word int, value string) {
		if value != "" && !shared[value] {
			p := part{of: d, path: path, word: word}
			p.values[side] = value
			all = append(all, p)
		}
	}
	if name := d.Path.Name(); other == (jsondiff.Missing{}) && isDistinctive(name) { // it may be a generated ID
		add(d.Path, 0, name)
	}
	jsondiff.Scalars(d.Path, own, func(path jsondiff.Path, text string) {
		for word, value := range formsOf(text) {
			add(path, word, value)
		}
	})
	return all
}

func isComposite(value any) bool {
	switch value.(type) {
	case []any, map[string]any:
		return true
	}
	return false
}

// valuesIn returns the names of a document, and all forms of its scalars.
func valuesIn(document any) map[string]bool {
	values := make(map[string]bool)
	for left := []any{document}; len(left) > 0; left = left[1:] {
		switch value := left[0].(type) {
		case []any:
			left = append(left, value...)
		case map[string]any:
			for name, member := range value {
				left = append(left, name, member)
			}
		case nil, jsondiff.Missing:
		default:
			for _, form := range formsOfText(fmt.Sprint(value)) {
				values[form] = true
			}
		}
	}
	return values
}

// formsOf is like [formsOfText] for a scalar as package jsondiff prints it.
func formsOf(scalar string) []string {
	if slices.Contains([]string{"0", "false", "null", "missing", `"0001-01-01T00:00:00Z"`}, scalar) {
		return []string{""}
	}
	if text, err := strconv.Unquote(scalar); err == nil {
		return formsOfText(text)
	}
	return []string{scalar}
}

// formsOfText returns a text, followed by its words. JSON has a slice of bytes as base64, so that is decoded too.
func formsOfText(text string) []string {
	forms := []string{text}
	forms = append(forms, wordsOf(text)...)
	if decoded, err := base64.StdEncoding.DecodeString(text); err == nil && text != strings.ToLower(text) {
		text = printable(string(decoded))
		forms = append(forms, text)
		forms = append(forms, wordsOf(text)...)
	}
	return forms
}

// wordsOf returns nothing for a single word, and for a time, whose seconds would match any small number.
func wordsOf(text string) []string {
	words := strings.FieldsFunc(text, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	if len(words) < 2 || isTime(text) {
		return nil
	}
	return words
}

func isTime(text string) bool {
	if len(text) < len(time.DateTime) || text[len(time.DateOnly)] != 'T' { // the parser's errors are slow
		return false
	}
	_, err := time.Parse(time.RFC3339, text)
	return err == nil
}

// isDistinctive reports whether a value is so long that two unrelated fields do not have it by chance.
func isDistinctive(value string) bool {
	const withDigits, withoutDigits = 7, 12
	return len(value) >= withoutDigits || len(value) >= withDigits && strings.ContainsAny(value, "0123456789")
}

func isWord(value string) bool {
	return value != "true" && strings.ContainsFunc(value, unicode.IsLetter)
}

// encodingsOf returns the bytes by which a binary format may represent a value. All numbers have the same encodings in
// the same order.
func encodingsOf(value string) [][]byte {
	all := [][]byte{[]byte(value)}
	if number, err := strconv.ParseInt(value, 10, 64); err == nil {
		return append(all, encodingsOfNumber(uint64(number))...)
	}
	if number, err := strconv.ParseUint(value, 10, 64); err == nil {
		return append(all, encodingsOfNumber(number)...)
	}
	if moment, err := time.Parse(time.RFC3339, value); err == nil {
		return append(all, encodingsOfNumber(uint64(moment.Nanosecond()))...)
	}
	if raw, err := hex.DecodeString(value); err == nil {
		return append(all, raw)
	}
	return all
}

func encodingsOfNumber(number uint64) [][]byte {
	return [][]byte{
		bytes.TrimLeft(binary.BigEndian.AppendUint64(nil, number), "\x00"),
		bytes.TrimRight(binary.LittleEndian.AppendUint64(nil, number), "\x00"),
		bytes.TrimLeft(binary.BigEndian.AppendUint64(nil, number<<1), "\x00"), // gob keeps the sign in the last bit
		binary.AppendUvarint(nil, number),
		binary.AppendVarint(nil, int64(number)),
	}
}

// containsEncoded ignores the encodings that are so short that any data would contain them.
func containsEncoded(data []byte, value string) bool {
	const shortest = 4
	return slices.ContainsFunc(encodingsOf(value), func(encoded []byte) bool {
		return len(encoded) >= shortest && bytes.Contains(data, encoded)
	})
}

// differingOffsets returns where the first few runs of different bytes begin.
func differingOffsets(a, b []byte) (offsets []int) {
	const most = 16
	for i := 0; i < min(len(a), len(b)) && len(offsets) < most; i++ {
		if a[i] != b[i] && (i == 0 || a[i-1] == b[i-1]) {
			offsets = append(offsets, i)
		}
	}
	return offsets
}

// areAt reports whether two snapshots have the two values in the same place, near an offset at which they differ. A
// text can begin after that offset, because its length may precede it.
func (v valuePair) areAt(a, b []byte, offset int) bool {
	const longestPrefix = 8
	formsA, formsB := encodingsOf(v[0]), encodingsOf(v[1])
	for i := range min(len(formsA), len(formsB)) {
		if len(formsA[i]) == 0 || len(formsB[i]) == 0 {
			continue
		}
		for at := max(0, offset-len(formsA[i])); at < min(offset+longestPrefix+1, len(a), len(b)); at++ {
			if bytes.HasPrefix(a[at:], formsA[i]) && bytes.HasPrefix(b[at:], formsB[i]) {
				return true
			}
		}
	}
	return false
}
