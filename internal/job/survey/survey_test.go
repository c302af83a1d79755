package survey

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// configured is a store that has only configuration documents. Each is a string or an error.
type configured struct {
	store.VersionDestination
	store.VersionLocker
	documents map[store.BucketConfig]any
	mu        sync.Mutex
	requests  map[store.BucketConfig]int
	latency   time.Duration
}

func (c *configured) HandlesConfig(store.BucketConfig) bool { return true }

func (c *configured) ReadConfig(_ context.Context, name store.BucketConfig) ([]byte, error) {
	time.Sleep(c.latency)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests[name]++
	err, _ := c.documents[name].(error)
	text, _ := c.documents[name].(string)
	return []byte(text), err
}

func (c *configured) WriteConfig(context.Context, store.BucketConfig, []byte) error {
	return errors.ErrUnsupported
}

type documents = map[store.BucketConfig]any

func bucketWith(d documents) (*Bucket, *configured) {
	c := &configured{documents: d, requests: map[store.BucketConfig]int{}}
	return NewBucket(c, func(_ context.Context, operation func() error) error { return operation() }), c
}

const (
	enabled   = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	suspended = "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>"
	excluding = "<VersioningConfiguration><Status>Enabled</Status><ExcludedPrefixes><Prefix>work/</Prefix></ExcludedPrefixes>" +
		"<ExcludedPrefixes><Prefix>*/tmp</Prefix></ExcludedPrefixes><ExcludeFolders>true</ExcludeFolders></VersioningConfiguration>"
	locked = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>" +
		"<Mode>COMPLIANCE</Mode><Years>2</Years></DefaultRetention></Rule></ObjectLockConfiguration>"
)

var (
	errDenied = new(store.Permissions).Deny(&store.Error{Class: store.Auth, Err: errors.New("denied")})
	errBusy   = &store.Error{Class: store.Transient, Status: 500, Err: errors.New("busy")}
)

func TestReadStoresFactsWithoutDocuments(t *testing.T) {
	b, _ := bucketWith(documents{
		store.ConfigVersioning: excluding, store.ConfigObjectLock: locked,
		store.ConfigLifecycle: "<LifecycleConfiguration><Rule><Status>Enabled</Status><NoncurrentVersionExpiration><NoncurrentDays>1" +
			"</NoncurrentDays></NoncurrentVersionExpiration></Rule><Rule><Status>Disabled</Status><Transition><Days>1</Days>" +
			"</Transition></Rule></LifecycleConfiguration>",
		store.ConfigPolicy: errDenied, store.ConfigEncryption: errors.ErrUnsupported,
		store.ConfigNotification: "<NotificationConfiguration><QueueConfiguration><Queue>secret</Queue></QueueConfiguration></NotificationConfiguration>",
	})
	s := Read(t.Context(), &fsm.Spec{Type: fsm.TypeCopy, Buckets: fsm.BucketsSpec{Create: true}}, Pair{Source: b}, Choice{})
	want := fsm.BucketFacts{
		Settings: map[string]fsm.Fact{
			fsm.SettingVersioning: fsm.FactSet, fsm.SettingObjectLock: fsm.FactSet, fsm.SettingRetention: fsm.FactSet,
			fsm.SettingLifecycle: fsm.FactSet, fsm.SettingPolicy: fsm.FactUnknown, fsm.SettingEncryption: fsm.FactUnsupported,
			fsm.SettingNotifications: fsm.FactSet, fsm.SettingReplication: fsm.FactAbsent,
		},
		ExcludedPrefixes: []string{"work/", "*/tmp"}, ExcludesFolders: true, RetentionMode: "COMPLIANCE", RetentionDays: 730, Expires: true,
	}
	maps.DeleteFunc(s.Source.Settings, func(name string, fact fsm.Fact) bool { return want.Settings[name] == "" && fact == fsm.FactAbsent })
	if !reflect.DeepEqual(s.Source, want) {
		t.Errorf("Read returned the facts\n%+v, want\n%+v", s.Source, want)
	}
	if text, _ := json.Marshal(s); strings.Contains(string(text), "secret") {
		t.Errorf("the stored survey %s contains part of a document", text)
	}
	excluded := Excluded(&s.Source, "wo")
	for key, want := range map[string]bool{"rk/a": true, "x/tmp1": true, "x/": true, "rks": false, "x/work/a": false} {
		if got := excluded(key); got != want {
			t.Errorf("excluded(%q) = %t, want %t", key, got, want)
		}
	}
}

