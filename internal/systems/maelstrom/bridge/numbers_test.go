package bridge

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"path/filepath"
	"testing"
)

func TestMessageNumbersAreUniqueInTheClusterAndAfterRestarts(t *testing.T) {
	dir := t.TempDir()
	seen := make(map[int64]bool)
	for range 3 { // starts
		for node, file := range []string{"n0", "n1"} {
			n := numbers{file: filepath.Join(dir, file), offset: int64(node), nodes: 2}
			for range numbersPerBlock + 10 {
				number := n.take()
				if seen[number] {
					t.Fatalf("n%d: %d again", node, number)
				}
				seen[number] = true
			}
		}
	}
}

func TestAForwardedMessageKeepsItsFieldsAndGetsANewNumber(t *testing.T) {
	n := numbers{nodes: 1, next: 7, last: numbersPerBlock}
	line, _, err := n.add([]byte(`{"id":3,"src":"c1","dest":"n0","body":{"key":12345678901234567890},"trace":true}`))
	if want := `{"body":{"key":12345678901234567890},"dest":"n0","id":7,"src":"c1","trace":true}`; err != nil || string(line) != want {
		t.Errorf("%s, %v", line, err)
	}
	if _, _, err := n.add([]byte(`7`)); err == nil {
		t.Error("7 is a message")
	}
	var whole struct{ ID int }
	if line, _, err = (&numbers{nodes: 1}).add([]byte(`{}`)); err != nil || json.Unmarshal(line, &whole) != nil || whole.ID != 0 {
		t.Errorf("%s, %v", line, err)
	}
}

func TestMessagesAreNumberedWithoutTheFile(t *testing.T) {
	log.SetOutput(io.Discard)
	defer log.SetOutput(os.Stderr)
	n := numbers{file: t.TempDir(), nodes: 1} // a directory cannot be written
	for want := range int64(2*numbersPerBlock + 1) {
		if got := n.take(); got != want {
			t.Fatalf("%d, want %d", got, want)
		}
	}
}
