package job

import (
	"fmt"
	"maps"
	"net/url"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// addSourceOptions adds the URL options that flags have set to the source's location. It skips an
// option that the source's provider does not have: such a store has no symbolic links, and its
// directory markers are always copied.
func (a *Env) addSourceOptions(job *conf.Job, source *Side) error {
	for name, value := range job.SourceOptions {
		if _, known := a.Stores[source.At.Scheme].Options[name]; !known {
			continue
		}
		if err := a.addOption(job, source, name, value); err != nil {
			return err
		}
	}
	return nil
}

// addDestinationOptions adds the URL options that flags have set to the destination's location. Files
// have neither ACLs nor encryption, so a file system ignores them. Any other store must have them.
func (a *Env) addDestinationOptions(job *conf.Job, destination *Side) error {
	if destination.At.Scheme == "file" {
		return nil
	}
	for name, value := range job.DestinationOptions {
		if err := a.addOption(job, destination, name, value); err != nil {
			return err
		}
	}
	return nil
}

func (a *Env) addOption(job *conf.Job, s *Side, name, value string) error {
	at, key := s.At, string(s.Role)+".url"
	if at.Options.Has(name) && at.Options.Get(name) != value && s.Remote == "" {
		text := fmt.Sprintf("has the option %s=%s, but a flag sets it to %s; give only one of them", name, at.Options.Get(name), value)
		return exitcode.UsageError(job.Fail(key, text, ""))
	}
	at.Options = url.Values{}
	maps.Copy(at.Options, s.At.Options)
	at.Options.Set(name, value)
	if err := a.Stores.Validate(at); err != nil {
		return exitcode.UsageError(job.Fail(key, err.Error(), ""))
	}
	s.At = at
	return nil
}
