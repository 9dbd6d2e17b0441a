package command

import (
	"strings"
	"testing"
)

const (
	withoutClient = "name: x\nports: {client: {number: 1}}\nstart: [node]\n"
	anyRequest    = "{method: GET, path: /, answers: [{status: 404, means: not-found}]}"
	unreadQueue   = "operations: {queue: {enqueue: " + anyRequest + ", dequeue: " + anyRequest + "}}"
)

func TestTheWorkloadWhoseReadsShowMostTakesThePlaceOfRegisters(t *testing.T) {
	for client, want := range map[string]string{
		"{program: [a], workloads: [set]}":                                 "",
		"{program: [a], workloads: [lock, bank, queue], registers: false}": "queue",
		"{operations: {unique-ids: {generate: " + anyRequest + "}}}":       "unique-ids",
		"{queue: {drain: true, keys: 2}, " + unreadQueue + "}":             "queue",
	} {
		spec := loaded(t, withoutClient+"client: "+client)
		hasRegisters := Client(spec).(interface{ HasRegisters() bool }).HasRegisters()
		if spec.MainWorkload() != want || hasRegisters != (want == "") {
			t.Errorf("%s: %q, and registers: %t", client, spec.MainWorkload(), hasRegisters)
		}
	}
}

func TestKeysOfAWorkloadThatTheFileLacksAreRejected(t *testing.T) {
	const onlySets = "{program: [a], workloads: [set], registers: false"
	for client, want := range map[string]string{
		"{program: [a], registers: false}":                      "client.registers: false needs one of these",
		"{registers: false, " + unreadQueue + "}":               "client.registers: only a program",
		"{" + unreadQueue + "}":                                 "or queue: {drain: true}",
		"{operations: {bank: {}}}":                              "client.operations.bank: only a client program",
		"{program: [a], queue: {drain: true}}":                  "client.queue: want the workload queue",
		"{program: [a], workloads: [queue], queue: {keys: -1}}": "client.queue.keys: -1",
		onlySets + ", swaps: true}":                             "client.swaps: it applies to registers",
		onlySets + "}\nmax-value-size: 100":                     "max-value-size: it applies to registers",
		"{program: [a], workloads: [queue], queue: {keys: 1}}\ngroups: 2\ngroup-by: hash": "want no group-by",
	} {
		_, err := Parse("x.yaml", []byte(withoutClient+"client: "+client), ".")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", client, err)
		}
	}
}
