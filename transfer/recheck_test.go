package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestRecheckOfNewerEqual: an object that Update found newer and equal has an ETag of its own, and is as recorded while it keeps it.
func TestRecheckOfNewerEqual(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New())
	d.job.Update = true
	inParts := func(etag string, at time.Time) func(*store.Object) {
		return func(o *store.Object) { o.ETag, o.Sums, o.ModTime = etag, store.SumsOfETag(etag), at }
	}
	d.src.Set("z", []byte("same"), inParts("0123456789abcdef0123456789abcdef-2", d.old))
	d.dst.Set("z", []byte("same"), inParts("fedcba9876543210fedcba9876543210-3", d.old.Add(time.Minute)))
	d.pass()
	d.said("z", record.Skipped, "")

	rec, found := d.record("z"), map[string]Finding{}
	check := Recheck{Destination: d.job.Destination, Concurrency: 1, Found: func(key string, f Finding, _ string) { found[key] = f }}
	if err := check.Run(t.Context(), func(visit func(*record.Record) error) error { return visit(&rec) }); err != nil {
		t.Fatal(err)
	}
	if found["z"] != FoundEqual {
		t.Errorf("found %q for %+v", found["z"], rec)
	}
}

func TestRecheckFindings(t *testing.T) {
	var r record.Record
	recordOfCopy := func(s *scene) {
		src, dst := s.sides[theSrc], s.sides[theDst]
		r = record.Record{
			Key: "k", Outcome: record.Copied, Size: src.Size, ModTime: src.ModTime,
			Version: src.ETag, ETag: dst.ETag, Sums: src.Sums.Hex(),
		}
	}
	outcome := func(o record.Outcome) sceneFact { return func(*scene) { r.Outcome = o } }
	skipped := func(by string) sceneFact {
		return given(recordOfCopy, func(*scene) { r.Outcome, r.Sums, r.Sent = record.Skipped, nil, by })
	}
	link := func(*scene) { r.Size = 0 }
	entry := func(e record.Entry) sceneFact {
		return given(singleVersions, func(*scene) { r.Outcome, r.Entry = record.Version, &e })
	}
	historyOf := func(versions int64) sceneFact {
		return func(*scene) { r.History = &record.History{Versions: versions} }
	}
	recordOfHistory := func(s *scene) {
		o, err := history.NewKeys(s.job.Histories.Destination).Stat(s.ctx, "k")
		if err != nil {
			t.Errorf("Stat() of the history = %v, want nil", err)
		}
		r.ETag = o.ETag
	}
	shared := recordOfCopy
	sceneRows{
		{"equal", theDst.gets(0, "stat"), FoundEqual},
		{"equal when read", theDst.isFile, FoundEqual},
		{"empty", given(theSrc.holds(""), theDst.holds(""), bothFiles, recordOfCopy, outcome(record.Skipped)), FoundEqual},
		{"other checksum", theDst.differs, FoundDiffers},
		{"other size", theDst.size(5), FoundDiffers},
		{"corrupt, reread", given(theDst.isCorrupt, verifyBy(Reread)), FoundDiffers},
		{"missing", theDst.isMissing, FoundMissing},
		{"unreadable", given(theDst.isFile, theDst.fails("open")), FoundUnreadable},
		{"pipe", theDst.with(func(o *sceneSide) { o.Kind = store.KindSkipped }), FoundDiffers},
		{"an object without a record", theDst.alsoHas("a"), FoundExtra + FoundEqual},
		{"a saved object", func(s *scene) { theDst.alsoHas(s.job.backupFolder("backup/", 1) + "k")(s) }, FoundEqual},
		{"the record of a move", outcome(record.Moved), FoundExtra},
		{"failed", outcome(record.Failed), FoundFailed},
		{"changed", outcome(record.Changed), FoundFailed},
		{"deleted, but present", outcome(record.Deleted), FoundExtra},
		{"folder without a record", given(outcome(record.Deleted), bothFolders), Finding("")},
		{"link", given(link, theDst.isFile, theDst.isLink), FoundEqual},
		{"file in place of a link", given(link, theDst.isFile), FoundDiffers},
		{"link in a bucket", link, FoundEqual},
		{"link without a checksum", given(bothFiles, recordOfCopy, theDst.isLink, theDst.at(-10)), FoundUnproven},
		{"recorded ETag", given(theDst.hasNoSums, recordOfCopy, nothingIsRead), FoundUnchanged},
		{"recorded ETag, reread", given(noCommonSum, recordOfCopy, verifyBy(Reread)), FoundUnproven},
		{"other ETag", given(noCommonSum, recordOfCopy, theDst.etag("e")), FoundDiffers},
		{"no ETag", given(noCommonSum, recordOfCopy, theDst.etag("")), FoundUnproven},
		{"no recorded ETag", given(noCommonSum, theDst.etag(""), recordOfCopy, theDst.etag("e")), FoundUnproven},
		{"only the destination has a checksum", given(theSrc.hasNoSums, recordOfCopy, theDst.isCorrupt, verifyBy(Reread)), FoundDiffers},
		{"file with its time", given(bothFiles, recordOfCopy, theDst.at(-10), nothingIsRead), FoundUnchanged},
		{"file with another time", given(bothFiles, recordOfCopy), FoundUnproven},
		{"skipped by ETag", skipped(""), FoundEqual},
		{"skipped by ETag, replaced", given(theDst.etag(""), skipped(""), theDst.differs), FoundDiffers},
		{"skipped by time", given(theSrc.isFile, skipped("")), FoundUnchanged},
		{"skipped by size", given(theSrc.isFile, skipped(record.CheckSize.Text())), FoundUnchanged},
		{"skipped by headers", given(theSrc.isFile, skipped(record.CheckHeaders.Text())), FoundUnchanged},
		{"skipped by time, reread", given(theSrc.isFile, skipped(""), verifyBy(Reread)), FoundUnproven},
		{"skipped by time, truncated", given(theSrc.isFile, skipped(""), theDst.size(1)), FoundDiffers},
		{"skipped by content", given(theSrc.isFile, skipped("crc32c")), FoundEqual},
		{"copied without a checksum", given(theSrc.isFile, recordOfCopy), FoundEqual},
		{"skipped despite other ETags", given(theDst.differs, skipped("")), FoundUnproven},
		{"skipped by an MD5 in the metadata", given(theDst.differs, skipped("md5")), FoundUnproven},
		{"other ETags, equal CRC", given(theDst.differs, skipped("crc32c")), FoundEqual},
		{"other ETags, both were read", given(theDst.differs, skipped(record.CheckReadBoth.With("md5"))), FoundEqual},
		{"version", entry(record.Entry{SourceID: "s", DestinationID: "d"}), FoundEqual},
		{"deleted version", given(entry(record.Entry{SourceID: "s", DestinationID: "d"}), theDst.isMissing), FoundMissing},
		{"marker", entry(record.Entry{SourceID: "s", DestinationID: "d", Marker: true}), Finding("")},
		{"surplus version", entry(record.Entry{DestinationID: "d"}), Finding("")},
		{"omitted version", entry(record.Entry{SourceID: "s"}), Finding("")},
		{"changed history", given(historyOf(1), historiesAre("", "a")), FoundDiffers},
		{"unchanged history", given(historyOf(1), historiesAre("", "a"), recordOfHistory), Finding("")},
		{"deleted history", given(historyOf(1), historiesAre("", "")), FoundMissing},
		{"omitted history", given(historyOf(0), historiesAre("", "")), Finding("")},
		{"history in a store without versions", historyOf(1), FoundUnreadable},
	}.check(t, shared, func(s *scene) any {
		var found Finding
		c := Recheck{Destination: s.job.Destination, Concurrency: 1, Reread: s.job.Verify == Reread}
		c.Found = func(_ string, f Finding, _ string) { found += f }
		if s.job.Histories != nil {
			c.Destination = s.job.Histories.Destination
		}
		err := c.Run(s.ctx, func(visit func(*record.Record) error) error { return visit(&r) })
		return valueOr(found, err)
	})
}

