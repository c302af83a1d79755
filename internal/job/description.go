package job

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Description is a job's configuration in the form that is sent to a node and shown by `ctl look`:
// the keys of a job file, as JSON. The embedded Spec supplies every key. The other fields shadow
// the keys that come first in the output, or whose displayed form differs from the stored one.
type Description struct {
	ID          string              `json:"id,omitempty"`
	Type        string              `json:"type"`
	Source      sideDescription     `json:"source"`
	Destination *sideDescription    `json:"destination,omitempty"`
	Buckets     *bucketsDescription `json:"buckets,omitempty"`
	At          string              `json:"at,omitempty"`
	Filter      filterDescription   `json:"filter,omitzero"`
	Compare     string              `json:"compare,omitempty"`
	Verify      string              `json:"verify,omitempty"`
	VerifyUntil time.Time           `json:"verify_until,omitzero"`
	Task        fsm.TaskSpec        `json:"task"`
	Preserve    preserveDescription `json:"preserve"`
	Schedule    scheduleDescription `json:"schedule,omitzero"`
	Watch       watchDescription    `json:"watch,omitzero"`
	StopAfter   stopDescription     `json:"stop_after,omitzero"`

	fsm.Spec

	ServerSideCopy *bool `json:"server_side_copy,omitempty"` // set only if false; replaces Spec.NoServerSideCopy

	List    string   `json:"list,omitempty"`
	Version struct{} `json:"version,omitzero"` // hides Spec.Version, which is not a job key
}

type sideDescription struct {
	URL          string          `json:"url"`
	AccessKey    plaintextSecret `json:"access_key,omitzero"`
	SecretKey    plaintextSecret `json:"secret_key,omitzero"`
	SessionToken plaintextSecret `json:"session_token,omitzero"`
	CustomerKey  plaintextSecret `json:"sse_c_key,omitzero"`
}

type filterDescription struct {
	Include []string   `json:"include,omitempty"`
	Exclude []string   `json:"exclude,omitempty"`
	Rules   []string   `json:"rules,omitempty"`
	Since   *time.Time `json:"since,omitempty"`
	MinSize int64      `json:"min_size,omitempty"`
	MaxSize *int64     `json:"max_size,omitempty"`
	MinAge  string     `json:"min_age,omitempty"`
	MaxAge  string     `json:"max_age,omitempty"`

	DirMarkers *bool `json:"dir_markers,omitempty"` // nil means true

	KeysFrom     string `json:"keys_from,omitempty"`
	KeysRequired *bool  `json:"keys_required,omitempty"` // always set for a URL list, where nil means true

	Patterns         string   `json:"patterns,omitempty"`
	RcloneRules      []string `json:"rclone_rules,omitempty"`
	IgnoreCase       bool     `json:"ignore_case,omitempty"`
	TypedRules       []string `json:"typed_rules,omitempty"`
	ExcludeIfPresent []string `json:"exclude_if_present,omitempty"`
	ExcludePaths     []string `json:"exclude_paths,omitempty"`
}

// bucketsDescription always has create, whose default depends on other keys. It omits settings
// that have their default, so that they follow an edit of create.
type bucketsDescription struct {
	fsm.BucketsSpec
	Create   bool     `json:"create"`
	Settings []string `json:"settings,omitzero"`
}

func describeBuckets(b fsm.BucketsSpec) *bucketsDescription {
	if !b.All && !b.Create && len(b.Settings) == 0 && b.LateSettings+b.Existing+b.ChangedRules+b.Retained == "" {
		return nil
	}
	if b.Create && slices.Equal(b.Settings, fsm.EarlySettings()) || !b.Create && len(b.Settings) == 0 {
		return &bucketsDescription{b, b.Create, nil}
	}
	return &bucketsDescription{b, b.Create, append([]string{}, b.Settings...)}
}

// preserveDescription is fsm.Preserve with content_type in place of the stored NoContentType.
type preserveDescription struct {
	fsm.Preserve
	ContentType *bool `json:"content_type,omitempty"` // set only if false
}

