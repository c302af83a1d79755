package jobservice

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/remote"
)

// JobKeys implements api.Drafts.
func (svc *Service) JobKeys(lang string) *client.JobKeys {
	helps := map[string]conf.KeyHelp{}
	for _, h := range conf.KeyHelps() {
		helps[h.Key] = h
	}
	all := &client.JobKeys{Providers: remote.Providers(svc.Env.Stores)}
	for _, path := range conf.FieldKeys() {
		h := helps[path]
		k := client.JobKey{
			Key: path, Help: catalog.Help.Text(lang, h.Help), Default: h.Default + catalog.Help.Text(lang, h.Unset),
			Choices: conf.Words(path), List: conf.IsList(path), Secret: conf.IsSecret(path), Live: conf.IsLive(path),
		}
		if h.Type == "boolean" {
			k.Choices = []string{"true", "false"}
		}
		if slices.ContainsFunc(k.Choices, func(word string) bool { return strings.Contains(word, ":") }) {
			k.Choices = nil // A word such as sample:N% takes an argument.
		}
		// The examples of secrets are references, which nodes reject.
		if example, err := conf.ParseFields("example", []byte(path+": "+h.Example)); err == nil && !k.Secret {
			k.Example = example[path]
		}
		all.Keys = append(all.Keys, k)
	}
	return all
}

// Convert implements api.Drafts.
func (svc *Service) Convert(d client.Draft) (*client.Converted, error) {
	fields := conf.Fields(d.Fields)
	err := fields.CheckKeys()
	if d.File != "" {
		fields, err = conf.ParseFields("job", []byte(d.File))
	}
	if err != nil {
		return nil, api.InvalidJob(err)
	}
	c := &client.Converted{
		Draft: client.Draft{File: fields.YAML(), Fields: fields}, Job: fields.Document(), Errors: map[string]string{},
		Preset: fields.Preset(),
	}
	for _, e := range fields.Check() {
		c.Errors[e.Key] = strings.TrimPrefix(e.Error(), e.Origin+": ")
	}
	return c, nil
}
