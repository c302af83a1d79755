package transfer

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A move keeps a source object whose copy lacks a property. If the next run preserves that
// property, it writes the copy again, although its content is equal. The incomplete copy is not
// worth a backup.

// completesCopy reports whether an existing copy of src must have the properties that the job
// preserves. With the default options, a move spends no requests on that before it deletes.
func (e *taskEnv) completesCopy(src *store.Object) bool {
	if e.job.Move == nil || !e.policy.comparesProperties || src.Kind != store.KindObject {
		return false
	}
	k := &e.job.Keep
	return slices.Contains([]bool{k.Owner, k.Tags, k.Access, k.Encryption, k.Redirects, k.Refresh}, true)
}

// propertyChange describes what a new copy would do to the properties of an existing one.
type propertyChange struct {
	adds  bool // the new copy would have a property that the existing one lacks
	drops bool // the existing copy has a property that the new one would lack
}

// compareComplete completes the comparison of two objects with equal content for a move.
func (t *taskRun) compareComplete(ctx context.Context, src, dst *store.Object, check *contentCheck) (compare.Result, error) {
	full, err := t.statSource(ctx, src)
	if err != nil {
		return compare.Undecided, sourceErr(err)
	}
	change, err := t.changeByCopy(ctx, &full, dst)
	if change.adds {
		check.note = "the existing copy lacks a preserved property"
	}
	return compare.EqualIf(!change.adds), err
}

// changeByCopy compares the properties of dst with those of a new copy of src. Both come from a
// Stat.
func (t *taskRun) changeByCopy(ctx context.Context, src, dst *store.Object) (change propertyChange, err error) {
	if !areObjects(src, dst) || dst.Meta == nil {
		return propertyChange{drops: true}, nil
	}
	c := newCopier(*t.taskEnv, *src, dst, nil)
	c.serverSide, c.res.Destination = false, *dst
	if err := c.meta.readDetails(ctx); err != nil {
		return change, err
	}
	opts := c.meta.putOptions(true, nil)
	if files, ok := t.job.Destination.(store.Owned); ok {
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
	_, retags := t.job.Destination.(store.TagWriter)
	ignored := func(p store.Loss, _ string) bool {
		isMD5 := p.Name == store.MD5Key || t.job.rules().AddsMD5(p.Name)
		setInPlace := p.What == properties.TagLoss && retags && t.policy.refreshesTags
		return isMD5 || setInPlace || p.What == properties.EncryptionLoss
	}
	maps.DeleteFunc(have, ignored)
	maps.DeleteFunc(want, ignored)
	otherType := len(compare.UnmetHeaders(&store.Metadata{ContentType: opts.Meta.ContentType}, dst.Meta)) > 0
	addsType := otherType && properties.HasOwnType(src.Meta) && t.job.Metadata
	addsHeader := addsType || len(properties.UnconfirmedHeaders(&opts.Meta, dst.Meta)) > 0
	change.adds = !containsAll(have, want) || addsHeader || t.job.rules().OwesEncryption(src, dst)
	dropsType := otherType && properties.HasOwnType(dst.Meta)
	dropsTags := dst.Features&store.FeatureTags != 0 && len(opts.Meta.Tags) == 0
	change.drops = !containsAll(want, have) || dropsType || dropsTags
	return change, nil
}

// ownerChange compares the owner of a file with that of a new copy. If want is nil, the copy would belong
// to the user with the ID self.
func ownerChange(have store.Owner, want *store.Owner, self int) propertyChange {
	kept := want != nil && have == *want
	return propertyChange{adds: want != nil && !kept, drops: have.UID != self && !kept}
}

func containsAll(all, some map[store.Loss]string) bool {
	for name, value := range some {
		if have, ok := all[name]; !ok || have != value {
			return false
		}
	}
	return true
}

// isSuperseded reports whether a move loses nothing if its copy replaces dst, which comes from a
// Stat. With Keep.Refresh, the user has asked to replace the properties of equal content. If in
// doubt, it returns false.
func (t *taskRun) isSuperseded(ctx context.Context, listed, dst *store.Object) bool {
	if t.job.Move == nil || listed.Size != dst.Size || !areObjects(listed, dst) {
		return false
	}
	if equal, known, _ := listed.Sums.Match(dst.Sums); known && !equal {
		return false
	}
	src, err := t.statSource(ctx, listed)
	if err != nil {
		return false
	}
	if !t.job.Keep.Refresh {
		_, timed := compare.RecordedTime(dst.Meta)
		want, unit := t.job.rules().ContentTime(&src)
		hasTime := timed || t.job.Destination.Abilities().KeepsModTime()
		losesTime := hasTime && !t.job.rules().CopiedTime(dst, want, unit)
		if losesTime || properties.HasOwnXattrs(t.job.Destination, dst.Key) {
			return false
		}
		if change, err := t.changeByCopy(ctx, &src, dst); change.drops || err != nil {
			return false
		}
	}
	same, err := t.contents().SameContent(ctx, &src, dst)
	return same && err == nil
}
