package survey

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Retry repeats an operation while its error is retryable.
type Retry func(ctx context.Context, operation func() error) error

// Bucket reads the settings of one bucket. It requests each document once, and remembers the
// result. It is safe for concurrent use.
type Bucket struct {
	Tiers *TierCache // may be nil

	store   store.Source
	retry   Retry
	missing bool // the bucket has yet to be created

	mu        sync.Mutex
	documents map[store.BucketConfig]*response

	inspected sync.Once // guards the results of the store's own BucketFeatures
	features  store.Features
	hidden    bool
}

// response is the result of reading one document.
type response struct {
	mu       sync.Mutex // held during the request, so that concurrent callers share its result
	known    bool
	document []byte
	err      error
	parsed   map[string]parsedSetting // by name; a document can be a long listing if the server ignored the query
}

// parsedSetting is the result of setting.Parse.
type parsedSetting struct {
	value setting.Value
	err   error
}

// NewBucket returns the bucket of an open store. It sends no request.
func NewBucket(s store.Source, retry Retry) *Bucket {
	return &Bucket{store: s, retry: retry, documents: map[store.BucketConfig]*response{}}
}

// MissingBucket returns a bucket that the job would create. It has no settings.
func MissingBucket(s store.Source) *Bucket {
	b := NewBucket(s, nil)
	b.missing = true
	return b
}

// Handles reports whether Brigade can read a setting in this kind of store.
func (b *Bucket) Handles(name string) bool {
	c, ok := b.store.(store.BucketConfigurer)
	return ok && c.HandlesConfig(setting.ConfigOf(name))
}

// Setting returns the value of a setting. After an error, the value is unknown. A request that failed
// temporarily in an earlier call is sent again.
func (b *Bucket) Setting(ctx context.Context, name string) (setting.Value, error) {
	r := b.responseTo(setting.ConfigOf(name))
	r.mu.Lock()
	if store.ClassOf(r.err).MayPass() {
		r.known = false
	}
	r.mu.Unlock()
	return b.setting(ctx, name, b.retry)
}

// PolicyUsesTags reports whether the bucket's policy has a condition on object tags. It assumes so during
// an outage, but not if the policy may never be read.
func (b *Bucket) PolicyUsesTags(ctx context.Context) bool {
	policy, err := b.Setting(ctx, fsm.SettingPolicy)
	return store.ClassOf(err).MayPass() || setting.UsesObjectTags(fsm.SettingPolicy, policy)
}

// responseTo returns the entry for a document, and creates it if necessary.
func (b *Bucket) responseTo(config store.BucketConfig) *response {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.documents[config] == nil {
		b.documents[config] = new(response)
	}
	return b.documents[config]
}

// Peek is like Setting, but does not repeat a failed request. It is for settings that the job can
// do without.
func (b *Bucket) Peek(ctx context.Context, name string) (setting.Value, error) {
	return b.setting(ctx, name, func(_ context.Context, operation func() error) error { return operation() })
}

// prefetch requests the documents of the named settings concurrently. Peek then returns the results.
func (b *Bucket) prefetch(ctx context.Context, names ...string) {
	var reading sync.WaitGroup
	byDocument := map[store.BucketConfig]string{}
	for _, name := range names {
		byDocument[setting.ConfigOf(name)] = name
	}
	for _, name := range byDocument {
		reading.Go(func() {
			// After a panic the document is still unknown, so the caller's own request raises it again.
			_ = store.CatchPanic(func() error {
				_, err := b.Peek(ctx, name)
				return err
			})
		})
	}
	reading.Wait()
}

func (b *Bucket) setting(ctx context.Context, name string, retry Retry) (setting.Value, error) {
	if !b.Handles(name) {
		return setting.Value{Unsupported: true}, nil
	}
	config := setting.ConfigOf(name)
	r := b.responseTo(config)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.known && !b.missing {
		r.err = retry(ctx, func() (err error) {
			r.document, err = b.store.(store.BucketConfigurer).ReadConfig(ctx, config)
			return err
		})
		r.known, r.parsed = true, nil
	}
	switch {
	case errors.Is(r.err, errors.ErrUnsupported):
		return setting.Value{Unsupported: true}, nil
	case r.err != nil:
		return setting.Value{}, r.err
	}
	p, ok := r.parsed[name]
	if !ok {
		p.value, p.err = setting.Parse(name, r.document)
		if r.parsed == nil {
			r.parsed = map[string]parsedSetting{}
		}
		r.parsed[name] = p
	}
	if p.err != nil {
		return p.value, &store.Error{Op: "get " + string(config), Class: store.Permanent, Err: p.err}
	}
	return p.value, nil
}

