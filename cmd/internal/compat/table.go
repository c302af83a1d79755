package compat

import "strings"

// Tools is a set of the programs whose command lines Brigade reads.
type Tools uint8

// The programs.
const (
	Rclone Tools = 1 << iota
	AWS
	MC
)

// String returns the names of the programs, separated by commas.
func (t Tools) String() string {
	var names []string
	for i, name := range []string{"rclone", "aws-cli", "mc"} {
		if t&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// dialect returns the value of --patterns for a single program.
func (t Tools) dialect() string { return map[Tools]string{Rclone: "rclone", AWS: "aws", MC: "mc"}[t] }

// Kind is the way in which Brigade treats a flag of another tool.
type Kind int

// The kinds of flags. A flag that affects what is written or deleted is never Harmless.
const (
	Works    Kind = iota // replaced with its equivalent
	Harmless             // accepted, and has no effect
	Rejected             // a usage error
)

// Flag is a row of the table.
type Flag struct {
	Tools Tools
	Kind  Kind
	// Names holds the spellings, separated by spaces. One that ends in "=" takes a value.
	Names string
	// Equivalent holds Brigade's flags for a row of the kind Works. VALUE stands for the flag's value.
	Equivalent string
	// Text is the reason for a Harmless or Rejected row, followed by the remedy. For a row that
	// works, it is a warning about a remaining difference, or "".
	Text string

	// apply adds the equivalent to a command line. If it is nil, Equivalent is added as it is.
	apply func(l *line, value string) error
	// optional holds the values that may follow a flag that does not need one. The first is the default.
	optional []string
	// shadows is set if Brigade has a flag of this name with another meaning. The row then applies
	// only to a command line that is known to be the tool's.
	shadows bool
	// ofRemote is set for a setting of rclone's remotes; see defineRemotes.
	ofRemote bool
}

func works(tools Tools, names, equivalent string) Flag {
	return Flag{Tools: tools, Kind: Works, Names: names, Equivalent: equivalent}
}

func harmless(tools Tools, names, reason string) Flag {
	return Flag{Tools: tools, Kind: Harmless, Names: names, Text: reason}
}

func rejected(tools Tools, names, advice string) Flag {
	return Flag{Tools: tools, Kind: Rejected, Names: names, Text: advice}
}

// setting returns a row for settings of rclone's remotes. option is the equivalent in a URL, or "".
func setting(names, option string) Flag {
	f := works(Rclone, names, "").by(remoteSetting(option))
	f.ofRemote = true
	if option != "" {
		f.Equivalent = "?" + option + "=VALUE"
	}
	return f
}

const stillChecked = "certificates are still checked; if the server's is rejected, give a remote that certificate or its fingerprint"

func (f Flag) by(apply func(*line, string) error) Flag { f.apply = apply; return f }
func (f Flag) warns(text string) Flag                  { f.Text = text; return f }
func (f Flag) accepts(values ...string) Flag           { f.optional = values; return f }
func (f Flag) shadowing() Flag                         { f.shadows = true; return f }

// Flags returns the table of the flags that other tools have and Brigade spells differently or lacks.
//
// See https://rclone.org/flags/, https://docs.aws.amazon.com/cli/latest/reference/s3/ and
// https://min.io/docs/minio/linux/reference/minio-mc/mc-mirror.html.
func Flags() []Flag {
	const (
		tuned    = "Brigade tunes listing, buffers and concurrency itself"
		retried  = "Brigade has its own timeouts and retries"
		printing = "it affects only what is printed"
		already  = "Brigade does this already"
	)
	return []Flag{
		// Comparing.
		works(Rclone|AWS, "--size-only", "--compare size").by(compareBy("size")),
		works(Rclone|AWS, "--ignore-existing --no-overwrite", "--compare missing").by(compareBy("missing")),
		works(Rclone, "--ignore-times -I --no-check-dest", "--compare always").by(compareBy("always")),
		works(Rclone, "--immutable", "--compare missing").by(immutable).
			warns("changed objects are skipped as in rclone, but do not fail the run; find them with brigade check"),
		works(MC, "--overwrite --force", "--compare default").by(overwrite),
		works(AWS, "--exact-timestamps", "--compare default").by(func(*line, string) error { return nil }), // see addDefaults
		works(Rclone, "-u", "--update"),
		works(Rclone, "--download", "--verify reread"),
		works(Rclone, "--combined=", "--verbose").by(combined),
		rejected(Rclone, "--ignore-size", "objects of different sizes always differ; omit it, or use --ignore-existing"),
		rejected(Rclone, "--modify-window=", "times are compared as precisely as the stores keep them; use --size-only or --checksum"),
		rejected(Rclone, "--compare-dest= --copy-dest=", "only SRC and DST are compared; use --since for an incremental copy"),
		rejected(Rclone, "--differ= --missing-on-dst= --missing-on-src= --match= --error=",
			"check writes no lists; use -v, or brigade ctl errors after the run"),
		rejected(Rclone, "--ignore-case-sync --fix-case", "keys that differ in case are different objects; rename them first"),

		// Selecting.
		works(AWS, "--dryrun", "--dry-run"),
		works(MC, "--fake", "--dry-run"),
		works(MC, "--older-than=", "--min-age=VALUE").by(ageFlag("--min-age")),
		works(MC, "--newer-than=", "--max-age=VALUE").by(ageFlag("--max-age")),
		works(MC, "-r", "--recursive"),
		works(MC, "--rewind=", "--at=VALUE").by(versionAt),
		works(Rclone, "--s3-version-at=", "--at=VALUE").by(versionAt),
		works(AWS, "--follow-symlinks", "--copy-links"),
		works(Rclone|AWS, "--skip-links --no-follow-symlinks", "--links=skip"),
		works(Rclone, "--create-empty-src-dirs", "--empty-dirs"),
		harmless(Rclone|AWS|MC, "--recursive", "sync, check and size always include subdirectories"),
		works(MC, "-w", "--watch"),
		works(Rclone, "--max-depth=", "--filter '- /*/**'").by(maxDepth),
		works(Rclone, "--files-from-raw=", "--files-from=VALUE --raw-names"),
		rejected(Rclone, "--metadata-include= --metadata-exclude= --metadata-filter= --metadata-include-from= --metadata-exclude-from= "+
			"--metadata-filter-from= --hash-filter=", "filters see only keys, sizes and times; list the keys with --files-from"),
		rejected(Rclone|MC, "--s3-versions --s3-version-deleted --version-id= --vid=", "versions are not listed as files; use --versions all, or --at TIME"),
		works(MC, "--exclude-bucket=", "--set buckets.exclude=VALUE").by(excludeBuckets),
		rejected(MC, "--exclude-storageclass=", "filters cannot see the storage class; to skip archived objects, use --set archived=skip"),
		rejected(MC, "--active-active --multi-master", "Brigade copies in one direction only; use the server's replication"),
		rejected(Rclone, "--head= --tail= --offset= --count=", "cat reads the whole object, to verify it; pipe its output to head -c or tail -c"),
		harmless(Rclone, "--use-server-modtime", "Brigade always uses the upload time; without this flag, an age limit in a bucket causes a warning or an error"),
		works(AWS, "--ignore-glacier-warnings", "--set archived=skip"),

		// Deleting.
		works(MC, "--remove", "--delete"),
		works(Rclone, "--max-delete=", "--set delete.max=VALUE --set delete.max_share=100%").by(maxDelete),
		works(Rclone, "--delete-empty-src-dirs", "--prune-dirs --set move.empty_dirs=delete").by(pruneSource),
		harmless(Rclone, "--delete-after", already),
		works(Rclone, "--delete-before --delete-during", "").
			warns("objects are deleted after the copying, so the destination needs room for both"),
		works(Rclone, "--track-renames --track-renames-strategy=", "").warns("renamed objects are copied again, and their old names deleted"),
		works(Rclone, "--ignore-errors", "").warns("nothing is deleted if an object fails"),
		works(Rclone, "--rmdirs", "").warns("rm leaves directories in place"),
		works(Rclone, "--b2-hard-delete", "").warns("deleted objects stay as hidden versions until a lifecycle rule removes them"),
		harmless(MC, "--dangerous", "rm never accepts a whole server"),
		rejected(MC, "--incomplete --non-current --bypass --stdin", "rm deletes only the current objects of one location; use mc for this"),
		rejected(Rclone, "--max-delete-size=", "deletions are limited by number; use --max-delete"),
		rejected(Rclone, "--suffix= --suffix-keep-extension", "saved objects keep their names; use --set backup_dir=DIR, which has a directory for each run"),
		rejected(Rclone, "--interactive -i", "there is no question for each object; use --dry-run, or confirm the deletions on a terminal"),

		// Properties of the copies.
		works(AWS|MC, "--storage-class= --sc=", "--set preserve.storage_class=VALUE").by(storageClass),
		works(Rclone, "--s3-storage-class= --gcs-storage-class= --azureblob-access-tier=", "--set preserve.storage_class=VALUE").by(storageClass),
		works(AWS, "--acl=", "DST?acl=VALUE").by(writeOption("acl")),
		works(Rclone, "--s3-acl=", "DST?acl=VALUE").by(writeOption("acl")),
		works(AWS, "--sse", "DST?sse=VALUE").by(writeOption("sse")).accepts("AES256", "aws:kms", "aws:kms:dsse"),
		works(Rclone, "--s3-server-side-encryption=", "DST?sse=VALUE").by(writeOption("sse")),
		works(Rclone|AWS, "--sse-kms-key-id= --s3-sse-kms-key-id=", "DST?sse_kms_key_id=VALUE").by(writeOption("sse_kms_key_id")),
		works(AWS, "--sse-c-key=", "--dst-sse-c-key=file:PATH").by(customerKey),
		works(AWS, "--sse-c-copy-source-key=", "--src-sse-c-key=file:PATH").by(sourceCustomerKey),
		works(AWS, "--sse-c --sse-c-copy-source", "").by(customerAlgorithm).accepts("AES256"),
		rejected(Rclone|MC, "--s3-sse-customer-algorithm= --s3-sse-customer-key= --s3-sse-customer-key-base64= --s3-sse-customer-key-md5= "+
			"--enc-c= --encrypt-key=", "other users can read a command line; use --src-sse-c-key or --dst-sse-c-key with file:PATH or env:NAME"),
		works(MC, "--enc-s3= --encrypt=", "DST?sse=AES256").by(encryptPrefix("AES256")),
		works(MC, "--enc-kms=", "DST?sse_kms_key_id=KEY").by(encryptPrefix("aws:kms")),
		works(Rclone, "--header-upload=", "--header=VALUE"),
		works(Rclone, "--metadata-set=", "--set-metadata=VALUE").by(metadataSet),
		works(AWS, "--metadata=", "--set-metadata NAME=VALUE").by(awsMetadata),
		works(AWS, "--metadata-directive=", "--set preserve.metadata=false").by(metadataDirective),
		works(AWS, "--copy-props=", "--set preserve.tags=true").by(copyProps),
		works(AWS, "--no-guess-mime-type", "--set preserve.content_type=false"),
		works(MC, "--attr=", "--set-metadata NAME=VALUE").by(attributes),
		works(MC, "--tags=", "--set-tag NAME=VALUE").by(tags),
		works(Rclone, "--metadata -M", "").warns("metadata, times and permissions are always copied; owners need --set preserve.owner=true"),
		works(MC, "--preserve -a", "").warns("metadata, times and permissions are always copied; owners need --set preserve.owner=true"),
		works(Rclone, "--s3-object-lock-mode=", "--lock-mode=VALUE"),
		works(Rclone, "--s3-object-lock-retain-until-date=", "--lock-until=VALUE"),
		works(Rclone, "--s3-object-lock-legal-hold-status=", "--legal-hold").by(legalHold),
		works(Rclone, "--s3-chunk-size=", "--set multipart.part_size=VALUE").by(sizeKey("multipart.part_size")),
		works(Rclone, "--s3-upload-cutoff=", "--set multipart.threshold=VALUE").by(sizeKey("multipart.threshold")),
		works(Rclone, "--s3-use-multipart-uploads=", "--set multipart.threshold=5GiB").by(multipartUploads),
		works(MC, "--legal-hold=", "--legal-hold").by(legalHold).shadowing(),
		works(MC, "--part-size=", "--set=multipart.part_size=VALUE"),
		works(MC, "--concurrent=", "--concurrency=VALUE"),
		works(MC, "--disable-multipart", "--set multipart.threshold=5GiB"),
		works(AWS, "--grants=", "DST?acl=public-read").by(grants).warns("the ACL is public-read, which also gives the owner full control"),
		rejected(AWS, "--website-redirect=", "redirects can only be copied; use --set preserve.redirects=true"),
		works(AWS, "--checksum-algorithm=", "").by(notInDownload).warns("Brigade chooses the checksum that it verifies with"),
		works(MC, "--checksum=", "").warns("Brigade chooses the checksum that it verifies with").shadowing(),
		works(Rclone, "--inplace", "").warns("files are always replaced atomically, so their other hard links keep the old content"),
		rejected(Rclone, "--name-transform= --metadata-mapper= --s3-encoding= --local-encoding= --local-unicode-normalization --local-no-set-modtime "+
			"--s3-no-system-metadata", "names and properties are copied as they are; omit it"),
		rejected(Rclone, "--s3-decompress", "content is never changed; omit it, and decompress the copies"),
		works(Rclone, "--hard-links -H", "--set=preserve.hard_links=true"),
		works(Rclone, "--xattrs -X --acls -A", "--set=preserve.xattrs=true"),

		// Connecting.
		works(AWS, "--endpoint-url=", "?endpoint=VALUE").by(urlOption("endpoint")),
		works(AWS, "--endpoint=", "?endpoint=VALUE").by(urlOption("endpoint")).shadowing(), // a common abbreviation
		works(AWS, "--region=", "?region=VALUE").by(urlOption("region")),
		works(AWS, "--source-region=", "SRC?region=VALUE").by(sourceRegion),
		works(AWS, "--profile=", "?profile=VALUE").by(urlOption("profile")),
		works(AWS, "--no-sign-request", "?anonymous=true").by(urlSwitch("anonymous")),
		works(AWS, "--request-payer", "?requester_pays=true").by(urlSwitch("requester_pays")).accepts("requester"),
		works(Rclone, "--config=", "--rclone-config=VALUE"),
		works(MC, "--region=", "").by(bucketRegion),
		rejected(MC, "--config-dir= -C=", "import the aliases once with brigade remote import --mc"),
		setting("--s3-endpoint=", "endpoint"),
		setting("--s3-region=", "region"),
		setting("--s3-profile=", "profile"),
		setting("--s3-requester-pays", "requester_pays"),
		setting("--s3-force-path-style", "path_style"),
		setting("--s3-provider= --s3-env-auth --s3-location-constraint=", "").by(nil), // A URL needs none of them.
		setting("--s3-access-key-id= --s3-secret-access-key= --s3-session-token= --s3-role-arn= --s3-role-external-id= "+
			"--s3-role-session-name= --client-cert= --client-key= --http-proxy= --b2-account= --b2-key= --b2-endpoint= "+
			"--azureblob-account= --azureblob-key= --azureblob-sas-url= --azureblob-connection-string= --azureblob-endpoint= "+
			"--azureblob-env-auth --azureblob-use-msi --gcs-service-account-file= --gcs-service-account-credentials= "+
			"--gcs-access-token= --gcs-env-auth --gcs-anonymous --gcs-endpoint= --gcs-user-project=", ""),
		rejected(Rclone, "--s3-shared-credentials-file= --s3-use-accelerate-endpoint --s3-v2-auth --client-pass= --s3-use-dual-stack",
			"this is a setting of the remote; see brigade remote add"),
		works(Rclone, "--ca-cert=", "--trust-bundle=VALUE"),
		works(AWS, "--ca-bundle=", "--trust-bundle=VALUE"),
		works(Rclone|AWS|MC, "--no-check-certificate --no-verify-ssl --insecure", "").warns(stillChecked),
		works(Rclone, "--user-agent=", "").warns("requests name Brigade as their user agent"),
		works(Rclone, "--s3-bucket-acl=", "").warns("new buckets are always private"),
		rejected(Rclone, "--password-command=", "encrypted configurations cannot be read; import the output of rclone config show with brigade remote import"),
		rejected(Rclone|MC, "--header-download= --bind= --dscp= --s3-download-url= --custom-header= --resolve=", "requests cannot be customized; omit it"),

		// Limits.
		works(Rclone, "--tpslimit=", "--set limits.requests=VALUE").by(requestLimit),
		works(MC, "--limit-upload= --limit-download=", "--bandwidth=VALUE"),
		works(Rclone, "--max-duration=", "--stop-after duration=VALUE"),
		works(Rclone, "--max-transfer=", "--stop-after bytes=VALUE").by(maxTransfer),
		rejected(Rclone, "--bwlimit-file=", "only the whole job can be limited; use --bwlimit"),
		works(Rclone, "--order-by=", "").warns("objects are copied in the order of their keys"),
		rejected(Rclone, "--rc --rc-addr= --rc-no-auth --rc-user= --rc-pass= --rc-web-gui --rc-enable-metrics --metrics-addr=",
			"there is no remote control; run the job on a node (brigade node start)"),
		rejected(MC, "--monitoring-address=", "only nodes serve metrics; run the job on a node (brigade node start)"),

		// Logging.
		works(Rclone, "--log-level=", "--log-level=VALUE").by(logLevel).shadowing(),
		works(Rclone, "--log-format=", "--log-format text").by(logFormat).shadowing(),
		works(Rclone, "--use-json-log", "--log-format json"),
		works(Rclone, "--dump-headers", "--dump headers"),
		works(AWS, "--only-show-errors", "--quiet"),
		works(AWS|MC, "--debug", "--log-level debug"),
		rejected(Rclone, "--syslog --syslog-facility= --log-systemd", "logs go to standard error or a file; use --log-file"),

		// Flags that change neither the objects nor their properties.
		harmless(Rclone, "--checkers= --fast-list --no-traverse --check-first --max-backlog= --buffer-size= --use-mmap --multi-thread-streams= "+
			"--multi-thread-cutoff= --multi-thread-chunk-size= --multi-thread-write-buffer-size= --tpslimit-burst= --cutoff-mode= "+
			"--s3-upload-concurrency= --s3-copy-cutoff= --s3-max-upload-parts= --s3-list-chunk= --s3-list-version= --s3-disable-http2 "+
			"--disable-http2 --server-side-across-configs --b2-chunk-size= --azureblob-chunk-size= --azureblob-upload-concurrency= "+
			"--cache-dir= --temp-dir= --max-connections= --max-buffer-memory= --list-cutoff= --streaming-upload-cutoff= "+
			"--disable-http-keep-alives --local-no-preallocate --local-no-sparse --local-no-clone --partial-suffix= --disable= "+
			"--b2-upload-cutoff= --b2-upload-concurrency= --b2-copy-cutoff= --azureblob-upload-cutoff= --azureblob-list-chunk=", tuned),
		harmless(Rclone, "--s3-use-multipart-etag= --s3-use-already-exists= --s3-use-unsigned-payload= --s3-use-presigned-request "+
			"--s3-use-accept-encoding-gzip= --s3-sign-accept-encoding= --s3-might-gzip= --s3-use-x-id= --s3-list-url-encode= "+
			"--s3-use-data-integrity-protections= --s3-leave-parts-on-error", "Brigade adapts its requests to the server itself"),
		harmless(Rclone, "--transfers= --retries= --bwlimit= --verbose -v", "it has an effect only in the commands whose help lists it"),
		harmless(AWS, "--page-size= --no-paginate --expected-size=", tuned),
		harmless(MC, "--max-workers=", tuned),
		harmless(Rclone, "--low-level-retries= --retries-sleep= --timeout= --contimeout= --expect-continue-timeout=", retried),
		harmless(AWS, "--cli-read-timeout= --cli-connect-timeout=", retried),
		harmless(MC, "--retry --skip-errors", retried),
		harmless(Rclone, "--stats= --stats-one-line --stats-one-line-date --stats-one-line-date-format= --stats-log-level= --stats-unit= "+
			"--stats-file-name-length= --human-readable --progress-terminal-title --no-console --auto-confirm --ask-password "+
			"--no-modtime --no-mimetype", printing),
		harmless(AWS, "--no-progress --progress-frequency= --progress-multiline --output= --no-cli-pager --no-cli-auto-prompt", printing),
		harmless(Rclone|AWS, "--color=", printing),
		harmless(MC, "--no-color --summary --disable-pager --dp", printing),
		harmless(Rclone, "--s3-no-check-bucket --gcs-no-check-bucket --gcs-bucket-policy-only --no-update-modtime "+
			"--no-update-dir-modtime --no-gzip-encoding --no-unicode-normalization -R", already),
		harmless(AWS, "--force-glacier-transfer --validate-same-s3-paths --checksum-mode=", already),
		harmless(Rclone, "--ignore-checksum --s3-disable-checksum --s3-no-head --s3-no-head-object --local-no-check-updated "+
			"--b2-disable-checksum --azureblob-disable-checksum --azureblob-no-head-object --azureblob-no-check-container",
			"it only skips a check; Brigade still verifies each copy"),
		harmless(MC, "--md5 --continue", already),
		harmless(Rclone, "--drive-chunk-size= --drive-upload-cutoff= --drive-pacer-min-sleep= --drive-pacer-burst= --drive-use-trash "+
			"--drive-stop-on-upload-limit --drive-acknowledge-abuse --drive-server-side-across-configs --drive-shared-with-me "+
			"--drive-skip-gdocs --drive-root-folder-id= --drive-service-account-file= --onedrive-chunk-size= --dropbox-chunk-size=",
			"it applies only to a kind of remote that Brigade rejects"),
	}
}

// spelling is one name of a row.
type spelling struct {
	Flag
	name   string // with its dashes
	valued bool
}

// spellings returns the rows of the table by name.
func spellings() map[string][]spelling {
	all := map[string][]spelling{}
	for _, f := range Flags() {
		for word := range strings.FieldsSeq(f.Names) {
			name, valued := strings.CutSuffix(word, "=")
			all[name] = append(all[name], spelling{f, name, valued})
		}
	}
	return all
}

// Advice returns what to do instead of giving another tool's flag to a command that Translate leaves
// alone, or "". has reports whether the command has one of Brigade's flags, which is named without dashes.
func Advice(flag string, has func(name string) bool) string {
	rows := spellings()[flag]
	if len(rows) != 1 || !has("set") {
		return ""
	}
	switch row := rows[0]; {
	case row.Kind == Rejected:
		return usableAdvice(row.Text, func(flag string) bool { return has(flagName(flag)) })
	case row.Kind == Harmless:
		return "omit it, because " + row.Text
	case strings.Contains(row.Equivalent, "?"):
		_, option, _ := strings.Cut(row.Equivalent, "?")
		return "add ?" + option + " to the location, or use a remote (brigade remote add)"
	case row.Equivalent != "" && has(flagName(strings.Fields(row.Equivalent)[0])):
		return "use " + row.Equivalent
	}
	return ""
}

// flagName returns the name in an argument of the form --NAME or --NAME=VALUE.
func flagName(arg string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
	return name
}
