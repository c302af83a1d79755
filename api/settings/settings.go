// Package settings defines the cluster's settings: their names, defaults and allowed values, and
// how secret values are sealed before they enter the replicated state.
//
// This package is not a supported API; only api/client is.
package settings

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
)

// definition describes one setting: its name, default, description and allowed values.
type definition struct {
	name, fallback, meaning string
	allowed                 string
	valid                   func(string) bool
}

// Names of the general settings.
const (
	AllowMove           = "allow_move"
	AllowComplianceLock = "allow_compliance_lock"
	MaxJobs             = fsm.SettingMaxJobs
	MaxTasks            = fsm.SettingMaxTasks
	Stall               = fsm.SettingTaskStall
	Archived            = fsm.SettingArchivedEvery
	LogLevel            = "log.level"
	Level               = fsm.SettingMaxLevel
	Memory              = "memory"
)

// Allowed range of the Memory setting, in bytes.
const (
	minMemory = 8 << 20
	maxMemory = 1 << 40
)

func definitions() []definition {
	defs := append(append(noticeSettings(), limitSettings()...), []definition{
		{AllowMove, "off", "whether jobs may move objects, which deletes them at the source", "on, off", oneOf("on", "off")},
		{AllowComplianceLock, "off", "whether jobs may set compliance locks, which nobody can undo", "on, off", oneOf("on", "off")},
		{Archived, "5m", "how often to check whether archived objects have been restored", "a duration from 1m to 24h", durationRange(time.Minute, 24*time.Hour)},
		{LogLevel, "info", "log level of all nodes", "debug, info, warn, error", oneOf("debug", "info", "warn", "error")},
		{Level, "highest that all nodes support", "maximum feature level of the cluster; keep it at the current level during an upgrade to allow a rollback",
			strings.Join(levels(), ", "), oneOf(levels()...)},
		{MaxJobs, "unlimited", "maximum number of jobs that run concurrently", "an integer from 1 to 10000", intRange(1, 10_000)},
		{MaxTasks, "set per node", "maximum number of concurrent tasks on each node", "an integer from 1 to 1024", intRange(1, 1024)},
		{Memory, "set per node", "memory limit for transfer buffers on each node", "a size from 8MiB to 1TiB", sizeRange(minMemory, maxMemory)},
		{Stall, "5m", "how long a task may make no progress before it is reassigned to another node", "a duration from 30s to 24h", durationRange(30*time.Second, 24*time.Hour)},
	}...)
	slices.SortFunc(defs, func(a, b definition) int { return strings.Compare(a.name, b.name) })
	return defs
}

// levels returns the feature levels that this version supports, as strings.
func levels() (all []string) {
	for level := range fsm.MaxLevel + 1 {
		all = append(all, strconv.Itoa(level))
	}
	return all
}

// parses returns a validator that accepts the values that parse accepts.
func parses[T any](parse func(string) (T, error)) func(string) bool {
	return func(v string) bool {
		_, err := parse(v)
		return err == nil
	}
}

func intRange(lo, hi int) func(string) bool {
	return func(v string) bool {
		n, err := strconv.Atoi(v)
		return err == nil && n >= lo && n <= hi && strconv.Itoa(n) == v
	}
}

func sizeRange(lo, hi uint64) func(string) bool {
	return func(v string) bool {
		n, err := humanize.ParseBytes(v)
		return err == nil && n >= lo && n <= hi && '0' <= v[0] && v[0] <= '9' && !strings.Contains(v, ",")
	}
}

//nolint:unparam // the tables give both limits next to the text that describes them
func durationRange(lo, hi time.Duration) func(string) bool {
	return func(v string) bool {
		d, err := time.ParseDuration(v)
		return err == nil && d >= lo && d <= hi
	}
}

// List returns every setting with its effective value. Secrets are masked.
func List(set map[string]string) []client.Setting {
	defs, guessed := definitions(), guessMailServer(set)
	for _, name := range namesIn(set, WebhookOf) {
		defs = append(defs, webhookSettings(name)...)
	}
	for _, name := range namesIn(set, fsm.EndpointOf) {
		defs = append(defs, endpointSettings(name)...)
	}
	var all []client.Setting
	for _, k := range defs {
		s := client.Setting{Name: k.name, Value: k.fallback, Origin: "default", Meaning: k.meaning}
		switch v := set[k.name]; {
		case v != "" && IsSecret(k.name):
			s.Value, s.Origin, s.Revision = Masked, "set", revisionOf(v)
		case v != "":
			s.Value, s.Origin = v, "set"
		case guessed[k.name] != "":
			s.Value, s.Origin = guessed[k.name], "guessed"
		}
		all = append(all, s)
	}
	return all
}

// hasPassword matches USER:PASSWORD@HOST, and the ADDRESS:PASSWORD form that the legacy tools use
// for a sender.
var hasPassword = lazyre.New(`:.*@|@.*:`)

// Check returns an error if change contains an unknown setting or an invalid value.
func Check(change map[string]string) error {
	if len(change) == 0 {
		return fmt.Errorf("no settings were given")
	}
	for _, name := range slices.Sorted(maps.Keys(change)) {
		if err := CheckValue(name, change[name]); err != nil {
			return fieldError{wire.Sanitize(name, wire.MaxEcho), err}
		}
	}
	return nil
}

