package foreign

import (
	"cmp"
	"regexp"
	"strings"
)

// The settings of rclone's backends are those that "rclone config providers" lists in version 1.73.
// rclone obscures only passwords, and none of the settings that Brigade can use is a password.

// maxAliases limits how many aliases are followed, so that a cycle ends.
const maxAliases = 8

func (c *Config) parseRclone(text string) (err error) {
	if before, _, found := strings.Cut("\n"+text, "\nRCLONE_ENCRYPT_V"); found {
		return c.errorAt(1+strings.Count(before, "\n"),
			"the file is encrypted; let rclone decrypt it: rclone config show NAME | brigade remote import --rclone - NAME")
	}
	c.sections, err = c.parseINI(text, strings.ToLower)
	return err
}

func translateRclone(t *translation) {
	for aliases := 0; t.text("type") == "alias" && t.err == nil; aliases++ {
		if aliases == maxAliases {
			t.failf("remote", "the aliases refer to each other")
		}
		followAlias(t)
	}
	switch kind := strings.ToLower(t.text("type")); kind {
	case "s3":
		translateRcloneS3(t)
	case "b2":
		translateRcloneB2(t)
	case "azureblob":
		translateRcloneAzure(t)
	case "google cloud storage", "gcs":
		translateRcloneGCS(t)
	case "":
		t.failf("type", "the type is missing; add a line such as type = s3")
	default:
		t.failf("type", "%s", unsupportedType(kind))
	}
	translateOverrides(t)
	t.drop("encoding", "Brigade stores names unchanged")
	t.drop("directory_markers", "use brigade copy --empty-dirs to copy empty directories")
	t.drop("decompress", "Brigade copies compressed objects as they are stored")
	t.ignore("description chunk_size upload_cutoff upload_concurrency copy_cutoff list_chunk disable_checksum no_head_object " +
		"no_check_bucket bucket_acl memory_pool_flush_time memory_pool_use_mmap")
}

// followAlias continues the translation with the remote that an alias stands for.
func followAlias(t *translation) {
	name, path, isRemote := strings.Cut(t.text("remote"), ":")
	target := t.config.section(name)
	switch {
	case !isRemote || target == nil:
		t.failf("remote", "the alias does not refer to a remote in this file; use its path directly")
	case strings.Trim(path, "/") != "":
		t.failf("remote", "the alias includes a path, but a remote in Brigade does not; import %s, and write the bucket and prefix after its name", name)
	default:
		t.use(target)
	}
}

// unsupportedType explains why a type of remote cannot be imported.
func unsupportedType(kind string) string {
	const underneath = "; to copy the stored objects as they are, import the remote that it wraps"
	switch kind {
	case "crypt":
		return "a crypt remote encrypts names and contents, so Brigade would copy other data than rclone shows" + underneath
	case "chunker":
		return "a chunker remote splits files into several objects, so Brigade would copy other data than rclone shows" + underneath
	case "compress":
		return "a compress remote renames and compresses files, so Brigade would copy other data than rclone shows" + underneath
	case "archive":
		return "an archive remote shows the contents of archive files, which Brigade does not unpack" + underneath
	case "cache", "hasher":
		return "a " + kind + " remote only wraps another remote; import that one"
	case "union", "combine":
		return "a " + kind + " remote merges several remotes; import each of them"
	case "qingstor", "storj", "tardigrade", "swift", "oracleobjectstorage", "oos":
		return "Brigade does not support the " + kind + " API; add the service's S3-compatible endpoint with brigade remote add"
	case "local":
		return "a local remote is not needed; use the path itself"
	case "http":
		return "Brigade does not crawl web sites; list the URLs in a file and use urllist:FILE"
	}
	if !regexp.MustCompile(`^[a-z0-9 ]{1,16}$`).MatchString(kind) {
		kind = "such"
	}
	return "Brigade does not support " + kind + " remotes; it imports s3, b2, azureblob and google cloud storage"
}

