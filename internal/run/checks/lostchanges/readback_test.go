package lostchanges

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// readBackBegins is a time shortly after the end of the workload.
const readBackBegins = 20*time.Second + 10*time.Millisecond

// slowly lets each request take half a second once the workload has ended.
func slowly(b *board) {
	b.OnRequest = func(r *probetest.Request) error {
		if b.Env.Clock.Now() > readBackBegins {
			r.Delay = 500 * time.Millisecond
		}
		return nil
	}
}

// listingAll lets the read return the entries of all keys.
func listingAll(b *board) {
	hooked(func(b *board, c *call) bool {
		if c.name != "list" {
			return false
		}
		var shown []int64
		for i, e := range b.entries {
			if b.hides == nil || !b.hides(c, i) {
				shown = append(shown, e.value)
			}
		}
		return c.say(200, fmt.Sprintf(`{"posts":"%v"}`, shown), nil)
	})(b)
}

func TestNoRunThatLosesAValueIsValid(t *testing.T) {
	cases := make(map[string]probetest.Case)
	for form, trait := range map[string]func(*board){"by key": slowly, "as one list": listingAll} {
		cases[form] = with("valid .*showed [1-9]", named, trait)
		for seed := range uint64(4) {
			random := rand.New(rand.NewPCG(seed, 0))
			victim := 30 + random.IntN(80)
			from := 10*time.Second + time.Duration(random.Int64N(int64(10*time.Second)))
			node := []string{"", "n1", "n2", "n3"}[seed]
			losesOne := func(b *board) {
				b.hides = func(c *call, position int) bool {
					return position == victim && c.now > from && (node == "" || c.node == node)
				}
			}
			cases[fmt.Sprint(form, ", seed ", seed)] = with("invalid", named, trait, losesOne)
		}
	}
	probetest.Test(t, runWorkload, cases)
}

func TestTheValuesAreReadBackForAsLongAsTheNodesAnswer(t *testing.T) {
	stopsAfter := func(reads int) func(*board) {
		return func(b *board) {
			b.Fail(probetest.ErrHang, func(r *probetest.Request) bool {
				if r.Node == "n2" && b.Env.Clock.Now() > readBackBegins {
					reads--
				}
				return reads < 0 && r.Node == "n2"
			})
		}
	}
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"n2 stops answering": with("unknown .*were not read back from every node", named, stopsAfter(20)),
		"one list is enough": with("valid .*showed [1-9]", named, listingAll, stopsAfter(20)),
	})
}
