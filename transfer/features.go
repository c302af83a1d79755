package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// inspectTimeout is the total time allowed for the requests made by SourceFeatures.
	inspectTimeout = 5 * time.Second
	// versionSamplePage is the number of keys among which sampleVersions picks the newest.
	versionSamplePage = 100
	// smbACLs is the name of the feature of a source on an SMB mount.
	smbACLs = "smb acl"
)

// SourceFeatures returns the features of the source bucket that a copy job does not copy. It sends
// a few requests without retries, and omits any feature that it cannot read in time.
func (job *Job) SourceFeatures(ctx context.Context) store.Features {
	bucket, ok := job.Source.(store.BucketInspector)
	if job.SourceBucket != nil {
		bucket = job.SourceBucket
	}
	times := store.FeatureUploadTime.If(job.resetsUploadTimes())
	if !ok || job.Type != TypeCopy {
		return times
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	found, versioningHidden := bucket.BucketFeatures(ctx)
	if versioningHidden {
		found |= job.sampleVersions(ctx)
	}
	return found&^job.rules().KeptFeatures() | times
}

// FileFeatures is like SourceFeatures for the properties of a source's files, and returns their names.
func (job *Job) FileFeatures() (names []string) {
	files, ok := job.Source.(store.ACLStore)
	if !ok || job.Type != TypeCopy {
		return nil
	}
	if job.Keep.AccessTimes && !job.rules().KeepsAccessTimes() {
		names = append(names, properties.AccessTimeLoss)
	}
	readsSMBACLs := job.Keep.Xattrs && files.ShareDescriptor() != ""
	if !readsSMBACLs && files.MayHaveSMBACLs() {
		names = append(names, smbACLs)
	}
	return names
}

// sampleVersions returns FeatureVersions if one sample object has a version ID. It picks a recent
// object, because those written before versioning was enabled have none.
func (job *Job) sampleVersions(ctx context.Context) store.Features {
	var newest store.Object
	switch {
	case job.SingleKey != nil:
		newest.Key = *job.SingleKey
	case job.Source.Abilities().Order == store.OrderBytes:
		// Sample only a sorted listing, because an unordered one would have to be read in full.
		lister := job.Source.List(store.ListOptions{Page: versionSamplePage})
		defer lister.Close()
		page, _ := lister.Next(ctx) // the pass itself reports listing errors
		for _, o := range page {
			if o.Kind == store.KindObject && !o.ModTime.Before(newest.ModTime) {
				newest = o
			}
		}
	}
	if newest.Key == "" {
		return 0
	}
	o, err := job.Source.Stat(ctx, newest.Key)
	return (o.Features & store.FeatureVersions).If(err == nil)
}

// abortedOnly returns err if it must end the task, and nil otherwise.
func abortedOnly(ctx context.Context, err error) error {
	if ctx.Err() != nil || request.IsAborted(err) {
		return err
	}
	return nil
}
