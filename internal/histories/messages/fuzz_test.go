package messages

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"unicode/utf8"
)

// Whatever a killed node has left in the record, the message that its successor appends is read.
func FuzzRecord(f *testing.F) {
	f.Add([]byte(`{"time":1,"id":1,"src":"c1","dest":"n1","body":"{}"}`+"\n"+`{"time":2,"id`), `{"type":"read"}`)
	f.Add([]byte(nil), "\xff\n")
	path := filepath.Join(f.TempDir(), "messages.jsonl")
	f.Fuzz(func(t *testing.T, left []byte, body string) {
		if err := os.WriteFile(path, left, 0o600); err != nil {
			t.Fatal(err)
		}
		w, err := Append(path)
		if err != nil {
			t.Fatal(err)
		}
		var last Message
		err = errors.Join(w.Write(Message{Number: 7, Src: "n1", Dest: "n2", Body: body}), w.Close(),
			Read(path, func(m *Message) { last = *m }))
		if err != nil || last.Number != 7 || last.Src != "n1" || last.Dest != "n2" || !utf8.ValidString(last.Body) {
			t.Fatalf("the last message is %+v: %v", last, err)
		}
		if len(body) <= maxBody && utf8.ValidString(body) && last.Body != body {
			t.Errorf("the body %q is read as %q", body, last.Body)
		}
	})
}
