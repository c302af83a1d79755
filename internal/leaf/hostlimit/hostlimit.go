// Package hostlimit defines the limits on the hosts of a URL list, and the messages in which the
// nodes of a cluster and their leader divide them.
package hostlimit

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
)

// Limits on the text of a Table.
const (
	MaxText        = 4096 // in bytes
	MaxConnections = 4096
	MinRate        = 0.001 // in requests per second
	MaxRate        = 1_000_000
)

const off = "off"

// Table holds one kind of limit for each host. The zero value limits nothing.
type Table struct {
	each  float64            // the limit of a host that is not named; 0 means none
	named map[string]float64 // by HOST or HOST:PORT; 0 means no limit
}

// ParseConnections parses text such as "4" or "4,example.com=16,localhost:8080=off".
func ParseConnections(text string) (Table, error) {
	return parse(text, func(value string) (float64, error) {
		n, err := strconv.Atoi(value)
		if err != nil || n < 1 || n > MaxConnections {
			return 0, fmt.Errorf("%q is not a number of connections from 1 to %d", value, MaxConnections)
		}
		return float64(n), nil
	})
}

// ParseRequests is like ParseConnections for requests per second, which may be a fraction.
func ParseRequests(text string) (Table, error) {
	return parse(text, func(value string) (float64, error) {
		rate, err := strconv.ParseFloat(value, 64)
		inRange := rate >= MinRate && rate <= MaxRate // NaN is not.
		if err != nil || !inRange {
			return 0, fmt.Errorf("%q is not a number of requests per second from %g to %d", value, MinRate, MaxRate)
		}
		return rate, nil
	})
}

func parse(text string, parseValue func(string) (float64, error)) (Table, error) {
	if len(text) > MaxText {
		return Table{}, fmt.Errorf("the limits are longer than %d bytes", MaxText)
	}
	limits := map[string]float64{} // "" stands for each host.
	for entry := range strings.SplitSeq(strings.ToLower(text), ",") {
		host, value, err := splitEntry(entry)
		if err != nil {
			return Table{}, err
		}
		if host == "" && value == "" {
			continue
		}
		if _, repeated := limits[host]; repeated {
			return Table{}, fmt.Errorf("%q sets a limit for the second time", strings.TrimSpace(entry))
		}
		limits[host] = 0
		if value == off {
			continue
		}
		limits[host], err = parseValue(value)
		if err != nil {
			return Table{}, err
		}
	}
	each := limits[""]
	delete(limits, "")
	return Table{each: each, named: limits}, nil
}

// splitEntry splits VALUE or HOST=VALUE.
func splitEntry(entry string) (host, value string, err error) {
	host, value, named := strings.Cut(entry, "=")
	host, value = strings.TrimSpace(host), strings.TrimSpace(value)
	switch {
	case !named:
		return "", host, nil
	case host == "" || strings.ContainsAny(host, "/@*? "):
		return "", "", errors.New("a limit must name its host as HOST or HOST:PORT, without a scheme or wildcard")
	}
	return Name(host), value, nil
}

// Of returns the limit of the host with the given Name, or 0 if it has none.
func (t Table) Of(host string) float64 {
	if len(t.named) == 0 {
		return t.each
	}
	if limit, ok := t.named[host]; ok {
		return limit
	}
	if _, port, err := net.SplitHostPort(host); err == nil {
		if limit, ok := t.named[strings.TrimSuffix(host, ":"+port)]; ok {
			return limit
		}
	}
	return t.each
}

// IsZero reports whether t limits no host.
func (t Table) IsZero() bool {
	for _, limit := range t.named {
		if limit > 0 {
			return false
		}
	}
	return t.each == 0
}

// Name returns the name under which the HOST or HOST:PORT of a URL is limited. The standard ports of
// HTTP and HTTPS lead to one server, and each other port to another.
func Name(host string) string {
	host = strings.TrimSuffix(strings.TrimSuffix(host, ":80"), ":443")
	return strings.ToLower(host)
}

// NameOfURL returns the Name of the host in a URL.
func NameOfURL(url string) string {
	_, rest, _ := strings.Cut(url, "://")
	if end := strings.IndexAny(rest, "/?#"); end >= 0 {
		rest = rest[:end]
	}
	return Name(rest)
}

// Settings holds a job's limits as the user wrote them.
type Settings struct {
	Connections string `json:"connections,omitempty"`
	Requests    string `json:"requests,omitempty"`
}

// Limits is the parsed form of Settings.
type Limits struct{ Connections, Requests Table }

// Parse returns the limits. The settings were validated when the job was submitted.
func (s Settings) Parse() Limits {
	connections, _ := ParseConnections(s.Connections)
	requests, _ := ParseRequests(s.Requests)
	return Limits{connections, requests}
}

// Of returns the whole limits of a host. limited is false if it has none.
func (l Limits) Of(host string) (whole Share, limited bool) {
	whole = Share{Connections: int(l.Connections.Of(host)), Rate: l.Requests.Of(host)}
	return whole, whole != Share{}
}
