package usertext

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"testing"
)

func TestDifferentStringsOfJSONStayDifferent(t *testing.T) {
	seen := make(map[string]string)
	for _, text := range []string{`"\udc80"`, `"\udc81"`, `"\ud83d"`, `"\ud83d\ude00"`, "\"\x80\"", "\"\x81\"", `"\ufffd"`} {
		var decoded string
		if err := json.Unmarshal(SpellInvalid([]byte(text)), &decoded); err != nil || seen[decoded] != "" {
			t.Errorf("%q gives %q, as does %q: %v", text, decoded, seen[decoded], err)
		}
		seen[decoded] = text
	}
}

func FuzzSpellInvalid(f *testing.F) {
	for _, text := range []string{`"\\udc80"`, `["\udc80\ud83d\ude00"]`, "{\"\xff\": 1}", `"é"`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		spelled := SpellInvalid(data)
		if json.Valid(data) && !jsontext.Value(spelled).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) {
			t.Errorf("%q has become %q, which is not JSON", data, spelled)
		}
		if jsontext.Value(data).IsValid() && !bytes.Equal(spelled, data) {
			t.Errorf("%q is strictly valid, but has become %q", data, spelled)
		}
	})
}
