package command

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

func TestAReadWithoutItsValueIsAMistakeOfTheProgram(t *testing.T) {
	for name, c := range map[string]struct {
		f         string
		fields    []string // of each answer
		isMistake bool
	}{
		"the field has another name":    {"read", []string{`"result":1`, `"result":null`}, true},
		"it is missing only sometimes":  {"read", []string{`"value":1`, `"value":null`, `"result":1`}, true},
		"an encoder omits null":         {"read", []string{`"revision":1`, `"value":1`}, false},
		"every key is without a value":  {"read", []string{`"value":null`}, false},
		"a write has nothing to return": {"write", []string{`"revision":1`}, false},
	} {
		client := &programClient{omitted: new(omissions)}
		for _, field := range c.fields {
			if _, err := client.read(request{ID: 1, F: c.f}, fmt.Appendf(nil, `{"id":1,"type":"ok",%s}`, field)); err != nil {
				t.Fatal(err)
			}
		}
		if err := client.omitted.mistake(); strings.Contains(fmt.Sprint(err), `"value"`) != c.isMistake {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNullIsNoResultOfAnOperationThatAlwaysHasOne(t *testing.T) {
	for r, isUnreadable := range map[[2]string]bool{
		{"echo", "echo"}: true, {"counter", "add-and-get"}: true, {"unique-ids", "generate"}: true,
		{"counter", "read"}: false, {"queue", "dequeue"}: false,
	} {
		client := &programClient{omitted: new(omissions)}
		for value, want := range map[string]bool{"null": isUnreadable, "1": false} {
			line := fmt.Appendf(nil, `{"id":1,"type":"ok","value":%s}`, value)
			_, err := client.read(request{ID: 1, Workload: r[0], F: r[1]}, line)
			if errors.As(err, new(answers.Unreadable)) != want {
				t.Errorf("%s returns %s: %v", r[1], value, err)
			}
		}
	}
}
