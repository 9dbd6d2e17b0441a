package machines

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
)

// Decoder makes a snapshot of a binary format comparable. The zero value leaves snapshots as they are.
type Decoder struct {
	// Message returns a snapshot as JSON. It may be nil.
	Message func(snapshot []byte) ([]byte, error)
	// Method is the name of the state machine's own method for that, or empty.
	Method string
}

// DecodeError returns why a snapshot could not be decoded, or nil.
func (r *Recording) DecodeError() error { return r.decodeError }

// decoded returns a snapshot as it is compared. The snapshot may be nil.
func (m *Machine) decoded(snapshot []byte) []byte {
	r := m.recording
	var text []byte
	var err error
	switch {
	case snapshot == nil:
		return nil
	case r.decoder.Method != "":
		text, err = decodeByMethod(m.application, r.decoder.Method, snapshot)
	case r.decoder.Message != nil:
		r.locked(func() { text, err = r.decoder.Message(snapshot) })
	default:
		return snapshot
	}
	if err != nil {
		r.decodeError = cmp.Or(r.decodeError, err)
		return nil
	}
	return text
}

// decodeByMethod runs in the node, because the method may use the variables of its process.
func decodeByMethod(application any, name string, snapshot []byte) (_ []byte, err error) {
	var decode func([]byte) (any, error)
	if method := reflect.ValueOf(application).MethodByName(name); method.IsValid() {
		decode, _ = reflect.TypeAssert[func([]byte) (any, error)](method)
	}
	if decode == nil {
		return nil, fmt.Errorf("snapshot-decoder: %T has no method %s(snapshot []byte) (any, error)", application, name)
	}
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("snapshot-decoder: %s has panicked: %v", name, cause)
		}
	}()
	state, err := decode(bytes.Clone(snapshot))
	if err != nil {
		return nil, fmt.Errorf("snapshot-decoder: %s: %w", name, err)
	}
	// Unlike a result, a state must not be cut short, so it goes through the library.
	text, err := json.Marshal(state)
	if err != nil {
		return nil, fmt.Errorf("snapshot-decoder: the result of %s has no JSON: %w", name, err)
	}
	return text, nil
}

const decoderAdvice = "name their protobuf message with `snapshot-message`, or a method that decodes them with " +
	"`snapshot-decoder`"
