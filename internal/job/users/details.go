package users

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Service accounts can expire since MinIO 2023-02-27, but exports have their expiry dates, names and
// descriptions only since 2024-04-18. This file gets them from an older server with other calls. Each
// response costs both sides an Argon2 hash of 64 MiB, so the requests are few and sequential.

// details is the response to info-service-account.
type details struct {
	ParentUser        string
	Name, Description string
	Comment           string    // the description until 2023-05-17
	Expiration        time.Time // omitted if the key never expires
}

// expiryOf returns the key.Expires for a date from MinIO, which writes 1970 for "never".
func expiryOf(date time.Time) time.Time {
	if date.Unix() <= 0 {
		return time.Time{}
	}
	return date.UTC().Truncate(time.Second)
}

// outlives reports whether a copy of a key stays valid after the original has expired. Zero means never.
func outlives(copied, original time.Time) bool {
	return !original.IsZero() && (copied.IsZero() || copied.After(original))
}

func (s Server) askAboutAccounts(ctx context.Context, path string, query url.Values) ([]byte, error) {
	return s(ctx, store.AdminRequest{Path: path, Query: query, Action: "admin:ListServiceAccounts"})
}

func (s Server) details(ctx context.Context, name string) (d details, err error) {
	data, err := s.askAboutAccounts(ctx, "info-service-account", url.Values{"accessKey": {name}})
	if err == nil && (json.Unmarshal(data, &d) != nil || d.ParentUser == "") {
		err = fmt.Errorf("malformed description of the key %q", name)
	}
	return d, err
}

// listDates returns the expiry dates that the server lists for the service accounts of a user.
func (s Server) listDates(ctx context.Context, user string) (map[string]time.Time, error) {
	data, err := s.askAboutAccounts(ctx, "list-service-accounts", url.Values{"user": {user}})
	if err != nil {
		return nil, err
	}
	var listing struct {
		Accounts []struct {
			AccessKey  string
			Expiration *time.Time
		}
	}
	dates := map[string]time.Time{}
	if json.Unmarshal(data, &listing) == nil { // Early releases list only names.
		for _, a := range listing.Accounts {
			if a.Expiration != nil {
				dates[a.AccessKey] = *a.Expiration
			}
		}
	}
	return dates, nil
}

// addDates fills in the expiry dates that the export d lacks, for the keys that need them.
func (s Server) addDates(ctx context.Context, d *directory, needed func(name string) bool) error {
	byOwner := map[string][]string{}
	for _, name := range d.abridged {
		if owner := d.Keys[name].Parent; needed(name) {
			byOwner[owner] = append(byOwner[owner], name)
		}
	}
	for owner, names := range byOwner {
		dates, err := s.listDates(ctx, owner)
		if err != nil {
			return err
		}
		for _, name := range names {
			date, listed := dates[name]
			if !listed {
				info, err := s.details(ctx, name)
				if err != nil {
					return err
				}
				date = info.Expiration
			}
			k := d.Keys[name]
			k.Expires = expiryOf(date)
			d.Keys[name] = k
		}
	}
	return nil
}

// addDates completes both exports for the service accounts that may be carried.
func (c *comparison) addDates(ctx context.Context) error {
	mayBeCarried := func(name string) bool {
		k := c.source.Keys[name]
		hasOwner := k.OfRoot || c.source.has(k.Parent)
		return hasOwner && !c.excludes(k.Parent) && !c.excludes(name)
	}
	if err := c.Source.addDates(ctx, c.source, mayBeCarried); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if err := c.Destination.addDates(ctx, c.there, mayBeCarried); err != nil {
		return fmt.Errorf("destination: %w", err)
	}
	return nil
}

// addLabels fills in the names and descriptions of the keys that are about to be created.
func (c *comparison) addLabels(ctx context.Context) error {
	for _, name := range c.source.abridged {
		k, missing := c.missing.Keys[name]
		if !missing {
			continue
		}
		info, err := c.Source.details(ctx, name)
		if err != nil {
			return fmt.Errorf("source: %w", err)
		}
		k.title, k.description = info.Name, cmp.Or(info.Description, info.Comment)
		c.missing.Keys[name] = k
	}
	return nil
}

// reportOutliving names the keys that stay valid at the destination after they expire at the source.
// Brigade 0.8.0 created such keys. They are not corrected, because it may also be an admin's choice.
func (c *comparison) reportOutliving() {
	if len(c.outliving) == 0 {
		return
	}
	var dated []string
	for _, name := range c.outliving {
		dated = append(dated, name+" ("+c.want.Keys[name].Expires.Format(time.RFC3339)+")")
	}
	const format = "keys expire at the source, but later or never at the destination: %s; " +
		"set these dates there along with any policy of the key, which MinIO's edit would remove, " +
		"or list the keys in migration.users_exclude"
	c.refuse(dated, format)
	c.alert = fmt.Sprintf(format, list(dated, maxList/2))
}
