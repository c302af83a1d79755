package jobservice

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// optionSample is a location of a scheme without an option, and two values that the option can have there.
type optionSample struct{ location, one, two string }

// optionSamples has one for each option of each scheme, by "SCHEME OPTION", else by "OPTION"; "@" in a location is the scheme.
func optionSamples() map[string]optionSample {
	const (
		anywhere = "@://bucket/?endpoint=http://127.0.0.1:1"
		named    = "@://bucket/?endpoint=http://one.example"
		azure    = "azblob://bucket/?account=sample&endpoint=http://127.0.0.1:1"
		tencent  = "cos://bucket-1250000000/?endpoint=http://one.example"
		list     = "urllist:https://one.example/list"
	)
	return map[string]optionSample{
		"endpoint":                {"@://bucket/", "http://127.0.0.1:1", "http://127.0.0.1:2"},
		"list_order":              {anywhere, "bytes", "none"},
		"path_style":              {named, "true", "false"},
		"bound_domain":            {named, "true", "false"},
		"multi_az":                {anywhere, "true", "false"},
		"region":                  {"@://bucket/", "cn-north-1", "cn-north-2"},
		"domain":                  {anywhere, "http://one.example", "http://two.example"},
		"empty_dirs":              {anywhere, "true", "false"},
		"profile":                 {anywhere, "one", "two"},
		"anonymous":               {anywhere + "&region=cn-north-1", "true", "false"},
		"requester_pays":          {anywhere, "true", "false"},
		"part_size":               {anywhere + "&region=cn-north-1", "8MiB", "16MiB"},
		"max_parts":               {anywhere + "&region=cn-north-1", "1000", "2000"},
		"acl":                     {anywhere + "&region=cn-north-1", "private", "public-read"},
		"sse":                     {anywhere + "&region=cn-north-1", "AES256", "kms"},
		"sse_kms_key_id":          {anywhere + "&region=cn-north-1", "one", "two"},
		"bos sse":                 {anywhere, "AES256", "aes256"},
		"cos acl":                 {tencent, "private", "public-read"},
		"cos sse":                 {tencent, "AES256", "kms"},
		"cos sse_kms_key_id":      {tencent, "one", "two"},
		"gs acl":                  {"gs://bucket/", "private", "public-read"},
		"oss forbid_overwrite":    {named + "&region=cn-hangzhou", "true", "false"},
		"azblob endpoint":         {"azblob://bucket/?account=sample", "http://127.0.0.1:1", "http://127.0.0.1:2"},
		"azblob account":          {"azblob://bucket/", "sample", "another"},
		"azblob path_style":       {azure, "true", "false"},
		"azblob list_order":       {azure, "bytes", "none"},
		"azblob api_version":      {azure, "2021-12-02", "2026-02-06"},
		"azblob anonymous":        {azure, "true", "false"},
		"azblob managed_identity": {"azblob://bucket/?account=sample", "true", "false"},
		"cos endpoint":            {"cos://bucket-1250000000/?region=ap-guangzhou", "http://127.0.0.1:1", "http://127.0.0.1:2"},
		"cos region":              {"cos://bucket-1250000000/", "ap-guangzhou", "ap-beijing"},
		"cos bound_domain":        {tencent, "true", "false"},
		"cos multi_az":            {tencent, "true", "false"},
		"cos list_order":          {tencent, "bytes", "none"},
		"oss endpoint":            {"oss://bucket/?region=cn-hangzhou", "http://127.0.0.1:1", "http://127.0.0.1:2"},
		"oss path_style":          {named + "&region=cn-hangzhou", "true", "false"},
		"oss bound_domain":        {named + "&region=cn-hangzhou", "true", "false"},
		"oss list_order":          {named + "&region=cn-hangzhou", "bytes", "none"},
		"oss signature":           {named + "&region=cn-hangzhou", "v1", "v4"},
		"oss profile":             {named + "&region=cn-hangzhou", "one", "two"},
		"oss links":               {named + "&region=cn-hangzhou", "skip", "follow"},
		"kodo region":             {"kodo://bucket/", "z0", "z1"},
		"kodo private":            {anywhere, "true", "false"},
		"kodo meta":               {anywhere, "stat", "head"},
		"gs anonymous":            {"gs://bucket/", "true", "false"},
		"gs multipart":            {"gs://bucket/", "true", "false"},
		"gs kms_key":              {"gs://bucket/", "projects/p/locations/l/keyRings/r/cryptoKeys/k", "projects/p/locations/l/keyRings/r/cryptoKeys/m"},
		"gs user_project":         {"gs://bucket/", "one", "two"},
		"file links":              {"file:///tmp/x/", "skip", "follow"},
		"file names":              {"file:///tmp/x/", "escape", "plain"},
		"file reflink":            {"file:///tmp/x/", "auto", "never"},
		"file empty_dirs":         {"file:///tmp/x/", "true", "false"},
		"file one_file_system":    {"file:///tmp/x/", "true", "false"},
		"urllist auth_host":       {list, "one.example", "two.example"},
		"urllist max_size":        {list, "1", "2"},
		"urllist header.":         {list, "one", "two"},
		"urllist list_encoding":   {list, "gbk", "big5"},
		"urllist url_column":      {list, "1", "2"},
		"urllist key_column":      {list, "1", "2"},
		"urllist size_column":     {list, "1", "2"},
		"urllist md5_column":      {list, "1", "2"},
		"urllist key_style":       {list, "", "unique"},
		"urllist columns":         {list, "1,2", "2,3"},
		"urllist cut":             {list, "one/", "two/"},
		"urllist cut_length":      {list, "20", "21"},
	}
}

