package wait

import "testing"

func TestClosedDoesNotWait(t *testing.T) {
	c := make(chan struct{})
	if Closed(c) {
		t.Error("an open channel is reported as closed")
	}
	if close(c); !Closed(c) {
		t.Error("a closed channel is reported as open")
	}
}

func TestNotifyKeepsOneNotice(t *testing.T) {
	c := make(chan struct{}, 1)
	Notify(c)
	if Notify(c); len(c) != 1 {
		t.Errorf("%d notices are pending", len(c))
	}
}
