package main

import (
	"log"
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/hashicorp/raft"
)

func TestASymptomIsLoggedOnlyIfItOccurs(t *testing.T) {
	var logged strings.Builder
	log.SetOutput(&logged)
	defer log.SetOutput(os.Stderr)
	terms := &watchedTerms{StableStore: raft.NewInmemStore()}
	storeTerm := func(term uint64) {
		if err := terms.SetUint64([]byte("CurrentTerm"), term); err != nil {
			t.Fatal(err)
		}
	}
	state := &machine{Store: store.New()}
	state.Store.Apply(7, []byte(`{}`))
	storeTerm(3)
	storeTerm(3)
	storeTerm(4)
	state.logRollback(7)
	if logged.Len() > 0 {
		t.Errorf("without a symptom: %s", &logged)
	}
	storeTerm(3)
	state.logRollback(8)
	if strings.Count(logged.String(), "\n") != 2 {
		t.Errorf("with two symptoms: %s", &logged)
	}
}