// TestOptionsAreJudged walks all options of all providers: with each, either the credentials go where they went, or a change of it
// asks for them anew. An option without a judgement or a sample fails.
func TestOptionsAreJudged(t *testing.T) {
	samples, used := optionSamples(), map[string]bool{}
	for _, scheme := range job.Providers().Schemes() {
		options := job.Providers()[scheme].Options
		for _, name := range slices.Sorted(maps.Keys(options)) {
			key := scheme + " " + name
			if _, own := samples[key]; !own {
				key = name
			}
			sample, ok := samples[key]
			used[key] = true
			if !ok || options[name] == store.UnknownEffect {
				t.Errorf("option %s of %s: say in Options what it does to credentials, and give a sample here", name, scheme)
				continue
			}
			t.Run(scheme+" "+name, func(t *testing.T) {
				location := strings.Replace(sample.location, "@", scheme, 1)
				err := changeOption(t, location, name, sample)
				if harmless := options[name] == store.Harmless; harmless != (err == nil) {
					t.Errorf("an edit from %s to %s: %v; harmless: %v", sample.one, sample.two, err, harmless)
				}
				if err != nil && !strings.Contains(err.Error(), name+" of source.url changes; specify the value again") {
					t.Errorf("the refusal does not name the option: %v", err)
				}
			})
		}
	}
	for key := range samples {
		if !used[key] {
			t.Errorf("%s is no option of any provider", key)
		}
	}
}

// changeOption edits an option of the source of a job that keeps its secrets.
func changeOption(t *testing.T, location, name string, sample optionSample) error {
	t.Helper()
	if strings.HasSuffix(name, ".") {
		name += "X-Sample"
	}
	with := func(value string) string {
		if value == "" {
			return location
		}
		sep := "?"
		if strings.Contains(location, "?") {
			sep = "&"
		}
		return location + sep + name + "=" + url.QueryEscape(value)
	}
	return editSource(t, sideText{URL: with(sample.one)}, sideText{URL: with(sample.two)})
}

// sideText is a source and its list.
type sideText struct{ URL, KeysFrom string }

