package conf

import (
	"reflect"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func presetJob(t *testing.T, source string, assignments ...string) *Job {
	t.Helper()
	j := New("test")
	j.Source.URL, j.Destination.URL = source, "new:"
	for _, a := range assignments {
		if err := j.Assign(a); err != nil {
			t.Fatal(err)
		}
	}
	if err := j.Validate(); err != nil {
		t.Fatalf("Validate with %q: %v", assignments, err)
	}
	return j
}

func TestPresetSelectsAllBucketsOnlyOfAServer(t *testing.T) {
	for source, want := range map[string]bool{
		"old:": true, "old:/": true, "s3://": true, "s3:///?endpoint=http://h:1/x": true, "s3://?endpoint=h": true,
		"old:photos": false, "s3://photos?endpoint=h": false, "/data": false, "C:": false, "file:///": false, "./old:": false,
	} {
		if got := presetJob(t, source, "preset=migrate").Buckets.All; got != want {
			t.Errorf("buckets.all for the source %q = %t, want %t", source, got, want)
		}
	}
}

func TestKeysOverrideThePreset(t *testing.T) {
	objects := []string{"unsupported=skip", "preserve.tags=true", "preserve.redirects=true", "preserve.refresh=true", "buckets.late_settings=cutover",
		"migration.keep_newer=true", "migration.check=true", "migration.same_objects=true", "migration.defer_tags=true"}
	histories := []string{"versions=all", "preserve.object_lock=true", "migration.hide_newer=true"}
	buckets := []string{"buckets.create=true", "buckets.settings=all", "buckets.existing=ask", "buckets.changed_rules=ask", "buckets.retained=ask"}
	deletes := []string{"delete.mode=apply", "delete.prune_dirs=true"}
	for override, equivalent := range map[string][]string{
		"priority=0":             slices.Concat(objects, buckets, histories, deletes),
		"preserve.tags=false":    slices.Concat(objects, buckets, histories, deletes),
		"delete.max=5":           slices.Concat(objects, buckets, histories, deletes),
		"versions=current":       slices.Concat(objects, buckets, deletes),
		"delete.mode=off":        slices.Concat(objects, buckets, histories),
		"buckets.create=false":   slices.Concat(objects, histories, deletes),
		"type=" + fsm.TypeVerify: append(slices.Clone(histories[:2]), "unsupported=skip"),
	} {
		got := presetJob(t, "old:photos", override, "preset=migrate").Spec
		if want := presetJob(t, "old:photos", append(equivalent, override)...).Spec; !reflect.DeepEqual(got, want) {
			t.Errorf("the preset with %s gives\n%+v, want\n%+v", override, got, want)
		}
	}
}

func TestPresetKeepsLinksAndOwnersOnlyBetweenDirectories(t *testing.T) {
	for _, test := range []struct {
		source, destination, links string
		owner                      bool
	}{
		{"/old", "new", "keep", true},
		{"file:///old?links=follow", `C:\new`, "", true},
		{"/old", "new:photos", "", false},
		{"s3://photos", "/new", "", false},
	} {
		j := presetJob(t, test.source, "preset=migrate", "destination.url="+test.destination)
		if j.SourceOptions["links"] != test.links || j.Preserve.Owner != test.owner {
			t.Errorf("the preset gives links=%q and preserve.owner=%t, want %+v", j.SourceOptions["links"], j.Preserve.Owner, test)
		}
	}
}

func TestOlderClustersKeepOnlyWrittenMigrationKeys(t *testing.T) {
	for assignment, want := range map[string]fsm.MigrationSpec{"priority=0": {}, "migration.check=true": {Check: true}} {
		if got := presetJob(t, "old:", "preset=migrate", assignment).WithoutPresetMigration(); got != want {
			t.Errorf("with %s, WithoutPresetMigration() = %+v, want %+v", assignment, got, want)
		}
	}
}

func TestOlderClustersKeepOnlyWrittenBucketKeys(t *testing.T) {
	j := presetJob(t, "old:", "preset=migrate", "buckets.changed_rules=ask")
	if j.DropPresetQuestions(&j.Buckets); j.Buckets.Existing != "" || j.Buckets.ChangedRules != fsm.Ask {
		t.Errorf("DropPresetQuestions() left %+v, want only buckets.changed_rules", j.Buckets)
	}
}
