package conf

import (
	"encoding/hex"
	"fmt"
	"net/mail"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
)

// key describes one key of the job file format. The key table drives parsing, --set and its
// completion, suggestions in errors, comparison of job configurations, and the check of the manual.
type key struct {
	path     string
	set      func(*Job, value) *problem // nil if the key is a mapping
	words    []string                   // allowed values, if the key is an enumeration
	secret   bool
	live     bool // the key can be changed while the job is running
	harmless bool // changing the key cannot change the result of a pass; implied by live
	identity bool // changing the key makes it a different job
}

// keyTable returns all keys in documentation order, with parents before their children.
func keyTable() []key {
	return slices.Concat([]key{
		fieldKey("id", func(j *Job) *string { return &j.ID }, value.jobID),
		markIdentity(enumKey("type", func(j *Job) *string { return &j.Type }, fsm.TypeCopy, fsm.TypeVerify, fsm.TypeList)),
		defaultedEnumKey("preset", func(j *Job) *string { return &j.Preset }, "none", PresetMigrate),
	}, sideKeys("source", func(j *Job) *Side { return &j.Source }), sideKeys("destination", func(j *Job) *Side { return &j.Destination }), []key{
		{path: "filter"},
		{path: "filter.include", set: func(j *Job, v value) *problem { return j.setPatterns("filter.include", &j.Filter.Include, v) }},
		{path: "filter.exclude", set: func(j *Job, v value) *problem { return j.setPatterns("filter.exclude", &j.Filter.Exclude, v) }},
		{path: "filter.rules", set: setRules},
	}, dialectKeys(), []key{
		fieldKey("filter.since", func(j *Job) *time.Time { return &j.Filter.Since }, orOff(value.time)),
		fieldKey("filter.min_size", func(j *Job) *int64 { return &j.Filter.MinSize }, sizeFrom(0)),
		fieldKey("filter.max_size", func(j *Job) **int64 { return &j.Filter.MaxSize }, orOff(value.maxSize)),
		fieldKey("filter.min_age", func(j *Job) *fsm.Age { return &j.Filter.MinAge }, value.age),
		fieldKey("filter.max_age", func(j *Job) *fsm.Age { return &j.Filter.MaxAge }, value.age),
		{path: "filter.dir_markers", set: func(j *Job, v value) *problem {
			selected, bad := v.boolean()
			j.Filter.NoDirMarkers = !selected
			return bad
		}},
		fieldKey("filter.keys_from", func(j *Job) *string { return &j.Filter.KeysFrom }, textOf("the path or URL of a key list")),
		fieldKey("filter.keys_required", func(j *Job) *bool { return &j.Filter.KeysRequired }, value.boolean),
		enumKey("compare", func(j *Job) *string { return &j.Compare }, "default", "always", "missing", "size", "mtime", "etag", "checksum", "aws", "rclone"),
		{path: "verify", words: verifications(), set: setVerify},
		fieldKey("verify_until", func(j *Job) *time.Time { return &j.VerifyUntil }, value.time),
		fieldKey("record_md5", func(j *Job) *bool { return &j.RecordMD5 }, value.boolean),
		{path: "task"},
		markHarmless(fieldKey("task.objects", func(j *Job) *int64 { return &j.Task.Objects }, intRange[int64](1, 10_000_000))),
		markHarmless(fieldKey("task.bytes", func(j *Job) *int64 { return &j.Task.Bytes }, sizeFrom(1))),
		{path: "preserve"},
		fieldKey("preserve.metadata", func(j *Job) *bool { return &j.Preserve.Metadata }, value.boolean),
		fieldKey("preserve.tags", func(j *Job) *bool { return &j.Preserve.Tags }, value.boolean),
		fieldKey("preserve.acl", func(j *Job) *bool { return &j.Preserve.ACL }, value.boolean),
		fieldKey("preserve.storage_class", func(j *Job) *string { return &j.Preserve.StorageClass }, value.storageClass),
		fieldKey("preserve.encryption", func(j *Job) *bool { return &j.Preserve.Encryption }, value.boolean),
		defaultedEnumKey("preserve.mtime", func(j *Job) *string { return &j.Preserve.MTime }, "auto", "always", "upload"),
		fieldKey("preserve.md5", func(j *Job) *bool { return &j.Preserve.MD5 }, value.boolean),
		fieldKey("preserve.md5_hex", func(j *Job) *bool { return &j.Preserve.MD5Hex }, value.boolean),
		fieldKey("preserve.owner", func(j *Job) *bool { return &j.Preserve.Owner }, value.boolean),
		fieldKey("preserve.hard_links", func(j *Job) *bool { return &j.Preserve.HardLinks }, value.boolean),
		fieldKey("preserve.xattrs", func(j *Job) *bool { return &j.Preserve.Xattrs }, value.boolean),
		fieldKey("preserve.dir_times", func(j *Job) *bool { return &j.Preserve.DirTimes }, value.boolean),
		fieldKey("preserve.object_lock", func(j *Job) *bool { return &j.Preserve.ObjectLock }, value.boolean),
		fieldKey("preserve.redirects", func(j *Job) *bool { return &j.Preserve.Redirects }, value.boolean),
		fieldKey("preserve.refresh", func(j *Job) *bool { return &j.Preserve.Refresh }, value.boolean),
		{path: "preserve.content_type", set: func(j *Job, v value) *problem {
			found, bad := v.boolean()
			j.Preserve.NoContentType = !found
			return bad
		}},
		defaultedEnumKey("preserve.media_types", func(j *Job) *string { return &j.Preserve.MediaTypes }, "brigade", "rclone", "aws"),
		enumKey("archived", func(j *Job) *string { return &j.Archived }, "fail", "skip", "restore"),
		{path: "restore"},
		markHarmless(fieldKey("restore.days", func(j *Job) *int { return &j.Restore.Days }, intRange[int](1, 365))),
		markHarmless(fieldKey("restore.speed", func(j *Job) *string { return &j.Restore.Speed }, value.restoreSpeed)),
		markHarmless(fieldKey("require_match", func(j *Job) *bool { return &j.RequireMatch }, value.boolean)),
		markLive(fieldKey("max_failures", func(j *Job) *int64 { return &j.MaxFailures }, intRange[int64](1, 1<<53))),
	}, scheduleKeys(), watchKeys(), stopKeys(), deleteKeys(), moveKeys(), overwriteKeys(),
		allHarmless(slices.Concat(multipartKeys(), serverCopyKeys(), failureKeys(), placementKeys())), bucketKeys(), versionKeys(), setKeys(), []key{
			{path: "limits"},
			markLive(fieldKey("limits.bandwidth", func(j *Job) *string { return &j.Limits.Bandwidth }, value.rates)),
			markLive(fieldKey("limits.requests", func(j *Job) *string { return &j.Limits.Requests }, value.requestRates)),
			markLive(fieldKey("limits.host_connections", func(j *Job) *string { return &j.Limits.HostConnections }, value.hostConnections)),
			markLive(fieldKey("limits.host_requests", func(j *Job) *string { return &j.Limits.HostRequests }, value.hostRequests)),
			fieldKey("list", func(j *Job) *string { return &j.List }, value.uploadedList),
			{path: "notify"},
			markLive(key{path: "notify.mail", set: func(j *Job, v value) *problem { return setAddresses(&j.Notify.Mail, v) }}),
			markLive(fieldKey("priority", func(j *Job) *int { return &j.Priority }, intRange[int](-MaxPriority, MaxPriority))),
		})
}

