package edn

import (
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// Numeral returns an integer that may be in quotes, as in JSON that must keep all 64 bits. It is 0 for other values.
func Numeral(v *Value) (n int64, is bool) {
	if v.Kind == Int {
		return v.Int, true
	}
	n, err := strconv.ParseInt(v.Text, 10, 64)
	if err != nil || v.Kind != String {
		return 0, false
	}
	return n, true
}

// Time returns a time that is a [Numeral] of nanoseconds, or a date as in RFC 3339. It is 0 for other values.
func Time(v *Value) (at time.Duration, is bool) {
	if n, is := Numeral(v); is {
		return time.Duration(n), true
	}
	date, err := time.Parse(time.RFC3339Nano, v.Text)
	if err != nil {
		return 0, false
	}
	return date.Sub(time.Unix(0, 0)), true
}

// Addition returns the operation of a counter that stands for the meaning of a subtraction, or nothing.
func Addition(meaning string) string {
	switch meaning {
	case "subtract":
		return "add"
	case "subtract-and-get":
		return "add-and-get"
	}
	return ""
}

// Negate changes the sign of the argument in an event of such an operation. A sum that it returns stays as it is.
func Negate(e *histories.Event) {
	n, isSingle := e.Value.Int()
	isSum := e.F == "add-and-get" && e.Type == histories.OK
	if isSingle && !isSum && !histories.IsWord(n) {
		e.Value = histories.Int(-n)
	}
}
