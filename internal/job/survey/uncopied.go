package survey

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// uncopied returns the facts about settings that no job copies, and that have no document in the format
// of Amazon S3. It reads them only for a job that configures buckets from a source bucket.
func (p Pair) uncopied(ctx context.Context, spec *fsm.Spec) (source, destination map[string]fsm.Fact, tiers []string) {
	from, err := store.Parse(spec.Source.URL)
	if err != nil || from.Bucket == "" || spec.Type != fsm.TypeCopy || !spec.Buckets.Create {
		return nil, nil, nil
	}
	source = map[string]fsm.Fact{fsm.SettingPublicACL: p.Source.publicACL(ctx)}
	destination = map[string]fsm.Fact{fsm.SettingPublicACL: p.Destination.publicACL(ctx)}
	if !p.Source.Handles(fsm.SettingNotifications) {
		source[fsm.SettingNotifications], source[fsm.SettingReplication] = fsm.FactUnknown, fsm.FactUnknown
	}
	if !isMinIO(p.Source.store) {
		return source, destination, nil
	}
	to, _ := store.Parse(spec.Destination.URL) // The store is open.
	source[fsm.SettingQuota] = p.Source.quota(ctx, from.Bucket)
	if source[fsm.SettingQuota] == fsm.FactSet && isMinIO(p.Destination.store) {
		destination[fsm.SettingQuota] = p.Destination.quota(ctx, to.Bucket)
	}
	parent, _, wholeServer := strings.Cut(spec.ID, fsm.ChildSeparator)
	if wholeServer {
		source[fsm.SettingTiers], tiers = p.Source.tiers(ctx, parent+" from "+from.Endpoint())
	}
	if len(tiers) > 0 && isMinIO(p.Destination.store) {
		_, present := p.Destination.tiers(ctx, parent+" to "+to.Endpoint())
		tiers = slices.DeleteFunc(slices.Clone(tiers), func(name string) bool { return slices.Contains(present, name) })
		if len(tiers) == 0 {
			destination[fsm.SettingTiers] = fsm.FactSet
		}
	}
	return source, destination, tiers
}

// ask returns the fact that has reports. It does not call has for a bucket that has yet to be created.
func (b *Bucket) ask(has func() (bool, error)) fsm.Fact {
	var set bool
	err := store.CatchPanic(func() (err error) {
		if !b.missing {
			set, err = has()
		}
		return err
	})
	switch {
	case err != nil:
		return fsm.FactUnknown
	case set:
		return fsm.FactSet
	}
	return fsm.FactAbsent
}

func (b *Bucket) publicACL(ctx context.Context) fsm.Fact {
	inspector, ok := b.store.(store.PublicInspector)
	if !ok {
		return fsm.FactUnknown
	}
	return b.ask(func() (bool, error) { return inspector.PublicByACL(ctx) })
}

// quota asks a MinIO server for the bucket's quota. Releases differ in the field of the size, and older
// ones respond with an error if there is none (GetBucketQuotaConfigHandler in https://github.com/minio/minio).
func (b *Bucket) quota(ctx context.Context, name string) fsm.Fact {
	return b.ask(func() (bool, error) {
		var doc struct{ Quota, Size uint64 }
		err := callAdmin(ctx, b.store, store.AdminRequest{Path: "get-bucket-quota", Query: url.Values{"bucket": {name}}}, &doc)
		if store.CodeOf(err) == "XMinioAdminNoSuchQuotaConfiguration" {
			return false, nil
		}
		return doc.Quota > 0 || doc.Size > 0, err
	})
}

// isMinIO reports whether a store's server has named itself MinIO.
func isMinIO(s store.Source) bool {
	named, ok := s.(interface{ ServerName() string })
	return ok && strings.HasPrefix(named.ServerName(), "MinIO")
}

// callAdmin decodes the response to an admin request into doc.
func callAdmin(ctx context.Context, s store.Source, r store.AdminRequest, doc any) error {
	caller, ok := s.(store.AdminCaller)
	if !ok {
		return errors.ErrUnsupported
	}
	body, err := caller.CallAdmin(ctx, r)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, doc)
}