func sideKeys(name string, side func(*Job) *Side) []key {
	secret := func(field string, at func(*Side) *Secret) key {
		return key{path: name + "." + field, secret: true, live: true, set: func(j *Job, v value) *problem { return setSecret(at(side(j)), v) }}
	}
	return []key{
		{path: name},
		markIdentity(fieldKey(name+".url", func(j *Job) *string { return &side(j).URL }, textOf("a store URL such as s3://bucket/prefix, or a path"))),
		secret("access_key", func(s *Side) *Secret { return &s.AccessKey }),
		secret("secret_key", func(s *Side) *Secret { return &s.SecretKey }),
		secret("session_token", func(s *Side) *Secret { return &s.SessionToken }),
		// Unlike a credential, this key determines what the job writes, so it is not live.
		{path: name + "." + CustomerKeyField, secret: true, set: func(j *Job, v value) *problem {
			return setSecret(&side(j).CustomerKey, v)
		}},
	}
}

func markLive(k key) key {
	k.live = true
	return k
}

func markHarmless(k key) key {
	k.harmless = true
	return k
}

func allHarmless(keys []key) []key {
	for i := range keys {
		keys[i].harmless = true
	}
	return keys
}

func markIdentity(k key) key {
	k.identity = true
	return k
}

// fieldKey returns a key whose value is parsed by read and stored in a field of the job.
func fieldKey[T any](path string, at func(*Job) *T, read func(value) (T, *problem)) key {
	return key{path: path, set: func(j *Job, v value) (bad *problem) {
		*at(j), bad = read(v)
		return bad
	}}
}

// enumKey returns a key whose value must be one of words.
func enumKey(path string, at func(*Job) *string, words ...string) key {
	k := fieldKey(path, at, func(v value) (string, *problem) { return v.oneOf(words) })
	k.words = words
	return k
}

