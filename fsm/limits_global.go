package fsm

import (
	"maps"
	"slices"
)

// Names of the settings for limits that span several jobs. See EndpointSetting for the limits of an
// endpoint.
const (
	SettingBandwidth     = "limit.bandwidth"
	SettingRequests      = "limit.requests"
	SettingNodeBandwidth = "limit.node.bandwidth"
	SettingNodeRequests  = "limit.node.requests"
)

// The fields of an endpoint's settings, which follow the endpoint's name.
const (
	EndpointURL       = "url"
	EndpointBandwidth = "bandwidth"
	EndpointRequests  = "requests"
)

var endpointSetting = lazyRegexp(`^endpoint\.([a-zA-Z0-9_-]{1,32})\.(url|bandwidth|requests)$`)

// EndpointSetting returns the name of the setting for one field of an endpoint.
func EndpointSetting(name, field string) string { return "endpoint." + name + "." + field }

// EndpointOf is the inverse of EndpointSetting. ok is false if the setting does not belong to an
// endpoint.
func EndpointOf(setting string) (name, field string, ok bool) {
	m := endpointSetting().FindStringSubmatch(setting)
	if m == nil {
		return "", "", false
	}
	return m[1], m[2], true
}

// GlobalLimit is a bandwidth or request limit that spans several jobs.
type GlobalLimit struct {
	Requests bool       // true for a request limit, false for a bandwidth limit
	Endpoint string     // the endpoint as it is named in metrics; "" means all endpoints
	EachNode bool       // whether the limit applies to each node separately
	Rates    []RateSlot // weekly timetable in ascending order
}

// GlobalLimits returns the configured global limits in a deterministic order. It returns none below
// level 1, because some nodes might not enforce them.
func (s *State) GlobalLimits() (all []GlobalLimit) {
	if s.level < 1 || len(s.settings) == 0 {
		return nil
	}
	add := func(setting string, c GlobalLimit) {
		parse := ParseBandwidth
		if c.Requests {
			parse = ParseRequests
		}
		if text := s.settings[setting]; text != "" {
			if table, err := parse(text); err == nil && len(table) > 0 {
				c.Rates = table
				all = append(all, c)
			}
		}
	}
	add(SettingBandwidth, GlobalLimit{})
	add(SettingRequests, GlobalLimit{Requests: true})
	add(SettingNodeBandwidth, GlobalLimit{EachNode: true})
	add(SettingNodeRequests, GlobalLimit{EachNode: true, Requests: true})
	for _, setting := range slices.Sorted(maps.Keys(s.settings)) {
		if name, field, ok := EndpointOf(setting); ok && field == EndpointURL {
			add(EndpointSetting(name, EndpointBandwidth), GlobalLimit{Endpoint: s.settings[setting]})
			add(EndpointSetting(name, EndpointRequests), GlobalLimit{Endpoint: s.settings[setting], Requests: true})
		}
	}
	return all
}
