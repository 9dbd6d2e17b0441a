package rundir

import "testing"

func TestTheFactsDescribeTheMachine(t *testing.T) {
	e := environment()
	if e.OS == "" || e.Processors < 1 || e.Go == "" {
		t.Errorf("%+v", e)
	}
}
