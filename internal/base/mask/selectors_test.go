package mask

import "testing"

func TestThePlaceOfAKeptTokenIsNoSecret(t *testing.T) {
	const kept = "form:\n- keep: {token: auth.token | secret, unseal-key: 'keys.0'}\n- keep:\n    password: body\n"
	if names := InConfig(kept); len(names) > 0 {
		t.Errorf("%q", names)
	}
	if names := InConfig(kept + "# password: bodyguard\n"); len(names) != 1 {
		t.Errorf("with a password in clear text: %q", names)
	}
}
