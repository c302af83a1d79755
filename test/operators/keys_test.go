//go:build integration

package operators

import (
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/conf"
)

var boolean = []string{"true", "false"}

// samples holds the values that edits draw, for the keys that conf.Words does not enumerate. If a key
// affects which objects are copied or deleted, the methods of config must know its samples.
var samples = map[string][]string{
	"source.url":      {"SOURCE"}, // Each sequence draws its own locations.
	"destination.url": {"DESTINATION"},

	"filter.include":  {"sub/**"},
	"filter.exclude":  {"*.log"},
	"filter.rules":    {"exclude *.tmp"},
	"filter.since":    {"2010-01-01"},
	"filter.min_size": {"1000"},
	"filter.max_size": {"999"},
	"filter.min_age":  {"365d"},
	"filter.max_age":  {"365d"},
	"verify_until":    {"2200-01-01"},

	"task.objects": {"1", "3"},
	"task.bytes":   {"100"},

	"preserve.metadata":      boolean,
	"preserve.storage_class": {"default"},
	"preserve.encryption":    boolean,
	"preserve.md5":           boolean,
	"preserve.md5_hex":       boolean,
	"preserve.owner":         boolean,
	"preserve.hard_links":    boolean,
	"preserve.xattrs":        boolean,
	"preserve.dir_times":     boolean,
	"preserve.content_type":  boolean,
	"preserve.redirects":     boolean,
	"preserve.refresh":       boolean,

	"schedule.every":         {"60s", "never"},
	"schedule.cron":          {"0 0 1 1 *"},
	"schedule.zone":          {"UTC"},
	"schedule.until_settled": boolean,
	"watch":                  boolean,
	"watch.interval":         {"5s"},
	"watch.max_lag":          {"1s"},
	"window":                 {"Mon-Sun 00:00-24:00 UTC"},
	"stop_after.bytes":       {"100"},
	"stop_after.objects":     {"2"},
	"stop_after.duration":    {"1s"},

	"delete.max":        {"1", "100", "9007199254740992"},
	"delete.max_share":  {"1%", "100%"},
	"delete.allowance":  {"0", "2"},
	"delete.strict":     boolean,
	"delete.trash":      {".trash/"},
	"delete.excluded":   boolean,
	"delete.prune_dirs": boolean,
	"update":            boolean,
	"backup_dir":        {".old/"},
	"log_files":         {"*.txt"},

	"multipart.threshold": {"100KiB"},
	"multipart.part_size": {"5MiB"},
	"server_side_copy":    boolean,
	"max_failures":        {"1"},
	"retries":             {"0", "1"},
	"placement.labels":    {"site=here"},
	"placement.nodes":     {"only"},
	"limits.bandwidth":    {"1K"},
	"limits.requests":     {"5"},
	"priority":            {"-1", "1"},
}

const (
	noCredentials = "directories have no credentials, and the S3 server ignores them"
	noVersions    = "the stores have no versions"
	noTLS         = "the S3 server has no TLS"
	noHeaders     = "a directory cannot store it, and test/oracle/play draws requested values"
	noArchive     = "the stores have no archive tier"
	noBuckets     = "the sources are directories, which have no buckets"
	noMove        = "in the model, no job changes its source; the oracle's sequences cover moves"
	noDialects    = "the model has only Brigade's patterns; package rclone_test compares the others with their tools"
	noList        = "the model has no key lists"
	noAdminAPI    = "it needs two MinIO servers"
)

