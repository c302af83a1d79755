package foreign

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
)

// The format of version 1 is that of lib/config_helper.go in github.com/aliyun/ossutil. That of
// version 2 is described in https://alibabacloud.com/help/en/oss/developer-reference/configure-ossutil2.

// ossutilDefault is the name of the default profile, and of the only credentials in version 1.
const ossutilDefault = "default"

// ossutilVersion1 is an empty setting that the parser adds to the sections of version 1. No key in a file can
// contain its colon.
const ossutilVersion1 = "version:1"

// maxProfiles limits how many source profiles are followed, so that a cycle ends.
const maxProfiles = 8

// ossutilKey returns the canonical spelling of a key, in lower case and without separators.
func ossutilKey(key string) string {
	key = strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(key))
	synonyms := map[string]string{"host": "endpoint", "accessid": "accesskeyid", "accesskey": "accesskeysecret", "ramrolearn": "rolearn"}
	return cmp.Or(synonyms[key], key)
}

func (c *Config) parseOssutil(text string) error {
	sections, err := c.parseINI(text, ossutilKey)
	if err != nil {
		return err
	}
	c.sections = map[string]*section{}
	var credentials *section
	for _, header := range slices.Sorted(maps.Keys(sections)) {
		kind, name, _ := strings.Cut(header, " ")
		switch s := sections[header]; strings.ToLower(kind) {
		case "credentials":
			credentials = s.over(sections["AkService"])
			credentials.settings[ossutilVersion1] = setting{}
		case "profile", ossutilDefault:
			name = cmp.Or(strings.TrimSpace(name), ossutilDefault)
			if other := c.sections[name]; other != nil {
				s.repeated = max(s.line, other.line)
			}
			c.sections[name] = s
		}
	}
	if credentials != nil {
		c.sections[ossutilDefault] = credentials.over(c.sections[ossutilDefault])
		c.addOssutilBuckets(text)
	}
	return nil
}

// addOssutilBuckets adds a remote for each bucket that has its own endpoint in version 1.
func (c *Config) addOssutilBuckets(text string) {
	// The keys are bucket names here, and must keep their hyphens. The text is known to be valid.
	sections, _ := c.parseINI(text, strings.ToLower)
	base := c.sections[ossutilDefault]
	for _, header := range []string{"Bucket-Endpoint", "Bucket-Cname"} { // a CNAME takes precedence
		if sections[header] == nil {
			continue
		}
		for bucket, endpoint := range sections[header].settings {
			own := &section{line: endpoint.line, settings: map[string]setting{"endpoint": endpoint, "buckets": {}}}
			if header == "Bucket-Cname" {
				own.set("addressingstyle", "cname", endpoint.line)
			}
			if bucket != ossutilDefault && ossBucket.MatchString(bucket) {
				c.sections[bucket] = own.over(base)
				base.settings["buckets"] = setting{value: "true", line: sections[header].line}
			}
		}
	}
}

var (
	ossBucket = lazyre.New(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)
	// regionalHost matches the endpoints from which Brigade derives the region.
	regionalHost = lazyre.New(`(?:oss-[a-z]{2}-[a-z0-9-]+|\.oss)\.aliyuncs\.com`)
)

func translateOssutil(t *translation) {
	for profiles := 0; t.text("sourceprofile") != "" && t.err == nil; profiles++ {
		source := t.config.section(t.text("sourceprofile"))
		if source == nil || profiles == maxProfiles {
			t.failf("sourceprofile", "source_profile does not lead to a profile in this file")
			return
		}
		merged := t.section.over(source).flatten()
		merged.settings["sourceprofile"] = source.settings["sourceprofile"]
		t.use(merged)
	}
	d := &t.def
	d.Provider, d.Endpoint, d.Region = "oss", t.word("endpoint"), t.word("region")
	// Version 1 defaults to HTTP (urlMaker.Init in oss/conn.go of github.com/aliyun/aliyun-oss-go-sdk).
	// Alibaba's own hosts all have TLS.
	_, version1 := t.section.settings[ossutilVersion1]
	if version1 && d.Endpoint != "" && !strings.Contains(d.Endpoint, "://") && !strings.HasSuffix(strings.TrimSuffix(d.Endpoint, "/"), ".aliyuncs.com") {
		t.warnf("endpoint", "the endpoint has no scheme, so the remote uses unencrypted HTTP, as ossutil 1.x does; "+
			"if the server has TLS, run %s", cmdline.New("remote edit", d.Name).With("--endpoint", "https://HOST", "--keep-credentials"))
		d.Endpoint = "http://" + d.Endpoint
	}
	// Version 1 signs without a region.
	if t.text("signversion") == "v1" || d.Region == "" && d.Endpoint != "" && !regionalHost.MatchString(d.Endpoint) {
		t.option("signature", "v1")
	}
	t.enable("path_style", t.text("addressingstyle") == "path")
	t.enable("bound_domain", t.text("addressingstyle") == "cname")
	translateOssutilCredentials(t)
	translateOssutilProxy(t)
	t.drop("buckets", "the endpoints of single buckets do not apply to this remote; give each such bucket its own remote")
	t.drop("skipverifycert", adviceInsecure)
	t.ignore("language outputdir outputformat useragent loglevel logfile readtimeout connecttimeout retrytimes " +
		"tokentimeout stsregion rolesessionname quiet")
}

func translateOssutilCredentials(t *translation) {
	d := &t.def
	t.reject("ecsak credentialuri", "Brigade cannot fetch credentials from a URL; use a command in OSS_CREDENTIAL_PROCESS")
	t.reject("credentialprocess", "put the command in OSS_CREDENTIAL_PROCESS, and add the remote without keys")
	switch strings.ToLower(t.text("mode")) {
	case "", "ak", "ststoken":
		t.reject("rolearn", "only s3 remotes can assume a role; use temporary credentials of the role")
		d.AccessKey, d.SecretKey, d.SessionToken = t.secret("accesskeyid"), t.secret("accesskeysecret"), t.secret("ststoken")
	case "ecsramrole":
		t.drop("ecsrolename", "set ALIBABA_CLOUD_ECS_METADATA to this value")
	case "ramrolearn":
		t.failf("mode", "only s3 remotes can assume a role; use temporary credentials of the role")
	default:
		t.failf("mode", "this mode is not supported; Brigade imports AK, StsToken and EcsRamRole")
	}
	t.ignore("accesskeyid accesskeysecret ststoken ecsrolename")
}

func translateOssutilProxy(t *translation) {
	if strings.EqualFold(t.text("proxy"), "env") {
		return
	}
	t.def.Proxy = cmp.Or(t.secret("proxy"), t.secret("proxyhost"))
	user, password := t.text("proxyuser"), t.secret("proxypwd")
	if u, err := url.Parse(string(t.def.Proxy)); err == nil && u.Host != "" && user != "" {
		u.User = url.UserPassword(user, string(password))
		t.def.Proxy = remote.Secret(u.String())
	}
}
