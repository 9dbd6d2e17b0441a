//go:build linux && amd64

package supervisor

import "testing"

func TestASleepIsABlockOnlyIfATracedThreadCanHaveCausedIt(t *testing.T) {
	const page, lock = "folio_wait_bit_common", "rwsem_down_write_slowpath"
	for _, c := range []struct {
		what, function string
		sleep          kernelSleep
		want           bool
	}{
		{"it runs", "0", kernelSleep{usesFUSE: true, others: 1}, false},
		{"it has sent a request", "request_wait_answer", kernelSleep{}, true},
		{"it waits for the writeback of its file", page, kernelSleep{usesFUSE: true}, true},
		{"a blocked thread holds the lock of its file", lock, kernelSleep{usesFUSE: true, others: 1}, true},
		{"no traced thread can hold the lock", lock, kernelSleep{usesFUSE: true}, false},
		{"its table of descriptors grows", "synchronize_rcu_normal", kernelSleep{usesFUSE: true, others: 1}, false},
		{"it loads a library from the real disk", page, kernelSleep{others: 1, siblings: 1, hasUnreadRequest: true}, false},
		{"it waits for the lock of a real file", lock, kernelSleep{mapsFUSE: true, others: 2, siblings: 1}, false},
		{"only another node waits for its disk", page, kernelSleep{mapsFUSE: true, others: 1}, false},
		{"another thread has asked for the page", page, kernelSleep{mapsFUSE: true, others: 1, siblings: 1}, true},
		{"it unmaps a changed page", page, kernelSleep{mapsFUSE: true, hasUnreadRequest: true}, true},
		{"a page fault holds the memory map", lock, kernelSleep{mapsFUSE: true, siblingsInMemory: 1}, true},
	} {
		c.sleep.place = placeOf(c.function)
		if got := c.sleep.isBlock(); got != c.want {
			t.Errorf("%s: blocked is %t", c.what, got)
		}
	}
}
