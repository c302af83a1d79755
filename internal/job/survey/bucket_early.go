package survey

import (
	"context"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// earlyTimeout is how much longer than the check ReadFeaturesDuring waits for the settings.
const earlyTimeout = time.Second

// featureSettings names the settings that BucketFeatures reads.
var featureSettings = []string{fsm.SettingVersioning, fsm.SettingObjectLock, fsm.SettingWebsite}

// ReadFeaturesDuring calls check, which sends the store's first request, and returns its error.
// Meanwhile it reads the settings for BucketFeatures. It remembers only the results that a request
// after the check would have had too.
func (b *Bucket) ReadFeaturesDuring(ctx context.Context, check func() error) error {
	if !b.Handles(fsm.SettingObjectLock) { // The vendor has its own formats.
		return check()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var reading sync.WaitGroup
	reading.Go(func() { b.prefetch(ctx, featureSettings...) })
	err := check()
	accepted := err == nil || store.IsDenied(err) // Some jobs need no permission to list.
	if !accepted {
		cancel()
	}
	defer time.AfterFunc(earlyTimeout, cancel).Stop()
	reading.Wait()
	for _, name := range featureSettings {
		r := b.responseTo(setting.ConfigOf(name))
		r.mu.Lock()
		if !accepted || !isFinal(r.err) {
			r.known = false
		}
		r.mu.Unlock()
	}
	return err
}

// isFinal reports whether repeating a request that returned err, which may be nil, is pointless.
func isFinal(err error) bool {
	return err == nil || store.IsDenied(err) || store.ClassOf(err) == store.Permanent
}
