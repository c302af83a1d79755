package users

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// Digest returns a value that changes with a server's keys, groups and policies. It does not depend on
// secrets, so it cannot be used to guess them.
func Digest(ctx context.Context, server Server) (string, error) {
	d, err := server.export(ctx)
	if err != nil {
		return "", err
	}
	data, err := json.Marshal(d)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:]), nil
}
