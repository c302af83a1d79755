package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// copyFlags holds the flags that give the copies headers, user metadata, tags, locks and customer keys.
// The zero value changes nothing.
type copyFlags struct {
	flags                   *pflag.FlagSet
	headers, metadata, tags []string
	legalHold               bool
}

// jobKeyFlag is a flag whose value is that of one job key.
type jobKeyFlag struct{ name, key, usage string }

// headerFlags are named after their headers.
var headerFlags = []jobKeyFlag{
	{"cache-control", "set.cache_control", "set the Cache-Control header of the copies to `VALUE`"},
	{"content-type", "set.content_type", "set the Content-Type header of the copies to `VALUE`"},
	{"content-disposition", "set.content_disposition", "set the Content-Disposition header of the copies to `VALUE`"},
	{"content-encoding", "set.content_encoding", "set the Content-Encoding header of the copies to `VALUE`"},
	{"content-language", "set.content_language", "set the Content-Language header of the copies to `VALUE`"},
	{"expires", "set.expires", "set the Expires header of the copies to `TIME`"},
}

var copyKeyFlags = append([]jobKeyFlag{
	{"lock-mode", "object_lock.mode", "retain the copies in `MODE` governance or compliance, which nobody can undo"},
	{"lock-until", "object_lock.retain_until", "with --lock-mode, retain the copies until `TIME`"},
	{"src-sse-c-key", "source.sse_c_key", "decrypt SRC with the customer key (SSE-C) in `SOURCE`: env:NAME or file:PATH"},
	{"dst-sse-c-key", "destination.sse_c_key", "encrypt DST with the customer key (SSE-C) in `SOURCE`: env:NAME or file:PATH"},
}, headerFlags...)

// register adds the flags to cmd.
func (f *copyFlags) register(cmd *cobra.Command) {
	f.flags = cmd.Flags()
	for _, k := range copyKeyFlags {
		f.flags.String(k.name, "", k.usage)
		term.CompleteFlag(cmd, k.name, term.OneOf(conf.Words(k.key)...))
	}
	f.flags.StringArrayVar(&f.headers, "header", nil, "set a header of the copies, as `\"NAME: VALUE\"` (can be repeated)")
	f.flags.StringArrayVar(&f.metadata, "set-metadata", nil, "add user metadata to the copies, as `NAME=VALUE` (can be repeated)")
	f.flags.StringArrayVar(&f.tags, "set-tag", nil, "add a tag to the copies, as `NAME=VALUE` (can be repeated)")
	f.flags.BoolVar(&f.legalHold, "legal-hold", false, "place a legal hold on the copies")
	for _, name := range []string{"header", "set-metadata", "set-tag"} {
		term.CompleteFlag(cmd, name, cobra.NoFileCompletions)
	}
}

// apply sets the job keys for the flags that were given, and reads the job's customer keys.
func (f *copyFlags) apply(j *conf.Job) error {
	if f.flags == nil {
		return j.ReadCustomerKeys()
	}
	settings, err := f.settings()
	if err != nil {
		return err
	}
	for _, s := range settings {
		if err := j.SetFlag(s.flag, s.key, s.value); err != nil {
			return err
		}
	}
	return j.ReadCustomerKeys()
}

// flagSetting is the value that a flag gives a job key.
type flagSetting struct{ flag, key, value string }

// settings returns the assignments of the flags. Those of --header come first, so that the dedicated
// flags override them.
func (f *copyFlags) settings() (all []flagSetting, err error) {
	for _, header := range f.headers {
		name, value, ok := strings.Cut(header, ":")
		key := headerKey(strings.ToLower(strings.TrimSpace(name)))
		if !ok || key == "" { // The text is not quoted, because other headers may hold secrets.
			return nil, exitcode.BadFlag("header", `expected "NAME: VALUE", where NAME is Cache-Control, Content-Type, `+
				"Content-Disposition, Content-Encoding, Content-Language, Expires or X-Amz-Meta-NAME")
		}
		all = append(all, flagSetting{"header", key, strings.TrimSpace(value)})
	}
	for _, list := range []struct {
		flag, key string
		pairs     []string
	}{{"set-metadata", "set.metadata.", f.metadata}, {"set-tag", "set.tags.", f.tags}} {
		for _, pair := range list.pairs {
			name, value, ok := strings.Cut(pair, "=")
			if !ok {
				return nil, fmt.Errorf("flag --%s: %.100q is not NAME=VALUE", list.flag, pair)
			}
			all = append(all, flagSetting{list.flag, list.key + name, value})
		}
	}
	for _, k := range copyKeyFlags {
		value := f.flags.Lookup(k.name).Value.String()
		if conf.Words(k.key) != nil {
			value = strings.ToLower(value) // S3 spells the modes in upper case.
		}
		if f.flags.Changed(k.name) {
			all = append(all, flagSetting{k.name, k.key, value})
		}
	}
	if f.flags.Changed("legal-hold") {
		all = append(all, flagSetting{"legal-hold", "object_lock.legal_hold", strconv.FormatBool(f.legalHold)})
	}
	return all, nil
}

// headerKey returns the job key for a header name in lower case, or "" if a job cannot set that header.
func headerKey(name string) string {
	if user, ok := strings.CutPrefix(name, "x-amz-meta-"); ok {
		return "set.metadata." + user
	}
	for _, k := range headerFlags {
		if k.name == name {
			return k.key
		}
	}
	return ""
}

// ConfirmLock returns an error if a job would set a compliance lock that the user has not confirmed,
// either at a prompt or, if yes is set, with --yes.
func (e *Env) ConfirmLock(j *conf.Job, yes bool) error {
	if yes || j.Type != fsm.TypeCopy || j.ObjectLock.Mode != fsm.LockCompliance {
		return nil
	}
	risk := "nobody will be able to delete the copies, including those that exist already, until " + j.ObjectLock.RetainUntil
	refusal := exitcode.UsageError(fmt.Errorf("the compliance lock is not confirmed: %s; confirm it with --yes", risk))
	return e.RequireYes("With a compliance lock, "+risk+".\nLock them?", refusal)
}
