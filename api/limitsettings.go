package api

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
)

const (
	bandwidthAllowed = `off, a rate from 1K such as 20M, or a timetable such as "08:00,10M 19:00,off"`
	requestsAllowed  = `off, a number from 1 to 1000000, or a timetable such as "08:00,100 19:00,off"`
	endpointAllowed  = "a scheme with the host of the option endpoint, else with the bucket, such as s3://minio.example.com:9000 or s3://bucket"
)

// limitSettings are those that limit more than one job.
func limitSettings() []settingKind {
	return []settingKind{
		{fsm.SettingBandwidth, "off", "bytes a second that all jobs together may take", bandwidthAllowed, isBandwidth},
		{fsm.SettingNodeBandwidth, "off", "bytes a second that each node may take", bandwidthAllowed, isBandwidth},
		{fsm.SettingNodeRequests, "off", "requests a second that each node may send", requestsAllowed, isRequests},
		{fsm.SettingRequests, "off", "requests a second that all jobs together may send", requestsAllowed, isRequests},
	}
}

// endpointKinds are the settings of one endpoint.
func endpointKinds(name string) []settingKind {
	of := func(field string) string { return fsm.EndpointSetting(name, field) }
	return []settingKind{
		{of(fsm.EndpointBandwidth), "off", "bytes a second that all jobs together may take from and bring to the endpoint", bandwidthAllowed, isBandwidth},
		{of(fsm.EndpointRequests), "off", "requests a second that all jobs together may send to the endpoint", requestsAllowed, isRequests},
		{of(fsm.EndpointURL), "not set", "the endpoint that the limits are of", endpointAllowed, isEndpoint},
	}
}

func isBandwidth(v string) bool {
	_, err := fsm.ParseBandwidth(v)
	return err == nil
}

func isRequests(v string) bool {
	_, err := fsm.ParseRequests(v)
	return err == nil
}

// endpointName is as store.Location has it. An address of HTTP is none.
var endpointName = regexp.MustCompile(`^[a-z][a-z0-9]*://[^\s/?#@]{1,255}$`)

func isEndpoint(v string) bool {
	return endpointName.MatchString(v) && !regexp.MustCompile(`^https?:`).MatchString(v)
}

// checkEndpoints refuses a limit for an endpoint that has no URL after the change: it would look set and hold for nothing.
func checkEndpoints(set, change map[string]string) error {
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
			return fmt.Errorf("setting %s: no endpoint is called %s; give %s as well", setting, name, key)
		}
	}
	return nil
}

// endpointsIn names the endpoints of which something is set.
func endpointsIn(set map[string]string) (names []string) {
	for setting := range set {
		if name, _, ok := fsm.EndpointOf(setting); ok && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
