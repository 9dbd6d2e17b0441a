package ssh

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

func TestEachNodeBindsAnAddressThatItsPeersReach(t *testing.T) {
	// A host is its element of --hosts, the address at which SSH arrives, and its addresses.
	for name, c := range map[string]struct{ hosts, want string }{
		"the named address, also beside a common network": {
			"192.0.2.1 192.0.2.1 192.0.2.1/32 10.0.0.1/24; 192.0.2.2 192.0.2.2 192.0.2.2/32 10.0.0.2/24", "192.0.2.1 192.0.2.2",
		},
		"two zones of a cloud, with Docker": {
			"192.0.2.1 10.0.1.1 172.17.0.1/16 10.0.1.1/24; 192.0.2.2 10.0.2.1 172.17.0.1/16 10.0.2.1/24", "10.0.1.1 10.0.2.1",
		},
		"Vagrant": {
			"127.0.0.1:1 10.0.2.15 10.0.2.15/24 10.8.0.1/24 192.168.56.1/24; 127.0.0.1:2 10.0.2.15 10.0.2.15/24 192.168.56.2/24",
			"192.168.56.1 192.168.56.2",
		},
		"Vagrant without a network": {"127.0.0.1:1 10.0.2.15 10.0.2.15/24 fe80::1/64; 127.0.0.1:2 10.0.2.15 10.0.2.15/24", "private_network"},
		"ssh -L":                    {"127.0.0.1:1 127.0.0.1 127.0.0.1/8 10.0.0.1/24; 10.0.0.2 10.0.0.2 10.0.0.2/24", "10.0.0.1 10.0.0.2"},
		"a given address":           {"192.0.2.1=10.1.0.1 10.0.0.1 10.0.0.1/24 10.1.0.1/24", "10.1.0.1"},
		"one address twice":         {"192.0.2.1=10.0.0.1 10.0.0.1; 192.0.2.2=10.0.0.1 10.0.0.1", "one address for each node"},
		"two families":              {"10.0.0.1 10.0.0.1; fd00::2 fd00::2", "one family"},
	} {
		var hosts []*host
		for text := range strings.SplitSeq(c.hosts, ";") {
			words := strings.Fields(text)
			d, bound, err := parseHost(words[0])
			if err != nil {
				t.Fatal(err)
			}
			hosts = append(hosts, &host{
				machine: Machine{Bound: bound}, reached: netip.MustParseAddr(d.Host), facts: facts{"address": words[2:]},
				account: facts{"connection": {"192.0.2.99 50000 " + words[1] + " 22"}},
			})
		}
		chooseAddresses(hosts)
		got := ""
		for _, h := range hosts {
			if got += " " + h.bound.String(); len(h.problems) > 0 {
				got = fmt.Sprint(h.problems)
			}
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

const completeHost = "platform Linux aarch64\nproc\nwritable\nfree 9000000\noptions rw,nosuid\ncapabilities 000001ffffffffff\n"

func judged(output string) *host {
	h := &host{dir: "/var/lib/capsize/run", facts: parseFacts(output), account: parseFacts(output)}
	h.checkDirectory(h.checkPlatform(context.Background(), Preflight{}) + minDataBytes)
	h.checkKernel()
	return h
}

func TestEachMissingThingIsOneFinding(t *testing.T) {
	if h := judged(completeHost); len(h.problems)+len(h.notes)+len(h.lacks) > 0 {
		t.Errorf("a complete host: %v", h.findings)
	}
	for _, c := range []struct {
		old, new, want string
		problems       int
	}{
		{"aarch64", "vax", "vax", 1}, {"proc\n", "", "/proc", 1}, {"writable\n", "", "writable", 1},
		{"Linux", "Darwin", "need Linux", 0}, {"ffff\n", "efff\n", "CAP_NET_ADMIN", 0}, {"ffffff\n", "dfffff\n", "CAP_SYS_ADMIN", 0},
		{"proc", "proc\nlacks nf_tables", "partitions", 0}, {"proc", "proc\nlacks ptrace", "clock faults", 0},
	} {
		h := judged(strings.Replace(completeHost, c.old, c.new, 1))
		if text := fmt.Sprint(h.problems, h.notes, h.lacks); len(h.problems) != c.problems || len(h.notes)+len(h.lacks) != 1-c.problems || !strings.Contains(text, c.want) {
			t.Errorf("%q instead of %q: %s", c.new, c.old, text)
		}
	}
}

func TestHostsShareANoteAndARunOmitsThoseOnFaults(t *testing.T) {
	var hosts []*host
	for _, node := range []string{"n1", "n2"} {
		h := judged(completeHost + "lacks fuse\n")
		h.machine.Node = node
		h.note("perl is missing")
		hosts = append(hosts, h)
	}
	for omit, want := range map[bool]string{
		true: "note: n1, n2: perl is missing\n", false: "note: n1, n2: perl is missing\nnote: n1, n2: " + lacking["fuse"] + "\n",
	} {
		said := ""
		Preflight{OmitFaults: omit, Say: func(f string, args ...any) { said += fmt.Sprintf(f+"\n", args...) }}.sayNotes(hosts)
		if said != want {
			t.Errorf("%q, want %q", said, want)
		}
	}
}

func FuzzFactsOfAHost(f *testing.F) {
	f.Add(completeHost + "address 10.0.0.1/24\nconnection 10.0.0.9 1 10.0.0.1 22\n")
	f.Fuzz(func(t *testing.T, output string) {
		h := judged(output)
		if chooseAddresses([]*host{h}); !h.bound.IsValid() && len(h.problems) == 0 {
			t.Error("neither an address nor a problem")
		}
	})
}

func TestANodeIsNoJumpHostForARunWithNetworkFaults(t *testing.T) {
	for _, probes := range []bool{false, true} {
		a, b := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
		hosts := []*host{{bound: a}, {bound: b, account: facts{"connection": {"10.0.0.1 50000 10.0.0.2 22"}}}}
		checkNetwork(t.Context(), hosts, ConnectOptions{Preflight: Preflight{Probes: probes}})
		if len(hosts[0].problems) > 0 || (len(hosts[1].problems) > 0) != probes {
			t.Errorf("with probes %v: %v, %v", probes, hosts[0].problems, hosts[1].problems)
		}
	}
}

func TestAHostWithoutProgramsGetsNoDirectory(t *testing.T) {
	_, o := newServer(t)
	o.Preflight.Programs = func(context.Context, clusters.Platform) (int64, error) { return 0, errors.New("no program") }
	_, err := New(t.Context(), o)
	if mentions(t, "the preflight", err, "n1", "no program"); exists(filepath.Dir(o.Dir)) {
		t.Error("the directory of runs exists")
	}
}
