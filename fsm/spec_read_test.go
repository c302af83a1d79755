package fsm

import (
	"encoding/json"
	"slices"
	"testing"
)

// jobWithSpec returns a job whose spec is encoded as job.EncodeSpec does it.
func jobWithSpec(t *testing.T, change func(*Spec)) *Job {
	t.Helper()
	spec := Spec{Destination: &Side{}}
	change(&spec)
	text, err := json.Marshal(spec)
	if err != nil {
		t.Fatal(err)
	}
	return &Job{Spec: text}
}

// trueAccessors returns the sorted names of the accessors that find their value in a job's spec.
func trueAccessors(j *Job) (names []string) {
	for name, found := range map[string]bool{
		"NeedsCheck": j.NeedsCheck(), "KeepsSameObjects": j.KeepsSameObjects(), "hasMigration": j.hasMigration(),
		"keepsNewer": j.keepsNewer(), "migratesUsers": j.migratesUsers(), "handsOff": j.handsOff(),
		"migratesEmptySource": j.migratesEmptySource(), "hasDeleteMode": j.hasDeleteMode(),
		"deletesExcluded": j.deletesExcluded(), "trashDir": j.trashDir() == "d/", "backupDir": j.backupDir() == "d/",
		"onlyUpdates": j.onlyUpdates(), "comparesOnlyKeys": j.comparesOnlyKeys(),
		"verifyMode": j.verifyMode() == "size", "copiesAllVersions": copiesAllVersions(j.Spec),
		"minAge": j.filtersBy(keyMinAge), "maxAge": j.filtersBy(keyMaxAge), "since": j.filtersBy(keySince),
		"HasRelativeMinAge": j.HasRelativeMinAge(), "hasExcludingPatterns": j.hasExcludingPatterns(),
		"tags": j.preserved().tags, "refresh": j.preserved().refresh, "encryption": j.preserved().encryption,
		"redirects": j.preserved().redirects, "destinationBucket": j.destinationBucket() == "b",
		"sourceURL":      locationURL(j.Spec, "source") == "s3://b/p/",
		"destinationURL": locationURL(j.Spec, "destination") == "s3://b/p/",
		"readsSubdirs":   readsSubdirs(j.Spec), "hasSubdirs": j.hasSubdirs(), "bucketsOf": bucketsOf(j.Spec).All,
		"LedgerKeepsMD5": j.LedgerKeepsMD5(), "needsFinishing": needsFinishing(j.Spec),
		"selectsByList": selectsByList(j.Spec),
	} {
		if found {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Each row sets a field of Spec, so a key that is renamed there fails the test.
func TestAccessorsReadAMarshaledSpec(t *testing.T) {
	list := []string{"x"}
	for _, c := range []struct {
		change func(*Spec)
		want   []string
	}{
		{func(*Spec) {}, nil},
		{func(s *Spec) { s.Migration.Check = true }, []string{"NeedsCheck", "hasMigration"}},
		{func(s *Spec) { s.Migration.SameObjects = true }, []string{"KeepsSameObjects", "hasMigration"}},
		{func(s *Spec) { s.Migration.KeepNewer = true }, []string{"hasMigration", "keepsNewer"}},
		{func(s *Spec) { s.Migration.Users = true }, []string{"hasMigration", "migratesUsers"}},
		{func(s *Spec) { s.Migration.AllowEmpty = true }, []string{"hasMigration", "migratesEmptySource"}},
		{func(s *Spec) { s.Move.Handoff = true }, []string{"handsOff"}},
		{func(s *Spec) { s.Delete.Mode = "plan" }, []string{"hasDeleteMode"}},
		{func(s *Spec) { s.Delete.Excluded = true }, []string{"deletesExcluded"}},
		{func(s *Spec) { s.Delete.Trash = "d/" }, []string{"trashDir"}},
		{func(s *Spec) { s.BackupDir = "d/" }, []string{"backupDir"}},
		{func(s *Spec) { s.Update = true }, []string{"onlyUpdates"}},
		{func(s *Spec) { s.Compare = "missing" }, []string{"comparesOnlyKeys"}},
		{func(s *Spec) { s.Verify = "size" }, []string{"verifyMode"}},
		{func(s *Spec) { s.Versions = VersionsAll }, []string{"copiesAllVersions"}},
		{func(s *Spec) { s.Filter.MinAge.At = 1 }, []string{"minAge"}},
		{func(s *Spec) { s.Filter.MinAge.Nanos = 1 }, []string{"HasRelativeMinAge", "minAge"}},
		{func(s *Spec) { s.Filter.MaxAge.Nanos = 1 }, []string{"maxAge"}},
		{func(s *Spec) { s.Filter.Since = 1 }, []string{"since"}},
		{func(s *Spec) { s.Filter.Include = list }, nil},
		{func(s *Spec) { s.Filter.Exclude = list }, []string{"hasExcludingPatterns"}},
		{func(s *Spec) { s.Filter.Rules = list }, []string{"hasExcludingPatterns"}},
		{func(s *Spec) { s.Filter.TypedRules = list }, []string{"hasExcludingPatterns"}},
		{func(s *Spec) { s.Filter.RcloneRules = list }, []string{"hasExcludingPatterns"}},
		{func(s *Spec) { s.Filter.Packed = []byte("x") }, []string{"hasExcludingPatterns"}},
		{func(s *Spec) { s.Preserve.Tags = true }, []string{"tags"}},
		{func(s *Spec) { s.Preserve.Refresh = true }, []string{"refresh"}},
		{func(s *Spec) { s.Preserve.Encryption = true }, []string{"encryption"}},
		{func(s *Spec) { s.Preserve.Redirects = true }, []string{"redirects"}},
		{func(s *Spec) { s.Preserve.HardLinks = true }, []string{"needsFinishing"}},
		{func(s *Spec) { s.Preserve.DirTimes = true }, []string{"needsFinishing"}},
		{func(s *Spec) { s.Preserve.Xattrs = true }, []string{"needsFinishing"}},
		{func(s *Spec) { s.Source.URL = "s3://b/p/?region=r" }, []string{"sourceURL"}},
		{func(s *Spec) { s.Destination.URL = "s3://b/p/?region=r" }, []string{"destinationBucket", "destinationURL"}},
		{func(s *Spec) { s.Destination.URL = "s3://b?region=r" }, []string{"destinationBucket"}},
		{func(s *Spec) { s.Destination.URL = "s3://b" }, []string{"destinationBucket"}},
		{func(s *Spec) { s.Source.Subdirs = true }, []string{"hasSubdirs", "readsSubdirs"}},
		{func(s *Spec) { s.Destination.Subdirs = true }, []string{"hasSubdirs"}},
		{func(s *Spec) { s.Buckets.All = true }, []string{"bucketsOf"}},
		{func(s *Spec) { s.RecordMD5 = true }, []string{"LedgerKeepsMD5"}},
		{func(s *Spec) { s.RecordMD5, s.Move.Enabled = true, true }, nil},
		{func(s *Spec) { s.Filter.KeysFrom = "keys" }, []string{"selectsByList"}},
		{func(s *Spec) { s.Source.URL = listScheme + "x" }, []string{"selectsByList"}},
	} {
		j := jobWithSpec(t, c.change)
		if got := trueAccessors(j); !slices.Equal(got, c.want) {
			t.Errorf("trueAccessors(%s) = %v, want %v", j.Spec, got, c.want)
		}
	}
}

// Nodes of all releases must agree on these results too.
func TestAccessorsKeepTheirResultsForOddSpecs(t *testing.T) {
	for spec, want := range map[string][]string{
		``:                                nil,
		`null`:                            nil,
		`[1]`:                             nil,
		`{"update":true`:                  nil,
		`{"Update":true}`:                 nil,
		`{"update":"true"}`:               nil,
		`{"delete":{"excluded":false}}`:   nil,
		`{"backup_dir":["d/"]}`:           nil,
		`{"compare":"m\u0069ssing"}`:      nil,
		`{"verify":"s\u0069ze"}`:          nil,
		`{"backup_dir":"d\/"}`:            {"backupDir"},
		`{"migration":null}`:              {"hasMigration"},
		`{"migration":7}`:                 {"hasMigration"},
		`{"migration":{"check":false}}`:   {"NeedsCheck", "hasMigration"},
		`{"delete":{"mode":null}}`:        {"hasDeleteMode"},
		`{"id":1,"new":2,"update": true}`: {"onlyUpdates"},
		`{"record_md5":true,"move":1}`:    nil,
	} {
		if got := trueAccessors(&Job{Spec: []byte(spec)}); !slices.Equal(got, want) {
			t.Errorf("trueAccessors(%s) = %v, want %v", spec, got, want)
		}
	}
}

func TestComparisonsOfMarshaledSpecs(t *testing.T) {
	type changed struct{ locations, filter, comparison, feed bool }
	before := jobWithSpec(t, func(*Spec) {})
	for _, c := range []struct {
		change func(*Spec)
		want   changed
	}{
		{func(s *Spec) { s.Priority = 1 }, changed{}},
		{func(s *Spec) { s.Source.URL = "x" }, changed{locations: true, feed: true}},
		{func(s *Spec) { s.Destination.URL = "x" }, changed{locations: true}},
		{func(s *Spec) { s.Filter.MinSize = 1 }, changed{filter: true, comparison: true, feed: true}},
		{func(s *Spec) { s.List = []byte("x") }, changed{filter: true, comparison: true}},
		{func(s *Spec) { s.Compare = "size" }, changed{comparison: true}},
		{func(s *Spec) { s.Archived = "skip" }, changed{comparison: true}},
		{func(s *Spec) { s.Update = true }, changed{comparison: true}},
		{func(s *Spec) { s.Versions = VersionsAll }, changed{comparison: true}},
		{func(s *Spec) { s.At = 1 }, changed{comparison: true}},
		{func(s *Spec) { s.RecordMD5 = true }, changed{comparison: true}},
		{func(s *Spec) { s.Buckets.All = true }, changed{feed: true}},
		{func(s *Spec) { s.Delete.Mode = "plan" }, changed{feed: true}},
		{func(s *Spec) { s.Delete.Excluded = true }, changed{feed: true}},
	} {
		j := jobWithSpec(t, c.change)
		got := changed{
			locations: !sameLocations(before.Spec, j.Spec), filter: !sameFilter(before.Spec, j.Spec),
			comparison: !sameComparison(before.Spec, j.Spec), feed: before.feedConfig() != j.feedConfig(),
		}
		if got != c.want {
			t.Errorf("an edit to %s changes %+v, want %+v", j.Spec, got, c.want)
		}
	}
}
