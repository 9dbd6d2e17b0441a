package keyscan

import (
	"encoding/base64"
	"strings"
	"testing"
)

func TestTheReadyKeyIsFoundAsTextAndInBase64(t *testing.T) {
	for offset := range 3 {
		for key, want := range map[string]bool{ReadyKey: true, "capsize-runs": false} {
			record := strings.Repeat("x", offset) + key + `","value":1}`
			for _, content := range []string{record, base64.StdEncoding.EncodeToString([]byte(record))} {
				if HasReadyKey([]byte(content)) != want {
					t.Errorf("%s: want %t", content, want)
				}
			}
		}
	}
}
