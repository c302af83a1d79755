package conf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// CustomerKeyField is the name of the job key, within a source or destination, of a key for SSE-C.
const CustomerKeyField = "sse_c_key"

// customerKeySize is the size of a key for SSE-C in bytes.
const customerKeySize = 32

// ReadCustomerKeys replaces the references to customer keys by the keys. Only commands call it, so
// that a node never reads its own files or variables for a job.
func (j *Job) ReadCustomerKeys() error {
	for _, side := range []struct {
		name string
		key  *Secret
	}{{"source", &j.Source.CustomerKey}, {"destination", &j.Destination.CustomerKey}} {
		if !side.key.IsReference() {
			continue
		}
		text, err := side.key.readKey()
		if err == nil {
			side.key.ref, err = encodeKey(text)
		}
		if err != nil {
			return j.Fail(side.name+"."+CustomerKeyField, err.Error(), "")
		}
	}
	return nil
}

// readKey is like Reveal for a reference, but leaves a file of exactly the size of a key untouched,
// because its bytes may be random.
func (s Secret) readKey() (string, error) {
	path, isFile := strings.CutPrefix(s.ref, "file:")
	if !isFile {
		return s.Reveal()
	}
	data, err := readSecretFile(path)
	if len(data) == customerKeySize {
		return string(data), err
	}
	return TrimSecret(string(fsutil.Text(data))), err
}

// CustomerKey returns a literal customer key in base64, or the placeholder of a masked one. It returns
// "" if s is unset.
func (s Secret) CustomerKey() (string, error) {
	switch {
	case s.IsZero() || s.ref == masked:
		return s.ref, nil
	case s.IsReference():
		return "", errors.New("refers to an environment variable or a file, which nodes do not read; " +
			"give the key itself, or submit the job with brigade ctl add")
	case s.IsMistypedReference():
		return "", errors.New("looks like a mistyped reference; write env:NAME or file:PATH")
	}
	return encodeKey(s.ref)
}

// encodeKey returns the base64 form of a key that is given either in that form or as its bytes.
func encodeKey(text string) (string, error) {
	raw := []byte(text)
	if len(raw) != customerKeySize {
		raw, _ = base64.StdEncoding.DecodeString(text) // An error leaves the wrong size or another text.
		if len(raw) != customerKeySize || base64.StdEncoding.EncodeToString(raw) != text {
			return "", fmt.Errorf("the key has %d bytes; it must have %d, or be the base64 encoding of that many",
				len(text), customerKeySize)
		}
	}
	return base64.StdEncoding.EncodeToString(raw), nil
}
