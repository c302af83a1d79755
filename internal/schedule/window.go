package schedule

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const (
	minutesOfDay  = 24 * 60
	minutesOfWeek = 7 * minutesOfDay
)

// Window is a weekly time window in which a job may run. It follows the local time of its zone: an
// hour that daylight saving time skips is lost, and an hour that it repeats is open twice. A nil
// Window is always open.
type Window struct {
	spans []span
	zone  *time.Location
}

// span is an interval of the week, in minutes since Sunday 00:00. It may extend into the next week.
type span struct{ from, length int }

var (
	dashes = lazyre.New(`\s*(?:[-–—－~～]|\.\.)\s*`)
	hours  = lazyre.New(`^(\d\d?):([0-5]\d)-(\d\d?):([0-5]\d)$`)
	signs  = strings.NewReplacer(",", " ", "，", " ", "、", " ", "；", ";", "：", ":")
)

// ParseWindow parses one or more rules separated by semicolons and followed by a time zone, such as
// "Mon-Fri 22:00-06:00; Sat,Sun Asia/Shanghai". A rule has days, hours or both. A time range that
// crosses midnight belongs to the day on which it starts.
func ParseWindow(text string) (*Window, error) {
	if len(text) > fsm.MaxWindow {
		return nil, fmt.Errorf("the time window is longer than %d bytes", fsm.MaxWindow)
	}
	words := strings.Fields(text)
	if len(words) == 0 {
		return nil, errors.New("the time window is empty")
	}
	last := len(words) - 1
	zone, err := loadZone(words[last])
	if err != nil {
		return nil, fmt.Errorf("the time window must end with a time zone, but ends with %.100q", words[last])
	}
	w := &Window{zone: zone}
	rules := dashes.ReplaceAllString(signs.Replace(strings.Join(words[:last], " ")), "-")
	for rule := range strings.SplitSeq(rules, ";") {
		spans, err := parseRule(rule)
		if err != nil {
			return nil, err
		}
		w.spans = append(w.spans, spans...)
	}
	if len(w.spans) == 0 {
		return nil, errors.New("the time window has no days or hours")
	}
	return w, nil
}

func parseRule(rule string) (spans []span, err error) {
	var days []int
	var times []span
	for _, word := range strings.Fields(rule) {
		if word[0] >= '0' && word[0] <= '9' {
			s, err := parseHours(word)
			if err != nil {
				return nil, err
			}
			times = append(times, s)
			continue
		}
		named, err := parseDays(word)
		if err != nil {
			return nil, err
		}
		if times != nil {
			return nil, fmt.Errorf("%.100q comes after the hours: put the days first, or use a semicolon to start another rule", word)
		}
		days = append(days, named...)
	}
	switch {
	case days == nil:
		days = []int{0, 1, 2, 3, 4, 5, 6}
	case times == nil:
		times = []span{{0, minutesOfDay}}
	}
	for _, day := range days {
		for _, s := range times {
			spans = append(spans, span{day*minutesOfDay + s.from, s.length})
		}
	}
	return spans, nil
}

func parseHours(word string) (span, error) {
	m := hours.FindStringSubmatch(word)
	if m == nil {
		return span{}, fmt.Errorf("%.100q is not a time range, such as 22:00-06:00", word)
	}
	var n [4]int
	for i := range n {
		n[i], _ = strconv.Atoi(m[i+1]) // cannot fail, because the pattern matched one or two digits
	}
	from, to := n[0]*60+n[1], n[2]*60+n[3]
	switch {
	case from >= minutesOfDay || to > minutesOfDay:
		return span{}, fmt.Errorf("%q contains an invalid time of day", word)
	case from == to:
		return span{}, fmt.Errorf("%q starts and ends at the same time; for a whole day, use 00:00-24:00", word)
	case to < from:
		to += minutesOfDay
	}
	return span{from, to - from}, nil
}

// parseDays parses a day such as Mon, or a range such as Fri-Mon.
func parseDays(word string) ([]int, error) {
	from, to, isRange := strings.Cut(word, "-")
	if !isRange {
		to = from
	}
	day, last := weekday(from), weekday(to)
	if day < 0 || last < 0 {
		return nil, fmt.Errorf("%.100q is not a day, such as Sat, or a range of days, such as Mon-Fri", word)
	}
	days := []int{last}
	for ; day != last; day = (day + 1) % 7 {
		days = append(days, day)
	}
	return days, nil
}

func weekday(name string) int {
	for day := range 7 {
		if full := time.Weekday(day).String(); strings.EqualFold(name, full) || strings.EqualFold(name, full[:3]) {
			return day
		}
	}
	return -1
}

var windows parseCache[string, *Window]

// WindowOf returns a job's time window, or nil if it has none. If this version cannot parse the
// window, the result never opens.
func WindowOf(job *fsm.Job) *Window {
	if job.Limits.Window == "" {
		return nil
	}
	return windows.of(job.Limits.Window, func(text string) *Window {
		if w, err := ParseWindow(text); err == nil {
			return w
		}
		return &Window{zone: time.UTC}
	})
}

// Open reports whether the window is open at the given time.
func (w *Window) Open(at time.Time) bool {
	if w == nil {
		return true
	}
	minute := w.minuteOfWeek(at)
	return slices.ContainsFunc(w.spans, func(s span) bool { return (minute-s.from+minutesOfWeek)%minutesOfWeek < s.length })
}

func (w *Window) minuteOfWeek(at time.Time) int {
	at = at.In(w.zone)
	hour, minute, _ := at.Clock()
	return int(at.Weekday())*minutesOfDay + hour*60 + minute
}

// Opens returns the given time if the window is open then. Otherwise it returns the next time that
// the window opens, in the window's zone, or the zero time if it never does.
func (w *Window) Opens(at time.Time) time.Time {
	// Each step leads to the start of the next span or to the next clock change, which may skip it.
	for range 8 {
		if w.Open(at) {
			return at
		}
		minute, wait := w.minuteOfWeek(at), minutesOfWeek
		for _, s := range w.spans {
			wait = min(wait, (s.from-minute+minutesOfWeek)%minutesOfWeek)
		}
		_, change := at.In(w.zone).ZoneBounds()
		next := at.Truncate(time.Minute).Add(time.Duration(wait) * time.Minute).In(w.zone)
		if change.After(at) && change.Before(next) {
			next = change
		}
		at = next
	}
	return time.Time{}
}
