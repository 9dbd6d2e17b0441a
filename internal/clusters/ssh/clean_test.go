package ssh

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// cleanOptions returns options for the hosts of a cluster.
func cleanOptions(o Options) CleanOptions {
	return CleanOptions{Hosts: o.Hosts, Key: o.Key, KnownHosts: o.KnownHosts, Root: filepath.Dir(o.Dir)}
}

func TestCleanRemovesWhatADeadRunLeftAndNothingOfALiveOne(t *testing.T) {
	testenv.Slow(t)
	_, dead := newServer(t)
	live, kept := dead, dead
	live.Dir = filepath.Join(filepath.Dir(dead.Dir), runName("live"))
	kept.Dir = filepath.Join(filepath.Dir(dead.Dir), runName("kept"))
	kept.Keep = true
	foreign := filepath.Join(filepath.Dir(dead.Dir), runName("foreign"))

	killed := connect(t, dead)
	if err := killed.Host("n1").Put(t.Context(), write(t, "a program"), "raftnode", 0o700); err != nil {
		t.Fatal(err)
	}
	connect(t, kept)
	if err := os.Mkdir(foreign, 0o700); err != nil {
		t.Fatal(err)
	}
	connect(t, live)
	_ = killed.host("n1").client.Close() // as the kernel does with the connections of a killed checker

	var cleaned Cleaned
	waitUntil(t, "the dead run is known as dead", func() bool {
		var err error
		if cleaned, err = Clean(t.Context(), cleanOptions(dead)); err != nil {
			t.Fatal(err)
		}
		return len(cleaned.Removed) > 0
	})
	if len(cleaned.Removed) != 1 || !strings.HasPrefix(cleaned.Removed[0], dead.Dir+" on ") {
		t.Errorf("removed %v, want %s alone", cleaned.Removed, dead.Dir)
	}
	if left := strings.Join(cleaned.Left, "\n"); len(cleaned.Left) != 3 || !strings.Contains(left, "live on 127.0.0.1: its run is still active") || !strings.Contains(left, "kept on 127.0.0.1: it was kept") {
		t.Errorf("left %v", cleaned.Left)
	}
	for dir, want := range map[string]bool{dead.Dir: false, live.Dir: true, kept.Dir: true, foreign: true} {
		if exists(dir) != want {
			t.Errorf("%s is there: %v", dir, !want)
		}
	}

	forced := cleanOptions(dead)
	forced.Force = true
	if cleaned, err := Clean(t.Context(), forced); err != nil || len(cleaned.Removed) != 3 || exists(live.Dir) || exists(kept.Dir) {
		t.Errorf("with force it removed %v, %v", cleaned.Removed, err)
	}
}

func TestTheNextRunRemovesWhatADeadOneLeft(t *testing.T) {
	s, dead := newServer(t)
	connect(t, dead)
	s.drop()
	next := dead
	said := ""
	next.Preflight.Say = func(format string, args ...any) { said += fmt.Sprintf(format, args...) }
	waitUntil(t, "the next run removes the dead one", func() bool {
		next.Dir = filepath.Join(filepath.Dir(dead.Dir), runName("next"))
		connect(t, next)
		return strings.Contains(said, "removed the remains of killed runs: "+dead.Dir+" on ")
	})
	if exists(dead.Dir) || !exists(next.Dir) {
		t.Errorf("the dead run's directory is there: %v, the next one's: %v", exists(dead.Dir), exists(next.Dir))
	}
}

func TestCleanReportsAHostThatItCannotReachAndCleansTheOthers(t *testing.T) {
	s, o := newServer(t)
	connect(t, o)
	s.drop()
	options := cleanOptions(o)
	gone, other := newServer(t)
	gone.close()
	options.Hosts = append(options.Hosts, other.Hosts...)
	waitUntil(t, "the host that can be reached is clean", func() bool {
		_, err := Clean(t.Context(), options)
		mentions(t, "a host that does not answer", err, "connect to n2")
		return !exists(o.Dir)
	})
}

func waitUntil(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", what)
		}
	}
}
