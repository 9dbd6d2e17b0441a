package checks

import (
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

func complete(k *UsedKeys, result histories.Type, ops ...workloads.Op) {
	for _, op := range ops {
		k.Observe(histories.Operation{F: op.F, Key: op.Key, Input: op.Value, Final: op.Final, Type: result})
	}
}

func TestEveryWorkloadThatReplacesKeysCanReturnToThem(t *testing.T) {
	for _, name := range []string{
		"register", "list-append", "set", "counter", "queue", "bank", "ranges", "watch", "list-transactions",
		"register-transactions", "kafka",
	} {
		built, err := load.Workloads[name](load.Options{})
		workload, returns := built.(rolling.Workload)
		if err != nil || !returns {
			t.Fatalf("%s is no rolling.Workload: %v", name, err)
		}
		var k UsedKeys
		complete(&k, histories.Info, workload.UpdateOf("a", 1), workload.UpdateOf("a", 2))
		unwritable := len(k.Unwritable())
		complete(&k, histories.OK, workload.UpdateOf("a", 3), workload.UpdateOf("b", 1))
		complete(&k, histories.OK, workload.FinalReadsOf("b")...)
		complete(&k, histories.Info, workload.FinalReadsOf("a")...)
		if unread := k.Unreadable(); unwritable != 1 || len(k.Unwritable()) > 0 || len(unread) != 1 || unread[0].Name != "a" {
			t.Errorf("%s: %d were unwritable, %v still are, and %v are unread", name, unwritable, k.Unwritable(), unread)
		}
	}
}

func TestAKeyThatMayBeDeletedNeedNotBeReadable(t *testing.T) {
	for f, want := range map[string]int{"write": 1, "delete": 0} {
		var k UsedKeys
		complete(&k, histories.OK, workloads.Op{F: "write", Key: "a"})
		complete(&k, histories.Info, workloads.Op{F: f, Key: "a"}, workloads.Op{F: "read", Key: "a", Final: true})
		if got := k.Unreadable(); len(got) != want {
			t.Errorf("after a %s: %v", f, got)
		}
	}
}

func TestAKeyMustBeReadableAgainIfAWriteHasFollowedItsDelete(t *testing.T) {
	for name, c := range map[string]struct {
		deletion     histories.Type
		writeInvoked int
		unreadable   int
	}{
		"the write begins after the delete":   {histories.OK, 3, 1},
		"the write overlaps the delete":       {histories.OK, 1, 0},
		"the delete may still have an effect": {histories.Info, 3, 0},
	} {
		var k UsedKeys
		k.Observe(histories.Operation{F: "delete", Key: "a", Type: c.deletion, Returned: 2})
		k.Observe(histories.Operation{F: "write", Key: "a", Type: histories.OK, Invoked: c.writeInvoked, Returned: 4})
		complete(&k, histories.Info, workloads.Op{F: "read", Key: "a", Final: true})
		if got := k.Unreadable(); len(got) != c.unreadable {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestAKeyMustBeReadOnceAnybodyHasSeenAValueInIt(t *testing.T) {
	step := func(f string, value histories.Value) histories.Value {
		return histories.Micros(histories.Micro{F: f, Key: "a", Value: value})
	}
	for name, c := range map[string]struct {
		read histories.Operation
		want bool
	}{
		"a register has the value": {histories.Operation{F: "read", Key: "a", Output: histories.Int(1)}, true},
		"a register is empty":      {histories.Operation{F: "read", Key: "a"}, false},
		"a set has the element":    {histories.Operation{F: "read", Key: "a", Output: histories.Ints(1)}, true},
		"a set is empty":           {histories.Operation{F: "read", Key: "a", Output: histories.Ints()}, false},
		"a transaction reads it": {
			histories.Operation{F: "txn", Input: step("r", histories.Nil), Output: step("r", histories.Int(1))}, true,
		},
	} {
		var k UsedKeys
		complete(&k, histories.Info, workloads.Op{F: "write", Key: "a"})
		c.read.Type = histories.OK
		k.Observe(c.read)
		if all := k.All(); len(all) != 1 || all[0].hasHadValue != c.want {
			t.Errorf("%s: %+v", name, all)
		}
	}
}