// translateOverrides translates the global flags that a remote can set since rclone 1.71.
func translateOverrides(t *translation) {
	for _, prefix := range []string{"global.", "override."} {
		t.def.Proxy = cmp.Or(t.secret(prefix+"http_proxy"), t.def.Proxy)
		t.def.CA = cmp.Or(t.file(prefix+"ca_cert"), t.def.CA)
		t.def.ClientCert = cmp.Or(t.file(prefix+"client_cert"), t.def.ClientCert)
		if key := t.file(prefix + "client_key"); key != "" {
			t.def.ClientKey = t.literal(prefix+"client_key", key)
		}
		t.reject(prefix+"client_pass", "decrypt the client key with openssl pkey, and remove this line")
		t.drop(prefix+"no_check_certificate", adviceInsecure)
		t.drop(prefix+"bind_addr", "the operating system chooses the local address")
	}
}

func translateRcloneS3(t *translation) {
	d := &t.def
	d.Provider, d.Endpoint, d.Region = "s3", t.word("endpoint"), t.word("region")
	if provider := t.text("provider"); d.Endpoint == "" && provider != "" && !strings.EqualFold(provider, "AWS") {
		t.failf("provider", "the endpoint is missing, although the provider is not AWS")
	}
	if d.Region == "other-v2-signature" {
		d.Region = ""
		t.warnf("region", "the region is not imported: %s", adviceV2)
	}
	// Only false has an effect in rclone, where true is the default and the provider may override it.
	if t.text("force_path_style") != "" && !t.flag("force_path_style") {
		t.option("path_style", "false")
	}
	t.enable("requester_pays", t.flag("requester_pays"))
	translateRcloneS3Credentials(t)

	t.reject("sse_customer_key sse_customer_key_base64 sse_customer_algorithm sse_customer_key_md5",
		"a customer key belongs to a job; give it with --src-sse-c-key or --dst-sse-c-key")
	t.reject("versions version_at version_deleted", "Brigade would read the current objects instead of these versions")
	t.reject("directory_bucket", "the listings of directory buckets are not sorted")
	t.reject("ibm_api_key ibm_resource_instance_id", "create HMAC credentials for the service instead")
	// rclone's setup writes acl = private by default, which buckets without ACLs may reject.
	if acl := t.word("acl"); acl != "private" && acl != "default" {
		t.option("acl", acl)
	}
	translateChunkSize(t)
	translateMaxUploadParts(t)
	t.drop("storage_class", "set preserve.storage_class in the job")
	t.option("sse", t.word("server_side_encryption"))
	t.option("sse_kms_key_id", t.word("sse_kms_key_id"))
	t.drop("v2_auth", adviceV2)
	t.drop("use_accelerate_endpoint use_dual_stack", "set the corresponding endpoint with brigade remote edit NAME --endpoint URL --keep-credentials")
	t.drop("download_url", "objects are downloaded from the endpoint")
	t.ignore("location_constraint list_version list_url_encode no_head disable_http2 leave_parts_on_error might_gzip " +
		"no_system_metadata sdk_log_mode sign_accept_encoding use_accept_encoding_gzip use_already_exists use_arn_region use_x_id " +
		"use_data_integrity_protections use_multipart_etag use_multipart_uploads use_presigned_request use_unsigned_payload role_session_duration")
}

func translateRcloneS3Credentials(t *translation) {
	d := &t.def
	d.AccessKey, d.SecretKey, d.SessionToken = t.secret("access_key_id"), t.secret("secret_access_key"), t.secret("session_token")
	d.RoleARN, d.RoleExternalID, d.RoleSessionName = t.word("role_arn"), t.secret("role_external_id"), t.word("role_session_name")
	t.drop("sts_endpoint", "roles are assumed at AWS STS, or at the endpoint if it is not AWS")
	// rclone uses the environment only if there are no keys, and is anonymous without either.
	switch fromEnvironment := t.flag("env_auth"); {
	case d.AccessKey != "" || d.SecretKey != "":
	case fromEnvironment:
		t.option("profile", t.text("profile"))
		t.drop("shared_credentials_file", "set AWS_SHARED_CREDENTIALS_FILE to this path")
	default:
		t.enable("anonymous", true)
		t.warnf("", "the remote has neither keys nor env_auth = true, so it is anonymous")
	}
	t.ignore("profile shared_credentials_file")
}
