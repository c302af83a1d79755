package remoteservice

import (
	"strings"

	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// validate rejects references as well as invalid settings, because they would let a caller read the
// files and the environment of the nodes.
func (svc *Service) validate(def *remote.Definition) error {
	if fields := def.References(); len(fields) > 0 {
		return store.Invalidf(fields[0], "%s refers to an environment variable or a file, which nodes do not read; "+
			"send the value itself (ctl remote resolves references before it sends them)", fields[0])
	}
	return def.Validate(svc.Env.Stores)
}

// unmask replaces the masked secrets in def with their values in before. It fails if they would then
// be sent to another server or through another proxy, so that not even an admin can extract them.
func (svc *Service) unmask(def, before *remote.Definition) error {
	if def.Proxy == before.View().Proxy {
		def.Proxy = before.Proxy
	} else if strings.Contains(string(def.Proxy), remote.Masked) {
		return store.Invalidf("proxy", "the proxy's password is masked, but the stored one belongs to another proxy; specify the complete URL")
	}
	moved := ""
	switch {
	case !before.Reaches(svc.Env.Stores, def.Location("", "")):
		moved = "to a different server"
	case def.Proxy != "" && def.Proxy != store.NoProxy && def.View().Proxy != before.View().Proxy:
		moved = "through a different proxy"
	}
	for _, f := range []struct {
		name  string
		given *remote.Secret
		kept  remote.Secret
	}{
		{"access_key", &def.AccessKey, before.AccessKey},
		{"secret_key", &def.SecretKey, before.SecretKey},
		{"session_token", &def.SessionToken, before.SessionToken},
		{"role_external_id", &def.RoleExternalID, before.RoleExternalID},
		{"client_key", &def.ClientKey, before.ClientKey},
	} {
		switch {
		case *f.given != remote.Masked:
		case f.kept == "":
			return store.Invalidf(f.name, "%s is masked, but the cluster has no readable value for it; specify the value", f.name)
		case moved != "":
			return store.Invalidf(f.name, "the stored %s would be used with requests %s; specify the remote's secrets again", f.name, moved)
		case f.given == &def.SessionToken && def.SecretKey != before.SecretKey:
			return store.Invalidf(f.name, "session_token belongs to the access keys being replaced; specify the new token, or remove it")
		default:
			*f.given = f.kept
		}
	}
	return nil
}
