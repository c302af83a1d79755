package conf

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

var notInIDs = lazyre.New(`[^a-zA-Z0-9._-]+`)

// IDFromName converts another tool's job name to a job ID. If the name is not a valid ID, it
// replaces the invalid characters and appends a short hash to keep different names distinct.
// deploy/oldtools/console.sh and ts.py compute the same ID.
func IDFromName(name string) string {
	if name == "" || ValidID(name) {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	const maxPrefix = 100
	plain := strings.Trim(notInIDs.ReplaceAllString(name, "-"), "-.")
	return strings.TrimLeft(plain[:min(maxPrefix, len(plain))]+"-"+hex.EncodeToString(sum[:3]), "-")
}

// GiveID sets the job's ID from the name in key, if it is set, and adds a note if they differ.
func (r *ForeignReader) GiveID(key string) {
	name := r.Text(key)
	if name == "" {
		return
	}
	id := IDFromName(name)
	if id != name {
		r.Note(key, fmt.Sprintf("%q contains characters that are not allowed in a job ID; using %s instead", name, id))
	}
	r.Give("id", id, "", key)
}
