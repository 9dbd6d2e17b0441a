// Command pairs is the reference node behind a front with two kinds of switch. A habit is correct behaviour of a common
// server, framework or log library. A bug violates what one of Capsize's checks demands.
//
// The tests of this package are the oracle of Capsize's verdicts: no habit alone is invalid, and no bug beside a habit
// is valid. They also try the applications in the modules board and shelf. "ci/test slow" runs a sample of the pairs,
// and this command runs all of them:
//
//	go test ./ci/pairs -v -timeout 0 -checker "$PWD/bin/checker"
//
// The arguments after -- are those of the node. With the flag -client-of, the program is a client program instead.
package main

import (
	"flag"
	"log"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/programs/raftnode"
)

var (
	name         = flag.String("name", "", "name of this node")
	frontAddress = flag.String("front", "", "address of the front for clients")
	nodeAddress  = flag.String("node", "", "address of the node for the front")
	otherFronts  = flag.String("fronts", "", "addresses of all fronts, as in n1=host:port,n2=host:port")
	clientOf     = flag.String("client-of", "", "address of the front to which a client program sends its operations")
	habitName    = flag.String("habit", "none", "a row of the table of habits")
	bugName      = flag.String("bug", "none", "a row of the table of bugs")
	refresh      = flag.Duration("refresh", 0, "time between two samples of the indexes; 0: they are always current")
	samplesRole  = flag.Bool("sample-role", false, "the role and the term are as old as the indexes")
	replay       = flag.Duration("replay", 0, "time that a restarted node takes to read its log")
	demoteAfter  = flag.Duration("demote", 0, "time after which a voter that lags loses its vote; 0: never")
	promoteAfter = flag.Duration("promote", 0, "time after which a learner that keeps up gets a vote; 0: never")
)

// behaviour is a habit or a bug. Each of its functions may be nil.
type behaviour struct {
	// source names a program that has the habit. A bug has none.
	source string
	// answer takes part in each exchange, and calls next unless it answers by itself.
	answer middleware
	// format returns the bytes that are logged for a message.
	format func(level, message string) string
	// start runs before the front listens, and returns the arguments of the node.
	start func(args []string) []string
	// observe gets the node's status several times a second.
	observe func(status)
	// exit runs after the node has stopped because of a signal.
	exit func()
}

var (
	habit, bug behaviour
	// isRestarted is true if the node had data when this process began.
	isRestarted bool
	hasEffect   atomic.Bool
)

// effectMark tells the tests that the bug has changed data or an answer, because a run without that shows nothing.
const effectMark = "the planted bug took effect"

func noteEffect() {
	if !hasEffect.Swap(true) {
		log.Print(effectMark)
	}
}

func main() {
	flag.Parse()
	if *clientOf != "" {
		runClient()
		return
	}
	habit, bug = lookUp(habits, *habitName), lookUp(bugs, *bugName)
	files, _ := os.ReadDir("data") // A new node has none.
	isRestarted = len(files) > 0
	args := flag.Args()
	for _, b := range []behaviour{habit, bug} {
		if b.start != nil {
			args = b.start(args)
		}
	}
	reporter := new(reporter)
	reporter.isReplaying.Store(isRestarted)
	plain := bug.answer.around(func(x *exchange) { route(x, reporter) })
	go serve(must(net.Listen("tcp", *frontAddress)), func(x *exchange) {
		if x.request.URL.Query().Has("program") { // A user's client program knows how its server answers.
			plain(x)
		} else {
			habit.answer.around(plain)(x)
		}
	})
	if isRestarted {
		time.Sleep(*replay)
	}
	reporter.isReplaying.Store(false)
	if *refresh > 0 {
		go reporter.sample()
	}
	if *demoteAfter > 0 || *promoteAfter > 0 {
		go manageMembers()
	}
	go logProgress()
	code := raftnode.Main(args)
	for _, b := range []behaviour{habit, bug} {
		if b.exit != nil && code == 0 {
			b.exit()
		}
	}
	os.Exit(code)
}

// lookUp rejects a misspelt name, which would pass without testing anything.
func lookUp(table map[string]behaviour, name string) behaviour {
	b, ok := table[name]
	if !ok {
		log.Fatalf("there is no switch %q", name)
	}
	return b
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