// Versioning returns the facts about the bucket's versioning.
func (b *Bucket) Versioning(ctx context.Context) (fsm.BucketFacts, error) {
	var facts fsm.BucketFacts
	v, err := b.Setting(ctx, fsm.SettingVersioning)
	addFact(&facts, fsm.SettingVersioning, v, err)
	return facts, err
}

// BucketFeatures implements store.BucketInspector without repeating the survey's requests.
func (b *Bucket) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	if !b.Handles(fsm.SettingObjectLock) { // The vendor has its own formats.
		if inspector, ok := b.store.(store.BucketInspector); ok {
			b.inspected.Do(func() { b.features, b.hidden = inspector.BucketFeatures(ctx) })
		}
		return b.features, b.hidden
	}
	b.prefetch(ctx, featureSettings...)
	versioning, err := b.Peek(ctx, fsm.SettingVersioning)
	lock, _ := b.Peek(ctx, fsm.SettingObjectLock)
	website, _ := b.Peek(ctx, fsm.SettingWebsite)
	found = store.FeatureVersions.If(versioning.IsSet()) | store.FeatureRedirect.If(website.IsSet()) |
		(store.FeatureRetention | store.FeatureLegalHold).If(lock.IsSet())
	return found, store.ClassOf(err) == store.Auth || store.Retryable(err)
}

// details is the union of the parts of XML settings that fsm.BucketFacts holds.
type details struct {
	Status         string
	Excluded       []string `xml:"ExcludedPrefixes>Prefix"`
	ExcludeFolders bool
	Rules          []struct {
		Status    string
		Retention struct {
			Mode        string
			Days, Years int
		} `xml:"DefaultRetention"`
		Algorithm string `xml:"ApplyServerSideEncryptionByDefault>SSEAlgorithm"`
		Others    []struct {
			XMLName xml.Name
		} `xml:",any"`
	} `xml:"Rule"`
}

// maxWord is the maximum length in bytes of a server's word, such as an algorithm, in the facts.
const maxWord = 32

// addFact adds the result of reading a setting to facts.
func addFact(facts *fsm.BucketFacts, name string, v setting.Value, err error) {
	if facts.Settings == nil {
		facts.Settings = map[string]fsm.Fact{}
	}
	if v.BlocksSSEC {
		facts.Settings[fsm.SettingBlocksSSEC] = fsm.FactSet
	}
	switch {
	case err != nil || v.IsSet() && addDetails(facts, name, v) != nil:
		facts.Settings[name] = fsm.FactUnknown
	case v.Unsupported:
		facts.Settings[name] = fsm.FactUnsupported
	case v.IsSet():
		facts.Settings[name] = fsm.FactSet
	default:
		facts.Settings[name] = fsm.FactAbsent
	}
}

func addDetails(facts *fsm.BucketFacts, name string, v setting.Value) error {
	if name == fsm.SettingPolicy {
		facts.Public = setting.IsPublic(v)
		return nil
	}
	var d details
	if err := xml.Unmarshal(v.Document, &d); err != nil {
		return fmt.Errorf("invalid %s: %w", name, err)
	}
	if name == fsm.SettingVersioning {
		facts.Suspended, facts.ExcludedPrefixes, facts.ExcludesFolders = d.Status == "Suspended", d.Excluded, d.ExcludeFolders
		tooLong := func(prefix string) bool { return len(prefix) > fsm.MaxExcludedPrefix }
		if len(d.Excluded) > fsm.MaxExcludedPrefixes || slices.ContainsFunc(d.Excluded, tooLong) {
			facts.ExcludedPrefixes = []string{"*"} // No key can be trusted to have versions.
		}
	}
	for _, rule := range d.Rules {
		switch {
		case name == fsm.SettingRetention:
			facts.RetentionMode = clip.Fit(rule.Retention.Mode, maxWord, "")
			facts.RetentionDays = rule.Retention.Days + 365*rule.Retention.Years
		case name == fsm.SettingEncryption:
			facts.Encryption = clip.Fit(rule.Algorithm, maxWord, "")
		case name == fsm.SettingLifecycle && rule.Status == "Enabled":
			for _, action := range rule.Others {
				facts.Expires = facts.Expires || strings.HasSuffix(action.XMLName.Local, "Expiration")
				facts.Transitions = facts.Transitions || strings.HasSuffix(action.XMLName.Local, "Transition")
			}
		}
	}
	return nil
}
