package worker

import (
	"context"
	"hash/maphash"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// offsetError is the possible error of a time that is compared with the switch on a store's clock.
const offsetError = 3 * time.Second

// switchRecords implements transfer.Switch for a job that goes back. In the records, the job's source is the
// destination.
type switchRecords struct {
	switches []reversedSwitch
	offset   time.Duration // the source's clock minus the leader's
}

type reversedSwitch struct {
	*fsm.SwitchVersions
	records *protection
}

// openSwitches returns nil unless the job goes back.
func openSwitches(list []fsm.SwitchVersions, offset time.Duration, spool transfer.Spool) transfer.Switch {
	if list == nil {
		return nil
	}
	s := &switchRecords{offset: offset}
	for i := range list {
		p := &protection{spool: spool, filled: []fsm.Filling{list[i].Filling}, seed: maphash.MakeSeed(), reversed: true}
		s.switches = append(s.switches, reversedSwitch{&list[i], p})
	}
	return s
}

// addReversed adds r to keys if it describes an entry that the new server had.
func (p *protection) addReversed(keys map[uint64]filledKey, r *record.Record) {
	e := r.Entry
	if e == nil || e.DestinationID == "" {
		return
	}
	isSurplus := e.State == record.EntrySurplus
	if isSurplus && r.At.IsZero() { // Up to 0.9.0, the record does not show whether it precedes the switch.
		return
	}
	k := filledKey{sourceID: e.SourceID, repeated: e.Cause == record.CauseRepeated, stored: e.DestinationTime.UnixNano()}
	if isSurplus {
		k.at = r.At.UnixNano()
	}
	keys[p.hash(r.RawKey()+entryName("new", e.DestinationID, r.ETag))] = k
}

// Find implements transfer.Switch.
func (s *switchRecords) Find(ctx context.Context, src *store.Version, written time.Time) (found transfer.AtSwitch, err error) {
	for _, sw := range s.switches {
		at := sw.SwitchedAt(src.Key)
		if at == 0 {
			continue
		}
		err := sw.records.each(ctx, src.Key, entryName("new", src.ID, src.ETag), false, func(k filledKey) bool {
			if k.sourceID != "" && !sw.Vanished {
				found.Original = k.sourceID
				return false
			}
			if !s.showsLack(k, src, written, at) {
				return true
			}
			found.Lacked, found.Repeated = true, k.repeated && !sw.Vanished
			return false
		})
		if err != nil {
			return found, switchRecordsError(ctx, err)
		}
		if found != (transfer.AtSwitch{}) {
			break
		}
	}
	return found, nil
}

// showsLack reports whether the record of a surplus entry, or of an entry of a vanished bucket, shows that the
// old server lacked v at the switch.
func (s *switchRecords) showsLack(k filledKey, v *store.Version, written time.Time, switched int64) bool {
	switch {
	case k.at > switched: // A later pass also finds the applications' versions surplus.
		return false
	case written.After(timeOf(switched).Add(s.offset + offsetError)): // The node's clock was behind.
		return false
	case v.ID == store.NullVersion: // An application may have written the same content again.
		return record.SameTime(time.Unix(0, k.stored), v.ModTime)
	}
	return true
}

// WasCopied implements transfer.Switch.
func (s *switchRecords) WasCopied(ctx context.Context, dst *store.Version) (copied bool, err error) {
	for _, sw := range s.switches {
		if sw.SwitchedAt(dst.Key) == 0 {
			continue
		}
		id, err := sw.records.CopyOf(ctx, dst)
		if id != "" || err != nil {
			return id != "", err
		}
	}
	return false, nil
}

func switchRecordsError(ctx context.Context, err error) error {
	return record.SpoolError(ctx, "read the records from before the cutover", record.SegmentLost, err)
}
