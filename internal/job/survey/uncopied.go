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
	migrates := spec.Buckets.LateSettings == fsm.LateAtCutover
	if migrates && p.Destination.hasLocalName(ctx) {
		destination[fsm.SettingLocalName] = fsm.FactSet
	}
	parent, _, wholeServer := strings.Cut(spec.ID, fsm.ChildSeparator)
	thorough := migrates && wholeServer
	if !p.Source.mayHaveAdminAPI(thorough) {
		return source, destination, nil
	}
	quota := p.Source.quota(ctx, from.Bucket)
	if quota == fsm.FactUnknown && store.SoftwareOf(p.Source.store) == "" {
		return source, destination, nil
	}
	to, _ := store.Parse(spec.Destination.URL) // The store is open.
	source[fsm.SettingQuota] = quota
	if quota == fsm.FactSet && p.Destination.mayHaveAdminAPI(thorough) {
		destination[fsm.SettingQuota] = p.Destination.quota(ctx, to.Bucket)
	}
	if wholeServer {
		source[fsm.SettingTiers], tiers = p.Source.tiers(ctx, parent+" from "+from.Endpoint())
	}
	if len(tiers) > 0 && p.Destination.mayHaveAdminAPI(thorough) {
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

// mayHaveAdminAPI reports whether to try MinIO's admin API. Only a thorough survey spends a request on
// a server whose software is unknown.
func (b *Bucket) mayHaveAdminAPI(thorough bool) bool {
	software := store.SoftwareOf(b.store)
	return software == store.SoftwareMinIO || software == "" && thorough
}

// hasLocalName reports whether other keys than the job's are known not to find the bucket.
func (b *Bucket) hasLocalName(ctx context.Context) bool {
	tester, ok := b.store.(store.AccessTester)
	if !ok {
		return false
	}
	local, err := tester.HasLocalName(ctx)
	return err == nil && local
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
