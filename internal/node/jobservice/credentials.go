package jobservice

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// secretFields returns the names of the credential fields that are sealed.
func secretFields() []string {
	return []string{job.FieldAccessKey, job.FieldSecretKey, job.FieldSessionToken}
}

// literalCredentials returns the credentials that are written literally in a job file. It rejects
// references to environment variables and files, because they would let anyone who can submit a job
// read the node's secrets.
func literalCredentials(j *conf.Job, side string, from conf.Side, _ string) (store.Credentials, error) {
	var c store.Credentials
	for _, f := range []struct {
		field string
		from  conf.Secret
		to    *string
	}{{job.FieldAccessKey, from.AccessKey, &c.AccessKey}, {job.FieldSecretKey, from.SecretKey, &c.SecretKey}, {job.FieldSessionToken, from.SessionToken, &c.SessionToken}} {
		if f.from.IsZero() {
			continue
		}
		if f.from.IsReference() {
			return store.Credentials{}, j.Fail(side+"."+f.field, "refers to an environment variable or a file, which nodes do not read",
				"the actual value (ctl add resolves references before it submits the job)")
		}
		value, err := f.from.Reveal()
		if err != nil {
			return store.Credentials{}, j.Fail(side+"."+f.field, err.Error(), "")
		}
		*f.to = value
	}
	var err error
	c.Headers, err = job.SecretHeadersOf(j, side, from, rejectHeaderReference)
	return c, err
}

// resealBoth seals the source and destination credentials for the edited spec, and returns the job
// keys of those that changed.
func (svc *Service) resealBoth(j *fsm.Job, sides job.Sides, before, now *fsm.Spec) (changed []string, err error) {
	elsewhere, err := job.ChangedCredentialTarget(svc.Env.Stores, store.RoleSource, before, now)
	if err != nil {
		return nil, err
	}
	changed, err = svc.resealSide(j, sides.Source, &before.Source, &now.Source, elsewhere)
	if err != nil || sides.Destination == nil {
		return changed, err
	}
	old := cmp.Or(before.Destination, &fsm.Side{})
	if elsewhere, err = job.ChangedCredentialTarget(svc.Env.Stores, store.RoleDestination, before, now); err != nil {
		return nil, err
	}
	more, err := svc.resealSide(j, sides.Destination, old, now.Destination, elsewhere)
	return append(changed, more...), err
}

// resealSide is like reseal, but also seals the side's customer key, by the same rules.
func (svc *Service) resealSide(j *fsm.Job, end *job.Side, before, now *fsm.Side, elsewhere string) (changed []string, err error) {
	changed, err = svc.reseal(j, end, before, now, elsewhere)
	if err != nil || end.CustomerKey == "" {
		return changed, err
	}
	key := string(end.Role) + "." + job.FieldCustomerKey
	own := job.Sealing{Sealer: svc.Sealer, Job: j.ID, Nonce: j.Nonce, Side: end}
	kept, _ := own.OpenCustomerKey(before) // It is empty if the side has moved to another store.
	usable := kept != "" && elsewhere == "" && before.Remote == now.Remote
	switch masked := end.CustomerKey == job.MaskedSecret; {
	case masked && !usable:
		return nil, invalidKey(key, "is masked, but the job has no stored value for this store; specify the value, env:NAME or file:PATH")
	case !masked && end.CustomerKey != kept:
		now.Sealed = own.WithCustomerKey(now.Sealed)
		return append(changed, key), nil
	case now.Sealed == nil:
		now.Sealed = map[string][]byte{}
	}
	now.Sealed[job.FieldCustomerKey] = before.Sealed[job.FieldCustomerKey]
	return changed, nil
}

