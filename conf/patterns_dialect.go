package conf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// Values of filter.patterns. A job stores DialectBrigade as "".
const (
	DialectBrigade = "brigade"
	DialectRclone  = "rclone"
	DialectAWS     = "aws"
	DialectMC      = "mc"
)

// liftsLimits ends every message that recommends --patterns.
const liftsLimits = " (another tool's dialect also lifts the default deletion limits of sync and rm)"

const dialectKey = "filter.patterns"

// maxMarkers is the maximum number of names in filter.exclude_if_present, and maxMarkerName the
// maximum length of each in bytes.
const (
	maxMarkers    = 20
	maxMarkerName = 255
)

func dialectKeys() []key {
	dialects := []string{DialectBrigade, DialectRclone, DialectAWS, DialectMC}
	return []key{
		{path: dialectKey, words: dialects, set: func(j *Job, v value) *problem { return j.setDialect(v, dialects) }},
		fieldKey("filter.rclone_rules", func(j *Job) *[]string { return &j.Filter.RcloneRules }, value.rcloneRules),
		fieldKey("filter.ignore_case", func(j *Job) *bool { return &j.Filter.IgnoreCase }, value.boolean),
		fieldKey("filter.typed_rules", func(j *Job) *[]string { return &j.Filter.TypedRules }, value.verbatimRules),
		fieldKey("filter.exclude_if_present", func(j *Job) *[]string { return &j.Filter.ExcludeIfPresent }, value.markerNames),
		fieldKey("filter.exclude_paths", func(j *Job) *[]string { return &j.Filter.ExcludePaths }, func(v value) ([]string, *problem) {
			return v.verbatim("keys and prefixes, such as logs/")
		}),
	}
}

// setDialect sets filter.patterns. It cannot change the meaning of patterns that are already parsed.
func (j *Job) setDialect(v value, dialects []string) *problem {
	dialect, bad := v.oneOf(dialects)
	switch was := cmp.Or(j.Filter.Patterns, DialectBrigade); {
	case bad != nil:
		return bad
	case dialect != was && j.HasPatterns():
		return &problem{"the job already has patterns in the dialect " + was, "filter.patterns in the job file, or in the first --set"}
	case dialect == DialectBrigade:
		dialect = ""
	}
	j.Filter.Patterns = dialect
	return nil
}

// HasPatterns reports whether the job has patterns whose meaning depends on filter.patterns.
func (j *Job) HasPatterns() bool {
	return len(j.Filter.Include)+len(j.Filter.Exclude)+len(j.Filter.Rules) > 0
}

// verbatim returns the entries of a list unchanged. Only a value of --set is split at commas.
func (v value) verbatim(allowed string) (texts []string, bad *problem) {
	entries, bad := v.entries(allowed)
	if bad != nil {
		return nil, bad
	}
	for _, e := range entries {
		switch {
		case !utf8.ValidString(e.text):
			return nil, &problem{fmt.Sprintf("%q is not valid UTF-8", truncatePattern(e.text)), allowed}
		case v.kind == scalar && v.flag:
			texts = append(texts, e.split(e.text)...)
		default:
			texts = append(texts, e.text)
		}
	}
	return texts, checkPatternCount(texts)
}

func (v value) rcloneRules() ([]string, *problem) {
	const allowed = `rules such as "- *.tmp", "+ /photos/**" and "!"`
	rules, bad := v.verbatim(allowed)
	if bad != nil {
		return nil, bad
	}
	if _, err := filter.Rclone(nil, rules, false); err != nil {
		return nil, &problem{err.Error(), allowed}
	}
	return rules, nil
}

// verbatimRules parses rules such as "exclude PATTERN", and leaves their patterns unchanged.
func (v value) verbatimRules() ([]string, *problem) {
	rules, bad := v.verbatim(allowedRules)
	for _, rule := range rules {
		if !strings.HasPrefix(rule, "include ") && !strings.HasPrefix(rule, "exclude ") {
			return nil, &problem{fmt.Sprintf("%q does not start with include or exclude", truncatePattern(rule)), allowedRules}
		}
	}
	return rules, bad
}

