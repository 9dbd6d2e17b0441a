package jsondiff

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

func differences(a, b string) []Difference {
	documentA, _ := Parse([]byte(a))
	documentB, _ := Parse([]byte(b))
	return Compare(documentA, documentB)
}

func TestDocumentsAreComparedByTheirStructure(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{`{"a":1,"b":[1.0]}`, "\ufeff{ \"b\": [1e0],\r\n\"a\": 1}", ""},
		{`{"a":null,"b":{}}`, `{"a":[],"b":null}`, ""},
		{"one\r\ntwo\r\n", "one\ntwo", ""},
		{`9007199254740993`, `9007199254740992`, "all"},
		{`{"a":1}`, `{"a":"1"}`, "a"},
		{`{"a":{}}`, `{"a":[1]}`, "a"},
		{`{"k1":0}`, `{}`, "the presence of k*"},
		{`{"a":[1]}`, `{"a":null}`, "the length of a"},
		{`[1,2]`, `[2,1]`, "the order of all"},
		{`[1,1,2]`, `[1,2,2]`, "*"},
		{`[{"id":1,"age":5},{"id":2,"age":6}]`, `[{"id":2,"age":6},{"id":1,"age":7}]`, "the order of all; *.age"},
		{`[{"id":1,"of":"a"},{"id":2,"of":"b"}]`, `[{"id":1,"of":"b"},{"id":2,"of":"a"}]`, "*.of; *.of"},
		{`{"0f8fad5b-d9cb-469f":{"x":1}}`, `{"0f8fad5b-d9cb-469f":{"x":2}}`, "*.x"},
		{"{\"a\":1}\n{\"a\":2}\n", "{\"a\":1}\n{\"a\":3}\n", "*.a"},
		{"\xff\x01", "\xfe\x01", "all"},
	} {
		got := lists.Join(differences(c.a, c.b), "; ", func(d Difference) string { return d.Field("all") })
		if got != c.want {
			t.Errorf("%q and %q differ in %q, want %q", c.a, c.b, got, c.want)
		}
	}
}

func TestAPatternMatchesWholeNamesAtAnyDepth(t *testing.T) {
	path := differences(`{"jobs":[{"age":{"s":1}}]}`, `{"jobs":[{"age":{"s":2}}]}`)[0].Path
	for pattern, want := range map[string]bool{"age": true, "jobs.*.age": true, "ag": false, "jobs.age": false} {
		if path.IsWithin(pattern) != want {
			t.Errorf("%s is within %s: %t", path, pattern, !want)
		}
	}
}

func TestLongValuesAreShownWhereTheyDiffer(t *testing.T) {
	common := strings.Repeat("é", 500)
	a, b := differences(common+"one"+common, common+"two"+common)[0].Shown()
	if !strings.Contains(a, "one") || !strings.Contains(b, "two") || len(a) > 3*maxShown {
		t.Errorf("%s and %s", a, b)
	}
}

func FuzzCompare(f *testing.F) {
	f.Add(`[{"a":1},{"a":[2]}]`, `[{"a":[2]},null]`)
	f.Fuzz(func(t *testing.T, a, b string) {
		if len(differences(a, a)) > 0 || (len(differences(a, b)) == 0) != (len(differences(b, a)) == 0) {
			t.Errorf("the equality of %q and %q is not reflexive or not symmetric", a, b)
		}
	})
}

// This test would never end if each level doubled the work.
func TestDeeplyNestedListsAreCompared(t *testing.T) {
	for _, depth := range []int{60, 500} {
		for innermost, isOnlyOrder := range map[string]bool{"0": true, "9": false} {
			a, _ := Parse([]byte(strings.Repeat("[1,2,", depth) + "0" + strings.Repeat("]", depth)))
			b, _ := Parse([]byte(strings.Repeat("[2,1,", depth) + innermost + strings.Repeat("]", depth)))
			found := Compare(a, b)
			if got := found[len(found)-1].Kind == Order; got != isOnlyOrder {
				t.Errorf("depth %d with %s: the last difference is of the kind %q", depth, innermost, found[len(found)-1].Kind)
			}
		}
	}
}

func TestRecordsAfterAHeaderAreRecognizedInAnyOrder(t *testing.T) {
	const records = `{"version":1} {"id":"a","n":1} {"id":"b","n":2}`
	for other, want := range map[string]string{
		`{"version":1} {"id":"b","n":2} {"id":"a","n":1}`: "the order of all",
		`{"version":1} {"id":"b","n":3} {"id":"a","n":1}`: "the order of all, 2.n",
	} {
		got := lists.Join(differences(records, other), ", ", func(d Difference) string { return d.Place("all") })
		if got != want {
			t.Errorf("%s: %s, want %s", other, got, want)
		}
	}
}
