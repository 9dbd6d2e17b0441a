package openssh

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestAPassphraseIsAskedForOnceAndOnlyForAKeyThatMayBeAccepted(t *testing.T) {
	home := newHome(t)
	sh(t, `ssh-keygen -q -t ed25519 -a 1 -N secret -f new; ssh-keygen -q -t ecdsa -m PEM -N secret -f old; rm *.pub
		ssh-keygen -q -t ed25519 -a 1 -N another -f wrong
		printf '#!/bin/sh\necho "$1" >>asked; echo secret' >ask; chmod +x ask`)
	t.Setenv("SSH_ASKPASS", home+"/ask")
	t.Setenv("SSH_ASKPASS_REQUIRE", "force")
	for file, questions := range map[string]int{"new": 1, "old": 1, "wrong": passphraseAttempts} {
		s := Settings{IdentityFiles: []string{file}}
		for _, keys := range []*Keys{OpenKeys(t.Context(), s), OpenKeys(t.Context(), s)} {
			for _, signer := range keys.Signers {
				if unlocked, err := keys.Unlock(t.Context()); unlocked || err != nil {
					t.Errorf("%s, before a server accepts the key: %v, %v", file, unlocked, err)
				}
				_, _ = signer.Sign(nil, nil)
			}
			if unlocked, err := keys.Unlock(t.Context()); unlocked != (file != "wrong") || !unlocked && !strings.Contains(fmt.Sprint(err), "is wrong") {
				t.Errorf("%s: %v, %v", file, unlocked, err)
			}
		}
		_, locked := OpenKeys(t.Context(), s).Signers[0].(lockedKey)
		if asked, _ := os.ReadFile("asked"); locked != (file == "wrong") || strings.Count(string(asked), file) != questions {
			t.Errorf("%s is locked: %v; questions:\n%s", file, locked, asked)
		}
	}
}

func TestIdentityFilesPrecedeTheOtherKeysOfTheAgent(t *testing.T) {
	newHome(t)
	agent := exec.Command("ssh-agent", "-D", "-a", "agent")
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = agent.Process.Kill(); _ = agent.Wait() }()
	sh(t, `for key in a b c; do ssh-keygen -q -t ed25519 -N '' -f $key; done; ssh-keygen -q -s a -I id c.pub; sed 's/$/\r/' c >crlf
		for _ in $(seq 200); do SSH_AUTH_SOCK=agent ssh-add a b && break; sleep 0.1; done; ssh-keygen -q -p -a 1 -N secret -f b`)
	for _, c := range []struct {
		file, agent string
		only        bool
		keys, note  string
	}{
		{"b", "agent", false, "b a", "b; 1 of ssh-agent"}, {"b.pub", "agent", true, "b", ""}, {"c", "agent", true, "c-cert c", ""},
		{"crlf", "gone", false, "c", "ssh-agent does not answer"}, {"c.pub", "agent", true, "", "a public key"}, {"d", "", false, "", "d does not exist"},
	} {
		keys := OpenKeys(t.Context(), Settings{IdentityFiles: []string{c.file}, Agent: c.agent, IdentitiesOnly: c.only})
		var got []string
		for _, signer := range keys.Signers {
			if _, err := signer.Sign(nil, nil); err != nil {
				t.Errorf("%v: %v", c, err)
			}
			got = append(got, slices.DeleteFunc([]string{"a", "b", "c", "c-cert"}, func(name string) bool {
				return !sameKey(readPublic(name+".pub"), signer.PublicKey())
			})...)
		}
		if keys.Close(); strings.Join(got, " ") != c.keys || !strings.Contains(keys.String(), c.note) {
			t.Errorf("%v: %v (%s)", c, got, keys)
		}
	}
}
