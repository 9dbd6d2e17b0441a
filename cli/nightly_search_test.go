package cli

import (
	"strings"
	"testing"
)

func TestTheCommandOfANightHasNoObviousSecrets(t *testing.T) {
	cmd := newNightly(nil, nil)
	err := cmd.ParseFlags([]string{
		"--node-env=DB_PASSWORD=hunter2222,MODE=fast,API_TOKEN=secret(env:TOKEN)", "--node-args=--password,hunter3333",
		"--settings=api-key=hunter4444",
	})
	if err != nil {
		t.Fatal(err)
	}
	line := rerunNightly(cmd, nightFlags{search: true})
	if strings.Contains(line, "hunter") || !strings.Contains(line, "DB_PASSWORD=secret(env:DB_PASSWORD),MODE=fast,API_TOKEN=secret(env:TOKEN)") {
		t.Errorf("the command is %s", line)
	}
}

func TestTheCachePrefixOfAnArtifactMatchesNoLongerName(t *testing.T) {
	wantInFile(t, "../action.yml", "capsize-nights-${{ inputs.artifact }}/\n", "'capsize-nights-capsize/'",
		"key: capsize-nights-${{ inputs.artifact }}/${{ github.run_id }}")
}

func TestASearchAcceptsTheFlagsForTheVariantsOfANight(t *testing.T) {
	if status, text := output(t, "explore", "--variants=12", "--new-seeds", "--help"); status != 0 {
		t.Errorf("status %d: %s", status, text)
	}
}
