package pattern

import (
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

var three = Cluster{
	Names: []string{"db1", "db2", "db3"},
	Hosts: map[string]int{"db1": 0, "db2": 1, "db3": 2, "leader": 0, "10.1.0.7": 0, "10.1.0.9": 1, "10.1.0.4": 2},
	Ports: []Port{{"peer", []int{70, 70, 70}}, {"client", []int{8001, 8002, 8003}}},
}

// In the texts of these tests, "~" separates arguments.
func find(texts ...string) (Template, bool) {
	for len(texts) < 3 {
		texts = append(texts, texts[len(texts)-1])
	}
	return three.Find("SETTING", lists.Map(texts, func(text string) string { return strings.ReplaceAll(text, "~", Break) }))
}

func TestATemplateExtendsToAFourthNode(t *testing.T) {
	for want, texts := range map[string][]string{
		"n4":                              {"db1", "db2", "db3"},
		"v1 3":                            {"v1 0", "v1 1", "v1 2"},
		"id-04":                           {"id-01", "id-02", "id-03"},
		"nodeD":                           {"nodeA", "nodeB", "nodeC"},
		"/etc/db4/x":                      {"/etc/db1/x", "/etc/db2/x", "/etc/db3/x"},
		":8001":                           {":8001", ":8002", ":8003"},
		"follower":                        {"leader", "follower"},
		"--join~n1:8001":                  {"", "--join~db1:8001"},
		"":                                {"--bootstrap", ""},
		"n1,n2,n3,n4":                     {"10.1.0.7,10.1.0.9,10.1.0.4"},
		"1,2,3,4":                         {"1,2,3"},
		"0,1,2":                           {"1,2", "0,2", "0,1"},
		"r1,r2,r3":                        {"r2,r3", "r1,r3", "r1,r2"},
		"n1;n2;n3":                        {"db2;db3", "db3;db1", "db1;db2"},
		"n4 n1 n2 n3":                     {"db1 db2 db3", "db2 db1 db3", "db3 db1 db2"},
		"-p~n1~-p~n2~-p~n3":               {"-p~db2~-p~db3", "-p~db1~-p~db3", "-p~db1~-p~db2"},
		"a=n1:70,b=n2:70,c=n3:70,d=n4:70": {"a=db1:70,b=db2:70,c=db3:70"},
		"n1:70:8001 n2:70:8001 n3:70:8001 n4:70:8001":  {"db1:70:8001 db2:70:8002 db3:70:8003"},
		`{"1": "n1", "2": "n2", "3": "n3", "4": "n4"}`: {`{"1": "db1", "2": "db2", "3": "db3"}`},
		`[{"h":"n1"},{"h":"n2"},{"h":"n3"}]`: {
			`[{"h":"db2"},{"h":"db3"}]`, `[{"h":"db1"},{"h":"db3"}]`, `[{"h":"db1"},{"h":"db2"}]`,
		},
		"{{.Dir}} {{{n4}}}": {"{{.Dir}} {{{db1}}}", "{{.Dir}} {{{db2}}}", "{{.Dir}} {{{db3}}}"},
	} {
		found, ok := find(texts...)
		words, err := command.ExpandTemplate(strings.ReplaceAll(found.Text, Break, "{{arg}}"),
			[]string{"n1", "n2", "n3", "n4"}, 3, []string{"peer", "client"},
			func(node, port string) string {
				return fmt.Sprint(node, ":", map[string]int{"peer": 70, "client": 8001}[port])
			})
		if got := strings.Join(words, "~"); !ok || err != nil || found.IsFixed || got != want {
			t.Errorf("%q: %+v gives %q (%v), want %q", texts, found, got, err, want)
		}
	}
}

func TestTextsWithoutARuleFixTheSizeOfTheCluster(t *testing.T) {
	for _, texts := range [][]string{{"red", "green", "blue"}, {"db1,db2"}, {"", "db1", "db1,db2"}, {"1", "2", "4"}} {
		if found, ok := find(texts...); !ok || !found.IsFixed {
			t.Errorf("%q: %+v", texts, found)
		}
	}
}

func TestATemplateThatWouldDropAnEmptyArgumentIsRejected(t *testing.T) {
	if found, ok := find("run~~db1"); ok {
		t.Errorf("%+v", found)
	}
}

func FuzzFind(f *testing.F) {
	f.Add("db2:70,db3:70", "db1:70,db3:70", "{{1")
	f.Fuzz(func(t *testing.T, a, b, c string) {
		if _, ok := find(a, b, c); !ok && !strings.ContainsAny(a+b+c, "~("+Break+brace) {
			t.Error("no template was found")
		}
	})
}
