package foreign

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The format is that of cmd/config-v10.go in github.com/minio/mc. Version 9 differs only in the
// names "hosts" and "lookup".

func (c *Config) parseMC(text string) error {
	var whole json.RawMessage
	if bad, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), &whole)); ok {
		before := strings.TrimSuffix(text[:min(int(bad.Offset), len(text))], "\n")
		return c.errorAt(1+strings.Count(before, "\n"), "invalid JSON; expected mc's config.json")
	}
	c.sections = map[string]*section{}
	for _, top := range members(text, 1) {
		if top.name != "aliases" && top.name != "hosts" {
			continue
		}
		for _, alias := range members(top.value, top.line) {
			s := open(c.sections, alias.name, alias.line)
			for _, field := range members(alias.value, alias.line) {
				var value string
				if json.Unmarshal([]byte(field.value), &value) != nil {
					value = field.value // a number or a Boolean
				}
				s.set(strings.ToLower(field.name), value, field.line)
			}
		}
	}
	return nil
}

// member is one name and value of a JSON object.
type member struct {
	name, value string
	line        int // the line on which the value starts
}

// members returns the members of valid JSON text that starts on the given line, or nil if the text
// is not an object.
func members(text string, line int) (all []member) {
	decoder := json.NewDecoder(strings.NewReader(text))
	if first, _ := decoder.Token(); first != json.Delim('{') {
		return nil
	}
	for counted := 0; decoder.More(); {
		token, _ := decoder.Token()
		name, _ := token.(string)
		var value json.RawMessage
		if decoder.Decode(&value) != nil {
			break
		}
		start := int(decoder.InputOffset()) - len(value)
		line, counted = line+strings.Count(text[counted:start], "\n"), start
		all = append(all, member{name, string(value), line})
	}
	return all
}

func translateMC(t *translation) {
	d := &t.def
	d.Provider, d.Endpoint = "s3", t.word("url")
	d.AccessKey, d.SecretKey, d.SessionToken = t.secret("accesskey"), t.secret("secretkey"), t.secret("sessiontoken")
	t.enable("anonymous", d.AccessKey == "" && d.SecretKey == "")
	if d.Endpoint == "" {
		t.failf("url", "the url is missing")
	}
	if strings.TrimSuffix(d.Endpoint, "/") == "https://s3.amazonaws.com" {
		d.Endpoint = ""
		t.warnf("url", "mc looks up the region of each bucket, but Brigade does not; set it with %s",
			cmdline.New("remote edit", d.Name).With("--region", "REGION", "--keep-credentials"))
	}
	if strings.EqualFold(t.text("api"), "S3v2") {
		t.warnf("api", "api is not imported: %s", adviceV2)
	}
	switch strings.ToLower(t.text("path") + t.text("lookup")) {
	case "on", "path":
		t.option("path_style", "true")
	case "off", "dns":
		t.option("path_style", "false")
	}
	if strings.HasPrefix(d.Endpoint, "https://") {
		d.CA = authoritiesOfMC(t)
	}
	t.ignore("license apikey src")
}

// authoritiesOfMC returns the certificates in certs/CAs next to the file, which mc trusts.
func authoritiesOfMC(t *translation) (pem string) {
	dir := filepath.Join(filepath.Dir(t.config.path), "certs", "CAs")
	entries, _ := os.ReadDir(dir) // the directory is optional
	for _, entry := range entries {
		text, err := remote.ReadPEM(filepath.Join(dir, entry.Name()))
		if err == nil && (store.Connection{CA: text}).Validate() == nil {
			pem += strings.TrimSpace(text) + "\n"
		}
	}
	if pem != "" {
		t.warnf("", "the remote also trusts the certificates in %s, as mc does", dir)
	}
	return pem
}
