package job

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// LoadSealer returns a sealer for the key file that encrypts a job's credentials. It creates the
// file if it does not exist.
func LoadSealer(path string) (*keyring.Sealer, error) {
	key, err := keyring.ReadKeyFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		key, err = keyring.NewKeyFile(path)
	}
	if err != nil {
		return nil, err
	}
	return key.Sealer()
}

// Sealing encrypts and decrypts the credentials of one side of one job. The ciphertext is bound to
// that job and side, so it cannot be decrypted for any other.
type Sealing struct {
	Sealer *keyring.Sealer
	Job    string
	Nonce  []byte
	Side   *Side
}

// SealingOf returns the Sealing for one side of a stored job. A child has its parent's ciphertexts,
// which are bound to the parent and to no bucket, unless each child has a prefix in a shared one.
func SealingOf(sealer *keyring.Sealer, j *fsm.Job, side *Side) Sealing {
	if j.Child != nil && side.At.Path == "" {
		server := *side
		server.At.Bucket, side = "", &server
	}
	return Sealing{Sealer: sealer, Job: j.Root(), Nonce: j.Nonce, Side: side}
}

// Binding returns the associated data that ties an encrypted field to its job and store. Each part
// is prefixed with its length, so that the encoding is unambiguous.
func (s Sealing) Binding(field string) []byte {
	var b []byte
	for _, part := range []string{
		s.Job, string(s.Nonce), string(s.Side.Role), field, s.Side.At.Scheme, s.Side.At.Options.Get("endpoint"), s.Side.At.Bucket,
	} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(part)))
		b = append(b, part...)
	}
	return b
}

// Seal encrypts the non-empty fields of c and returns them by name. It returns nil if all are
// empty, or if the side has a remote, whose credentials are never copied into a job.
func (s Sealing) Seal(c store.Credentials) map[string][]byte {
	if s.Side.Remote != "" {
		return nil
	}
	var sealed map[string][]byte
	for field, value := range map[string]string{
		FieldAccessKey: c.AccessKey, FieldSecretKey: c.SecretKey, FieldSessionToken: c.SessionToken,
		FieldHeaders: string(c.Headers),
	} {
		if value == "" {
			continue
		}
		if sealed == nil {
			sealed = map[string][]byte{}
		}
		sealed[field] = s.Sealer.Seal([]byte(value), s.Binding(field))
	}
	return sealed
}

// Open decrypts the credentials that Seal encrypted.
func (s Sealing) Open(side fsm.Side) (store.Credentials, error) {
	var c store.Credentials
	for field, to := range map[string]*string{
		FieldAccessKey: &c.AccessKey, FieldSecretKey: &c.SecretKey, FieldSessionToken: &c.SessionToken,
		FieldHeaders: (*string)(&c.Headers),
	} {
		data, ok := side.Sealed[field]
		if !ok {
			continue
		}
		value, err := s.Sealer.Open(data, s.Binding(field))
		if err != nil {
			return store.Credentials{}, fmt.Errorf("decrypt %s of the %s: %w", field, s.Side.Role, err)
		}
		*to = string(value)
	}
	return c, nil
}

// Reseal takes the values in sealed that were encrypted with the given old key, and re-encrypts
// them with the current key.
func (s Sealing) Reseal(sealed map[string][]byte, old string) (values []fsm.Resealed, err error) {
	for _, field := range slices.Sorted(maps.Keys(sealed)) {
		value := sealed[field]
		if fsm.SealedWith(value) != old {
			continue
		}
		clear, err := s.Sealer.Open(value, s.Binding(field))
		if err != nil {
			return nil, fmt.Errorf("decrypt %s of the %s: %w", field, s.Side.Role, err)
		}
		was := sha256.Sum256(value)
		values = append(values, fsm.Resealed{
			Destination: s.Side.Role == store.RoleDestination, Field: field, Was: was[:], Sealed: s.Sealer.Seal(clear, s.Binding(field)),
		})
	}
	return values, nil
}

// The field names under which secret URLs are encrypted, alongside the source's credentials.
const (
	fieldURL      = "url"
	fieldKeysFrom = "keys_from"
)

