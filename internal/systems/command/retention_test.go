package command

import (
	"strings"
	"testing"
	"time"
)

func withRetention(retention string) string {
	return withoutClient + "client: {changes: {log: {command: ['{{.Value}}'], retention: " + retention + "}}}"
}

func TestARetentionMayBeStatedInDays(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"7d": 7 * day, "'1d'": day, "0.5d": day / 2, "1d12h30m": day + 750*time.Minute, "90m": 90 * time.Minute,
		"d": 0, "7days": 0, "1d12": 0, "-1d": 0, "999999d": 0,
	} {
		spec, err := Parse("system.yaml", []byte(withRetention("{time: "+text+"}")), ".")
		switch {
		case want == 0 && (err == nil || !strings.Contains(err.Error(), text)):
			t.Errorf("%s is not refused by its name: %v", text, err)
		case want != 0 && (err != nil || spec.Client.Changes["log"].Retention.Time != want):
			t.Errorf("%s is not read as %s: %v", text, want, err)
		}
	}
}

func TestASenselessRetentionGetsAWarning(t *testing.T) {
	for retention, want := range map[string]string{
		"{count: 100, time: 7d}":       "",
		"{count: 2}":                   "",
		"{time: 1s}":                   "",
		"{count: 1}":                   "retention.count: only the latest",
		"{count: 9223372036854775807}": "retention.count: no test sends",
		"{time: 1ns}":                  "retention.time: a value may vanish after 1ns",
	} {
		spec, err := Parse("system.yaml", []byte(withRetention(retention)), ".")
		if err != nil {
			t.Errorf("%s: %v", retention, err)
			continue
		}
		if got := strings.Join(spec.Warnings(), "; "); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: the warning is %q, want %q", retention, got, want)
		}
	}
}

func TestARetentionThatWouldBeSkippedOrRoundedIsRefused(t *testing.T) {
	for retention, want := range map[string]string{
		"{count: 100, time: 7d}": "",
		"{count: 1.000}":         "retention.count: 1.000 would be read as 1",
		"{count: 0, time: 5s}":   "retention.count: it sets no limit",
		"{count: ~, time: 5s}":   "retention.count: it sets no limit",
		"{count: 5, time: ~}":    "retention.time: it sets no limit",
		"{count: 5, time: 0s}":   "retention.time: it sets no limit",
	} {
		wantRefusal(t, withRetention(retention), want)
	}
}
