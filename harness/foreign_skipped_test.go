package harness

import (
	"strings"
	"testing"
)

func TestAProcessWithANameIsRefusedIfItActsLikeAClient(t *testing.T) {
	checkStatuses(t, FileOptions{}, ednOf("write 7", "read nil => 7")+"%", statuses{
		eventsOf(":reader invoke read nil", ":reader ok read 3"):   StatusUsage,
		eventsOf(`"n2/4" invoke lookup nil`, `"n2/4" ok lookup 3`): StatusUsage,
		eventsOf("[2,4] info write 3"):                             StatusUsage,
		eventsOf(":nemesis ok read 3"):                             StatusUsage,
		eventsOf(":nemesis info add :n4"):                          StatusValid,
		eventsOf(":Nemesis-2 ok heal nil"):                         StatusValid,
		eventsOf(":clocks invoke bump 9", ":clocks info bump 9"):   StatusValid,
	})
	const logger = "INFO [2026-03-04 05:06:07,890] jepsen worker 1 - jepsen.util "
	checkStatuses(t, FileOptions{}, logOf("0 write 7", "1 read nil => 7")+"%", statuses{
		logOf(":reader read nil => 3"):                  StatusUsage,
		"reader\t:ok\t:read\t3\n":                       StatusUsage,
		logger + "reader\t:invoke\t:read\tnil\n":        StatusUsage,
		logger + ":nemesis\t:info\t:kill\tnil\n":        StatusValid,
		logger + ":type :ok :f :read}\n":                StatusValid,
		"WARN jepsen.core - retry of :invoke :read 3\n": StatusValid,
	})
}

func TestTheRefusalOfANamedClientHasItsLineAndARemedyThatWorks(t *testing.T) {
	history := ednOf("write 7", "read nil => 7") + eventsOf(":monitor ok sample 3")
	const remedy = `operations: {"sample": ignore}`
	if _, says := judgedText(t, history, FileOptions{}); !strings.Contains(says, "line 5") || !strings.Contains(says, remedy) {
		t.Errorf("the refusal is %q", says)
	}
	if status, says := judgedText(t, history, mapped(t, remedy)); status != StatusValid {
		t.Errorf("with the mapping it is %s: %s", status, says)
	}
}

func TestAHistoryWithAnIncompleteLastLineIsNotValid(t *testing.T) {
	const history = `{"capsize":"history","version":1,"run":"r","started":"2026-12-23T00:55:10Z"}
{"index":0,"time":1,"process":0,"type":"invoke","f":"write","key":"k","value":1}
{"index":1,"time":2,"process":0,"type":"ok","f":"write","key":"k","value":1}
{"index":2,"time":3,"process":0,"type":"invoke","f":"read","key":"k"}
{"index":3,"time":4,"process":0,"type":"ok","f":"read","key":"k","value":%`
	const half = "}\n" + `{"index":4,"time":5,"proc`
	checkStatuses(t, FileOptions{}, history, statuses{"1}": StatusValid, "1" + half: StatusUnknown, "2" + half: StatusInvalid})
}
