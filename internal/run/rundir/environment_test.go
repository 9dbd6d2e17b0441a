package rundir

import "testing"

func TestTheReportDescribesTheMachine(t *testing.T) {
	e := environment()
	if e.OS == "" || e.Processors < 1 || e.Go == "" {
		t.Errorf("%+v", e)
	}
	for _, field := range e.fields() {
		if field.Value == "" {
			t.Errorf("%s is empty", field.Key)
		}
	}
	if fields := (Environment{}).fields(); fields != nil {
		t.Errorf("of a run that did not record it: %v", fields)
	}
}
