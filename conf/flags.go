package conf

import (
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Assign applies one key=value argument of the --set flag.
func (j *Job) Assign(assignment string) error {
	path, text, ok := strings.Cut(assignment, "=")
	at := position{origin: "flag --set"}
	if !ok || path == "" {
		return at.fail("", &problem{"missing \"=\" in assignment", "key=value, such as compare=size"})
	}
	if err := secretInKey(path); err != nil {
		return err
	}
	return j.set(path, at, value{at: at, kind: scalar, text: text, flag: true})
}

var leadingName = lazyre.New(`^[\w.-]*`)

// LeadingName returns the key at the start of a malformed assignment. Error messages must not quote
// the rest, because it may be a secret.
func LeadingName(assignment string) string { return leadingName.FindString(assignment) }

// SetFlag sets the key at path from its dedicated flag, such as --compare.
func (j *Job) SetFlag(flag, path, text string) error {
	at := position{origin: "flag --" + flag}
	return j.set(path, at, value{at: at, kind: scalar, text: text, flag: true})
}

// CheckKey returns an error if path, a dotted key given to --set, is not a known key.
func CheckKey(path string) error {
	if err := secretInKey(path); err != nil {
		return err
	}
	return keyAt(path).check(path, position{origin: "flag --set"})
}

// secretInKey rejects "secret_key:VALUE=", which looks like an assignment because the secret ends
// in base64 padding.
func secretInKey(path string) error {
	if name := LeadingName(path); name != path && IsSecret(name) {
		return position{origin: "flag --set"}.fail(name, &problem{`missing "=" after the key`, "key=env:NAME, key=file:PATH"})
	}
	return nil
}

// SetSecret sets a secret key to a value that the user entered at a prompt.
func (j *Job) SetSecret(path, text string) error {
	at := position{origin: "prompt"}
	if !IsSecret(path) {
		return at.fail(path, &problem{"is not a secret key", ""})
	}
	return j.set(path, at, value{at: at, kind: scalar, text: text})
}

// Keys returns the paths of all job keys that take a value, in documentation order.
func Keys() (paths []string) {
	for _, k := range keyTable() {
		if k.set != nil {
			paths = append(paths, k.path)
		}
	}
	return paths
}
