package operations

import (
	"math/rand/v2"
	"testing"
)

func read(session int, key string, version int64) sessionOp {
	return sessionOp{Session: session, Key: key, Version: version}
}

func write(session int, key string, version int64) sessionOp {
	return sessionOp{Session: session, Key: key, Write: true, Version: version}
}

// check passes operations to a guaranteeChecker and returns its result.
func check(ops []sessionOp, options guaranteeOptions) result {
	c := newGuaranteeChecker(options)
	for _, op := range ops {
		c.Add(op)
	}
	return c.Result()
}

func TestEachGuaranteeIsFoundBroken(t *testing.T) {
	for _, test := range []struct {
		what    string
		ops     []sessionOp
		options guaranteeOptions
		want    guarantee
		text    string
	}{
		{"a read goes back", []sessionOp{read(1, "x", 5), read(1, "x", 4)}, guaranteeOptions{}, MonotonicReads, "session 1 read version 5 of x, and then read version 4 of x"},
		{"a read misses the session's own write", []sessionOp{write(1, "x", 5), read(1, "x", 4)}, guaranteeOptions{}, ReadYourWrites, "session 1 wrote version 5 of x, and then read version 4 of x"},
		{"a write goes back", []sessionOp{write(1, "x", 5), write(1, "x", 4)}, guaranteeOptions{}, MonotonicWrites, "session 1 wrote version 5 of x, and then wrote version 4 of x"},
		{"two writes make one version", []sessionOp{write(1, "x", 5), write(1, "x", 5)}, guaranteeOptions{}, MonotonicWrites, ""},
		{"a write is older than what was read", []sessionOp{read(1, "x", 5), write(1, "x", 4)}, guaranteeOptions{}, WritesFollowReads, ""},
		{"a write is older than what was read of another key", []sessionOp{read(1, "x", 5), write(1, "y", 4)}, guaranteeOptions{OneOrder: true}, WritesFollowReads, ""},
		{"the newest counts, not the last", []sessionOp{read(1, "x", 9), read(2, "x", 1), read(1, "x", 9), read(1, "x", 8)}, guaranteeOptions{}, MonotonicReads, ""},
	} {
		result := check(test.ops, test.options)
		if len(result.Violations) != 1 || result.Violations[0].Guarantee != test.want || result.Counts[test.want] != 1 {
			t.Errorf("%s: %+v", test.what, result)
			continue
		}
		if test.text != "" && result.Violations[0].Text != test.text {
			t.Errorf("%s: %s", test.what, result.Violations[0].Text)
		}
	}
}

func TestCorrectSessionsHaveNoViolations(t *testing.T) {
	for what, test := range map[string]struct {
		ops     []sessionOp
		options guaranteeOptions
	}{
		"the same version again":                    {[]sessionOp{read(1, "x", 5), read(1, "x", 5), write(1, "x", 6), read(1, "x", 6)}, guaranteeOptions{}},
		"another session is behind":                 {[]sessionOp{read(1, "x", 5), read(2, "x", 4), write(3, "x", 6), read(2, "x", 4)}, guaranteeOptions{}},
		"another key is older":                      {[]sessionOp{read(1, "x", 5), read(1, "y", 1)}, guaranteeOptions{OneOrder: true}},
		"a write of another key, counted by itself": {[]sessionOp{read(1, "x", 5), write(1, "y", 1)}, guaranteeOptions{}},
		"an indeterminate write":                    {[]sessionOp{write(1, "x", unknown), read(1, "x", 3)}, guaranteeOptions{}},
	} {
		if result := check(test.ops, test.options); len(result.Violations) > 0 || len(result.Counts) > 0 {
			t.Errorf("%s: %+v", what, result)
		}
	}
}

// Operations on one store, one after the other, keep every guarantee; the same with one read
// of an old version breaks one, unless the session had seen nothing newer.
func TestASequentialStoreKeepsEveryGuarantee(t *testing.T) {
	broken := 0
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 1))
		var ops []sessionOp
		at := map[string]int64{}
		revision := int64(0)
		for range 5 + random.IntN(30) {
			op := sessionOp{Session: random.IntN(3), Key: string(rune('a' + random.IntN(2))), Write: random.IntN(2) == 0}
			if op.Write {
				revision++
				at[op.Key] = revision
			}
			op.Version = at[op.Key]
			ops = append(ops, op)
		}
		if result := check(ops, guaranteeOptions{OneOrder: true}); len(result.Violations) > 0 {
			t.Fatalf("seed %d: %+v", seed, result.Violations)
		}
		spoilt := random.IntN(len(ops))
		if ops[spoilt].Write || ops[spoilt].Version == 0 {
			continue
		}
		newest := int64(0) // what its session knew of the key
		for _, op := range ops[:spoilt] {
			if op.Session == ops[spoilt].Session && op.Key == ops[spoilt].Key {
				newest = max(newest, op.Version)
			}
		}
		ops[spoilt].Version--
		if got := len(check(ops[:spoilt+1], guaranteeOptions{}).Violations) > 0; got != (ops[spoilt].Version < newest) {
			t.Fatalf("seed %d: violated %v with version %d after %d", seed, got, ops[spoilt].Version, newest)
		} else if got {
			broken++
		}
	}
	if broken < 100 {
		t.Errorf("only %d stories were broken", broken)
	}
}

func TestManyViolationsAreCountedAndAFewExplained(t *testing.T) {
	ops := []sessionOp{read(1, "x", 100)}
	for range 50 {
		ops = append(ops, read(1, "x", 1))
	}
	result := check(ops, guaranteeOptions{Keep: 3})
	if len(result.Violations) != 3 || result.Counts[MonotonicReads] != 50 || result.Compared[MonotonicReads] != 50 {
		t.Errorf("%d explained, %v, %v", len(result.Violations), result.Counts, result.Compared)
	}
}
