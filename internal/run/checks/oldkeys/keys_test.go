package oldkeys

import (
	"slices"
	"strconv"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

func complete(k *Keys, result histories.Type, ops ...workloads.Op) {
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
		var k Keys
		complete(&k, histories.Info, workload.UpdateOf("a", 1), workload.UpdateOf("a", 2))
		unwritable := len(k.Unwritable())
		complete(&k, histories.OK, workload.UpdateOf("a", 3), workload.UpdateOf("b", 1))
		complete(&k, histories.OK, workload.FinalReadsOf("b")...)
		if unread := k.Unread(1); unwritable != 1 || len(k.Unwritable()) > 0 || len(unread) != 1 || unread[0].Name != "a" {
			t.Errorf("%s: %d were unwritable, %v still are, and %v are unread", name, unwritable, k.Unwritable(), unread)
		}
	}
}

func TestAKeyThatMayBeDeletedNeedNotBeReadable(t *testing.T) {
	for f, want := range map[string]int{"write": 1, "delete": 0} {
		var k Keys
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
		var k Keys
		k.Observe(histories.Operation{F: "delete", Key: "a", Type: c.deletion, Returned: 2})
		k.Observe(histories.Operation{F: "write", Key: "a", Type: histories.OK, Invoked: c.writeInvoked, Returned: 4})
		complete(&k, histories.Info, workloads.Op{F: "read", Key: "a", Final: true})
		if got := k.Unreadable(); len(got) != c.unreadable {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestTheSeedChoosesASampleOfAllAges(t *testing.T) {
	var k Keys
	for number := 100; number < 1000; number++ {
		complete(&k, histories.OK, workloads.Op{F: "write", Key: strconv.Itoa(number)})
	}
	hundreds := make(map[byte]bool)
	for _, key := range k.Unread(7)[:90] {
		hundreds[key.Name[0]] = true
	}
	if len(hundreds) != 9 {
		t.Errorf("the sample has only %d of 9 ages", len(hundreds))
	}
	if order := k.Unread(7); !slices.Equal(order, k.Unread(7)) || slices.Equal(order, k.Unread(8)) {
		t.Error("the seed does not determine the order")
	}
}