func TestPlainCopyReadsThreeDocumentsOnce(t *testing.T) {
	source, from := bucketWith(documents{store.ConfigVersioning: enabled, store.ConfigObjectLock: errBusy})
	destination, to := bucketWith(nil)
	spec, p := &fsm.Spec{Type: fsm.TypeCopy}, Pair{Source: source, Destination: destination}
	c, err := Choose(t.Context(), spec, p)
	Read(t.Context(), spec, p, c)
	found, _ := source.BucketFeatures(t.Context())
	want := map[store.BucketConfig]int{store.ConfigVersioning: 1, store.ConfigObjectLock: 1, store.ConfigWebsite: 1}
	if err != nil || found != store.FeatureVersions || !maps.Equal(from.requests, want) || len(to.requests) > 0 {
		t.Errorf("a plain copy found %v (error %v) with the requests %v and %v, want older versions with %v and none",
			found.Names(), err, from.requests, to.requests, want)
	}
}

func TestReadTakesOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, from := bucketWith(nil)
		destination, to := bucketWith(nil)
		from.latency, to.latency = 100*time.Millisecond, 100*time.Millisecond
		began := time.Now()
		Read(t.Context(), &fsm.Spec{Type: fsm.TypeCopy, Buckets: fsm.BucketsSpec{Create: true}}, Pair{Source: source, Destination: destination}, Choice{})
		if took := time.Since(began); took != from.latency || len(from.requests) != 8 || len(to.requests) != 8 {
			t.Errorf("Read took %v for the requests %v and %v, want %v for 8 documents each", took, from.requests, to.requests, from.latency)
		}
	})
}

func TestChoose(t *testing.T) {
	bucket := func(versioning, lock any) documents {
		return documents{store.ConfigVersioning: versioning, store.ConfigObjectLock: lock}
	}
	for name, c := range map[string]struct {
		source, destination documents
		update              bool
		strict, skipping    string // the results without and with unsupported: skip
	}{
		"no versioning":         {bucket("", ""), bucket(errDenied, ""), true, "current", "current"},
		"histories":             {bucket(enabled, locked), bucket(enabled, locked), true, "histories locks", "histories locks"},
		"both suspended":        {bucket(suspended, ""), bucket(suspended, ""), false, "histories", "histories"},
		"no locks":              {bucket(enabled, locked), bucket(enabled, ""), false, "error", "histories no-locks"},
		"no histories":          {bucket(enabled, locked), bucket(errors.ErrUnsupported, ""), false, "error", "current no-histories no-locks"},
		"denied":                {bucket(errDenied, ""), bucket(errDenied, ""), false, "error", "current no-histories"},
		"half denied":           {bucket(enabled, ""), bucket(errDenied, ""), false, "error", "error"},
		"temporary error":       {bucket(enabled, ""), bucket(errBusy, ""), false, "error", "error"},
		"unprotected by update": {bucket(excluding, ""), bucket(excluding, ""), true, "error", "error"},
	} {
		for unsupported, want := range map[string]string{"": c.strict, fsm.UnsupportedSkip: c.skipping} {
			source, _ := bucketWith(c.source)
			destination, _ := bucketWith(c.destination)
			spec := &fsm.Spec{
				Type: fsm.TypeCopy, Versions: fsm.VersionsAll, Unsupported: unsupported, Update: c.update, Preserve: fsm.Preserve{ObjectLock: true},
			}
			choice, err := Choose(t.Context(), spec, Pair{Source: source, Destination: destination})
			if got := describe(&choice, err); got != want {
				t.Errorf("%s: Choose with unsupported=%q returned %q (error %v), want %q", name, unsupported, got, err, want)
			}
		}
	}
}

func describe(c *Choice, err error) string {
	if err != nil {
		return "error"
	}
	word := func(set bool, text string) string { return map[bool]string{true: " " + text}[set] }
	return string(c.Mode) + word(c.Locks, "locks") + word(c.NoHistories, "no-histories") + word(c.NoLocks, "no-locks")
}
