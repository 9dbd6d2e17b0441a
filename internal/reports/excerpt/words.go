package excerpt

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/logfile"
)

// Untimed returns a line of a log without its timestamp. For a line of JSON it returns the level, the message, and the
// other fields.
func Untimed(text string) string {
	if strings.HasPrefix(text, "{") {
		return ofJSON(text)
	}
	for _, stamp := range logfile.TimeFormats {
		if place := stamp.FindStringIndex(text[:min(len(text), logfile.MaxHead)]); place != nil {
			return withoutStamp(text, place[0], place[1])
		}
	}
	return text
}

// withoutStamp removes a time that begins a line, or that follows only one word, such as the prefix of a logger. A
// later one belongs to the message.
func withoutStamp(text string, from, to int) string {
	prefix := strings.TrimSpace(text[:from])
	rest := strings.TrimLeft(text[to:], " \t]|:-")
	switch {
	case from <= 1:
		return rest
	case strings.ContainsAny(prefix, " \t"):
		return text
	case strings.Contains(prefix, "="): // the key of the time
		return strings.TrimLeft(rest, `" `)
	}
	return strings.TrimSuffix(prefix, "[") + " " + rest
}

func ofJSON(text string) string {
	var fields map[string]any
	if json.Unmarshal([]byte(text), &fields) != nil {
		return text // not JSON after all, or cut off
	}
	var words []string
	for _, name := range []string{"level", "lvl", "severity", "msg", "message"} {
		if value, ok := fields[name].(string); ok {
			words = append(words, value)
			delete(fields, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if logfile.Key.MatchString(`"` + name + `":`) { // the time
			continue
		}
		value, err := json.Marshal(fields[name])
		if err != nil {
			return text
		}
		words = append(words, fmt.Sprintf("%s=%s", name, value))
	}
	return strings.Join(words, " ")
}