// RedactedURL returns a source or destination URL with its secrets redacted, so that it can be
// shown to users other than the job's author.
func RedactedURL(url string) string {
	at, err := store.Parse(url)
	if err != nil || at.Scheme != store.ListScheme {
		return url
	}
	return at.Redacted().String()
}

// Hide redacts passwords and signatures from the URLs in spec before it is stored, and adds the
// complete URLs to the source's encrypted fields. s must be the source's Sealing. The argument
// before is the previous spec, and a URL that is the same in both keeps its ciphertext.
func (s Sealing) Hide(spec, before *fsm.Spec) {
	sealed := map[string][]byte{}
	maps.Copy(sealed, spec.Source.Sealed)
	if shown := RedactedURL(spec.Source.URL); shown != spec.Source.URL {
		sealed[fieldURL] = s.sealOnce(fieldURL, spec.Source.URL, before.Source.Sealed)
		spec.Source.URL, spec.Source.Hidden = shown, true
	}
	if shown := store.RedactURLs(spec.Filter.KeysFrom); shown != spec.Filter.KeysFrom {
		was := before.Source.Sealed[fieldKeysFrom]
		now := s.sealOnce(fieldKeysFrom, spec.Filter.KeysFrom, before.Source.Sealed)
		spec.Filter.KeysFrom, spec.Filter.KeysHidden = shown, max(before.Filter.KeysHidden, 1)
		if was != nil && !bytes.Equal(was, now) {
			spec.Filter.KeysHidden++
		}
		sealed[fieldKeysFrom] = now
	}
	if len(sealed) > 0 {
		spec.Source.Sealed = sealed
	}
}

// sealOnce encrypts value, but reuses the ciphertext in sealed if that already holds the same
// value.
func (s Sealing) sealOnce(field, value string, sealed map[string][]byte) []byte {
	if old, err := s.Sealer.Open(sealed[field], s.Binding(field)); err == nil && string(old) == value {
		return sealed[field]
	}
	return s.Sealer.Seal([]byte(value), s.Binding(field))
}

// UnsealSpec returns a job's spec with its redacted URLs restored. It calls sealer only if there
// are URLs to decrypt.
func UnsealSpec(job *fsm.Job, sealer func() (*keyring.Sealer, error)) (fsm.Spec, error) {
	spec, err := DecodeSpec(job)
	if err != nil || !spec.Source.Hidden && spec.Filter.KeysHidden == 0 {
		return spec, err
	}
	at, err := StoredSide(job, store.RoleSource, &spec.Source)
	if err != nil {
		return fsm.Spec{}, err
	}
	by, err := sealer()
	if err != nil {
		return fsm.Spec{}, err
	}
	s := Sealing{by, job.ID, job.Nonce, at}
	for field, to := range map[string]*string{fieldURL: &spec.Source.URL, fieldKeysFrom: &spec.Filter.KeysFrom} {
		sealed, ok := spec.Source.Sealed[field]
		if !ok {
			continue
		}
		value, err := s.Sealer.Open(sealed, s.Binding(field))
		if err != nil {
			return fsm.Spec{}, fmt.Errorf("decrypt %s of the %s: %w", field, store.RoleSource, err)
		}
		*to = string(value)
		delete(spec.Source.Sealed, field)
	}
	spec.Source.Hidden, spec.Filter.KeysHidden = false, 0
	return spec, nil
}

// SealCredentials stores the encrypted credentials and customer keys of both sides in a job's spec.
func SealCredentials(sealer *keyring.Sealer, nonce []byte, sides Sides, spec *fsm.Spec) {
	seal := func(side *Side) map[string][]byte {
		s := Sealing{Sealer: sealer, Job: spec.ID, Nonce: nonce, Side: side}
		return s.WithCustomerKey(s.Seal(side.Credentials))
	}
	spec.Source.Sealed = seal(sides.Source)
	if sides.Destination != nil {
		spec.Destination = new(*spec.Destination) // Copies of the spec share the original.
		spec.Destination.Sealed = seal(sides.Destination)
	}
}

// EncodeSpec returns a spec in the form that the state stores.
func EncodeSpec(spec fsm.Spec) ([]byte, error) {
	text, err := json.Marshal(spec)
	if err != nil {
		return nil, fmt.Errorf("encode spec: %w", err)
	}
	return text, nil
}
