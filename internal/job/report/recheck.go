package report

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	recheckBatch = 32     // concurrent requests
	maxNamed     = 10_000 // keys listed per finding
)

// Rechecked is the result of comparing a destination with a report's records.
type Rechecked struct {
	URL      string                     `json:"url"`
	Reread   bool                       `json:"reread"`
	Findings map[transfer.Finding]Group `json:"findings"`

	// incomplete is set if the report lacks records. Objects at the destination that have no record
	// may then have been copied by the job.
	incomplete bool
}

// Group holds the objects with the same finding. Objects that match their records are counted but
// not listed.
type Group struct {
	Name, Meaning string            `json:"-"`
	Objects       int64             `json:"objects"`
	First         []client.KeyError `json:"first,omitempty"`
}

// Recheck compares a destination with the records of a report that passed verification. For the
// report of a job with buckets.all, destination must have no bucket.
func (v *Verdict) Recheck(ctx context.Context, env *job.Env, destination *job.Side, reread bool) (*Rechecked, error) {
	r := &Rechecked{URL: destination.At.Plain(), Reread: reread, Findings: map[transfer.Finding]Group{}}
	r.incomplete = v.Statement != nil && v.Statement.Unread > 0
	var err error
	if v.Statement != nil && v.Statement.Buckets != nil {
		err = v.recheckBuckets(ctx, env, destination, r)
	} else {
		var side *job.OpenedSide
		if side, err = openDestination(ctx, env, destination); err != nil {
			return nil, err
		}
		err = r.check(ctx, side, "", func(visit func(*record.Record) error) error {
			return v.eachRecord(func(r *record.Record, _ []byte) error { return visit(r) })
		})
	}
	if errors.Is(err, store.ErrListOrder) && env.MaySort(destination) {
		env.WarnUnordered(store.RoleDestination)
		return v.Recheck(ctx, env, destination.Sorted(), reread)
	}
	for _, g := range r.Findings {
		slices.SortFunc(g.First, func(a, b client.KeyError) int { return strings.Compare(a.Key, b.Key) })
	}
	return r, err
}

func openDestination(ctx context.Context, env *job.Env, destination *job.Side) (*job.OpenedSide, error) {
	nonce, err := job.NewNonce()
	if err != nil {
		return nil, err
	}
	return env.OpenSide(ctx, destination, hex.EncodeToString(nonce), recheckBatch)
}

// check compares one store with its records and closes it. Findings get bucket before their keys.
func (r *Rechecked) check(ctx context.Context, side *job.OpenedSide, bucket string, records func(func(*record.Record) error) error) error {
	found := func(key string, f transfer.Finding, by string) { r.add(audit.KeyInBucket(bucket, key), f, by) }
	check := transfer.Recheck{Destination: side.Store, Concurrency: recheckBatch, Reread: r.Reread, Found: found}
	return errors.Join(check.Run(ctx, records), side.Store.Close())
}

func (r *Rechecked) add(key string, f transfer.Finding, by string) {
	const longest = 2 << 10 // in bytes; the text is untrusted
	short := func(text string) string { return strings.Clone(text[:min(len(text), longest)]) }
	g := r.Findings[f]
	g.Objects++
	if f != transfer.FoundEqual && f != transfer.FoundUnchanged && len(g.First) < maxNamed {
		g.First = append(g.First, client.NewKeyError(short(key), string(f), short(by)))
	}
	r.Findings[f] = g
}

func (r *Rechecked) has(findings ...transfer.Finding) bool {
	return slices.ContainsFunc(findings, func(f transfer.Finding) bool { return r.Findings[f].Objects > 0 })
}

// Differs reports whether any recorded object is missing or has changed. Objects without a record
// do not count, because the destination may be in use.
func (r *Rechecked) Differs() bool { return r.has(transfer.FoundMissing, transfer.FoundDiffers) }

// Empty reports whether the report had no objects to check.
func (r *Rechecked) Empty() bool {
	return len(r.Findings) == 0 || len(r.Findings) == 1 && r.has(transfer.FoundExtra)
}

// Proven reports whether there were objects to check and all of them match their records.
func (r *Rechecked) Proven() bool {
	return r.has(transfer.FoundEqual, transfer.FoundUnchanged) && !r.Differs() &&
		!r.has(transfer.FoundUnproven, transfer.FoundUnreadable, transfer.FoundFailed)
}

// Groups returns the findings, most severe first.
func (r *Rechecked) Groups() (groups []Group) {
	extra := "not from this job's source; not counted as a difference"
	if r.incomplete {
		extra = "origin unknown: the report is incomplete, so the job may have copied them"
	}
	for _, row := range []struct {
		finding transfer.Finding
		meaning string
	}{
		{transfer.FoundMissing, "no longer at the destination"},
		{transfer.FoundDiffers, "different from the record"},
		{transfer.FoundUnreadable, "could not be checked"},
		{transfer.FoundFailed, "failed in the reported pass; not checked"},
		{transfer.FoundUnproven, "same size; content not verified"},
		{transfer.FoundUnchanged, "same ETag (for files, same size and modification time); content not compared with the source"},
		{transfer.FoundEqual, "same checksum"},
		{transfer.FoundExtra, extra},
	} {
		if g := r.Findings[row.finding]; g.Objects > 0 || row.finding == transfer.FoundEqual {
			g.Name, g.Meaning = string(row.finding), row.meaning
			groups = append(groups, g)
		}
	}
	return groups
}

// eachRecord calls visit for each record of a verified report, in key order. After the last record,
// it returns an error if the file has changed since it was verified.
func (v *Verdict) eachRecord(visit func(r *record.Record, text []byte) error) error {
	f, err := os.Open(v.File)
	if err != nil {
		return fmt.Errorf("read report: %w", err)
	}
	defer f.Close()
	o, err := open(f)
	if err != nil {
		return fmt.Errorf("%s: %w", v.File, err)
	}
	tree := NewTree()
	for {
		r, err := o.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", v.File, err)
		}
		tree.Add(leafHash(r.text))
		record, err := record.Decode(r.text)
		if err != nil {
			return err
		}
		if err := visit(record, r.text); err != nil {
			return err
		}
	}
	if tree.Root() != v.Statement.Root {
		return fmt.Errorf("%s changed while it was being read", v.File)
	}
	return nil
}
