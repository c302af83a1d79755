package users

import "testing"

func TestDigestChangesWithASecret(t *testing.T) {
	s := newScene(t)
	digest := func() string {
		d, err := Digest(t.Context(), s.Source)
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	before := digest()
	if again := digest(); again != before {
		t.Errorf("Digest() = %s for unchanged users, want %s", again, before)
	}
	s.src.edit("app", func(k *key) { k.secret = "a rotated secret" })
	if digest() == before {
		t.Error("Digest() is the same after a secret has changed, want another value")
	}
}
