package control

// AgentError reports that an agent has rejected a request, or has not answered.
type AgentError struct{ error }

func (e AgentError) Unwrap() error { return e.error }

// OfHarness marks the error as one for which the system under test is not to blame.
func (AgentError) OfHarness() {}