func (v value) markerNames() ([]string, *problem) {
	allowed := fmt.Sprintf("up to %d file names of up to %d bytes, such as .nosync", maxMarkers, maxMarkerName)
	names, bad := v.verbatim(allowed)
	if len(names) > maxMarkers {
		return nil, &problem{"has too many names", allowed}
	}
	for _, name := range names {
		if name == "" || name == "." || name == ".." || len(name) > maxMarkerName || strings.Contains(name, "/") {
			return nil, &problem{fmt.Sprintf("%q is not a file name", truncatePattern(name)), allowed}
		}
	}
	return names, bad
}

// SetFlagVerbatim sets the key at path from the values of a repeatable flag. It never splits or
// unquotes a value.
func (j *Job) SetFlagVerbatim(flag, path string, texts []string) error {
	v := value{at: position{origin: "flag --" + flag}, kind: list}
	for _, text := range texts {
		v.items = append(v.items, value{at: v.at, kind: scalar, text: text})
	}
	return j.set(path, v.at, v)
}

// checkDialect rejects the keys that the job's dialect gives no meaning, and patterns that are
// malformed in it or too large to store.
func (j *Job) checkDialect() error {
	f := &j.Filter
	switch {
	case f.Patterns == DialectRclone && len(f.Rules) > 0:
		return j.Fail("filter.rules", "cannot be used with rclone's patterns, in which the first match decides", "filter.rclone_rules")
	case f.Patterns != DialectRclone && f.IgnoreCase && j.HasPatterns():
		return j.Fail("filter.ignore_case", "applies only to rclone's patterns", "together with --patterns rclone, or filter.patterns: rclone"+liftsLimits)
	case f.Patterns != "" && f.Patterns != DialectRclone && len(f.RcloneRules) > 0:
		return j.Fail("filter.rclone_rules", "cannot be used with the patterns of "+f.Patterns, "the dialect rclone or brigade")
	case len(f.ExcludeIfPresent) > 0 && (j.Watch.Enabled() || f.KeysFrom != "" || j.List != "" || strings.HasPrefix(j.Source.URL, "urllist:")):
		return j.Fail("filter.exclude_if_present", "cannot be used with watch, a key list or a URL list", "a job that lists its source in each pass")
	}
	blamed := "filter.exclude"
	for _, key := range []string{"filter.include", "filter.rules", "filter.rclone_rules"} {
		if !j.Written(blamed) {
			blamed = key
		}
	}
	if _, err := compileDialect(j.patterns(), ""); err != nil {
		return j.Fail(blamed, err.Error(), "")
	}
	limit := maxPacked
	if j.Buckets.All {
		limit = maxPackedPerBucket
	}
	if size := len(j.PatternSpec().Packed); size > limit {
		return j.Fail(blamed, fmt.Sprintf("the patterns take %d bytes when compressed", size),
			fmt.Sprintf("at most %d bytes; use --files-from for a list of names", limit))
	}
	return nil
}

// patterns returns the job's patterns as they were written.
func (j *Job) patterns() fsm.FilterSpec {
	f := &j.Filter
	spec := fsm.FilterSpec{Include: f.Include, Exclude: f.Exclude, Rules: f.Rules, RcloneRules: f.RcloneRules, TypedRules: f.TypedRules}
	// A setting without any effect is left out, so that it does not make the job a different one.
	if j.HasPatterns() {
		spec.Patterns = f.Patterns
	}
	spec.IgnoreCase = f.IgnoreCase && (j.HasPatterns() || len(f.RcloneRules) > 0)
	return spec
}

