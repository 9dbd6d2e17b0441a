package known

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

func TestASuggestedEntryMatchesTheSameBugAndNoOther(t *testing.T) {
	const nilPointer = "panic: runtime error: invalid memory address or nil pointer dereference\n\ngoroutine 7 [running]:\n"
	for _, c := range []struct{ first, same, other string }{
		{"2026/01/02 15:04:05 it's a known bug", "2000/01/01 00:00:03 it's a known bug", "2026/01/02 15:04:05 another bug"},
		{
			"panic: open /runs/1/n1/db: 12 entries (of 0xc0001) after 1.5s",
			"panic: open /tmp/n3/db: 7 entries (of 0x12f) after 20ms", "panic: open /runs/1/n1/db: no such file",
		},
		{
			nilPointer + "example.com/x/store.(*Log).append(0x0, {0x1, 0x2})\n\t/x/log.go:7",
			nilPointer + "runtime.gopanic()\nexample.com/x/store.(*Log).append(0xc0)",
			nilPointer + "example.com/x/store.(*Log).compact(0x0)",
		},
		{"fatal: the login with token=REDACTED failed", "fatal: the login with token=hunter2 failed", "fatal: no disk"},
	} {
		lines := strings.Split(c.first, "\n")
		var pasted Entry
		if err := yaml.Unmarshal([]byte(Suggest(Crash, lines[0], lines[1:]).String()), &pasted); err != nil {
			t.Fatal(err)
		}
		if err := pasted.Validate(); err != nil || !pasted.Matches("panic", c.same) || pasted.Matches(Crash, c.other) {
			t.Errorf("%q gives %s: %v", c.first, pasted, err)
		}
	}
}

func TestAnEntryMatchesOnlyItsKind(t *testing.T) {
	list := List{{Kind: "stale-read"}, {Kind: "data-race", Match: "^in cache$"}}
	if list.Has("lost-write", "") || list.Has(Crash, "in cache") || list.Find("data-race", "x\nin cache\ny") != 1 {
		t.Error("the kind or the pattern is ignored")
	}
}

func TestAnEntryThatWouldHideOtherFindingsIsRefused(t *testing.T) {
	for _, entry := range []Entry{
		{}, {Kind: Crash}, {Kind: Crash, Match: "bug|"}, {Kind: "stale-read", Match: "("}, {Kind: Outage},
		{Kind: Any, Fault: "kill"}, {Kind: Outage, Log: ".*"}, {Kind: Crash, Match: "bug", Log: "bug"},
	} {
		if entry.Validate() == nil {
			t.Errorf("%s is accepted", entry)
		}
	}
}

func FuzzSuggest(f *testing.F) {
	f.Add("12:00:01 panic: a\tb 'c' /d/e 0x1f 3.5ms \\")
	f.Fuzz(func(t *testing.T, line string) {
		line = strings.ToValidUTF8(strings.ReplaceAll(line, "\n", " "), "?")
		if entry := Suggest(Crash, line, nil); !entry.Matches(Crash, line) {
			t.Errorf("%s does not match %q", entry, line)
		}
	})
}

func TestASuggestedEntryHasNoTimestamp(t *testing.T) {
	for first, later := range map[string]string{
		"7:M 01 Jan 00:00:01.123 # no log":           "90:M 30 Dec 23:59:59.000 # no log",
		"Sat Jan  1 00:00:01 UTC 2000 no log":        "Wed Dec 30 13:00:00 CET 2026 no log",
		"[01/Jan/2000:00:00:01 +0000] no log":        "[30/Dec/2026:10:00:01 -0800] no log",
		"E Jan 01, 2000 1:00:01 AM no log":           "E May 30, 2026 11:00:01 PM no log",
		"level=fatal ts=2000-01-01T00:00:01Z no log": "level=fatal ts=2026-12-30T10:00:01.5+01:00 no log",
	} {
		entry := Suggest(Crash, first, nil)
		if !entry.Matches(Crash, later) || entry.Matches(Crash, strings.Replace(first, "no log", "no disk", 1)) {
			t.Errorf("%q gives %s", first, entry)
		}
	}
}

func TestAnEntryAppliesOnlyToRunsWithItsRuleAndItsFault(t *testing.T) {
	list := List{{Kind: "a", Rule: "late-vote"}, {Kind: "b", Fault: "kill"}, {Kind: "c", Fault: NoFault}, {Kind: "d"}}
	for want, applying := range map[string]List{
		"abd": list.In("late-vote", []string{"pause", "kill"}), "d": list.In("torn-write", []string{"pause"}),
		"cd": list.In("", nil),
	} {
		got := ""
		for _, entry := range applying {
			got += entry.Kind
		}
		if got != want {
			t.Errorf("%s apply, want %s", got, want)
		}
	}
}

func TestAnEntryWithALogAppliesOnlyToRunsWithThatLine(t *testing.T) {
	list := List{{Kind: "stale-read"}, {Kind: Any, Log: `^went back to \d+$`}}
	for log, want := range map[string]int{"start\nwent back to 7\n": 6, "it never went back to 7\n": -1} {
		if got := list[1].FindIn([]byte(log)); got != want {
			t.Errorf("%q matches at %d", log, got)
		}
	}
	if list.Has("lost-write", "") {
		t.Error("an entry with a log applies before the logs are read")
	}
}

func TestAProposalHasTheOtherFormsOfAFindingThatAreNotListed(t *testing.T) {
	listed := List{{Kind: "stale-read", Note: "by design"}}
	for kind, want := range map[string]string{
		"no-service": "\n  - {kind: outage, match: 'No service from n\\d+'}",
		"lost-write": "\n  - {kind: lost-write}\n  - {kind: stale-update}",
		"g1c":        "\n  - {kind: g1c}",
		"stale-read": "",
		Crash:        "",
	} {
		proposal := Entry{Kind: kind}.WithOtherForms("No service from n2\nfor 5 s").Proposal("Add:", listed)
		got, _, _ := strings.Cut(strings.TrimPrefix(proposal, "Add:"), "\n# An entry also hides")
		if got != want {
			t.Errorf("%s: %q, want %q", kind, got, want)
		}
	}
}
