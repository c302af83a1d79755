package users

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"sync"
)

// digestKey never leaves the process, so a digest cannot be used to guess a secret.
var digestKey = sync.OnceValue(rand.Text)

// Digest returns a value that changes with a server's keys, their secrets, its groups and its policies.
// Only the digests of one process can be equal.
func Digest(ctx context.Context, server Server) (string, error) {
	d, err := server.export(ctx)
	if err != nil {
		return "", err
	}
	secrets := map[string]string{}
	for name, k := range d.Keys {
		secrets[name] = k.secret
	}
	mac := hmac.New(sha256.New, []byte(digestKey()))
	if err := json.NewEncoder(mac).Encode([]any{d, secrets}); err != nil {
		return "", err
	}
	return hex.EncodeToString(mac.Sum(nil)), nil
}
