package agent

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestDecodeRequestNamesWhatIsWrong(t *testing.T) {
	for line, want := range map[string]string{
		`{`:        "decode request",
		`{"id":1}`: `unknown request ""`,
		`{"id":1,"do":"ping","with":{"extra":1}}`:                                                         "unknown field",
		`{"id":1,"do":"ping","with":{}} {}`:                                                               "after top-level value",
		`{"do":"ping","with":{}}`:                                                                         "id 0",
		`{"id":1,"do":"start","with":{"process":{}}}`:                                                     "process name",
		`{"id":1,"do":"signal","with":{"process":""}}`:                                                    "process name",
		`{"id":1,"do":"hello","with":{"node":"n1"}}`:                                                      "lease",
		`{"id":1,"do":"hello","with":{"lease":5000000000}}`:                                               "node name",
		`{"id":1,"do":"hello","with":{"node":"n1","lease":5000000000,"links":[{"From":"n1","To":"n2"}]}}`: "does not belong to n1",
		`{"id":1,"do":"hello","with":{"node":"client","lease":5000000000}}`:                               `the node name "client" is reserved`,
		`{"id":1,"do":"hello","with":{"node":"n1","peers":{"client":{}},"lease":5000000000}}`:             `the node name "client" is reserved`,
		`{"id":1,"do":"hello","with":{"node":"n1","lease":5000000000,"clientPorts":[65536]}}`:             "client port 65536",
		`{"id":1,"do":"start","with":{"process":{"name":"db","argv":[]}}}`:                                "argv is empty",
		`{"id":1,"do":"start","with":{"process":{"name":"db","argv":["x"]}}}`:                             "log or dir is missing",
		`{"id":1,"do":"limits","with":{"process":""}}`:                                                    "process name",
		`{"id":1,"do":"limits","with":{"process":"db","limit":{"cpu":0.0001}}}`:                           "cpu 0.0001",
		`{"id":1,"do":"limits","with":{"process":"db","limit":{"cpu":1e300}}}`:                            "cpu 1e+300",
		`{"id":1,"do":"limits","with":{"process":"db","limit":{"memory":-1}}}`:                            "memory -1",
		`{"id":1,"do":"limits","with":{"process":"db","limit":{"files":-1}}}`:                             "-1 files",
		`{"id":1,"do":"limits","with":{"process":"db","limit":{"writeRate":-1}}}`:                         "rates 0 and -1",
		`{"id":1,"do":"disk","with":{"process":"db","rules":[{"id":"1","on":"write","effect":"lose"}]}}`:  `effect "lose" on "write"`,
		`{"id":1,"do":"disk","with":{"process":"","rules":[]}}`:                                           "process name",
		`{"id":1,"do":"hostClocks","with":{"layers":[{"id":"1","rate":2}]}}`:                              "rate 2, want 0.9 to 1.1",
		`{"id":1,"do":"hostClocks","with":{"layers":[{"id":"1","rate":1},{"id":"1","rate":1}]}}`:          "two layers",
		`{"id":1,"do":"powerFail","with":{"process":"db","mode":"some"}}`:                                 `power failure "some"`,
		`{"id":1,"do":"killAt","with":{"process":"db","fsyncs":1}}`:                                       "limit 0s",
		`{"id":1,"do":"killAt","with":{"process":"db","limit":1000000000}}`:                               "trip after 0 fsyncs, 0 writes or 0 bytes",
		`{"id":1,"do":"killAt","with":{"process":"db","fsyncs":1,"limit":1000000000,"mode":"x"}}`:         `power failure "x"`,
		`{"id":1,"do":"damage","with":{"process":"db","dir":"/d","kind":"burn","mark":"1"}}`:              `damage "burn"`,
		`{"id":1,"do":"damage","with":{"process":"db","dir":"/d","kind":"flip","mark":"../1"}}`:           `mark "../1"`,
		`{"id":1,"do":"damage","with":{"process":"db","dir":"/d","kind":"flip","mark":"1","files":"["}}`:  `files "["`,
		`{"id":1,"do":"damage","with":{"process":"db","dir":"/d","kind":"truncate","mark":"1"}}`:          "truncate by 0 bytes",
	} {
		line = strings.Replace(line, `"hello","with":{`, fmt.Sprintf(`"hello","with":{"version":%d,`, Version), 1)
		if _, err := decodeRequest([]byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
	later := fmt.Sprintf(`{"id":1,"do":"hello","with":{"version":%d,"aNewField":true}}`, Version+1)
	if _, err := decodeRequest([]byte(later)); err == nil || !strings.Contains(err.Error(), "agent of the same build") {
		t.Errorf("a later version: %v", err)
	}
	if r, err := decodeRequest([]byte(`{"id":7,"do":"ping","with":{}}`)); err != nil || r.id != 7 || r.message != (Ping{}) {
		t.Errorf("%+v, %v", r, err)
	}
}

// Whatever decodes can be written and read again, and is the same.
func FuzzDecodeRequest(f *testing.F) {
	f.Add([]byte(`{"id":1,"do":"ping","with":{}}`))
	f.Add([]byte(`{"id":1,"do":"linked","with":{}}`))
	f.Add([]byte(`{"id":2,"do":"hello","with":{"version":11,"run":"r","node":"n1","dir":"/d","peers":{"n1":{"probe":"127.0.0.1:1"}},"clientPorts":[7080],"lease":5000000000}}`))
	f.Add([]byte(`{"id":3,"do":"start","with":{"process":{"name":"db","argv":["/bin/db"],"dir":"/d","log":"/d/log"}}}`))
	f.Add([]byte(`{"id":4,"do":"signal","with":{"process":"db","signal":"stop"}}`))
	f.Add([]byte(`{"id":5,"do":"block","with":{"pairs":[{"from":"n1","to":"n2"}]}}`))
	f.Add([]byte(`{"id":5,"do":"block","with":{"pairs":[{"from":"client","to":"n2"},{"from":"n2","to":"client"}]}}`))
	f.Add([]byte(`{"id":6,"do":"probe","with":{"nonce":18446744073709551615,"client":"[::1]:1"}}`))
	f.Add([]byte(`{"id":8,"do":"shape","with":{"pairs":[{"from":"n1","to":"n2","shape":{"delay":50000000,"loss":0.1,"rate":4096}}]}}`))
	f.Add([]byte(`{"id":6,"do":"probe","with":{"nonce":18446744073709551615}}`))
	f.Add([]byte(`{"id":7,"do":"bye","with":{"stop":true}}`))
	f.Add([]byte(`{"id":8,"do":"limits","with":{"process":"db","limit":{"cpu":0.1,"memory":1048576,"files":3,"frozen":true}}}`))
	f.Add([]byte(`{"id":9,"do":"clock","with":{"process":"db","layers":[{"id":"1","realtime":{"jump":3600000000000,"rate":1},"monotonic":{"rate":0}}]}}`))
	f.Add([]byte(`{"id":10,"do":"disk","with":{"process":"db","rules":[{"id":"1/fsync","on":"fsync","effect":"error","errno":"EIO","probability":0.5}]}}`))
	f.Add([]byte(`{"id":11,"do":"powerFail","with":{"process":"db","mode":"prefix","seed":7}}`))
	f.Add([]byte(`{"id":12,"do":"killAt","with":{"process":"db","fsyncs":3,"mode":"pages","limit":1000000000}}`))
	f.Add([]byte(`{"id":13,"do":"damage","with":{"process":"db","dir":"/d","kind":"truncate","mark":"1","files":"*.wal","bytes":512}}`))
	f.Add([]byte(`{"id":14,"do":"hostClocks","with":{"layers":[{"id":"1","jump":-3600000000000,"rate":0.95}]}}`))
	f.Add([]byte(`{"id":-1}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		r, err := decodeRequest(line)
		if err != nil {
			return
		}
		again, err := EncodeRequest(r.id, r.message)
		if err != nil {
			t.Fatal(err)
		}
		r2, err := decodeRequest(again)
		if err != nil {
			t.Fatalf("%s: %v", again, err)
		}
		third, err := EncodeRequest(r2.id, r2.message)
		if err != nil || !bytes.Equal(again, third) {
			t.Fatalf("%s became %s (%v)", again, third, err)
		}
	})
}

func FuzzDecodeProbe(f *testing.F) {
	f.Add(EncodeProbe(7, "n1"))
	f.Add([]byte("capsize-probe-1 "))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, datagram []byte) {
		nonce, from, err := DecodeProbe(datagram)
		if err == nil && string(EncodeProbe(nonce, from)) != string(datagram) {
			t.Fatalf("%x is not what it decodes to", datagram)
		}
	})
}
