package control

// StallError reports that the system under test does not do its part of healing a fault: a restarted node does not
// serve, or the cluster does not change its members. That is no failure of the harness.
type StallError struct {
	// Pending are the nodes on which a part of the fault may be left, so that their silence is no evidence.
	Pending []string
	Err     error
}

func (e *StallError) Error() string { return e.Err.Error() }
func (e *StallError) Unwrap() error { return e.Err }

// Stalled reports whether every cause of an error is a [StallError], and returns their pending nodes.
func Stalled(err error) (pending []string, stalled bool) {
	switch err := err.(type) {
	case *StallError:
		return err.Pending, true
	case interface{ Unwrap() error }:
		return Stalled(err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, cause := range err.Unwrap() {
			nodes, stalled := Stalled(cause)
			if !stalled {
				return nil, false
			}
			pending = append(pending, nodes...)
		}
		return pending, true
	}
	return nil, false
}

// AgentError reports that an agent has rejected a request, or has not answered.
type AgentError struct{ error }

func (e AgentError) Unwrap() error { return e.error }
