package maelstrom

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge"
)

// identifier returns a unique identifier, which can be any JSON value, as the history stores it: an integer, or the
// word of a text. Equal ones are equal, and different ones differ.
func identifier(id json.RawMessage) (int64, error) {
	if bytes.Equal(id, []byte("null")) {
		return 0, errors.New("the identifier is missing")
	}
	id = usertext.SpellInvalid(id)
	var n int64
	if json.Unmarshal(id, &n) == nil && n > math.MinInt64/2 { // the smaller ones stand for words
		return n, nil
	}
	var text string
	if json.Unmarshal(id, &text) == nil {
		// A text that looks like another JSON value keeps its quotation marks.
		if _, err := strconv.ParseInt(text, 10, 64); err == nil || !json.Valid([]byte(text)) {
			return histories.Word(text), nil
		}
	}
	text, err := bridge.Normalise(id)
	return histories.Word(text), err
}
