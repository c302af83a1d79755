package browse

import (
	"context"
	"encoding/hex"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Limits on the work for a Usage, which only serves a hint.
const (
	usageTimeout    = 5 * time.Second
	maxUsageObjects = 10_000
)

// Usage is the amount of data in a directory.
type Usage struct {
	Objects, Bytes int64
	Partial        bool // the listing ended early, so the directory may hold more
}

// UsageOf counts the objects in a directory below side, including backups. dir must end in a slash. An
// error, such as a denied listing, makes the result partial.
func UsageOf(ctx context.Context, env *job.Env, side *job.Side, dir string) Usage {
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	below := *side
	below.Role, below.Name = store.RoleSource, "" // Opening a destination could write to it.
	if below.At.Path != "" && !strings.HasSuffix(below.At.Path, "/") {
		below.At.Path += "/"
	}
	below.At.Path += dir
	usage := Usage{Partial: true}
	nonce, err := job.NewNonce()
	if err != nil {
		return usage
	}
	opened, err := env.OpenSide(ctx, &below, hex.EncodeToString(nonce), 1)
	if err != nil {
		return usage
	}
	defer func() { _ = opened.Store.Close() }() // Nothing was written.
	pager := listing.NewPager(env.Requests(opened.Reader()).Source(), store.ListOptions{})
	defer pager.Close()
	for usage.Objects < maxUsageObjects {
		o, err := pager.Peek(ctx)
		if err != nil || o == nil {
			usage.Partial = err != nil
			break
		}
		if o.Kind != store.KindDir && o.Kind != store.KindSkipped {
			usage.Objects, usage.Bytes = usage.Objects+1, usage.Bytes+max(o.Size, 0)
		}
		pager.Take()
	}
	return usage
}
