package oldtools

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/conf/osstransfer"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// appliedName is the file next to ts.cfg that holds an appliedMail.
const appliedName = ".ts.cfg.applied"

// appliedMail records the settings that came from ts.cfg, to distinguish an edit of the file
// from a change that was made another way.
type appliedMail struct {
	Node string `json:"node"` // ID of a node of the cluster that has these settings
	// Values holds the settings by name. For the password it holds a hash.
	Values map[string]string `json:"values"`
}

// mailGroups lists the settings that are applied together or not at all.
var mailGroups = [][]string{
	{settings.MailFrom, settings.MailUser, settings.MailPassword, settings.MailOAuthClientID},
	{settings.MailTo},
}

// ApplyMail applies the mail settings of conf/ts.cfg, unless they were set another way. It returns the
// names of the settings that it has changed.
func (h Home) ApplyMail(ctx context.Context, c *client.Client) (changed []string, err error) {
	name := filepath.Join(h.Dir, "conf", "ts.cfg")
	wanted, err := readMail(name)
	if err != nil || len(wanted) == 0 {
		return nil, err
	}
	current, err := c.Settings(ctx)
	if err != nil {
		return nil, err
	}
	machines, err := c.Machines(ctx)
	if err != nil {
		return nil, err
	}
	record := filepath.Join(filepath.Dir(name), appliedName)
	applied := readApplied(record, machines)
	change := mailChange(wanted, setValues(current), applied)
	if len(change) == 0 {
		return nil, nil
	}
	if _, err := c.Set(ctx, change); err != nil {
		return nil, err
	}
	for setting, value := range change {
		applied[setting] = recorded(setting, value)
	}
	text, err := json.Marshal(appliedMail{machines.Leader, applied})
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(change, func(_, value string) bool { return value == "" })
	return slices.Sorted(maps.Keys(change)), fsutil.WriteFile(record, text)
}

// readMail returns the mail settings in a ts.cfg, which need not exist.
func readMail(name string) (map[string]string, error) {
	data, err := conf.Load(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	s, err := osstransfer.ReadSettings(name, data)
	if err != nil {
		return nil, err
	}
	values := map[string]string{settings.MailFrom: s.From, settings.MailPassword: s.Password, settings.MailTo: s.To}
	if s.Password != "" {
		values[settings.MailUser] = s.From
	}
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	return values, nil
}

// readApplied returns the recorded values, or none if the record is missing or of another cluster.
func readApplied(name string, machines *client.Machines) map[string]string {
	var a appliedMail
	text, err := fsutil.ReadSmall(name)
	if err != nil || json.Unmarshal(text, &a) != nil {
		return map[string]string{}
	}
	sameCluster := slices.ContainsFunc(machines.Nodes, func(m client.Machine) bool { return m.ID == a.Node })
	if !sameCluster || a.Values == nil {
		return map[string]string{}
	}
	return a.Values
}

// setValues returns the settings that are neither defaults nor guesses. Secrets are masked.
func setValues(list *client.SettingList) map[string]string {
	values := map[string]string{}
	for _, s := range list.Settings {
		if s.Origin == "set" {
			values[s.Name] = s.Value
		}
	}
	return values
}

// recorded returns the form in which appliedMail holds a value.
func recorded(setting, value string) string {
	if value == "" || !settings.IsSecret(setting) {
		return value
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(value)))
}

// mailChange returns the settings to send, given those in the file, in the cluster and in the record.
func mailChange(wanted, current, applied map[string]string) map[string]string {
	change := map[string]string{}
	for _, group := range mailGroups {
		inFile := wanted[group[0]] != ""
		edited := slices.ContainsFunc(group, func(name string) bool { return recorded(name, wanted[name]) != applied[name] })
		setAnotherWay := slices.ContainsFunc(group, func(name string) bool {
			if settings.IsSecret(name) { // The cluster shows only whether there is one.
				return current[name] != "" && applied[name] == ""
			}
			return current[name] != "" && current[name] != applied[name]
		})
		if !inFile || !edited || setAnotherWay {
			continue
		}
		for _, name := range group {
			if wanted[name] != "" || applied[name] != "" {
				change[name] = wanted[name]
			}
		}
	}
	return change
}