// leftOut holds the reason why edits do not draw a key, or a value that is written as KEY=VALUE.
var leftOut = map[string]string{
	"id":                        "it cannot be edited",
	"source.access_key":         noCredentials,
	"source.secret_key":         noCredentials,
	"source.session_token":      noCredentials,
	"destination.access_key":    noCredentials,
	"destination.secret_key":    noCredentials,
	"destination.session_token": noCredentials,
	"filter.keys_from":          noList,
	"require_match":             "it only fails a pass that selects nothing",
	"filter.keys_required":      noList,
	"limits.host_connections":   noList,
	"limits.host_requests":      noList,
	"filter.patterns":           noDialects,
	"filter.rclone_rules":       noDialects,
	"filter.ignore_case":        noDialects,
	"filter.typed_rules":        noDialects,
	"filter.exclude_if_present": "the trees have no marker files",
	"rename_to":                 "the sources are directories",
	"record_md5":                "it replaces damaged copies that the model expects the comparison to skip",
	"filter.dir_markers":        "the trees have no directory markers",
	"preserve.mtime=upload":     "the model expects files to get the recorded time",
	"list":                      noList,
	"source.sse_c_key":          noTLS,
	"destination.sse_c_key":     noTLS,
	"set.cache_control":         noHeaders,
	"set.content_type":          noHeaders,
	"set.content_disposition":   noHeaders,
	"set.content_encoding":      noHeaders,
	"set.content_language":      noHeaders,
	"set.expires":               noHeaders,
	"set.metadata":              noHeaders,
	"set.only_copied":           noHeaders,
	"preserve.media_types":      noHeaders,
	"compare=rclone":            noHeaders,
	"set.tags":                  "the stores have no tags",
	"object_lock.mode":          noVersions,
	"object_lock.retain_until":  noVersions,
	"object_lock.legal_hold":    noVersions,
	"preserve.tags":             "the stores have no tags",
	"preserve.acl":              "the stores have no ACLs",
	"preserve.object_lock":      noVersions,
	"versions":                  noVersions,
	"remove_stale_markers":      noVersions,
	"migration.hide_newer":      noVersions,
	"at":                        noVersions,
	"restore.days":              noArchive,
	"restore.speed":             noArchive,
	"buckets.all":               noBuckets,
	"buckets.include":           noBuckets,
	"buckets.exclude":           noBuckets,
	"buckets.rename":            noBuckets,
	"buckets.allow_empty":       noBuckets,
	"buckets.create":            noBuckets,
	"buckets.settings":          noBuckets,
	"buckets.late_settings":     noBuckets,
	"buckets.existing":          noBuckets,
	"buckets.changed_rules":     noBuckets,
	"buckets.retained":          noBuckets,
	"unsupported":               noVersions,
	"filter.exclude_paths":      "it comes with the advice for migrations in waves",
	"preset":                    "it only stands for other keys",
	"migration.defer_tags":      "it comes with the preset",
	"migration.keep_newer":      "it comes with the preset",
	"migration.check":           "it comes with the preset",
	"migration.allow_lost_acls": "the model has no files with ACLs",
	"migration.allow_empty":     "only a remedy sets it",
	"migration.same_objects":    "it comes with the preset",
	"delete.allow_empty":        "the model expects an empty source to delete nothing",
	"watch.queue":               "the test runs no queue",
	"watch.source=webhook":      "the test sends no events, so the job could not know of changes",
	"move.enabled":              noMove,
	"move.min_age":              noMove,
	"move.accept_loss":          noMove,
	"move.overwrite":            noMove,
	"move.empty_dirs":           noMove,
	"move.handoff":              noMove,
	"move.prune_dirs":           noMove,
	"notify.mail":               "the test runs no mail server",

	"migration.users":               noAdminAPI,
	"migration.users_exclude":       noAdminAPI,
	"migration.users_revive":        noAdminAPI,
	"migration.revive":              "it applies only to going back, and brings back what the rules expect to stay removed",
	"migration.users_root_keys":     noAdminAPI,
	"migration.users_revoked":       noAdminAPI,
	"migration.users_other_buckets": noAdminAPI,
}

// decisiveKeys holds the keys that matter most to verdicts and guards. Half of the edits draw from it.
var decisiveKeys = []string{
	"filter.include", "filter.exclude", "filter.max_size", "compare", "update", "delete.mode", "watch",
}

// editableKeys holds every key that has values to draw.
var editableKeys = slices.DeleteFunc(conf.Keys(), func(key string) bool { return len(valuesOf(key)) == 0 })

// valuesOf returns the values that an edit of key can draw.
func valuesOf(key string) []string {
	if leftOut[key] != "" {
		return nil
	}
	return slices.DeleteFunc(slices.Concat(conf.Words(key), samples[key]), func(value string) bool {
		return leftOut[key+"="+value] != ""
	})
}

func TestEveryKeyIsEdited(t *testing.T) {
	keys := conf.Keys()
	for _, key := range keys {
		if leftOut[key] == "" && len(valuesOf(key)) == 0 {
			t.Errorf("job key %s is never edited; add values to samples, or a reason to leftOut", key)
		}
	}
	for key, values := range samples {
		for _, value := range values {
			if err := conf.New("sample").Assign(key + "=" + value); err != nil {
				t.Errorf("Assign(%s=%s) = %v, want no error", key, value, err)
			}
		}
	}
	for entry := range leftOut {
		if key, _, _ := strings.Cut(entry, "="); !slices.Contains(keys, key) || samples[entry] != nil {
			t.Errorf("leftOut has %s, want only job keys without samples", entry)
		}
	}
}
