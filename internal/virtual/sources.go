package virtual

import (
	"encoding/json"
	"fmt"
	"os"

	"github.com/capsize-raft/capsize/internal/instrument/statements"
)

// Sources returns the files of the program that the user can edit, as they were when it was built. A package comes
// after its imports. A program that was built on another machine has none.
func (p *Program) Sources() (sources []statements.Source, err error) {
	if p.entry == nil {
		return nil, nil
	}
	text, err := os.ReadFile(p.path + sourcesSuffix)
	if err == nil {
		err = json.Unmarshal(text, &sources)
	}
	if err != nil {
		return nil, fmt.Errorf("the cache is damaged, so remove %s: %w", p.entry.Dir, err)
	}
	return sources, nil
}

func saveSources(simulator string, sources []statements.Source) error {
	text, err := json.Marshal(sources)
	if err != nil {
		return err
	}
	return os.WriteFile(simulator+sourcesSuffix, text, 0o600)
}