// PatternSpec returns the stored form of the job's patterns. The other fields are zero.
func (j *Job) PatternSpec() fsm.FilterSpec {
	spec := j.patterns()
	if spec.Patterns == "" {
		spec.Include, spec.Exclude = WithFolders(spec.Include), WithFolders(spec.Exclude)
	}
	return pack(spec)
}

// WrittenPatterns returns a stored filter with its patterns as the user wrote them.
func WrittenPatterns(spec fsm.FilterSpec) fsm.FilterSpec {
	spec, _ = Unpack(spec) // CompilePatterns reports the error, so such a job never runs.
	if spec.Patterns == "" {
		spec.Include, spec.Exclude = WithoutFolders(spec.Include), WithoutFolders(spec.Exclude)
	}
	return spec
}

// compileDialect compiles the patterns that are not in Brigade's dialect. It returns nil if there are
// none. root is the source's directory, or "".
func compileDialect(spec fsm.FilterSpec, root string) (*filter.List, error) {
	var flags []string
	if spec.Patterns != "" {
		// In aws-cli, an include only has an effect after an exclude.
		flags = slices.Concat(withPrefix("exclude ", spec.Exclude), withPrefix("include ", spec.Include), spec.Rules)
	}
	switch {
	case spec.Patterns == DialectAWS:
		return filter.AWS(flags, root)
	case spec.Patterns == DialectMC:
		return filter.MC(flags)
	case spec.Patterns != "" && spec.Patterns != DialectRclone:
		return nil, fmt.Errorf("unknown dialect %.40q", spec.Patterns)
	case len(flags)+len(spec.RcloneRules) > 0:
		return filter.Rclone(flags, spec.RcloneRules, spec.IgnoreCase)
	}
	return nil, nil
}

func withPrefix(prefix string, texts []string) (all []string) {
	for _, text := range texts {
		all = append(all, prefix+text)
	}
	return all
}

// CompilePatterns returns the filter for the patterns of a stored job, without its other limits.
func CompilePatterns(job *fsm.Spec) (*filter.Filter, error) {
	spec, err := Unpack(job.Filter)
	if err != nil {
		return nil, err
	}
	ends := endsOf(job)
	f := new(filter.Filter)
	if spec.Patterns == "" {
		if pattern := EndlessPattern(slices.Concat(spec.Include, spec.Exclude, spec.Rules)); pattern != "" {
			return nil, fmt.Errorf("the braces in pattern %q expand to too many alternatives; simplify the pattern with brigade ctl edit", pattern)
		}
		f.Include, f.Exclude, f.Rules = spec.Include, spec.Exclude, filter.ParseRules(spec.Rules, WithFolders)
		f.Protect = slices.Concat(ProtectedPatterns(spec.Include, spec.Exclude), ProtectedPatterns(RulePatterns(spec.Rules)))
	}
	f.ExcludeContents() // before the paths are added, which are literal
	f.Exclude = slices.Concat(f.Exclude, pathPatterns(job))
	root := locate(ends.source)
	if f.List, err = compileDialect(spec, root.directory()); err != nil {
		return nil, err
	}
	if len(spec.TypedRules) > 0 {
		consultDialects(f, spec, root.directory())
	}
	f.Vetoes = append(f.Vetoes, ends.vetoes(spec)...)
	return f, nil
}

var globSyntax = lazyre.New(`[*?[\]{}\\]`)

// pathPatterns returns the patterns for those of a job's filter.exclude_paths that are in its source.
func pathPatterns(job *fsm.Spec) (patterns []string) {
	var bucket string
	if ends := endsOf(job); ends.child || job.Buckets.All {
		source := locate(ends.source)
		bucket = source.name() + "/"
	}
	for _, path := range job.Filter.ExcludePaths {
		if path, ok := strings.CutPrefix(strings.TrimPrefix(path, "/"), bucket); ok {
			patterns = append(patterns, "/"+globSyntax.ReplaceAllString(path, `\$0`))
		}
	}
	return WithFolders(patterns)
}
