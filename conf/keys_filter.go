package conf

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const day = 24 * time.Hour

// maxAge is the largest age that a filter accepts.
const maxAge = 200 * 365 * day

func (v value) maxSize() (*int64, *problem) {
	n, bad := v.size(0)
	return &n, bad
}

func (v value) age() (fsm.Age, *problem) {
	return parseScalar(v, AllowedAges+" (UTC)", func(text string) (fsm.Age, error) { return ParseAge(text, time.UTC) })
}

// AllowedAges describes the values that ParseAge accepts.
const AllowedAges = "an age such as 90m, 12h, 7d, 2w, 6M or 1y, off, or a date such as 2024-01-31"

// ageUnits holds the units of ages that time.ParseDuration does not know.
var ageUnits = map[string]time.Duration{"": time.Second, "d": day, "w": 7 * day, "M": 30 * day, "y": 365 * day}

var ageWithUnit = lazyre.New(`^(\d+\.?\d*|\.\d+)([dwMy]?)$`)

// ParseAge parses an age in the syntax of rclone (https://rclone.org/docs/#time-options): "off", a
// duration, or a time. A number without a unit is in seconds, and a time without a zone is in zone.
func ParseAge(text string, zone *time.Location) (fsm.Age, error) {
	if strings.EqualFold(text, "off") {
		return fsm.Age{}, nil
	}
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04:05", time.DateTime, time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, zone); err == nil {
			if t.Unix() < 0 || t.Year() > 2261 {
				return fsm.Age{}, fmt.Errorf("%q is out of range", text)
			}
			return fsm.Age{At: max(1, t.UnixNano())}, nil // 0 would mean no limit
		}
	}
	d, err := time.ParseDuration(text)
	if m := ageWithUnit.FindStringSubmatch(text); m != nil {
		var n float64
		n, err = strconv.ParseFloat(m[1], 64)
		d = time.Duration(min(n*float64(ageUnits[m[2]]), float64(maxAge+day)))
	}
	switch {
	case err != nil:
		return fsm.Age{}, fmt.Errorf("%q is not a valid age", text)
	case d < 0 || d > maxAge:
		return fsm.Age{}, fmt.Errorf("%q is out of range", text)
	}
	return fsm.Age{Nanos: max(1, int64(d))}, nil
}

// AgeText is the inverse of ParseAge. It returns "" if there is no limit.
func AgeText(a fsm.Age) string {
	d := time.Duration(a.Nanos)
	switch {
	case a.At != 0:
		return time.Unix(0, a.At).UTC().Format(time.RFC3339Nano)
	case d == 0:
		return ""
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d%time.Minute == 0:
		return fmt.Sprintf("%dm", d/time.Minute)
	}
	return d.String()
}

const allowedRules = `a list of rules, such as ["exclude *.log", "include audit.log"]`

// setRules sets filter.rules. Each entry is "include PATTERN" or "exclude PATTERN".
func setRules(j *Job, v value) (bad *problem) {
	if j.Filter.Patterns != "" {
		j.Filter.Rules, bad = v.verbatimRules()
		return bad
	}
	entries, bad := v.entries(allowedRules)
	if bad != nil {
		return bad
	}
	var rules, patterns []string
	for _, e := range entries {
		texts := []string{e.text}
		if v.kind == scalar {
			texts = e.split(e.text)
		}
		for _, text := range texts {
			verb, pattern, _ := strings.Cut(strings.TrimLeft(text, " "), " ")
			if verb != "include" && verb != "exclude" {
				return &problem{fmt.Sprintf("%q does not start with include or exclude", text), allowedRules}
			}
			if bad := checkPattern(trimSpace(pattern)); bad != nil {
				return bad
			}
			pattern = trimPattern(pattern)
			rules, patterns = append(rules, verb+" "+pattern), append(patterns, pattern)
		}
	}
	if bad := checkPatternList(patterns); bad != nil {
		return bad
	}
	j.Filter.Rules = rules
	return nil
}

// RulePatterns returns the patterns of the include rules and of the exclude rules.
func RulePatterns(rules []string) (include, exclude []string) {
	for _, rule := range rules {
		if verb, pattern, _ := strings.Cut(rule, " "); verb == "include" {
			include = append(include, pattern)
		} else {
			exclude = append(exclude, pattern)
		}
	}
	return include, exclude
}

// checkFilter rejects size and age limits that no object can satisfy.
func (j *Job) checkFilter() error {
	f := &j.Filter
	if f.MaxSize != nil && *f.MaxSize < f.MinSize {
		return j.Fail("filter.max_size", fmt.Sprintf("%d B is less than the minimum size of %d B, so no object would be selected", *f.MaxSize, f.MinSize), "")
	}
	if f.MaxAge.Nanos != 0 && f.MaxAge.Nanos < f.MinAge.Nanos || f.MinAge.At != 0 && f.MaxAge.At > f.MinAge.At {
		return j.Fail("filter.max_age", "is less than the minimum age, so no object would be selected", "")
	}
	return nil
}
