package command

import (
	"fmt"
	"strings"
	"testing"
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
