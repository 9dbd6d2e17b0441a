package main

// This file lists the packages whose tests can do more without -short, so that the step slow need not link and run
// the others again. It reads the output of "go list -deps -test -json".

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// listedPackage is described by "go help list". A package that is compiled with its tests has those among its GoFiles.
type listedPackage struct {
	ImportPath, Dir string
	Standard        bool
	GoFiles, Deps   []string
}

func printLevelDependent() {
	paths, err := levelDependent(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(paths, "\n"))
}

// levelDependent returns the packages whose test program has a call of testing.Short, in whichever package.
func levelDependent(list io.Reader) (paths []string, err error) {
	asking := make(map[string]bool)
	for decoder := json.NewDecoder(list); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		tested, isProgram := strings.CutSuffix(p.ImportPath, ".test")
		if !isProgram {
			asking[p.ImportPath], err = p.asksForLevel()
		} else if slices.ContainsFunc(p.Deps, func(dep string) bool { return asking[dep] }) { // these were listed before
			paths = append(paths, tested)
		}
		if err != nil {
			return nil, err
		}
	}
	return paths, nil
}

func (p *listedPackage) asksForLevel() (bool, error) {
	if p.Standard {
		return false, nil
	}
	for _, name := range p.GoFiles {
		if filepath.IsAbs(name) { // the go command has generated it
			continue
		}
		text, err := os.ReadFile(filepath.Join(p.Dir, name))
		if err != nil {
			return false, err
		}
		if bytes.Contains(text, []byte("testing.Short")) {
			return true, nil
		}
	}
	return false, nil
}
