package job

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// KeepPreset returns j and its sides without the defaults that the preset has gained since a job was
// stored, so that the command line that created that job still describes it. It modifies no argument.
func KeepPreset(j *conf.Job, sides Sides, stored fsm.Spec) (*conf.Job, Sides, error) {
	if j.Preset == "" || !MayHavePreset(&stored) {
		return j, sides, nil
	}
	text, err := json.Marshal(Describe(stored))
	if err != nil {
		return nil, Sides{}, fmt.Errorf("encode job: %w", err)
	}
	values := map[string]string{}
	Flatten(values, "", text)
	hasKey := func(key string) bool { return values[key] != "" && values[key] != "false" }
	_, query, _ := strings.Cut(stored.Source.URL, "?")
	options, _ := url.ParseQuery(query) // It returns the valid options in any case.

	earlier, err := j.WithoutNewDefaults(hasKey, options.Has)
	if err != nil {
		return nil, Sides{}, err
	}
	for name := range j.SourceOptions {
		if earlier.SourceOptions[name] == "" {
			sides = sides.withoutSourceOption(name)
		}
	}
	return earlier, sides, nil
}

// KeepDescribedPreset is like KeepPreset, for a stored job as a node describes it.
func KeepDescribedPreset(j *conf.Job, sides Sides, stored json.RawMessage) (*conf.Job, Sides, error) {
	was, err := ParseEdited("the job", stored, stored)
	if err != nil {
		return nil, Sides{}, err
	}
	spec := was.Spec
	spec.Source.URL = was.Source.URL
	return KeepPreset(j, sides, spec)
}

// MayHavePreset reports whether a job has values that only the preset sets by default. A job does not
// store the preset's name.
func MayHavePreset(spec *fsm.Spec) bool {
	return spec.Unsupported == fsm.UnsupportedSkip || spec.Buckets.LateSettings == fsm.LateAtCutover
}

// EarlierSides returns the sides that j may have had before the preset added options to the source's
// URL. The default ID of a cluster job depends on that URL.
func EarlierSides(j *conf.Job, sides Sides) []Sides {
	if !MayHavePreset(&j.Spec) {
		return nil
	}
	all := []Sides{sides}
	for _, option := range conf.PresetSourceOptions() {
		name, value, _ := strings.Cut(option, "=")
		if sides.Source.At.Options.Get(name) != value {
			continue
		}
		for _, s := range all { // The user may have given any of the options.
			all = append(all, s.withoutSourceOption(name))
		}
	}
	return all[1:]
}

func (s Sides) withoutSourceOption(name string) Sides {
	source := *s.Source
	source.At = withOption(source.At, name, "")
	s.Source = &source
	return s
}
