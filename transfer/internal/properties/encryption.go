package properties

import "github.com/bucketbrigade/brigade/transfer/store"

// EncryptionOf returns the encryption that the metadata of o shows.
func EncryptionOf(o *store.Object) store.Encryption {
	if o.Meta == nil {
		return store.EncryptionUnknown
	}
	return o.Meta.Encryption
}

// HasOwnKey reports whether the metadata of o shows encryption with a KMS key or a customer key. The
// ETag of such an object may look like an MD5, but is not derived from the content.
func HasOwnKey(o *store.Object) bool {
	return EncryptionOf(o) == store.EncryptionKMS || EncryptionOf(o) == store.EncryptionCustomer
}

// IsEncrypted reports whether src has an encryption that its owner chose.
func (r *Rules) IsEncrypted(src *store.Object) bool {
	if EncryptionOf(src) == store.EncryptionUnknown {
		return false
	}
	return HasOwnKey(src) || !r.Source.Abilities().AlwaysEncrypts
}

// LacksEncryption reports whether dst has a weaker encryption than its source. Both come from a Stat.
func (r *Rules) LacksEncryption(src, dst *store.Object) bool {
	if !r.IsEncrypted(src) || HasOwnKey(dst) || EncryptionOf(dst) == EncryptionOf(src) {
		return false
	}
	return HasOwnKey(src) || !r.Destination.Abilities().AlwaysEncrypts
}

// OwesEncryption reports whether dst lacks encryption that the job preserves. The option sse overrides
// the source's encryption.
func (r *Rules) OwesEncryption(src, dst *store.Object) bool {
	return r.Keep.Encryption && r.LacksEncryption(src, dst) && store.WritePolicyOf(r.Destination).Options.SSE == ""
}
