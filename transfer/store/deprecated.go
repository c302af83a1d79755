package store

import (
	"context"
	"syscall"
	"time"
)

// FileOffset is the type of the ignored field Body.File.
//
// Deprecated: Bodies are always sent from their Reader or Bytes.
type FileOffset struct {
	File   syscall.RawConn
	Offset int64
}

// CachedFileReader is no longer implemented or called.
//
// Deprecated: Bodies are always sent from their Reader or Bytes.
type CachedFileReader interface {
	CachedFile() FileOffset
}

// Fitter is the former name of [MetadataAdapter].
//
// Deprecated: Use MetadataAdapter.
type Fitter = MetadataAdapter

// Detailer is the former name of [TagACLReader].
//
// Deprecated: Use TagACLReader.
type Detailer = TagACLReader

// Unjudged is the former name of [UnknownEffect].
//
// Deprecated: Use UnknownEffect.
const Unjudged = UnknownEffect

// Directs is the former name of [AffectsHost].
//
// Deprecated: Use AffectsHost.
const Directs = AffectsHost

// DirectsAlone is the former name of [AffectsDefaultHost].
//
// Deprecated: Use AffectsDefaultHost.
const DirectsAlone = AffectsDefaultHost

// Safely is the former name of [CatchPanic].
//
// Deprecated: Use CatchPanic.
func Safely(f func() error) error { return CatchPanic(f) }

// HideSecrets is the former name of [RedactURLs].
//
// Deprecated: Use RedactURLs.
func HideSecrets(text string) string { return RedactURLs(text) }

// ShownKey is the former name of [RedactKey].
//
// Deprecated: Use RedactKey.
func ShownKey(key string) string { return RedactKey(key) }

// Shown is the former name of [Redacted].
//
// Deprecated: Use Redacted.
func (l Location) Shown() Location { return l.Redacted() }

// Multiparter is the former name of [MultipartUploader].
//
// Deprecated: Use MultipartUploader.
type Multiparter = MultipartUploader

// Single is the former name of [SingleObjectSource].
//
// Deprecated: Use SingleObjectSource.
type Single = SingleObjectSource

// Abilities is the former name of [Capabilities].
//
// Deprecated: Use Capabilities.
type Abilities = Capabilities

// CheckTyped is the former name of [ValidateLocation].
//
// Deprecated: Use ValidateLocation.
func CheckTyped(raw string) error { return ValidateLocation(raw) }

// WithPacer returns a context whose requests wait for p.
//
// Deprecated: Use WithHooks.
func WithPacer(ctx context.Context, p Pacer) context.Context {
	h := hooksOf(ctx)
	h.Pacer = p
	return WithHooks(ctx, &h)
}

// WithFlights returns a context whose requests are tracked by f.
//
// Deprecated: Use WithHooks.
func WithFlights(ctx context.Context, f *Flights) context.Context {
	h := hooksOf(ctx)
	h.InFlight = f
	return WithHooks(ctx, &h)
}

// Unmetered exempts a context from Metered.
//
// Deprecated: Use WithHooks, with Hooks.Unmetered.
func Unmetered(ctx context.Context) context.Context {
	h := hooksOf(ctx)
	h.Unmetered = true
	return WithHooks(ctx, &h)
}

// DeleteLifetime was the lifetime of a request of [ExpiringDeleter].
//
// Deprecated: Delete requests no longer expire.
const DeleteLifetime = 17 * time.Second

// ExpiringDeleter is no longer called.
//
// Deprecated: Use ConditionalDeleter.
type ExpiringDeleter interface {
	DeletesExpire(ctx context.Context) (bool, error)
	DeleteExpiring(ctx context.Context, key, etag string) error
}
