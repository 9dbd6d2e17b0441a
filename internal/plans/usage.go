package plans

import "fmt"

// UsageError reports invalid input: a command line, a flag, a configuration key or a file that no run
// can use. The command line exits with the status 64.
type UsageError struct {
	Key    string // flag, argument or configuration key; empty: Reason is the whole message
	Value  string // as given; empty: it is missing
	Reason string // such as "want 1 to 25"
}

func (e *UsageError) Error() string {
	switch {
	case e.Key == "":
		return e.Reason
	case e.Value == "":
		return fmt.Sprintf("missing %s: %s", e.Key, e.Reason)
	default:
		return fmt.Sprintf("invalid value %q for %s: %s", e.Value, e.Key, e.Reason)
	}
}

// InvalidValue returns a [UsageError] that names what is accepted.
func InvalidValue(key string, value any, want string) error {
	return &UsageError{Key: key, Value: fmt.Sprint(value), Reason: "want " + want}
}
