package objectcopy

import (
	"context"
	"errors"
	"maps"
	"os"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// PropertyChange describes what a new copy would do to the properties of an existing one.
type PropertyChange struct {
	Adds  bool // the new copy would have a property that the existing one lacks
	Drops bool // the existing copy has a property that the new one would lack
}

// CompareProperties compares the properties of dst with those of a new copy of src. Both come from a
// Stat. If retags is set, tags do not count, because the caller updates them in place.
func CompareProperties(ctx context.Context, env Env, src, dst *store.Object, retags bool) (change PropertyChange, err error) {
	if src.Kind != store.KindObject || dst.Kind != store.KindObject || dst.Meta == nil {
		return PropertyChange{Drops: true}, nil
	}
	c := newCopier(env, Request{Source: src, Existing: dst, NoServerSide: true})
	c.res.Destination = *dst
	if err := c.meta.readDetails(ctx); err != nil {
		return change, err
	}
	opts := c.meta.putOptions(true, nil)
	if files, ok := c.Options.Destination.(store.Owned); ok {
		have, known := files.Owner(dst.Key)
		if !known {
			return change, nil
		}
		return ownerChange(have, opts.Owner, os.Geteuid()), nil
	}
	have, want := c.meta.readStored(ctx), map[store.Loss]string{}
	if have == nil {
		return change, &store.Error{Op: "stat", Key: dst.Key, Class: store.Changed, Err: errors.New("cannot read the properties of the copy")}
	}
	properties.Each(&opts.Meta, func(what, name, value string) { want[store.Loss{What: what, Name: name}] = value })
	ignored := func(p store.Loss, _ string) bool {
		isMD5 := p.Name == store.MD5Key || c.Options.AddsMD5(p.Name)
		setInPlace := p.What == properties.TagLoss && retags
		return isMD5 || setInPlace || p.What == properties.EncryptionLoss
	}
	maps.DeleteFunc(have, ignored)
	maps.DeleteFunc(want, ignored)
	otherType := len(compare.UnmetHeaders(&store.Metadata{ContentType: opts.Meta.ContentType}, dst.Meta)) > 0
	addsType := otherType && properties.HasOwnType(src.Meta) && c.Options.Metadata
	addsHeader := addsType || len(properties.UnconfirmedHeaders(&opts.Meta, dst.Meta)) > 0
	change.Adds = !containsAll(have, want) || addsHeader || c.Options.OwesEncryption(src, dst)
	dropsType := otherType && properties.HasOwnType(dst.Meta)
	dropsTags := dst.Features&store.FeatureTags != 0 && len(opts.Meta.Tags) == 0
	change.Drops = !containsAll(want, have) || dropsType || dropsTags
	return change, nil
}

// ownerChange compares the owner of a file with that of a new copy. If want is nil, the copy would belong
// to the user with the ID self.
func ownerChange(have store.Owner, want *store.Owner, self int) PropertyChange {
	kept := want != nil && have == *want
	return PropertyChange{Adds: want != nil && !kept, Drops: have.UID != self && !kept}
}

func containsAll(all, some map[store.Loss]string) bool {
	for name, value := range some {
		if have, ok := all[name]; !ok || have != value {
			return false
		}
	}
	return true
}
