package compat

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
)

// This file replaces the locations and flags that define a remote with the name of a temporary one.

// schemeSynonyms maps the schemes of Hadoop and fsspec to Brigade's.
var schemeSynonyms = map[string]string{"s3a": "s3", "s3n": "s3", "gcs": "gs", "cosn": "cos"}

// defineRemotes rewrites connection strings, SAS URLs, and the remotes that rclone's flags modify.
func (l *line) defineRemotes() error {
	flags := map[string]string{}
	for _, u := range l.foreign {
		if u.ofRemote {
			flags[flagName(u.name)] = u.value
		}
	}
	for i, place := range l.places {
		defined, err := l.defineRemote(place, flags, i == 1)
		if err != nil {
			return fmt.Errorf("location %d: %w", i+1, err)
		}
		if defined != place {
			l.places[i], l.respelled = defined, true
		}
	}
	return nil
}

// defineRemote returns the location that stands for place.
func (l *line) defineRemote(place string, flags map[string]string, isDestination bool) (_ string, err error) {
	var in foreign.Inline
	var path string
	scheme, rest, isURL := strings.Cut(place, "://")
	ref, isRef := remote.ParseRef(place)
	switch {
	case isURL && schemeSynonyms[scheme] != "":
		return schemeSynonyms[scheme] + "://" + rest, nil
	case foreign.IsSASURL(place):
		in, path, err = foreign.ParseSASURL(place)
	case l.isConnectionString(place, len(flags) > 0):
		in, path, err = foreign.ParseConnectionString(place)
		in.Flags = flags
	case isRef && len(flags) > 0:
		in, path = foreign.Inline{Base: ref.Name, Flags: flags}, strings.TrimPrefix(place, ref.Name+":")
	default:
		return place, nil
	}
	switch {
	case err != nil:
		return "", err
	case in.Type == "local" && len(in.Options) == 0 && isLocal(path):
		return path, nil
	case l.verb == submitVerb && needsThisMachine(in):
		return "", errors.New("a job cannot carry certificates, a proxy, a role or a profile; add a remote to the cluster instead")
	}
	for _, option := range []string{"storage_class", "access_tier"} {
		if class := in.Options[option]; class != "" && isDestination {
			l.classGiven = true
			l.add("--set=preserve.storage_class=" + class)
		}
		delete(in.Options, option)
	}
	name, warnings, err := l.Define(in)
	l.warnOnce(warnings)
	l.bases[name] = in.Base
	return name + ":" + strings.TrimLeft(path, "/"), err
}

// isConnectionString reports whether a location is a connection string, and has never meant a path.
func (l *line) isConnectionString(place string, hasRemoteFlags bool) bool {
	base, ok := foreign.ConnectionBase(place)
	if !ok {
		return false
	}
	top, _, _ := strings.Cut(place, "/")
	if _, err := os.Lstat(top); err == nil {
		return false
	}
	if base != "" && !l.IsRemote(base) && l.rcloneFile() == "" {
		return false
	}
	createsOddPaths := slices.Contains([]string{"import", "plan", submitVerb}, l.verb)
	return !createsOddPaths || hasRemoteFlags || strings.Contains(top, "=")
}

var machineSetting = lazyre.New(`(cert|proxy|role.arn|profile)$`)

// needsThisMachine reports whether a remote has settings that a cluster's job cannot store.
func needsThisMachine(in foreign.Inline) bool {
	names := slices.AppendSeq(slices.Collect(maps.Keys(in.Options)), maps.Keys(in.Flags))
	return slices.ContainsFunc(names, machineSetting.MatchString)
}

// rcloneFile returns the configuration file that the line asks for, or "".
func (l *line) rcloneFile() string {
	file := l.own["rclone-config"]
	if l.tool == Rclone && !l.has("rclone-config") {
		file = l.Getenv("RCLONE_CONFIG")
	}
	for _, u := range l.foreign {
		if u.name == "--config" {
			file = u.value
		}
	}
	return file
}

// remoteSetting applies a setting of rclone's remotes to the locations that are URLs. option is the URL
// option for it, or "" if there is none. defineRemotes has dealt with the other locations.
func remoteSetting(option string) func(*line, string) error {
	return func(l *line, value string) error {
		if l.isJobFile() {
			return errors.New("it cannot change a job file; change the URLs or remotes there")
		}
		for i, place := range l.places {
			if _, isRef := remote.ParseRef(place); isRef || isLocal(place) {
				continue
			}
			if option == "" {
				return errors.New("it does not apply to a URL; write the location as :TYPE:BUCKET/PREFIX, as in rclone")
			}
			if err := l.setOption(i, option, value); err != nil {
				return err
			}
		}
		return nil
	}
}

// warnOnce adds the warnings that the line does not have yet.
func (l *line) warnOnce(warnings []string) {
	for _, warning := range warnings {
		if !slices.Contains(l.warnings, warning) {
			l.warnings = append(l.warnings, warning)
		}
	}
}