// plaintextSecret is a secret that is being sent to a node. Only JSON marshaling reveals it.
type plaintextSecret struct{ text string }

// Format implements fmt.Formatter. It prints MaskedSecret for every verb.
func (plaintextSecret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, MaskedSecret) }

// MarshalJSON encodes the secret in plain text.
func (r plaintextSecret) MarshalJSON() ([]byte, error) { return json.Marshal(r.text) }

// MaskedSecret replaces secrets when a job's configuration is displayed.
const MaskedSecret = "***"

// Describe returns the configuration of a stored job, with secrets masked.
func Describe(spec fsm.Spec) Description {
	patterns := conf.WrittenPatterns(spec.Filter)
	d := Description{
		Spec: spec, ID: spec.ID, Type: spec.Type, Compare: spec.Compare, Verify: spec.Verify, Task: spec.Task,
		Source: describeSide(&spec.Source), Buckets: describeBuckets(spec.Buckets), At: conf.TimeText(spec.At),
		Filter: filterDescription{
			Include: patterns.Include, Exclude: patterns.Exclude, Rules: patterns.Rules, Patterns: patterns.Patterns,
			RcloneRules: patterns.RcloneRules, IgnoreCase: patterns.IgnoreCase, TypedRules: patterns.TypedRules,
			ExcludeIfPresent: patterns.ExcludeIfPresent, ExcludePaths: spec.Filter.ExcludePaths,
			MinSize: spec.Filter.MinSize, KeysFrom: spec.Filter.KeysFrom,
			MaxSize: spec.Filter.MaxSize, MinAge: conf.AgeText(spec.Filter.MinAge), MaxAge: conf.AgeText(spec.Filter.MaxAge),
		},
		Preserve: describePreserve(spec.Preserve), Schedule: describeSchedule(spec.Schedule), StopAfter: describeStop(spec.StopAfter), List: ListReference(spec.List),
	}
	d.Watch = describeWatch(spec.Watch)
	if spec.Filter.KeysRequired || conf.IsURLList(spec.Source.URL) {
		d.Filter.KeysRequired = &spec.Filter.KeysRequired
	}
	if spec.Filter.NoDirMarkers {
		d.Filter.DirMarkers = new(bool)
	}
	if d.Delete.Trash != "" {
		d.Delete.Mode = cmp.Or(d.Delete.Mode, conf.DeleteOff)
	}
	if spec.NoServerSideCopy {
		d.NoServerSideCopy, d.ServerSideCopy = false, new(bool)
	}
	if spec.VerifyUntil != 0 {
		d.VerifyUntil = time.Unix(0, spec.VerifyUntil).UTC()
	}
	if spec.Filter.Since != 0 {
		since := time.Unix(0, spec.Filter.Since).UTC()
		d.Filter.Since = &since
	}
	if spec.Destination != nil {
		side := describeSide(spec.Destination)
		d.Destination = &side
	}
	if spec.Type == fsm.TypeList {
		// these keys are invalid for a list job
		d.Compare, d.Verify, d.Archived, d.Restore = "", "", "", fsm.RestoreSpec{}
	}
	return d
}

func describePreserve(p fsm.Preserve) preserveDescription {
	d := preserveDescription{Preserve: p}
	d.StorageClass = cmp.Or(p.StorageClass, conf.ClassDefault)
	if p.NoContentType {
		d.NoContentType, d.ContentType = false, new(bool)
	}
	return d
}

func describeSide(s *fsm.Side) sideDescription {
	d := sideDescription{URL: StoredLocation(s)}
	for field, to := range map[string]*plaintextSecret{
		FieldAccessKey: &d.AccessKey, FieldSecretKey: &d.SecretKey, FieldSessionToken: &d.SessionToken,
		FieldCustomerKey: &d.CustomerKey,
	} {
		if _, there := s.Sealed[field]; there {
			to.text = MaskedSecret
		}
	}
	return d
}

