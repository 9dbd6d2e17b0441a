package histories

import (
	"bytes"
	"encoding/json/jsontext"
	"testing"
)

// BenchmarkAgainstJSONText compares our JSON code with the least that the library must do for the same job. Ours should
// be deleted wherever it is no longer faster.
func BenchmarkAgainstJSONText(b *testing.B) {
	event := Event{Index: 123456, Time: 12345678901, Process: 3, Type: OK, F: "write", Key: "k17", Value: Int(4500), Node: "n2"}
	line := event.AppendJSON(nil)
	spaced := bytes.ReplaceAll(bytes.ReplaceAll(line, []byte(","), []byte(", ")), []byte(":"), []byte(": "))
	ours := newDecoder()
	lenient := jsontext.AllowDuplicateNames(true)
	var in, out bytes.Buffer
	reader, writer := jsontext.NewDecoder(&in), jsontext.NewEncoder(&out)
	var tokens []jsontext.Token
	readTokens := func(visit func(jsontext.Token)) {
		in.Write(line)
		reader.Reset(&in, lenient)
		for token, err := reader.ReadToken(); err == nil; token, err = reader.ReadToken() {
			visit(token)
		}
	}
	readTokens(func(token jsontext.Token) { tokens = append(tokens, token.Clone()) })
	buffer := make([]byte, 0, 1000)
	for _, job := range []struct {
		name          string
		ours, library func()
	}{
		{"read", func() { ours.canonical(line, &event) }, func() { readTokens(func(jsontext.Token) {}) }},
		{"write", func() { event.AppendJSON(buffer) }, func() {
			out.Reset()
			writer.Reset(&out, lenient)
			for _, token := range tokens {
				_ = writer.WriteToken(token)
			}
		}},
		{"quote", func() { appendString(buffer, event.F) }, func() { _, _ = jsontext.AppendQuote(buffer, event.F) }},
		{"compact", func() { ours.compact(spaced) }, func() { _, _ = jsontext.AppendFormat(buffer, spaced, lenient) }},
	} {
		for name, run := range map[string]func(){"ours": job.ours, "jsontext": job.library} {
			b.Run(job.name+"/"+name, func(b *testing.B) {
				for b.Loop() {
					run()
				}
			})
		}
	}
}