// reseal seals the credentials of the source or the destination. A masked value keeps its stored
// secret, unless the edit would send that secret to a different store. In that case the argument
// elsewhere names the changed parts of the URL, and reseal fails.
func (svc *Service) reseal(j *fsm.Job, end *job.Side, before, now *fsm.Side, elsewhere string) (changed []string, err error) {
	if end.Remote != "" {
		return nil, nil // the job has no credentials of its own
	}
	own := job.Sealing{Sealer: svc.Sealer, Job: j.ID, Nonce: j.Nonce, Side: end}
	var old store.Credentials
	was := own
	if len(before.Sealed) > 0 {
		at, err := store.Parse(before.URL)
		if err != nil {
			return nil, fmt.Errorf("%s of job %s: %w", end.Role, j.ID, err)
		}
		was.Side = &job.Side{Role: end.Role, At: job.Canonical(at)}
		// Credentials whose key is lost count as absent, so that they can be entered again.
		old, err = was.Open(*before)
		if err != nil && !errors.Is(err, keyring.ErrOtherKey) {
			return nil, err
		}
	}
	moved := !bytes.Equal(own.Binding(""), was.Binding(""))
	changed, err = restoreHeaders(&end.Credentials, old, elsewhere)
	if err != nil {
		return nil, err
	}
	sealed := own.Seal(end.Credentials)
	if old.Headers != "" && len(changed) == 0 {
		sealed[job.FieldHeaders] = before.Sealed[job.FieldHeaders]
	}
	for _, field := range secretFields() {
		key := string(end.Role) + "." + field
		given, kept := *fieldOf(&end.Credentials, field), *fieldOf(&old, field)
		switch {
		case given == job.MaskedSecret && kept == "":
			return nil, invalidKey(key, "is masked, but the job has no stored value for it; specify the value, env:NAME or file:PATH")
		case given == job.MaskedSecret && (elsewhere != "" || moved):
			return nil, invalidKey(key, "is masked, but the stored value would be sent to a different endpoint "+
				"because %s changes; specify the value again", cmp.Or(elsewhere, key))
		case given == job.MaskedSecret:
			sealed[field] = before.Sealed[field]
		case given != kept:
			changed = append(changed, key)
		case given != "" && !moved:
			sealed[field] = before.Sealed[field]
		}
	}
	now.Sealed = sealed
	return changed, checkSessionToken(end, changed)
}

// checkSessionToken rejects an edit that replaces the secret key but keeps the session token that
// was issued with it.
func checkSessionToken(end *job.Side, changed []string) error {
	role := string(end.Role)
	if end.Credentials.SessionToken == job.MaskedSecret && slices.Contains(changed, role+"."+job.FieldSecretKey) {
		return invalidKey(role+"."+job.FieldSessionToken, "belongs to the access keys being replaced; specify the new token, or remove it (--set %s.%s=)", role, job.FieldSessionToken)
	}
	return nil
}

func invalidKey(key, format string, args ...any) error {
	return api.InvalidJob(fmt.Errorf("%s %w", key, fmt.Errorf(format, args...)))
}

// fieldOf returns a pointer to the credential field with the given name.
func fieldOf(c *store.Credentials, field string) *string {
	switch field {
	case job.FieldAccessKey:
		return &c.AccessKey
	case job.FieldSecretKey:
		return &c.SecretKey
	}
	return &c.SessionToken
}

// rejectMasks rejects a new job whose credentials are masked, which happens when its job file was
// copied from redacted output.
func rejectMasks(j *conf.Job, sides job.Sides) error {
	for _, end := range []*job.Side{sides.Source, sides.Destination} {
		if end == nil {
			continue
		}
		if _, err := restoreHeaders(&end.Credentials, store.Credentials{}, ""); err != nil {
			return err
		}
		if end.CustomerKey == job.MaskedSecret {
			return j.Fail(string(end.Role)+"."+job.FieldCustomerKey, "is masked", "the actual value, env:NAME or file:PATH")
		}
		for _, field := range secretFields() {
			if *fieldOf(&end.Credentials, field) == job.MaskedSecret {
				return j.Fail(string(end.Role)+"."+field, "is masked", "the actual value, env:NAME or file:PATH")
			}
		}
	}
	return nil
}