// DescribeForNode returns the configuration to send to a node. It contains the secrets in plain
// text. Its URLs are absolute, and are escaped so that the node does not reject them as typos.
func DescribeForNode(stores store.Registry, job *conf.Job, ends Sides) Description {
	spec := SpecOf(stores, job, ends)
	if ends.Destination != nil {
		spec.RenameTo = ends.Destination.Name // The name may have come from the URL, which no longer has it.
	}
	d := Describe(spec)
	d.Source.reveal(ends.Source)
	if ends.Destination != nil {
		d.Destination.reveal(ends.Destination)
	}
	return d
}

func (d *sideDescription) reveal(s *Side) {
	d.CustomerKey = plaintextSecret{string(s.CustomerKey)}
	if s.Remote != "" {
		return // the node resolves the name itself
	}
	if s.At.Scheme != store.ListScheme {
		d.URL = s.At.Literal()
	} else if at, err := store.Parse(d.URL); err == nil && s.Credentials.Headers != "" {
		d.URL = RevealSecretHeaders(at, s.Credentials).String()
	}
	c := s.Credentials
	d.AccessKey, d.SecretKey, d.SessionToken = plaintextSecret{c.AccessKey}, plaintextSecret{c.SecretKey}, plaintextSecret{c.SessionToken}
}

// stopDescription is stop_after in job file form.
type stopDescription struct {
	Bytes    string `json:"bytes,omitempty"`
	Objects  int64  `json:"objects,omitempty"`
	Duration string `json:"duration,omitempty"`
}

func describeStop(s fsm.StopAfter) stopDescription {
	bytes, duration := conf.StopAfterText(s)
	return stopDescription{bytes, s.Objects, duration}
}

// scheduleDescription is a schedule in job file form.
type scheduleDescription struct {
	Every string `json:"every,omitempty"`
	Cron  string `json:"cron,omitempty"`
	Zone  string `json:"zone,omitempty"`

	UntilSettled bool `json:"until_settled,omitempty"`
}

func describeSchedule(s fsm.Schedule) (d scheduleDescription) {
	d.Every, d.Cron, d.Zone = conf.ScheduleText(s)
	d.UntilSettled = s.UntilSettled
	return d
}

// watchDescription is fsm.WatchSpec in job file form.
type watchDescription struct {
	Source   string `json:"source,omitempty"`
	Queue    string `json:"queue,omitempty"`
	Interval string `json:"interval,omitempty"`
	MaxLag   string `json:"max_lag,omitempty"`
}

func describeWatch(w fsm.WatchSpec) watchDescription {
	return watchDescription{w.Source, w.Queue, conf.DurationText(w.Interval), conf.DurationText(w.MaxLag)}
}

// ParseEdited parses text, which is an edited version of the configuration that was shown to the
// user. Patterns that were already in that configuration keep their meaning.
func ParseEdited(name string, text []byte, shown json.RawMessage) (*conf.Job, error) {
	var was struct {
		Filter filterDescription `json:"filter"`
	}
	if err := json.Unmarshal(shown, &was); err != nil {
		return nil, fmt.Errorf("read job: %w", err)
	}
	if was.Filter.Patterns != "" {
		return conf.ParseEdited(name, text, nil) // Only Brigade's patterns are exempt from its checks.
	}
	return conf.ParseEdited(name, text, slices.Concat(was.Filter.Include, was.Filter.Exclude))
}

// StoredPatterns returns a job's patterns both in their stored form and in the form that ctl sends
// back after an edit. It returns nil if spec is nil.
func StoredPatterns(spec *fsm.Spec) (all []string) {
	if spec == nil || spec.Filter.Patterns != "" {
		return nil
	}
	for _, kept := range [][]string{spec.Filter.Include, spec.Filter.Exclude} {
		all = slices.Concat(all, kept, conf.WithoutFolders(conf.WithFolders(kept)))
	}
	return all
}
