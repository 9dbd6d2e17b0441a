package messages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func all(t *testing.T, path string) []Message {
	t.Helper()
	var list []Message
	if err := Read(path, func(m *Message) { list = append(list, *m) }); err != nil {
		t.Fatal(err)
	}
	return list
}

func TestARecordSurvivesAKill(t *testing.T) {
	path := filepath.Join(t.TempDir(), File)
	for i := range 2 {
		w, err := Append(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Write(Message{Number: int64(i), Src: "n0", Dest: "c1", Body: strings.Repeat("ä", 1000)}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.file.WriteString(`{"id":7,"src`); err != nil { // as if the process ended here
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	got := all(t, path)
	if len(got) != 2 || got[1].Number != 1 || got[1].Time < got[0].Time || got[0].Time == 0 || !got[0].Client() {
		t.Errorf("%+v", got)
	}
	if body := got[0].Body; len(body) > maxBody+len("…") || !strings.HasSuffix(body, "ä…") {
		t.Errorf("%d bytes, %q", len(body), body[len(body)-6:])
	}
}

func TestALongRecordCountsWhatItOmits(t *testing.T) {
	w, err := Append(filepath.Join(t.TempDir(), File))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	w.size = maxBytes + 1
	for i := range 2*every + 10 {
		m := Message{Src: "n0", Dest: "n1"}
		if i%2 == 0 {
			m.Dest = "c1"
		}
		if err := w.Write(m); err != nil {
			t.Fatal(err)
		}
	}
	if got := all(t, w.file.Name()); len(got) != 2 || got[1].Omitted != every-1 || got[1].OmittedClients != every/2 {
		t.Errorf("%+v", got)
	}
	if err := Read(filepath.Join(t.TempDir(), "none"), nil); !os.IsNotExist(err) {
		t.Error(err)
	}
}
