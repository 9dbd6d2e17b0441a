package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/capsize-raft/capsize/histories"
)

// format returns a function that writes events. It ignores errors, because the buffer returns them when it is flushed.
type format func(out io.Writer) func(*histories.Event)

func write(path string, as format, generate generator, operations int) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	generate(operations, as(out))
	return errors.Join(out.Flush(), file.Close())
}

func asOwn(out io.Writer) func(*histories.Event) {
	_, _ = fmt.Fprintln(out, `{"capsize":"history","version":1}`)
	var line []byte
	return func(e *histories.Event) {
		line = append(e.AppendJSON(line[:0]), '\n')
		_, _ = out.Write(line)
	}
}

func asEDN(out io.Writer) func(*histories.Event) {
	return func(e *histories.Event) {
		_, _ = fmt.Fprintf(out, "{:index %d, :time %d, :type :%s, :process %d, :f :%s, :value %s}\n",
			e.Index, e.Time, e.Type, e.Process, e.F, keyed(e))
	}
}

func asJSON(out io.Writer) func(*histories.Event) {
	return func(e *histories.Event) {
		_, _ = fmt.Fprintf(out, `{"index":%d,"time":%d,"type":"%s","process":%d,"f":%q,"value":[%q,%s]}`+"\n",
			e.Index, e.Time, e.Type, e.Process, e.F, e.Key, e.Value)
	}
}

func asText(out io.Writer) func(*histories.Event) {
	return func(e *histories.Event) {
		_, _ = fmt.Fprintf(out, "%d\t:%s\t:%s\t%s\n", e.Process, e.Type, e.F, keyed(e))
	}
}

// asPorcupine writes operations with the structs of Porcupine's key-value test, whose values are strings.
func asPorcupine(out io.Writer) func(*histories.Event) {
	calls := make(map[int]int) // by process
	return func(e *histories.Event) {
		if e.Type == histories.Invoke {
			calls[e.Process] = e.Index
			return
		}
		op := 0
		input := ""
		output := strings.TrimPrefix(e.Value.String(), "null")
		if e.F == "write" {
			op = 1
			input = output
			output = ""
		}
		_, _ = fmt.Fprintf(out,
			`{"ClientId":%d,"Input":{"Op":%d,"Key":%q,"Value":%q},"Call":%d,"Output":{"Value":%q},"Return":%d}`+"\n",
			e.Process, op, e.Key, input, calls[e.Process], output, e.Index)
	}
}

// keyed returns the value of an event in EDN, with its key if it has one.
func keyed(e *histories.Event) string {
	if key, ok := strings.CutPrefix(e.Key, "k"); ok {
		return "[" + key + " " + edn(e.Value) + "]"
	}
	return edn(e.Value)
}

func edn(v histories.Value) string {
	if micros, ok := v.Micros(); ok {
		steps := make([]string, len(micros))
		for i, m := range micros {
			steps[i] = "[:" + m.F + " " + m.Key + " " + edn(m.Value) + "]"
		}
		return fmt.Sprint(steps)
	}
	if list, ok := v.Ints(); ok {
		return fmt.Sprint(list)
	}
	if n, ok := v.Int(); ok {
		return fmt.Sprint(n)
	}
	return "nil"
}