// defaultedEnumKey is like enumKey, but stores the first word as "", which matches jobs stored
// before the key existed.
func defaultedEnumKey(path string, at func(*Job) *string, words ...string) key {
	return key{path: path, words: words, set: func(j *Job, v value) (bad *problem) {
		*at(j), bad = v.oneOf(words)
		if *at(j) == words[0] {
			*at(j) = ""
		}
		return bad
	}}
}

func textOf(allowed string) func(value) (string, *problem) {
	return func(v value) (string, *problem) { return v.scalar(allowed) }
}

func sizeFrom(lowest int64) func(value) (int64, *problem) {
	return func(v value) (int64, *problem) { return v.size(lowest) }
}

func intRange[T int | int64](lowest, highest int64) func(value) (T, *problem) {
	return func(v value) (T, *problem) {
		n, bad := v.count(lowest, highest)
		return T(n), bad
	}
}

// keyAt returns the key with the given dotted path, or the zero key if there is none.
func keyAt(path string) key { return keysByPath()[path] }

// keysByPath returns an index of keyTable. Every command looks up many keys to register its flags.
var keysByPath = sync.OnceValue(func() map[string]key {
	byPath := map[string]key{}
	for _, k := range keyTable() {
		byPath[k.path] = k
	}
	return byPath
})

// Words returns the allowed values of an enumerated key, or nil for any other key.
func Words(path string) []string { return slices.Clone(keyAt(path).words) }

// IsSecret reports whether the key with the given dotted path holds a secret.
func IsSecret(path string) bool { return keyAt(path).secret }

// IsLive reports whether the key can be changed while the job is running. Such keys include limits
// and recipients, which the leader reads continuously, and credentials.
func IsLive(path string) bool { return keyAt(path).live || path == SecretHeadersKey }

// IsHarmless reports whether the key only affects how a job does its work. An edit of any other key
// invalidates the results of the job's passes.
func IsHarmless(path string) bool { return keyAt(path).harmless || IsLive(path) }

// IsIdentity reports whether changing the key makes the job a different job.
func IsIdentity(path string) bool { return keyAt(path).identity }

// ValidID reports whether id is a valid job ID: 1 to 128 characters from a-z, A-Z, 0-9, ".", "_"
// and "-". The IDs "." and ".." are invalid because they cannot be used as directory names.
func ValidID(id string) bool {
	return regexp.MustCompile(`^[a-zA-Z0-9._-]{1,128}$`).MatchString(id) && id != "." && id != ".."
}

func (v value) jobID() (string, *problem) {
	return parseScalar(v, "1 to 128 characters from a-z A-Z 0-9 . _ -", func(text string) (string, error) {
		if !ValidID(text) {
			return "", fmt.Errorf("%q is not a valid job ID", text)
		}
		return text, nil
	})
}

func (v value) uploadedList() (string, *problem) {
	return parseScalar(v, "segment: followed by 64 hexadecimal digits (ctl add sets this automatically)", func(text string) (string, error) {
		digits, ok := strings.CutPrefix(text, ListPrefix)
		if raw, err := hex.DecodeString(digits); !ok || err != nil || len(raw) != 32 {
			return "", fmt.Errorf("%q is not a valid reference to an uploaded list", text)
		}
		return text, nil
	})
}

func setSecret(s *Secret, v value) *problem {
	const allowed = "a literal value, env:NAME or file:PATH"
	text, bad := v.scalar(allowed)
	if bad != nil {
		return bad
	}
	got := Secret{ref: text}
	switch {
	case text == "env:" || text == "file:":
		return &problem{"missing name after " + text, allowed}
	case v.flag && !got.IsReference():
		return &problem{"secrets cannot be passed on the command line, where other users can read them", "env:NAME or file:PATH"}
	}
	*s = got
	return nil
}

// Limits on a job's email recipients.
const (
	maxAddresses = 20
	maxAddress   = 250 // in bytes
)

func setAddresses(to *[]string, v value) *problem {
	const allowed = "a list of email addresses, such as [ops@example.com]"
	if v.kind == scalar && strings.TrimSpace(v.text) == "" {
		*to = nil // an empty value removes all addresses
		return nil
	}
	entries, bad := v.entries(allowed)
	if bad != nil {
		return bad
	}
	var texts, all []string
	for _, e := range entries {
		texts = append(texts, e.split(e.text)...)
	}
	for _, text := range texts {
		text = strings.TrimSpace(text)
		a, err := mail.ParseAddress(text)
		if err != nil || len(a.Address) > maxAddress || strings.ContainsAny(text, "\r\n") {
			return &problem{fmt.Sprintf("%.100q is not a valid email address", text), allowed}
		}
		if !slices.Contains(all, a.Address) {
			all = append(all, a.Address)
		}
	}
	if len(all) > maxAddresses {
		return &problem{fmt.Sprintf("too many addresses (%d)", len(all)), fmt.Sprintf("at most %d addresses", maxAddresses)}
	}
	*to = all
	return nil
}

