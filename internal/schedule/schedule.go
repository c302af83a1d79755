// Package schedule computes when a job's next pass starts and when the job is allowed to run. It
// embeds the time zone database, because some machines lack one.
package schedule

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // the program runs where no zoneinfo is installed

	"github.com/netresearch/go-cron"

	"github.com/bucketbrigade/brigade/fsm"
)

// Errors returned by Parse. Callers can test for them to produce their own messages.
var (
	ErrLine  = errors.New("invalid cron expression")
	ErrNever = errors.New("the cron expression never matches")
	ErrZone  = errors.New("unknown time zone")
)

// Times is a parsed cron expression.
type Times struct {
	spec   *cron.SpecSchedule
	hourly bool // whether the expression matches every hour
}

// Parse parses a five-field cron expression in the given IANA time zone. An empty zone means UTC.
func Parse(line, zone string) (*Times, error) {
	where, err := loadZone(zone)
	if err != nil {
		return nil, err
	}
	if strings.Contains(line, "=") || strings.HasPrefix(strings.TrimSpace(line), "@") {
		return nil, fmt.Errorf("%w: %q", ErrLine, line)
	}
	// As in standard cron, a day matches if either the day of the month or the day of the week
	// does.
	parser, err := cron.TryNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.DowOrDom)
	if err != nil {
		return nil, fmt.Errorf("create cron parser: %w", err)
	}
	read, err := parser.Parse(line)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLine, err)
	}
	spec, ok := read.(*cron.SpecSchedule)
	if !ok {
		return nil, fmt.Errorf("%w: %q", ErrLine, line)
	}
	spec.Location = where
	const allHours = 1<<24 - 1
	t := &Times{spec, spec.Hour&allHours == allHours}
	if t.After(time.Unix(0, 0)).IsZero() {
		return nil, ErrNever
	}
	return t, nil
}

// loadZone loads a time zone. It rejects "Local", because nodes may be in different time zones.
func loadZone(zone string) (*time.Location, error) {
	where, err := time.LoadLocation(zone)
	if err != nil || zone == "Local" {
		return nil, fmt.Errorf("%w: %q", ErrZone, zone)
	}
	return where, nil
}

// After returns the first matching time after the given one. When clocks are set back and an hour
// repeats, an expression that names specific hours matches only in the first occurrence.
func (t *Times) After(last time.Time) time.Time {
	next := t.spec.Next(last)
	for !t.hourly && !next.IsZero() && repeated(next.In(t.spec.Location)) {
		next = t.spec.Next(next)
	}
	return next
}

// repeated reports whether the given local time has already occurred once, before clocks were set
// back.
func repeated(at time.Time) bool {
	_, offset := at.Zone()
	_, before := at.Add(-3 * time.Hour).Zone()
	if before <= offset {
		return false
	}
	first := at.Add(time.Duration(offset-before) * time.Second)
	return first.Format(time.DateTime) == at.Format(time.DateTime)
}

// Next returns the start time of the next pass, given the end time of the previous one. It returns
// the zero time if there is no schedule, or if this version cannot parse it.
func Next(s fsm.Schedule, end time.Time) time.Time {
	if s.UntilSettled {
		return end
	}
	if s.Every > 0 {
		return end.Add(time.Duration(s.Every))
	}
	if s.Cron == "" {
		return time.Time{}
	}
	times := crontabs.of(s, func(s fsm.Schedule) *Times {
		times, _ := Parse(s.Cron, s.Zone) // nil if the expression is invalid
		return times
	})
	if times == nil {
		return time.Time{}
	}
	return times.After(end)
}

// parseCache caches parsed values, because the leader needs them constantly and loading a time zone
// is slow.
type parseCache[K comparable, V any] struct {
	mu    sync.Mutex
	known map[K]V
}

// maxParsed is the maximum number of entries in a parseCache. A full cache is cleared.
const maxParsed = 1000

var crontabs parseCache[fsm.Schedule, *Times]

func (m *parseCache[K, V]) of(key K, parse func(K) V) V {
	m.mu.Lock()
	defer m.mu.Unlock()
	if v, ok := m.known[key]; ok {
		return v
	}
	if m.known == nil || len(m.known) >= maxParsed {
		m.known = map[K]V{}
	}
	m.known[key] = parse(key)
	return m.known[key]
}

// Believable reports whether next is a plausible start time for the next pass. A time that is
// further ahead than the schedule allows must have been computed with a wrong clock.
func Believable(s fsm.Schedule, next, now time.Time) bool {
	last := Next(s, now)
	if s.UntilSettled { // A pass that could not start is postponed by MinEvery.
		last = last.Add(fsm.MinEvery)
	}
	// Allow one more occurrence of the schedule. If the clock was set back, the last pass may
	// already have run for the upcoming one.
	if s.Cron != "" {
		last = Next(s, last)
	}
	return !next.After(last)
}
