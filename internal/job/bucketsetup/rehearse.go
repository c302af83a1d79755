package bucketsetup

import (
	"context"
	"encoding/hex"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The last pass of a migration runs while applications are down, and sends requests that earlier passes
// have not needed. Each earlier pass therefore ends with one of each. The reads use the first object of
// each side. The writes change nothing, because they name a missing key or carry an invalid document, and
// stores check permissions first.

const rehearsalTimeout = 30 * time.Second

// The constants of the estimate.
const (
	pageSize    = 1000
	scanTasks   = 8   // the listings that a node runs concurrently
	serialPages = 10  // the pages that pass before a listing has been divided among them
	bucketTrips = 30  // the sequential requests that a pass sends to a store, however small it is
	inFlight    = 256 // the average concurrency of the requests for single objects
	// objectTime is the processor time for comparing an object's listing entries, and recording the result.
	objectTime = 5 * time.Microsecond
	// fileTime is the time per key of a store whose listing is not sampled.
	fileTime = 10 * time.Microsecond
	// maxServiceTime is the part of a request's latency that is assumed to occupy a processor.
	maxServiceTime = 250 * time.Microsecond
)

// rehearsal examines one side of a job.
type rehearsal struct {
	*setup
	side    *Side
	role    store.Role
	outlook *fsm.Outlook
}

// rehearse returns the outlook on the last pass. It ignores all errors other than denials.
func (s *setup) rehearse(ctx context.Context) *fsm.Outlook {
	ctx, cancel := context.WithTimeout(ctx, rehearsalTimeout)
	defer cancel()
	o := &fsm.Outlook{Listing: 1 + s.Job.Counts.Listed*int64(objectTime)/processors()}
	rehearsal{s, &s.Source, store.RoleSource, o}.tryObjects(ctx)
	destination := rehearsal{s, &s.Destination, store.RoleDestination, o}
	destination.tryObjects(ctx)
	for _, v := range s.state.Settings {
		if v.Outcome == fsm.OutcomePending {
			destination.trySetting(ctx, v.Name)
		}
	}
	return o
}

func processors() int64 { return int64(min(scanTasks, runtime.GOMAXPROCS(0))) }

// note records err if it is a denial, and reports whether the request succeeded.
func (r rehearsal) note(action string, err error) bool {
	if store.IsDenied(err) {
		summary := fmt.Sprintf("%s: the %s denies %s", r.side.At.Bucket, r.role, action)
		r.outlook.Denied = append(r.outlook.Denied, reasonOf(summary, err))
	}
	return err == nil
}

// tryObjects times one page of the side's listing, and tries the requests for its first object.
func (r rehearsal) tryObjects(ctx context.Context) {
	keys := r.Job.Counts.Listed
	if a := r.side.Store.Abilities(); !a.ListsByKeys || a.HasDirectories() { // The first page may need all keys.
		r.outlook.Listing += keys * int64(fileTime) / processors()
		return
	}
	began := time.Now()
	page, entriesPerKey := r.firstPage(ctx, pageSize, 0)
	pageTime := time.Since(began)
	i := slices.IndexFunc(page, func(v store.Version) bool { return !v.Marker && v.Kind == store.KindObject })
	if i < 0 {
		return
	}
	began = time.Now()
	_, _ = r.side.Store.Stat(ctx, page[i].Key) // Only the time matters.
	latency := min(time.Since(began), pageTime)

	entries := int64(float64(keys) * entriesPerKey)
	trips := min(entries/pageSize, serialPages+entries/pageSize/scanTasks) / 2 // Both sides are listed at once.
	if r.Job.Parent == "" {
		trips += bucketTrips
	} else {
		trips += bucketTrips / scanTasks
	}
	r.outlook.Listing += trips*int64(latency) + entries*(int64(pageTime-latency)/int64(len(page)))/processors()
	requests := r.tryDetails(ctx, &page[i])
	if requests > 0 { // A server that lists tags also lists locks.
		shown, _ := r.firstPage(ctx, i+1, store.FeatureTags)
		if len(shown) > i && shown[i].Listed.Shows(store.FeatureTags) {
			requests = 0
		}
	}
	r.outlook.Details += entries * requests * max(int64(latency)/inFlight, int64(min(latency, maxServiceTime))/processors())
}

// firstPage returns the first entries of the listing that a pass reads. Their IDs are empty unless the job
// copies histories.
func (r rehearsal) firstPage(ctx context.Context, size int, show store.Features) (page []store.Version, entriesPerKey float64) {
	if versioned, ok := r.side.Store.(store.VersionSource); ok && r.Job.Survey.PassMode() == fsm.ModeHistories {
		p, _ := versioned.ListVersions(ctx, store.VersionQuery{Max: size, Show: show})
		keys := slices.CompactFunc(slices.Clone(p.Entries), func(a, b store.Version) bool { return a.Key == b.Key })
		return p.Entries, float64(len(p.Entries)) / float64(max(1, len(keys)))
	}
	lister := r.side.Store.List(store.ListOptions{Page: size, Show: show})
	defer lister.Close()
	objects, _ := lister.Next(ctx)
	for i := range objects {
		page = append(page, store.Version{Object: objects[i]})
	}
	return page, 1
}

// tryDetails tries the requests for the tags, the lock and the deletion of an object. It returns the
// number of requests that the last pass sends to the side for each unchanged object.
func (r rehearsal) tryDetails(ctx context.Context, v *store.Version) (requests int64) {
	s, spec, writes := r.side.Store, &r.Spec, r.role == store.RoleDestination
	missing := store.ProbePrefix(hex.EncodeToString(r.Job.Nonce), "rehearsal") + "0.0" + store.TempSuffix
	view := func(key string) store.Source {
		if v.ID == "" {
			return s
		}
		return s.(store.VersionSource).AtVersion(key, v.ID)
	}
	reader, ok := view(v.Key).(store.TagACLReader)
	if ok && spec.Preserve.Tags && r.Source.Store.Abilities().Tags && s.Abilities().Tags {
		if spec.Preserve.Refresh {
			requests++
		}
		_, err := reader.Detail(ctx, v.Key, store.Details{Tags: true}, &store.Metadata{})
		writer, ok := view(missing).(store.TagWriter)
		if r.note("reading tags (GetObjectTagging)", err) && ok && writes {
			r.note("updating tags (PutObjectTagging)", writer.SetTags(ctx, missing, map[string]string{"a": "b"}))
		}
	}
	survey := r.Job.Survey
	locker, ok := s.(store.VersionLocker)
	if ok && v.ID != "" && spec.Preserve.ObjectLock && !survey.NoLocks && survey.Source.Settings[fsm.SettingObjectLock] == fsm.FactSet {
		requests += 2
		_, err := locker.ReadLock(ctx, v.Key, v.ID)
		if r.note("reading locks (GetObjectRetention, GetObjectLegalHold)", err) && writes {
			r.note("setting retention (PutObjectRetention)", locker.SetRetention(ctx, missing, v.ID, "GOVERNANCE", time.Now().Add(time.Hour)))
			r.note("setting legal holds (PutObjectLegalHold)", locker.SetLegalHold(ctx, missing, v.ID, false))
		}
	}
	// With versioning, the deletion of a missing key would leave a marker.
	if writes && r.Job.Limits.Delete.Apply && survey != nil && survey.Destination.Settings[fsm.SettingVersioning] == fsm.FactAbsent {
		r.note("deleting objects (DeleteObject)", s.Delete(ctx, missing))
	}
	return requests
}

// trySetting tries to write a setting that waits for the last pass, if the destination has none to lose.
func (r rehearsal) trySetting(ctx context.Context, name string) {
	got, err := r.readDestination(ctx, name)
	if err != nil || got.IsSet() || got.Unsupported {
		return
	}
	err = r.side.Store.(store.BucketConfigurer).WriteConfig(ctx, setting.ConfigOf(name), []byte("<"))
	if !r.note("installing the "+name, err) {
		return
	}
	if got, err := r.readDestination(ctx, name); err != nil || got.IsSet() { // The server has stored it without parsing it.
		_ = (&settingCopy{setup: r.setup, name: name}).write(ctx, setting.Value{}) // The next pass reports what remains.
	}
}