func TestNoteSkippedKeepsOnlyMatchingSums(t *testing.T) {
	sceneRows{
		{"equal ETags", nil, false},
		{"not listed", theDst.isMissing, false},
		{"other ETags", theDst.etag("e"), true},
		{"the MD5 is only an ETag", given(theDst.etag("e"), theSrc.hasListedMD5), false},
		{"other checksum", theDst.differs, false},
	}.check(t, nil, func(s *scene) any {
		r := record.Record{Version: s.src.ETag}
		noteSkipped(&r, s.src, s.dst)
		return len(r.Sums) > 0
	})
}

// A match with a checksum that describes only the destination must not be reported as equal to the
// source.
func TestWhichSideARecordDescribes(t *testing.T) {
	const md5, otherMD5 = "0123456789abcdef0123456789abcdef", "fedcba9876543210fedcba9876543210"
	sums := store.Checksums{SHA256: "a"}.Hex()
	for name, c := range map[string]struct {
		r                         record.Record
		standsIn, onlyDestination bool
	}{
		"a skipped file":          {record.Record{Size: 1, ETag: md5}, true, true},
		"an empty one":            {record.Record{ETag: md5}, true, false},
		"one with a checksum":     {record.Record{Size: 1, ETag: md5, Sums: sums}, false, false},
		"different ETags":         {record.Record{Size: 1, Version: otherMD5, ETag: md5}, false, false},
		"only the source's ETag":  {record.Record{Size: 1, Version: md5}, true, false},
		"the same ETag":           {record.Record{Size: 1, Version: md5, ETag: md5}, true, false},
		"the same, opaque ETag":   {record.Record{Size: 1, Version: "e", ETag: "e"}, true, false},
		"different, opaque ETags": {record.Record{Size: 1, Version: "e", ETag: "f"}, true, true},
	} {
		c.r.Outcome = record.Skipped
		if a, b := destinationStandsIn(&c.r), describesOnlyDestination(&c.r); a != c.standsIn || b != c.onlyDestination {
			t.Errorf("%s: destinationStandsIn() = %t and describesOnlyDestination() = %t, want %t and %t",
				name, a, b, c.standsIn, c.onlyDestination)
		}
	}
}

func TestIsLinkRecord(t *testing.T) {
	for content, want := range map[string]bool{"": false, "target": true} {
		if got := isLinkRecord(&record.Record{}, memstore.Sums([]byte(content))); got != want {
			t.Errorf("isLinkRecord() with size 0 and the checksum of %q = %t, want %t", content, got, want)
		}
	}
}

// A listing entry with an error has only a key, so its size of zero is no difference.
func TestRecheckStatsAnEntryThatCouldNotBeListed(t *testing.T) {
	sceneRows{
		{"equal", nil, FoundEqual},
		{"other content", theDst.differs, FoundDiffers},
	}.check(t, theDst.gets(1, "stat"), func(s *scene) any {
		src := s.sides[theSrc]
		r := record.Record{Key: "k", Outcome: record.Copied, Size: src.Size, Sums: src.Sums.Hex()}
		c := Recheck{Destination: s.job.Destination, env: s.item().worker.taskEnv}
		found, _, err := c.compare(s.ctx, &r, &store.Object{Key: "k", Err: errInScene})
		return valueOr(found, err)
	})
}
