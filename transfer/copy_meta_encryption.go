package transfer

import "github.com/bucketbrigade/brigade/transfer/store"

const (
	encryptionLoss    = "encryption" // the store.Loss.What of encryption
	encryptionOmitted = "the copy was written without preserve.encryption, and has only the destination's default"
)

// lostEncryption returns a loss if the copy may lack the encryption that the job asked for, or else
// that of its source.
func (b *metadataBuilder) lostEncryption() []store.Loss {
	switch policy := store.WritePolicyOf(b.job.Destination); {
	case policy.CustomerKey:
		return nil
	case policy.Unconfirmed:
		return []store.Loss{{What: encryptionLoss, Name: policy.Options.SSE, Reason: "the server did not confirm it, and may not support the sse option"}}
	case policy.DefaultKeyUnknown && b.job.Keep.Encryption && hasOwnKey(&b.src):
		return []store.Loss{{What: encryptionLoss, Name: string(store.EncryptionKMS),
			Reason: "the copy has the bucket's default encryption, which could not be read; set sse_kms_key_id to choose a key"}}
	case !b.job.Keep.Encryption && policy.Options.SSE == "" && encryptionOf(&b.src) == store.EncryptionCustomer:
		return []store.Loss{{What: encryptionLoss, Name: string(store.EncryptionCustomer),
			Reason: "the copy was written without destination.sse_c_key, and has only the destination's default"}}
	case !b.job.Keep.Encryption && policy.Options.SSE == "" && b.weakensEncryption(policy.Confirmed):
		return []store.Loss{{What: encryptionLoss, Name: string(b.src.Meta.Encryption), Reason: encryptionOmitted}}
	}
	return nil
}

// weakensEncryption reports whether the source object has an encryption that the destination is not
// known to apply by default. confirmed is the encryption that its responses have shown.
func (b *metadataBuilder) weakensEncryption(confirmed store.Encryption) bool {
	switch {
	case encryptionOf(&b.src) == store.EncryptionUnknown || confirmed == store.EncryptionKMS:
		return false
	case hasOwnKey(&b.src):
		return true
	}
	// A source that encrypts every object shows no choice of its owner.
	return confirmed == store.EncryptionUnknown && !b.job.Destination.Abilities().AlwaysEncrypts && !b.job.Source.Abilities().AlwaysEncrypts
}

// lacksEncryption reports whether dst has a weaker encryption than its source. Both come from a Stat.
func (job *Job) lacksEncryption(src, dst *store.Object) bool {
	if !job.isEncrypted(src) || hasOwnKey(dst) || encryptionOf(dst) == encryptionOf(src) {
		return false
	}
	return hasOwnKey(src) || !job.Destination.Abilities().AlwaysEncrypts
}

// isEncrypted reports whether src has an encryption that its owner chose.
func (job *Job) isEncrypted(src *store.Object) bool {
	return encryptionOf(src) != store.EncryptionUnknown && (hasOwnKey(src) || !job.Source.Abilities().AlwaysEncrypts)
}

// DropsEncryption reports whether the job would not request the encryption of src for its copy, which
// then has only the default of its bucket. src must come from a Stat.
func (job *Job) DropsEncryption(src *store.Object) bool {
	policy := store.WritePolicyOf(job.Destination)
	return !job.Keep.Encryption && policy.Options.SSE == "" && !policy.CustomerKey && job.lacksEncryption(src, &store.Object{})
}

// hasOwnKey reports whether the metadata of o shows encryption with a KMS key or a customer key. The
// ETag of such an object may look like an MD5, but is not derived from the content.
func hasOwnKey(o *store.Object) bool {
	return encryptionOf(o) == store.EncryptionKMS || encryptionOf(o) == store.EncryptionCustomer
}

// writesKMS reports whether the destination is known to encrypt new objects with a KMS key.
func (b *metadataBuilder) writesKMS() bool {
	policy := store.WritePolicyOf(b.job.Destination)
	return policy.Confirmed == store.EncryptionKMS || policy.Options.KMSKeyID != ""
}