// CheckValue returns an error if a setting is unknown or its value is invalid.
func CheckValue(name, value string) error {
	k, known := lookup(name)
	switch {
	case !known:
		return unknownSetting(name)
	case value == Masked && IsSecret(name):
		return fmt.Errorf("setting %s: %s is only a placeholder for the hidden secret; provide the actual value", name, value)
	case value == "" || k.valid(value):
		return nil
	case IsSecret(name) || len(value) > 100 || hasPassword.MatchString(value):
		return fmt.Errorf("setting %s: invalid value; allowed: %s", name, k.allowed)
	}
	return fmt.Errorf("setting %s: invalid value %q; allowed: %s", name, value, k.allowed)
}

// Apply returns the settings that result from a change.
func Apply(set, change map[string]string) map[string]string {
	after := map[string]string{}
	maps.Copy(after, set)
	maps.Copy(after, change)
	maps.DeleteFunc(after, func(_, value string) bool { return value == "" })
	return after
}

// unknownSetting returns an error that suggests a similar name, or lists all names if none is
// similar.
func unknownSetting(name string) error {
	var names []string
	for _, k := range definitions() {
		names = append(names, k.name)
	}
	safeName := wire.Sanitize(name, wire.MaxEcho)
	like := slices.Clone(names)
	if parts := strings.Split(name, "."); len(parts) == 3 {
		for _, k := range append(endpointSettings(parts[1]), webhookSettings(parts[1])...) {
			if _, known := lookup(k.name); known {
				like = append(like, k.name)
			}
		}
	}
	// Suggest only very close matches, because many names share a long prefix.
	if near := suggest.Nearest(name, like); near != "" && suggest.Distance(strings.ToLower(name), near) <= 2 {
		return fmt.Errorf("unknown setting %q; did you mean %q?", safeName, near)
	}
	return fmt.Errorf("unknown setting %q; valid settings: %s, endpoint.NAME.bandwidth, .requests, .url, "+
		"webhook.NAME.kind, .private, .secret, .url",
		safeName, strings.Join(names, ", "))
}

// lookup returns the definition of the named setting.
func lookup(name string) (definition, bool) {
	defs := definitions()
	if hook, _, ok := WebhookOf(name); ok {
		defs = webhookSettings(hook)
	}
	if endpoint, _, ok := fsm.EndpointOf(name); ok {
		defs = endpointSettings(endpoint)
	}
	i := slices.IndexFunc(defs, func(k definition) bool { return k.name == name })
	if i < 0 {
		return definition{}, false
	}
	return defs[i], true
}

// namesIn returns the sorted names of the endpoints or webhooks that have a setting in set. parse
// extracts that name from a setting name.
func namesIn(set map[string]string, parse func(string) (name, field string, ok bool)) (names []string) {
	for setting := range set {
		if name, _, ok := parse(setting); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

const (
	bandwidthAllowed = `off, a rate of at least 1K such as 20M, or a timetable such as "08:00,10M 19:00,off"`
	requestsAllowed  = `off, a number from 1 to 1000000, or a timetable such as "08:00,100 19:00,off"`
	endpointAllowed  = "the store's scheme followed by the host of its endpoint option, or by the bucket if it has none, " + "such as s3://minio.example.com:9000 or s3://bucket"
)

// limitSettings returns the definitions of the rate limits that apply across jobs.
func limitSettings() []definition {
	return []definition{
		{fsm.SettingBandwidth, "off", "total bandwidth limit for all jobs, in bytes per second", bandwidthAllowed, parses(fsm.ParseBandwidth)},
		{fsm.SettingNodeBandwidth, "off", "bandwidth limit for each node, in bytes per second", bandwidthAllowed, parses(fsm.ParseBandwidth)},
		{fsm.SettingNodeRequests, "off", "maximum requests per second for each node", requestsAllowed, parses(fsm.ParseRequests)},
		{fsm.SettingRequests, "off", "maximum requests per second for all jobs combined", requestsAllowed, parses(fsm.ParseRequests)},
	}
}

// endpointSettings returns the definitions of the named endpoint's settings.
func endpointSettings(name string) []definition {
	of := func(field string) string { return fsm.EndpointSetting(name, field) }
	return []definition{
		{of(fsm.EndpointBandwidth), "off", "total bandwidth limit for transfers to and from this endpoint, in bytes per second", bandwidthAllowed, parses(fsm.ParseBandwidth)},
		{of(fsm.EndpointRequests), "off", "maximum requests per second to this endpoint for all jobs combined", requestsAllowed, parses(fsm.ParseRequests)},
		{of(fsm.EndpointURL), "not set", "endpoint that these limits apply to", endpointAllowed, isEndpoint},
	}
}

// endpointName matches an endpoint in the form used by store.Location. HTTP URLs also match, so
// isEndpoint rejects them separately.
var endpointName = lazyre.New(`^[a-z][a-z0-9]*://[^\s/?#@]{1,255}$`)

func isEndpoint(v string) bool {
	return endpointName.MatchString(v) && !regexp.MustCompile(`^https?:`).MatchString(v)
}

// CheckEndpoints rejects a limit for an endpoint that would have no URL after the change. Such a
// limit would appear to be set but have no effect.
func CheckEndpoints(set, change map[string]string) error {
	for _, setting := range slices.Sorted(maps.Keys(change)) {
		name, field, ok := fsm.EndpointOf(setting)
		if !ok || field == fsm.EndpointURL || change[setting] == "" || change[setting] == "off" {
			continue
		}
		key := fsm.EndpointSetting(name, fsm.EndpointURL)
		url, changed := change[key]
		if !changed {
			url = set[key]
		}
		if url == "" {
			return fieldError{setting, fmt.Errorf("setting %s: endpoint %s is not defined; set %s as well", setting, name, key)}
		}
	}
	return nil
}
