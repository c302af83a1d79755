package conf

import (
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Rate is one entry of a bandwidth timetable. It applies from the given minute of the week until
// the next entry.
type Rate struct {
	From  int   // minutes since Sunday 00:00
	Bytes int64 // per second; 0 means no limit
}

const allowedRates = `off, a rate in bytes per second (at least 1K) such as 10M (MiB), 512K, 2G or 1048576, ` +
	`or a timetable such as "08:00,10M 19:00,off" or "Mon-00:00,1M Sat-00:00,off"`

// rates validates a bandwidth limit or timetable and returns its normalized text, or "" if the
// limit is off.
func (v value) rates() (string, *problem) {
	return parseScalar(v, allowedRates, func(text string) (string, error) {
		if number, unit, ok := strings.Cut(strings.TrimSpace(text), " "); ok && !strings.ContainsAny(text, ",:") {
			text = number + strings.TrimSpace(unit) // remove the space in a rate such as "10 MB/s"
		}
		if table, err := ParseRates(text); err != nil || len(table) == 0 {
			return "", err
		}
		// earlier versions do not accept "/s"
		return strings.ReplaceAll(clip.OneLine(text), "/s", ""), nil
	})
}

// requestRates validates a request rate limit or timetable and returns its text, or "" if the limit
// is off.
func (v value) requestRates() (string, *problem) {
	const allowed = `off, a number of requests per second such as 300, or a timetable such as "08:00,100 19:00,off"`
	return parseScalar(v, allowed, func(text string) (string, error) {
		if table, err := fsm.ParseRequests(text); err != nil || len(table) == 0 {
			return "", err
		}
		return clip.OneLine(text), nil
	})
}

// hostConnections validates the limits on the connections to hosts, and returns their text, or "" if there
// are none.
func (v value) hostConnections() (string, *problem) {
	const allowed = `off, a number of connections to each host such as 4, or a list such as "4,example.com=16"`
	return v.hostLimits(allowed, hostlimit.ParseConnections)
}

// hostRequests is like hostConnections for requests per second.
func (v value) hostRequests() (string, *problem) {
	const allowed = `off, a number of requests per second to each host such as 10, or a list such as "10,example.com=0.5"`
	return v.hostLimits(allowed, hostlimit.ParseRequests)
}

func (v value) hostLimits(allowed string, parse func(string) (hostlimit.Table, error)) (string, *problem) {
	return parseScalar(v, allowed, func(text string) (string, error) {
		if table, err := parse(text); err != nil || table.IsZero() {
			return "", err
		}
		return clip.OneLine(text), nil
	})
}

// inBits matches rates that are explicitly in bits. For compatibility, a plain "10Mb" still means
// megabytes.
var inBits = lazyre.New(`(?:^|[ ,])([0-9.]+ ?(?:[KMGT]i?b/s|(?i:[kmgt]?(?:bps|bits?(?:/s)?))))(?: |$)`)

// ParseRates parses a bandwidth limit from a job file. See fsm.ParseBandwidth for the syntax.
func ParseRates(text string) ([]Rate, error) {
	if m := inBits.FindStringSubmatch(text); m != nil {
		return nil, fmt.Errorf("%q is in bits per second, but rates must be in bytes; divide by 8 (100Mb/s is 12.5MB/s)", m[1])
	}
	table, err := fsm.ParseBandwidth(text)
	var rates []Rate
	for _, s := range table {
		rates = append(rates, Rate{s.From, s.Rate})
	}
	return rates, err
}
