package command

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// checkAllIsUsed returns an error for the first part of the file that a run would skip.
func (s *Spec) checkAllIsUsed() error {
	if s.root == nil {
		return nil
	}
	if s.skipped != nil {
		return s.skipped
	}
	if s.CopyOf != nil {
		return nil // A stored run must repeat, and these keys had no effect in it either.
	}
	return s.withLine(cmp.Or(s.checkKeysAreUsed(), s.checkRetentionsAreUsed(), s.checkSettingsAreUsed()))
}

// checkWritten returns an error for the first part of a document that the decoder would skip. The copy of a run has
// "" for each condition that an answer rule lacks, so only its known findings must have no empty condition.
func checkWritten(root *yaml.Node) error {
	withConditions := root
	if isSavedCopy(root) {
		withConditions = yamlfile.ValueOf(root, "known")
	}
	return cmp.Or(yamlfile.CheckValues(root), yamlfile.CheckConditions(withConditions))
}

// alwaysSaved are some of the keys that [Spec.Save] writes even if they are empty.
var alwaysSaved = []string{"install", "one-address", "form", "stop", "state", "any-quorum", "directory"}

// isSavedCopy reports whether a run has written a document. The key copy-of does not tell, because the copies in
// reports and those of early releases lack it.
func isSavedCopy(root *yaml.Node) bool {
	return !slices.ContainsFunc(alwaysSaved, func(key string) bool { return yamlfile.ValueOf(root, key).IsZero() })
}

func (s *Spec) checkKeysAreUsed() error {
	switch {
	case s.CreatesData != nil && s.Data == "":
		return errors.New("creates-data: it has no effect without the key data: add that key, or remove this one")
	case s.Authority != "" && !s.usesTLS():
		return errors.New("authority: it has no effect, because no port has tls: true")
	case s.Authority != "" && !authorityReference.MatchString(s.Authority):
		return errors.New("authority: want a reference such as secret(file:authority.pem), so that no run saves the key")
	case s.Traits.SnapshotMessage != "" && s.Traits.SnapshotDecoder != "":
		return errors.New("snapshot-message: want either this key or snapshot-decoder")
	case s.Traits.SnapshotMessage != "" && len(s.Protos) == 0:
		return errors.New("snapshot-message: want the key protos too, with the file that declares this message")
	case s.Traits.SnapshotMessage+s.Traits.SnapshotDecoder != "" && s.Package == "":
		return errors.New("package: it is missing, but only a Go program in virtual time has its snapshots decoded")
	case len(s.Protos) > 0 && !s.UsesProtos():
		return errors.New("protos: it has no effect, because no request calls a gRPC method: remove it")
	case len(s.Protos) == 0 && len(s.ProtoPaths) > 0:
		return errors.New("proto-paths: it has no effect without the key protos: add that key, or remove this one")
	}
	return nil
}

var (
	// authorityReference matches a text that is one reference to a secret.
	authorityReference = lazy.Compile(`^secret\((env|file):[^)]+\)$`)
	// namedSetting matches a call of Setting with a name in quotes.
	namedSetting = lazy.Compile("\\.Setting\\s+[\"`]([^\"`]*)")
	// otherUseOfSetting matches a call of Setting whose argument is not a name in quotes.
	otherUseOfSetting = lazy.Compile("\\.Setting\\b\\s*[^\\s\"`]")
)

// checkSettingsAreUsed rejects a setting that no template asks for, because a search would seem to have varied it. It
// accepts all settings if a template computes a name.
func (s *Spec) checkSettingsAreUsed() error {
	if len(s.Vary) == 0 {
		return nil
	}
	templates, err := s.readTemplates(2)
	if err != nil {
		return nil // The install command has yet to write a template, or Check has reported the error.
	}
	texts := []any{s}
	for _, t := range templates {
		texts = append(texts, t.text)
	}
	isUsed := make(map[string]bool)
	computesName := false
	secrets.Rewrite(texts, func(text string) string { // It visits every string.
		if strings.Contains(text, ".Setting") {
			computesName = computesName || otherUseOfSetting.MatchString(text)
			for _, match := range namedSetting.FindAllStringSubmatch(text, -1) {
				isUsed[match[1]] = true
			}
		}
		return text
	})
	for _, name := range slices.Sorted(maps.Keys(s.Vary)) {
		if !isUsed[name] && !computesName {
			return fmt.Errorf("vary.%s: its values have no effect: pass {{.Setting %[1]q}} to the node, or remove it", name)
		}
	}
	return nil
}
