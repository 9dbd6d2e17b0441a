package historyfile

import (
	"fmt"
	"strings"
	"testing"
)

// onLogs returns an operation of jepsen.tests.kafka in EDN. The completion may be followed by further fields.
func onLogs(process int, invocation, outcome, completion string) string {
	const event = "{:type :%s, :process %d, :f :txn, :value %s}\n"
	return fmt.Sprintf(event, "invoke", process, invocation) + fmt.Sprintf(event, outcome, process, completion)
}

// send sends a message to the key k. The offset may be nil.
func send(process int, outcome string, offset any, message int) string {
	return onLogs(process, fmt.Sprintf("[[:send :k %d]]", message), outcome, fmt.Sprintf("[[:send :k [%v %d]]]", offset, message))
}

// poll polls the key k once for each of the results.
func poll(process int, outcome string, results ...string) string {
	return onLogs(process, "["+strings.Repeat("[:poll]", len(results))+"]", outcome,
		"[[:poll {:k ["+strings.Join(results, "]}] [:poll {:k [")+"]}]]")
}

// Each anomaly of Jepsen's checker has a history with it, and a similar one without.
func TestLogsAreJudgedAsByJepsen(t *testing.T) {
	const valid, unknown = "(valid)", "(unknown)"
	three := send(0, "ok", 0, 10) + send(0, "ok", 2, 11) + send(0, "ok", 5, 12)
	all := poll(9, "ok", "[0 10] [2 11] [5 12]")
	read := three + all
	assign, subscribe := call(1, "assign", "[:k]", "[:k]"), call(1, "subscribe", "[:k]", "[:k]")
	rewind := strings.ReplaceAll(assign, "}", ", :seek-to-beginning? true}")
	nothing := strings.Repeat(onLogs(1, "[[:poll]]", "ok", "[[:poll {}]]"), 5)
	rebalanced := func(op, key string) string {
		return strings.TrimSuffix(op, "}\n") + ", :rebalance-log [{:type :revoked, :keys [" + key + "]}]}\n"
	}
	uncertain := onLogs(0, "[[:send :j 1] [:send :k 10]]", "info", "[[:send :j [0 1]] [:send :k [0 10]]]")
	proof := onLogs(2, "[[:poll]]", "ok", "[[:poll {:j [[0 1]]}]]")
	both := func(outcome, offsets string) string {
		return onLogs(0, "[[:send :k 10] [:send :k 11]]", outcome, offsets)
	}
	relay := func(process int, outcome string, message, polled int) string {
		return onLogs(process, fmt.Sprintf("[[:poll] [:send %d 1]]", message), outcome,
			fmt.Sprintf("[[:poll {%d [[0 1]]}] [:send %d [0 1]]]", polled, message))
	}
	within := func(outer, inner string) string { return strings.Replace(outer, "\n", "\n"+inner, 1) }
	first := onLogs(0, "[[:send 1 1]]", "ok", "[[:send 1 [0 1]]]")
	last := onLogs(2, "[[:poll]]", "ok", "[[:poll {2 [[0 1]]}]]")
	for name, c := range map[string]struct{ text, want string }{
		"unseen: a tail":            {three + rewind + poll(1, "ok", "[0 10]") + nothing, "found nothing 5 times"},
		"unseen: a whole log":       {three + rewind + nothing, "found nothing 5 times"},
		"unseen: without an offset": {send(0, "ok", "nil", 10) + rewind + nothing, "found nothing 5 times"},
		"unseen: no final polls":    {three + poll(1, "ok", "[0 10]") + nothing, unknown},
		"unseen: polls before":      {read + rewind + nothing + send(0, "ok", 6, 13), unknown},
		"unseen: still catching up": {three + rewind + nothing + poll(1, "ok", "[0 10]"), unknown},
		"unseen: caught up":         {three + rewind + nothing + poll(1, "ok", "[0 10] [2 11] [5 12]") + nothing, valid},
		"unseen: not acknowledged":  {read + send(3, "info", 6, 13) + rewind + nothing, valid},

		"lost-write":                      {three + poll(1, "ok", "[5 12]"), "though one returned offset 5"},
		"lost-write: a torn transaction":  {uncertain + proof + send(3, "ok", 1, 11) + poll(1, "ok", "[1 11]"), "a transaction has committed"},
		"lost-write: it may have aborted": {uncertain + send(3, "ok", 1, 11) + poll(1, "ok", "[1 11]"), valid},
		"lost-write: an aborted poll":     {three + poll(1, "fail", "[0 10]") + poll(2, "ok", "[2 11] [5 12]"), "no successful poll"},
		"lost-write: an uncertain poll":   {three + poll(1, "info", "[0 10]") + poll(2, "ok", "[2 11] [5 12]"), unknown},

		"inconsistent-offsets: committed":  {uncertain + proof + send(3, "ok", 0, 11) + poll(1, "ok", "[0 11]"), "has the messages 11, 10"},
		"inconsistent-offsets: uncertain":  {uncertain + send(3, "ok", 0, 11) + poll(1, "ok", "[0 11]"), valid},
		"inconsistent-offsets: in a poll":  {read + send(3, "info", "nil", 13) + poll(1, "fail", "[2 13]"), "has the messages"},
		"inconsistent-offsets: a failure":  {read + send(3, "fail", 2, 13), valid},
		"duplicate: in an aborted poll":    {read + poll(1, "fail", "[7 10]"), "at the offsets 0, 7"},
		"duplicate: in an uncertain poll":  {read + poll(1, "info", "[7 10]"), "at the offsets 0, 7"},
		"duplicate: polled twice":          {read + poll(1, "info", "[0 10]"), valid},
		"duplicate: polled without offset": {read + poll(1, "ok", "[nil 10]"), valid},

		"G1a":                        {send(0, "fail", 0, 10) + poll(1, "ok", "[0 10]"), "had been rejected"},
		"G1a: in an aborted poll":    {read + send(3, "fail", 6, 13) + poll(1, "fail", "[6 13]"), valid},
		"precommitted-read":          {relay(1, "ok", 1, 1) + onLogs(2, "[[:poll]]", "ok", "[[:poll {1 [[0 1]]}]]"), "had sent itself"},
		"precommitted-read: aborted": {read + relay(1, "fail", 1, 1), "had sent itself"},

		"poll-skip":                      {read + poll(1, "ok", "[0 10]") + poll(1, "ok", "[5 12]"), "and not offset 2"},
		"poll-skip: in an aborted poll":  {read + poll(1, "ok", "[0 10]") + poll(1, "fail", "[5 12]"), "and not offset 2"},
		"poll-skip: after an abort":      {read + poll(1, "ok", "[0 10]") + poll(1, "fail", "[2 11]") + poll(1, "ok", "[5 12]"), "and not offset 2"},
		"poll-skip: rewound by an abort": {read + poll(1, "ok", "[0 10]") + poll(1, "fail", "[2 11]") + poll(1, "ok", "[2 11]"), valid},
		"poll-skip: subscribed":          {read + subscribe + poll(1, "ok", "[0 10]") + poll(1, "ok", "[5 12]"), valid},
		"nonmonotonic-poll":              {read + poll(1, "ok", "[2 11]") + assign + poll(1, "info", "[0 10]"), "polled the message 10 of k after 11"},
		"nonmonotonic-poll: rewound":     {read + poll(1, "ok", "[2 11]") + rewind + poll(1, "ok", "[0 10]"), valid},

		"int-poll-skip":                     {read + subscribe + poll(1, "ok", "[0 10]", "[5 12]"), "and not offset 2"},
		"int-poll-skip: another key moved":  {read + subscribe + rebalanced(poll(1, "ok", "[0 10]", "[5 12]"), ":j"), "and not offset 2"},
		"int-poll-skip: rebalanced":         {read + subscribe + rebalanced(poll(1, "ok", "[0 10]", "[5 12]"), ":k"), valid},
		"int-nonmonotonic-poll":             {read + subscribe + poll(1, "fail", "[2 11]", "[0 10]"), "polled the message 10 of k after 11"},
		"int-nonmonotonic-poll: rebalanced": {read + subscribe + rebalanced(poll(1, "fail", "[2 11]", "[0 10]"), ":k"), valid},

		"nonmonotonic-send":               {send(0, "ok", 1, 10) + send(0, "info", "nil", 11) + poll(1, "ok", "[0 11] [1 10]"), "sent the message 11 of k after 10"},
		"nonmonotonic-send: overtaken":    {send(0, "info", "nil", 10) + send(3, "ok", 0, 11) + poll(1, "ok", "[0 11] [1 10]"), valid},
		"int-nonmonotonic-send":           {both("info", "[[:send :k 10] [:send :k 11]]") + poll(1, "ok", "[0 11] [1 10]"), "sent the message 11 of k after 10"},
		"int-send-skip and G0 are normal": {within(both("ok", "[[:send :k [0 10]] [:send :k [2 11]]]"), send(3, "ok", 1, 12)) + poll(1, "ok", "[0 10] [1 12] [2 11]"), valid},

		"G1c":                      {within(relay(1, "ok", 1, 2), relay(2, "ok", 2, 1)), "a cycle of 2"},
		"G1c: one is uncertain":    {within(relay(1, "info", 1, 2), relay(2, "ok", 2, 1)), "a cycle of 2"},
		"G1c-realtime":             {within(relay(1, "ok", 2, 1), last+first), "a cycle of 3"},
		"G1c-realtime: in order":   {within(relay(1, "ok", 2, 1), first+last), valid},
		"G1c-realtime: early read": {all + three, "before it was sent"},
	} {
		got := verdictOf(t, c.text, "")
		if c.want != valid && c.want != unknown && !strings.HasPrefix(got, "(invalid)") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// A line of a log has no :rebalance-log, so it does not show whether a subscriber may have moved.
func TestPollsInALogAreComparedUnlessTheirKeysMayHaveMoved(t *testing.T) {
	for f, want := range map[string]string{"assign": "(invalid)", "subscribe": "(valid)"} {
		text := fmt.Sprintf("0 :invoke :send [[:send 1 5]]\n0 :ok :send [[:send 1 [0 5]]]\n0 :invoke :%s [1]\n0 :ok :%[1]s [1]\n"+
			"0 :invoke :poll [[:poll] [:poll]]\n0 :ok :poll [[:poll {1 [[0 5]]}] [:poll {1 [[0 5]]}]]\n", f)
		if got := verdictOf(t, text, ""); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", f, got, want)
		}
	}
}
