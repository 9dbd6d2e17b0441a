package command

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/usertext"
)

func FuzzAnAnswerIsDecodedAsByPackageJSON(f *testing.F) {
	for _, answer := range []string{
		`{"term": 18446744073709551615, "leads": true, "peers": [1.50, -0, "a\u00e9", null, {}, []]}`,
		`{"a": 1, "a": 2} and more`, "\"\xff\"", `"\ud800"`, `12 13`, `12x`, `truex`, `null`, ``, ` `, `{"a":`, `[1,]`, `]`,
		`{1: 2}`, `{"a"}`, `[1}`, `not found`, strings.Repeat("[", 20_000),
	} {
		f.Add([]byte(answer))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var want any
		oracle := json.NewDecoder(bytes.NewReader(usertext.SpellInvalid(data)))
		oracle.UseNumber()
		wantErr := oracle.Decode(&want)
		got, err := decodeJSON(data)
		if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%q gives %#v, %v, want %#v, %v", data, got, err, want, wantErr)
		}
	})
}
