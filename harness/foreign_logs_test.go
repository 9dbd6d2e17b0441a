package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// judgedText returns the status of a history with its headline and notes, or with the refusal.
func judgedText(t *testing.T, text string, o FileOptions) (Status, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	j, _, err := o.Judge(t.Context(), path)
	if err != nil {
		return StatusUsage, err.Error()
	}
	return j.Status, j.Headline + "\n" + strings.Join(j.Notes, "\n")
}

func TestEachTestOfAConsoleLogIsJudgedByItself(t *testing.T) {
	prefixed := func(prefix, text string) string {
		return prefix + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n"+prefix) + "\n"
	}
	const (
		logger  = "INFO [2026-03-04 05:06:07,890] jepsen worker 1 - jepsen.print "
		begins  = "INFO [2026-03-04 05:06:07,890] jepsen test runner - jepsen.core Running test:\n{:nodes [1 2]}\n"
		ends    = "INFO  jepsen.core - Run complete, writing\n"
		working = "INFO  jepsen.core - Worker 0 starting\n"
		empty   = "1\t:invoke\t:read\tnil\n1\t:ok\t:read\tnil\n"
		write   = "0\t:invoke\t:write\t7\n0\t:ok\t:write\t7\n"
		read    = "1\t:invoke\t:read\tnil\n1\t:ok\t:read\t7\n"
		set     = "0\t:invoke\t:add\t[1 7]\n0\t:ok\t:add\t[1 7]\n0\t:invoke\t:read\t[1 nil]\n0\t:ok\t:read\t[1 #{7}]\n"
		strange = "0\t:invoke\t:jump\t1\n0\t:ok\t:jump\t1\n"
	)
	right, stale := prefixed(logger, empty+write+read), prefixed(logger, write+empty)
	for name, c := range map[string]struct {
		text   string
		status Status
		says   string
	}{
		"two valid tests":            {begins + right + ends + begins + right + ends, StatusValid, "in 2 tests"},
		"the second is invalid":      {begins + right + ends + begins + stale + ends + begins + right, StatusInvalid, "In test 2 of 3 (from line 12)"},
		"the first was killed":       {begins + right + begins + right, StatusValid, "in 2 tests"},
		"an old release":             {right + ends + right + ends, StatusValid, "in 2 tests"},
		"an old one that was killed": {working + right + working + right, StatusValid, "in 2 tests"},
		"a worker that starts late":  {right + ends + prefixed(logger, write) + working + prefixed(logger, read), StatusValid, "in 2 tests"},
		"different workloads":        {begins + right + begins + prefixed(logger, set), StatusValid, "in 2 tests"},
		"one without a read":         {begins + right + begins + prefixed(logger, write), StatusUnknown, "test 2 of 2 (from line 11) is unknown"},
		"one that is refused":        {begins + right + begins + prefixed(logger, strange), StatusUsage, "concerns test 2 of 2"},
		"refused beside invalid":     {begins + prefixed(logger, strange) + begins + stale, StatusInvalid, "(from line 3) is refused"},
		"the line of a mistake":      {begins + right + begins + logger + "0\t:invoke\t:write\t[1\n", StatusUsage, "line 11"},

		"a report after a valid test":    {right + ends + empty, StatusValid, "3 operations"},
		"a report after an invalid test": {stale + ends + "1\t:invoke\t:read\t7\n1\t:invoke\t:read\t7\n2 :wrong\n", StatusInvalid, "returned nothing"},
		"a report without a heading":     {right + "\n" + empty, StatusValid, "3 operations"},
		"a report after a plain history": {write + read + ends + empty, StatusValid, "2 operations"},
		"a completion after the end":     {right + ends + logger + "1\t:ok\t:read\tnil\n", StatusValid, "3 operations"},
		"an assertion within a test":     {prefixed(logger, write) + "FAIL in (kv)\n" + prefixed(logger, read), StatusValid, "2 operations"},
		"the prefixes of a CI job":       {prefixed("2026-03-04T05:06:07Z ", begins+right+ends+empty+begins+right), StatusValid, "in 2 tests"},
		"colours":                        {strings.ReplaceAll(prefixed("\x1b[32m", stale), "\n", "\x1b[0m\n"), StatusInvalid, "returned nothing"},
		"a long build first":             {strings.Repeat("Retrieving a.jar from central\n", 200) + stale, StatusInvalid, "returned nothing"},
	} {
		if status, said := judgedText(t, c.text, FileOptions{}); status != c.status || !strings.Contains(said, c.says) {
			t.Errorf("%s: %v, want %v and %q: %s", name, status, c.status, c.says, said)
		}
	}
}

func TestNoVerdictDependsOnHowASetIsPrinted(t *testing.T) {
	done := func(f, argument, result string) string {
		return "{:type :invoke, :process 0, :f :" + f + ", :value " + argument + "}\n" +
			"{:type :ok, :process 0, :f :" + f + ", :value " + result + "}\n"
	}
	two := func(f, form string) (text string) {
		for _, n := range []string{"4", "3"} {
			value := strings.ReplaceAll(form, "N", n)
			text += done(f, value, value)
		}
		return text
	}
	sends := done("send", "[[:send 1 3]]", "[[:send 1 [3 3]]]") + done("send", "[[:send 1 4]]", "[[:send 1 [4 4]]]")
	for name, c := range map[string]struct {
		text string
		want Status
	}{
		"in a transaction":  {two("txn", "[[:append 1 N]]") + done("txn", "[[:r 1 nil]]", "[[:r 1 #{A B}]]"), StatusUnknown},
		"of a list":         {two("append", "N") + done("read", "nil", "#{A B}"), StatusUnknown},
		"of a queue":        {two("enqueue", "N") + done("read", "nil", "#{A B}"), StatusUnknown},
		"of a swap":         {done("write", "3", "3") + done("cas", "#{A B}", "#{A B}"), StatusUnknown},
		"of a set":          {two("add", "N") + done("read", "nil", "#{A B}"), StatusValid},
		"of a wrong set":    {done("add", "3", "3") + done("read", "nil", "#{A B}"), StatusInvalid},
		"of an echo":        {done("echo", "#{3 4}", "#{A B}"), StatusValid},
		"of a register":     {done("write", "#{3 4}", "#{3 4}") + done("read", "nil", "#{A B}"), StatusValid},
		"of polled offsets": {sends + done("poll", "[[:poll]]", "[[:poll {1 #{[A A] [B B]}}]]"), StatusValid},
		"with one element":  {two("txn", "[[:append 1 N]]") + done("txn", "[[:r 1 nil]]", "[[:r 1 #{A}]]"), StatusInvalid},
	} {
		for _, order := range []*strings.Replacer{strings.NewReplacer("A", "3", "B", "4"), strings.NewReplacer("A", "4", "B", "3")} {
			if status, said := judgedText(t, order.Replace(c.text), FileOptions{}); status != c.want {
				t.Errorf("a set %s, %s: %v, want %v: %s", name, order.Replace("#{A B}"), status, c.want, said)
			}
		}
	}
}
