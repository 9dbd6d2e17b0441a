package ranges

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestTheLastFinalReadOfAnItemMustHaveAChangeThatCanHaveComeLast(t *testing.T) {
	const ok, info, fail = histories.OK, histories.Info, histories.Fail
	type operation = histories.Operation
	put := func(value int64, result histories.Type) operation {
		return operation{F: Put, Input: histories.Ints(3, value), Type: result}
	}
	remove := func(result histories.Type) operation {
		return operation{F: DeleteRange, Input: histories.Ints(2, 5), Type: result}
	}
	read := func(values ...int64) operation {
		var items []histories.Micro
		for _, value := range values {
			items = append(items, histories.Micro{Key: "3", Value: histories.Int(value)})
		}
		return operation{F: Range, Input: histories.Ints(0, Items), Output: histories.Micros(items...), Type: ok, Final: true}
	}
	slow := put(1, ok)
	slow.Returned = 3
	for name, c := range map[string]struct {
		operations []operation
		isLost     bool
	}{
		"the last value":                 {[]operation{put(1, ok), put(2, ok), read(2)}, false},
		"an overwritten value":           {[]operation{put(1, ok), put(2, ok), read(1)}, true},
		"the value of a concurrent put":  {[]operation{slow, put(2, ok), read(1)}, false},
		"an indeterminate value":         {[]operation{put(1, info), put(2, ok), read(1)}, false},
		"no value":                       {[]operation{put(1, ok), read()}, true},
		"no value after a delete":        {[]operation{put(1, ok), remove(ok), read()}, false},
		"no value after a late delete":   {[]operation{remove(info), put(1, ok), read()}, false},
		"no value after a failed delete": {[]operation{put(1, ok), remove(fail), read()}, true},
		"a deleted value":                {[]operation{put(1, ok), remove(ok), read(1)}, true},
		"the node catches up":            {[]operation{put(1, ok), read(), read(1)}, false},
	} {
		for i := range c.operations {
			op := &c.operations[i]
			op.Key = "watch-1"
			op.Invoked = 2 * i
			op.Returned = max(op.Returned, 2*i+1)
		}
		found := checkers.NewFindings(new(checkers.Run), "changes")
		checkFinalReads(found, c.operations)
		if result := found.Result(); (result.Verdict == checkers.Invalid) != c.isLost {
			t.Errorf("%s: %s", name, result.Summary)
		}
	}
}