// editSource changes where the source of a job is, secrets masked.
func editSource(t *testing.T, before, now sideText) error {
	t.Helper()
	text := func(s sideText, secret string) []byte {
		source := map[string]string{"url": s.URL, "access_key": secret, "secret_key": secret}
		data, err := json.Marshal(map[string]any{"id": "j", "type": "list", "source": source, "filter": map[string]string{"keys_from": s.KeysFrom}})
		if err != nil {
			t.Fatal(err)
		}
		if s.KeysFrom == "" {
			return []byte(strings.Replace(string(data), `"keys_from":""`, "", 1))
		}
		return data
	}
	b := newEditBench(t)
	b.specs.Env.Stores = job.Providers()
	c, err := b.specs.Submission(t.Context(), text(before, "secret"), []byte("0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	j := &fsm.Job{ID: c.ID, Nonce: c.Nonce, Spec: c.Spec, Type: c.Kind}
	_, err = b.specs.Edit(t.Context(), j, text(now, job.MaskedSecret))
	return err
}

// TestSecretsFollowNoList: the store that a list is in gets the credentials of its source, so that they are asked for anew where
// the list moves to another store.
func TestSecretsFollowNoList(t *testing.T) {
	const source, urls = "s3://a/?endpoint=http://one:1", "urllist:s3://a/list?endpoint=http://one:1"
	for name, test := range map[string]struct {
		before, now sideText
		want        string // "": allowed
	}{
		"a list beside the objects": {sideText{source, ""}, sideText{source, "s3://a/list?endpoint=http://one:1"}, ""},
		"a list elsewhere":          {sideText{source, ""}, sideText{source, "s3://a/list?endpoint=http://mine:1"}, "filter.keys_from changes"},
		"its endpoint": {sideText{source, "s3://b/list?endpoint=http://one:1"},
			sideText{source, "s3://b/list?endpoint=http://mine:1"}, "endpoint of filter.keys_from changes"},
		"its name":                   {sideText{source, "s3://b/list?endpoint=http://one:1"}, sideText{source, "s3://b/more?endpoint=http://one:1"}, ""},
		"a list without credentials": {sideText{source, ""}, sideText{source, "https://mine/list"}, ""},
		"no list any more":           {sideText{source, "s3://b/list?endpoint=http://one:1"}, sideText{source, ""}, ""},
		"a list of URLs":             {sideText{urls, ""}, sideText{"urllist:s3://a/list?endpoint=http://mine:1", ""}, "endpoint of source.url changes"},
		"a list of URLs, its name":   {sideText{urls, ""}, sideText{"urllist:s3://a/more?endpoint=http://one:1", ""}, ""},
		"a list of URLs, other hosts": {sideText{"urllist:https://one/list?auth_host=one", ""},
			sideText{"urllist:https://one/list?auth_host=one,mine", ""}, "auth_host of source.url changes"},
	} {
		t.Run(name, func(t *testing.T) {
			err := editSource(t, test.before, test.now)
			if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(fmt.Sprint(err), test.want)) {
				t.Errorf("%v, want %q", err, test.want)
			}
		})
	}
}

// TestJobKeysAreJudged walks all keys of a job: what is not in this table may send credentials to where nobody looks.
func TestJobKeysAreJudged(t *testing.T) {
	directs := []string{"source.url", "destination.url", "filter.keys_from"}          // see credentialPlaces
	directs = append(directs, "buckets.include", "buckets.exclude", "buckets.rename") // see widenedSelection
	directs = append(directs, "watch.queue")                                          // see ChangedCredentialTarget
	// See checkMayCarryUsers.
	directs = append(directs, "migration.users", "migration.users_exclude", "migration.users_revoked", "migration.users_other_buckets",
		"migration.users_root_keys", "migration.users_revive")
	harmless := []string{
		"migration.revive",
		"id", "type", "filter.include", "filter.exclude", "filter.since", "filter.min_size", "compare", "verify", "verify_until", "task.objects", "task.bytes",
		"preserve.metadata", "preserve.tags", "preserve.acl", "preserve.storage_class", "preserve.encryption", "preserve.mtime", "preserve.md5",
		"preserve.content_type", "preserve.media_types", "preserve.md5_hex", "record_md5",
		"preserve.owner", "preserve.hard_links", "preserve.xattrs", "preserve.dir_times", "preserve.redirects", "preserve.refresh", "remove_stale_markers",
		"migration", "migration.keep_newer", "migration.check", "delete.allow_empty", "delete.strict",
		"migration.allow_empty", "migration.allow_lost_acls", "buckets.allow_empty",
		"migration.hide_newer", "migration.same_objects", "migration.defer_tags",
		"archived", "restore.days", "restore.speed", "delete.mode", "delete.max", "delete.max_share", "delete.allowance", "delete.trash",
		"rename_to", "update", "backup_dir", "log_files", "multipart.threshold", "multipart.part_size", "server_side_copy",
		"max_failures", "require_match", "retries", "on_error", "limits.bandwidth", "limits.requests", "priority",
		"limits.host_connections", "limits.host_requests",
		"schedule.every", "schedule.cron", "schedule.zone", "schedule.until_settled",
		"window", "stop_after.bytes", "stop_after.objects", "stop_after.duration",
		"watch", "watch.source", "watch.interval", "watch.max_lag",
		"placement.labels", "placement.nodes",
		"buckets.all", "buckets.create", "buckets.settings", "versions", "at", "preserve.object_lock",
		"filter.patterns", "filter.rclone_rules", "filter.ignore_case", "filter.typed_rules", "filter.exclude_if_present",
		"filter.rules", "filter.max_size", "filter.min_age", "filter.max_age", "delete.excluded", "delete.prune_dirs",
		"filter.exclude_paths", "filter.keys_required", "filter.dir_markers", "preset", "unsupported", "buckets.late_settings",
		"buckets.existing", "buckets.changed_rules", "buckets.retained",
		"move.enabled", "move.min_age", "move.accept_loss", "move.overwrite", "move.prune_dirs", "move.empty_dirs", "move.handoff",
		"set.cache_control", "set.content_type", "set.content_disposition", "set.content_encoding", "set.content_language",
		"set.expires", "set.metadata", "set.tags", "set.only_copied", "object_lock.mode", "object_lock.retain_until", "object_lock.legal_hold",
		"list",        // an uploaded text; credentials go to the hosts of auth_host only, whatever URLs it has
		"notify.mail", // reports name no secrets
	}
	for _, key := range conf.Keys() {
		if !conf.IsSecret(key) && !slices.Contains(directs, key) && !slices.Contains(harmless, key) {
			t.Errorf("key %s: does it decide where credentials go? If so, it belongs into credentialPlaces", key)
		}
	}
}

// TestReachIsDocumented: the page on what jobs reach names all that decides where credentials go.
func TestReachIsDocumented(t *testing.T) {
	names := map[string]bool{"source.url": true, "destination.url": true, "filter.keys_from": true, "paths": true, "token-hosts": true}
	for _, scheme := range job.Providers().Schemes() {
		for name, effect := range job.Providers()[scheme].Options {
			if effect != store.Harmless {
				names[name] = true
			}
		}
	}
	for _, page := range []string{"../../../docs/reference/security.md", "../../../docs/zh/reference/security.md"} {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for name := range names {
			if !strings.Contains(string(text), "`"+name+"`") {
				t.Errorf("%s does not name %s", page, name)
			}
		}
	}
}