// className matches the names that providers use for storage classes and restore tiers.
var className = lazyre.New(`^[A-Za-z0-9_-]{1,64}$`)

func (v value) storageClass() (string, *problem) {
	const allowed = "keep, default, or one of the destination's storage classes, such as STANDARD_IA"
	return parseScalar(v, allowed, func(text string) (string, error) {
		if !className.MatchString(text) {
			return "", fmt.Errorf("%q is not a valid storage class", text)
		}
		if lower := strings.ToLower(text); lower == ClassKeep || lower == ClassDefault {
			return lower, nil
		}
		return text, nil
	})
}

func (v value) restoreSpeed() (string, *problem) {
	const allowed = "one of the source's restore tiers, such as Standard, Bulk or Expedited"
	return parseScalar(v, allowed, func(text string) (string, error) {
		if !className.MatchString(text) {
			return "", fmt.Errorf("%q is not a valid restore speed", text)
		}
		return text, nil
	})
}

// apply sets every key in the mapping m.
func (j *Job) apply(parent string, m value) error {
	seen := map[string]bool{}
	fields := m.fields
	if i := slices.IndexFunc(fields, func(f field) bool { return strings.TrimPrefix(parent+"."+f.name, ".") == dialectKey }); i > 0 {
		fields = slices.Concat(fields[i:i+1], fields[:i], fields[i+1:]) // The dialect decides how patterns are parsed.
	}
	for _, f := range fields {
		path := f.name
		if parent != "" {
			path = parent + "." + f.name
		}
		// do not echo the name: it may be part of a secret
		if (parent == "source" || parent == "destination") && f.val.kind == null && keyAt(path).path == "" {
			return f.at.fail(parent, &problem{"contains an unknown key without a value", "key: value (quote any value that contains a comma)"})
		}
		if seen[path] {
			return f.at.fail(path, &problem{"duplicate key", ""})
		}
		seen[path] = true
		if err := j.set(path, f.at, f.val); err != nil {
			return err
		}
	}
	return nil
}

// set assigns v to the key at path. If the key is a mapping, set assigns each key in it.
func (j *Job) set(path string, at position, v value) error {
	if label, ok := strings.CutPrefix(path, labelsKey+"."); ok {
		return j.set(labelsKey, at, withPair(j.Placement.Labels, label, v))
	}
	if bucket, ok := strings.CutPrefix(path, renameKey+"."); ok {
		return j.set(renameKey, at, withPair(j.Buckets.Rename, bucket, v))
	}
	if key, name, pairs := j.pairsAt(path); key != "" {
		return j.set(key, at, withEntry(pairs, name, v))
	}
	k := keyAt(path)
	if err := k.check(path, at); err != nil {
		return err
	}
	switch {
	case path == watchKey && v.kind == mapping:
		j.enableWatch()
	case k.set != nil:
		if bad := k.set(j, v); bad != nil {
			return at.fail(path, bad)
		}
		j.written[path] = at
		return nil
	case v.kind == null:
		return nil
	case v.kind != mapping:
		return at.fail(path, &problem{"is " + v.kind.String() + ", but must be a mapping", strings.Join(children(path, keyTable()), ", ")})
	}
	return j.apply(path, v)
}

// check returns an error if k is the zero key, which means that path is unknown.
func (k key) check(path string, at position) error {
	if k.path == "" {
		return at.fail(path, unknownKey(path, keyTable()))
	}
	return nil
}

// children returns the names of the keys directly under parent.
func children(parent string, all []key) []string {
	var names []string
	for _, k := range all {
		dir, name, nested := cutLast(k.path)
		if nested && dir == parent || !nested && parent == "" {
			names = append(names, name)
		}
	}
	return names
}

func cutLast(path string) (dir, name string, nested bool) {
	i := strings.LastIndexByte(path, '.')
	if i < 0 {
		return "", path, false
	}
	return path[:i], path[i+1:], true
}

// unknownKey describes an unknown key. It suggests a similar key in the same mapping or, failing
// that, a matching key elsewhere.
func unknownKey(path string, all []key) *problem {
	dir, name, _ := cutLast(path)
	siblings := children(dir, all)
	hint := suggest.DidYouMean(name, siblings)
	if hint == "" {
		var paths, names []string
		for _, k := range all {
			_, last, _ := cutLast(k.path)
			if last == name {
				paths = append(paths, k.path)
			}
			names = append(names, k.path)
		}
		if hint = suggest.DidYouMean(path, names); len(paths) > 0 {
			hint = fmt.Sprintf(", did you mean %q?", paths[0])
		}
	}
	return &problem{"unknown key" + hint, strings.Join(siblings, ", ")}
}
