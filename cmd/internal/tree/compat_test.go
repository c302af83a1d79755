package tree_test

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/compat"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/seeds"
)

// splitLine returns the environment and the arguments of a line, whose leading words of the form
// NAME=VALUE are variables. The remotes are nas and old, which is on another server for rclone.
func splitLine(line string) (compat.Env, []string) {
	args, variables := strings.Fields(line), map[string]string{}
	for args[0][0] >= 'A' && args[0][0] <= 'Z' {
		name, value, _ := strings.Cut(args[0], "=")
		variables[name], args = value, args[1:]
	}
	return compat.Env{
		Getenv:          func(name string) string { return variables[name] },
		IsRemote:        func(name string) bool { return name == "nas" || name == "old" },
		Define:          func(in foreign.Inline) (string, []string, error) { return in.Base + in.Type + "-tmp", nil, nil },
		Aliases:         func() []string { return []string{"unimported"} },
		Exists:          func(place string) (bool, error) { return place == "nas:b/dir/" || place == "nas:b/object", nil },
		RcloneDisagrees: func(name string) string { return map[string]string{"old": "rclone.conf"}[name] },
		RcloneSettings:  func(string) ([]string, string) { return nil, "" },
	}, args
}

// translator returns a function that translates a line.
func translator(t *testing.T) func(line string) (words []string, warnings string, err error) {
	root := tree.New(treetest.NewBench(t).App)
	return func(line string) ([]string, string, error) {
		env, args := splitLine(line)
		words, warnings, err := compat.Translate(root, env, args)
		return words, strings.Join(warnings, "\n"), err
	}
}

func TestAliasAsLocalPathWarns(t *testing.T) {
	const line = "sync --quiet a unimported/b"
	if _, warnings, err := translator(t)(line); err != nil || !strings.Contains(warnings, "is a local path") {
		t.Errorf("%s: warnings %q and error %v, want a warning about the local path", line, warnings, err)
	}
}

func TestTranslate(t *testing.T) {
	translate := translator(t)
	for line, want := range map[string]string{
		"sync -vn a --exclude x b": "sync -vn a --exclude x b",
		"cp -r a b/":               "cp -r a b/",
		"ctl add a b --size-only":  "ctl add a b --size-only",

		"sync a b --recursive --cache-control x":     "sync a b --cache-control x",
		"copy a :s3:b --s3-env-auth":                 "copy a s3-tmp:b",
		"import a :s3:b":                             "import a :s3:b",
		"copy s3a://b/c :local:/d":                   "copy s3://b/c /d",
		"copy a nas,storage_class=X:b":               "copy a nas-tmp:b --set=preserve.storage_class=X",
		"ctl add a nas:b --size-only --fast-list -u": "ctl add a nas:b --set=compare=size --update",
		"purge nas:b/dir":                            "rm nas:b/dir/ --recursive --purge",
		"s3 ls b/dir/pre":                            "lsf s3://b/dir/ --style=aws --key-prefix=pre --patterns=aws",
		"copy nas:b/* c --exclude x":                 "copy nas:b/ c --exclude x",
		"copy nas:b/*.a c --include x":               "copy nas:b/*.a c --include x",
		"copy nas:b/* c --delete":                    "copy nas:b/* c --delete",
		"copy nas:b/* c --set preset=migrate":        "copy nas:b/* c --set preset=migrate",
		"ctl add nas:b/* c --move":                   "ctl add nas:b/* c --move",
		"sync nas:b/* c":                             "sync nas:b/* c",
		"move nas:b/* c":                             "move nas:b/* c",
		"rm -r nas:b/*":                              "rm -r nas:b/*",

		"s3 rm s3://b/c --endpoint http://h":                                "rm s3://b/c?endpoint=http://h --patterns=aws",
		"BRIGADE_PATTERNS=rclone copy a b -c --size-only --delete-excluded": "copy a b --compare=size",
		"BRIGADE_PATTERNS=rclone copyto nas:b/dir c --bwlimit 1M:2M":        "copy nas:b/dir c --set=compare=rclone --set=filter.dir_markers=false --bwlimit=2M",
		"RCLONE_DRY_RUN=true sync a b --patterns rclone":                    "sync a b --patterns rclone --dry-run=true",
		"RCLONE_MAX_DELETE=1 sync a b --patterns rclone":                    "sync a b --patterns rclone --max-delete=1",

		"--config f copy a nas:b -vu --fast-list":      "copy a nas:b -v --rclone-config=f --update",
		"copy a b --ignore-existing --size-only -I":    "copy a b --compare=missing",
		"copy a b --size-only=false --stats 1s":        "copy a b",
		"copy a b --max-delete 5":                      "copy a b",
		"sync a b --max-delete 5 --set-tag a=b":        "sync a b --max-delete 5 --set-tag a=b",
		"sync a b --max-delete 0":                      "sync a b --max-delete 0",
		"check a b --size-only":                        "check a b --verify=size",
		"sync a b --max-delete 5":                      "sync a b --max-delete 5",
		"copy a b --s3-chunk-size 16M --tpslimit 0":    "copy a b --set=multipart.part_size=16777216",
		"copy --checkers=1 -- -a b":                    "copy -- -a b",
		"copy a b --patterns rclone --min-size 1k":     "copy a b --patterns rclone --min-size 1024B",
		"BRIGADE_PATTERNS=rclone move a b":             "move a b --overwrite",
		"move a b --delete-empty-src-dirs":             "move a b --prune-dirs --set=move.empty_dirs=delete",
		"move a b --create-empty-src-dirs":             "move a b --set=move.empty_dirs=keep --empty-dirs",
		"copy a s3://b --sse --acl private":            "copy a s3://b --dst-option=sse=AES256 --dst-option=acl=private",
		"ls s3://b --endpoint-url http://h:1":          "ls s3://b?endpoint=http://h:1",
		"copy s3://a b --sse-c --sse-c-key fileb://k":  "copy s3://a b --src-sse-c-key=file:k",
		"copy a s3://b --attr Cache-Control=x;Owner=y": "copy a s3://b --set=set.only_copied=true --cache-control=x --set-metadata=owner=y",

		"s3 sync a s3://b":                        "copy a s3://b --set=preserve.media_types=aws --patterns=aws --copy-links --compare=aws",
		"sync a s3://b --patterns aws":            "copy a s3://b --set=preserve.media_types=aws --patterns aws --copy-links --compare=aws",
		"BRIGADE_PATTERNS=aws sync a s3://b":      "copy a s3://b --set=preserve.media_types=aws --copy-links --compare=aws",
		"BRIGADE_PATTERNS=aws sync job.yaml":      "sync job.yaml",
		"sync a s3://b --profile p":               "copy a s3://b?profile=p --compare=aws",
		"sync a nas:b --dryrun --patterns rclone": "sync a nas:b --set=compare=rclone --set=preserve.media_types=rclone --patterns rclone --dry-run --prune-dirs=false",
		"s3 sync s3://a/x b --delete":             "sync s3://a/x/ b --set=preserve.mtime=upload --set=filter.dir_markers=false --delete --patterns=aws --prune-dirs=false --compare=aws",
		"--region r s3 cp a s3://b/100%":          "copyto a s3://b/100%25?region=r --set=preserve.media_types=aws --compare=always",
		"s3 cp d/a s3://b":                        "copyto d/a s3://b/a --set=preserve.media_types=aws --compare=always",
		"s3 cp s3://a/x%y .":                      "copyto s3://a/x%25y ./x%y --set=preserve.mtime=upload --compare=always",
		"s3 cp - s3://b/x":                        "rcat s3://b/x --set=preserve.media_types=aws",
		"cp --files-from - a b":                   "cp --files-from - a b",
		"s3 cp s3://a/x -":                        "cat s3://a/x",
		"s3 cp s3://a/x b --recursive":            "copy s3://a/x/ b --set=preserve.mtime=upload --set=filter.dir_markers=false --patterns=aws --compare=always",
		"mv s3://a/x s3://b/":                     "moveto s3://a/x s3://b/x",
		"s3 mv s3://a/x b --recursive":            "move s3://a/x/ b --set=preserve.mtime=upload --set=filter.dir_markers=false --patterns=aws --overwrite",
		"s3 rm s3://a/x --recursive":              "rm s3://a/x/ --recursive --patterns=aws",

		"s3 sync s3://a b --exact-timestamps":                    "copy s3://a b --set=preserve.mtime=upload --set=filter.dir_markers=false --patterns=aws",
		"copy a nas:b --cache-control x":                         "copy a nas:b --cache-control x",
		"BRIGADE_PATTERNS=rclone copy a nas:b --cache-control x": "copy a nas:b --set=compare=rclone --set=preserve.media_types=rclone --set=set.only_copied=true --cache-control x",
		"sync a b -u -I":                        "sync a b --compare=always",
		"sync nas:a b --max-age 1d":             "sync nas:a b --max-age 1d",
		"move nas:a b --min-age 1d":             "move nas:a b --min-age 1d",
		"copy a nas:b --max-age 1d --fast-list": "copy a nas:b --max-age 1d",
		"BRIGADE_PATTERNS=rclone rm nas:a --max-age 1d --use-server-modtime": "rm nas:a --max-age 1d",
		"rm old:b/c --patterns rclone --config=":                             "rm old:b/c --patterns rclone --rclone-config=",
		"rm old:b/c --patterns brigade":                                      "rm old:b/c --patterns brigade",
		"RCLONE_CONFIG=same copy a nas:b":                                    "copy a nas:b",
		"RCLONE_CONFIG=other copy old:b a --patterns rclone":                 "copy old:b a --set=compare=rclone --set=filter.dir_markers=false --patterns rclone --rclone-config=other",

		"delete nas:a --patterns rclone --max-delete 5": "rm nas:a --set=filter.dir_markers=false --patterns rclone --max-delete 5 --recursive",

		"BRIGADE_PATTERNS=rclone delete nas:a --min-age 1d":                               "rm nas:a --set=filter.dir_markers=false --min-age 1d --recursive",
		"copy a s3://b --grants read=uri=http://acs.amazonaws.com/groups/global/AllUsers": "copy a s3://b --dst-option=acl=public-read",

		"-c --transfers 4 copy a b":                                "copy -c --transfers 4 a b",
		"cat nas:a/b -v --retries 1":                               "cat nas:a/b",
		"BRIGADE_PATTERNS=rclone --metadata copy a b":              "copy a b",
		"BRIGADE_PATTERNS=rclone --metadata --checkers 4 copy a b": "copy a b",
		"cp a b -u":                      "cp a b --update",
		"check a b -n --patterns rclone": "check a b --patterns rclone",
		"deletefile nas:a/b":             "rm nas:a/b",
		"sync a b --max-depth 2":         "sync a b --filter=- /*/*/**",
		"BRIGADE_PATTERNS=rclone sync a b --files-from f --max-delete 5": "copy a b --files-from f",
		"BRIGADE_PATTERNS=rclone copyto . b --header-upload A:b":         "copy . b",

		"cp a nas/b/new":                        "copyto a nas:b/new --compare=always",
		"cp a nas/b/dir":                        "copyto a nas:b/dir/a --compare=always",
		"mv -r nas/b/dir c":                     "move nas:b/dir/ c/dir/ --set=filter.dir_markers=false --patterns=mc --overwrite",
		"mv -r nas/b/dir/ c":                    "move nas:b/dir/ c --set=filter.dir_markers=false --patterns=mc --overwrite",
		"mv -r nas/b/object c/":                 "moveto nas:b/object c/object --overwrite",
		"rm -r --force --older-than 1d2h nas/b": "rm nas:b -r --yes --min-age=24h2h --patterns=mc",
		"cp a b --exclude nas/b":                "cp a b --exclude nas/b",
		"rm -r --force nas/b/object":            "rm nas:b/object -r --yes --patterns=mc",
		"cp a ./nas/b":                          "cp a ./nas/b",
		"mirror nas ./b":                        "copy nas: ./b --all-buckets --patterns=mc --compare=missing",

		"mirror nas/a ./b":                       "copy nas:a ./b --patterns=mc --compare=missing",
		"mirror --overwrite --remove nas/a/x /b": "sync nas:a/x/ /b --delete --patterns=mc --compare=default",
		"mirror --region r -w /a nas/b":          "copy /a nas:b --watch --patterns=mc --compare=missing",
	} {
		if got, _, err := translate(line); strings.Join(got, " ") != want || err != nil {
			t.Errorf("Translate(%q) = %q, %v, want %q", line, strings.Join(got, " "), err, want)
		}
	}
}

func TestTranslateRejects(t *testing.T) {
	translate := translator(t)
	for line, want := range map[string]string{
		"sync a b --exclude --dryrun":                             "needs a value",
		"sync a b --stats --dry-run":                              "needs a value",
		"sync a b --max-delete":                                   "needs an argument",
		"sync a b --max-depth":                                    "the value is empty",
		"sync a b --max-depth 1 --include x":                      "only with excludes",
		"sync a b --max-depth 1 --delete-excluded":                "deeper objects",
		"deletefile nas:a --min-age 1d":                           "single object",
		"mv -r . unimported/b":                                    "remote import --mc",
		"mirror /a unimported":                                    "remote import --mc",
		"cp -r nas ./b":                                           "add a bucket",
		"rm -r nas/b":                                             "add --force",
		"mirror --remove --exclude b/* nas old":                   "bucket's name",
		"sync a b --immutable":                                    "would not stop the deletions",
		"sync a b --delete-empty-src-dirs":                        "does not apply",
		"move a b --max-delete 1":                                 "--dry-run",
		"copy a b --size-only --compare always":                   "conflicts with --compare",
		"copy a b --metadata x":                                   "different meanings",
		"copy a nas:b --endpoint-url http://h":                    "only to s3:// URLs",
		"copy job.yaml --profile p":                               "job file",
		"copy a s3://b --sse-c-key SECRET":                        "fileb://PATH",
		"sync a b --patterns rclone --backup-dir old":             "outside DST",
		"RCLONE_EXCLUDE=x sync a b --fast-list":                   "RCLONE_EXCLUDE",
		"RCLONE_EXCLUDE=x,y sync a b --patterns rclone":           "RCLONE_EXCLUDE",
		"RCLONE_EXCLUDE=x sync a b --patterns rclone --exclude y": "RCLONE_EXCLUDE",
		"copy a s3://b --s3-secret-access-key=SECRET":             "does not apply to a URL",
		"copy a :s3,secret_access_key='SECRET:b":                  "invalid connection string",
		"ctl add a :s3,profile=p:b":                               "cannot carry",
		"alias set nas http://h SECRET":                           "two keys",
		"purge compat_test.go":                                    "not a directory",
		"s3 rb s3://b":                                            "can follow s3",
		"s3 mv . s3://b":                                          "add --recursive",
		"s3 rm s3://b/x --exclude y":                              "need --recursive",
		"s3 mv - s3://b/x":                                        "standard input",
		"rm nas:a --max-age 1d --patterns rclone":                 "--use-server-modtime",
		"move a b --size-only --patterns rclone":                  "omit the flag",
		"move nas:a b --max-age 1d":                               "--use-server-modtime",
		"sync a nas:b --min-age 1d --fast-list --delete-excluded": "--use-server-modtime",
		"copy a old:b --patterns rclone":                          "another server",
		"sync a old:b --fast-list":                                "another server",
		"move old:b a":                                            "another server",
		"rm old:b/c":                                              "another server",
		"rm -r nas:a --max-delete 0":                              "--dry-run",
		"s3 cp a s3://b/c --exclude x":                            "single object",
		"cat nas:a/b --head 1":                                    "head -c",
		"delete nas:a":                                            "needs --patterns rclone",
		"delete nas:a --patterns aws":                             "needs --patterns rclone",
		"delete nas:a --patterns rclone --max-age 1d":             "--use-server-modtime",
		"s3 cp a s3://b --grants full=id=1":                       "bucket policy",
		"s3 sync a s3://b --unheard-of x":                         "unknown flag: --unheard-of",
		"mirror --remove /a minio/b":                              "no remote is named minio",
		"ls a --dryrun":                                           "does not apply",
	} {
		got, _, err := translate(line)
		if err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("Translate(%q) = %q, %v, want an error without a secret", line, got, err)
			continue
		}
		output.Contains(t, line, err.Error(), want)
	}
}

func TestIgnoredRcloneConfigCausesAWarning(t *testing.T) {
	const line = "copy a old:b"
	if _, warnings, err := translator(t)(line); !strings.Contains(warnings, "another server") || err != nil {
		t.Errorf("Translate(%q) warns of %q and returns %v, want a warning about another server and no error", line, warnings, err)
	}
}

func TestMinAgeInABucketCausesAWarning(t *testing.T) {
	for line, want := range map[string]bool{
		"move nas:a b --min-age 1d":                      true,
		"delete nas:a --min-age 1d":                      true,
		"move nas:a b --min-age 1d --use-server-modtime": false,
		"move a nas:b --min-age 1d":                      false,
	} {
		_, warnings, err := translator(t)(line + " --patterns rclone")
		if strings.Contains(warnings, "counts from the upload") != want || err != nil {
			t.Errorf("Translate(%q) warns of %q and returns %v, want no error, and a warning: %v", line, warnings, err, want)
		}
	}
}

func TestLinesThatReadABucketSetJobKeys(t *testing.T) {
	translate := translator(t)
	for line, want := range map[string]struct{ markers, times bool }{
		"copy nas:a nas:b --patterns rclone":                     {markers: true},
		"sync nas:a b --patterns rclone":                         {markers: true},
		"s3 sync s3://a s3://b":                                  {markers: true},
		"s3 cp --recursive s3://a b":                             {markers: true, times: true},
		"s3 cp s3://a/x b":                                       {times: true},
		"copy nas:a b --patterns rclone --create-empty-src-dirs": {},
		"check nas:a b --patterns rclone":                        {markers: true},
		"s3 sync a s3://b":                                       {},
		"copy nas:a b":                                           {},
	} {
		got, warnings, err := translate(line)
		markers := slices.Contains(got, "--set=filter.dir_markers=false")
		times := slices.Contains(got, "--set=preserve.mtime=upload")
		if err != nil || warnings != "" || markers != want.markers || times != want.times {
			t.Errorf("Translate(%q) = %q, %q, %v, want the keys %+v, no warning and no error", line, got, warnings, err, want)
		}
	}
}

// Hints print the repeatable form of a line, which users paste into a shell without their variables.
func TestRepeatedLinesKeepTheirMeaning(t *testing.T) {
	root := tree.New(treetest.NewBench(t).App)
	for line, added := range map[string]string{
		"sync a b --exclude x":                                         "",
		"sync a nas:b --patterns rclone --fast-list":                   "",
		"BRIGADE_PATTERNS=rclone sync job.yaml":                        "",
		"BRIGADE_PATTERNS=rclone sync a b --set filter.exclude=x":      "",
		"BRIGADE_PATTERNS=rclone rm nas:a --include x/*":               "--patterns=rclone",
		"rm nas:a --max-age 1d --use-server-modtime --patterns rclone": "--translated",
		"s3 rm s3://b/100% --recursive":                                "--translated",
		"s3 sync s3://b a --delete --exact-timestamps":                 "--translated",
	} {
		env, args := splitLine(line)
		first, _, err := compat.Translate(root, env, args)
		if err != nil {
			t.Fatalf("Translate(%q) = %v, want no error", line, err)
		}
		printed := compat.Repeatable(root, env, first)
		if want := slices.Concat(first, strings.Fields(added)); !slices.Equal(printed, want) {
			t.Errorf("Repeatable(%q) = %q, want %q", first, printed, want)
		}
		env.Getenv = func(string) string { return "" }
		if second, _, err := compat.Translate(root, env, printed); err != nil || !slices.Equal(second, printed) {
			t.Errorf("Translate(%q) = %q, %v, want it unchanged", printed, second, err)
		}
	}
}

func TestEveryRowIsComplete(t *testing.T) {
	root, owners := tree.New(treetest.NewBench(t).App), map[string]compat.Tools{}
	move, _, _ := root.Find([]string{"move"})
	for _, f := range compat.Flags() {
		if f.Kind != compat.Works && f.Text == "" {
			t.Errorf("%s has no reason", f.Names)
		}
		for name := range strings.FieldsSeq(strings.ReplaceAll(f.Names, "=", "")) {
			if owners[name]&f.Tools != 0 {
				t.Errorf("%s has two rows for %s", name, f.Tools)
			}
			owners[name] |= f.Tools
		}
		for _, name := range regexp.MustCompile(`--[a-z-]+`).FindAllString(f.Text, -1) {
			inTable := slices.ContainsFunc(compat.Flags(), func(g compat.Flag) bool { return g.Kind == compat.Works && strings.Contains(g.Names, name) })
			if !inTable && move.Flag(name[2:]) == nil && name != "--mc" {
				t.Errorf("the text for %s recommends %s, which does not exist", f.Names, name)
			}
		}
		for word := range strings.FieldsSeq(f.Equivalent) {
			if name, ok := strings.CutPrefix(strings.Split(word, "=")[0], "--"); ok && move.Flag(name) == nil {
				t.Errorf("%s is translated to --%s, which does not exist", f.Names, name)
			}
		}
	}
}

// No combination of flags makes a command delete if it would not have done so in its own tool, or
// makes a dry run real.
func TestTranslationNeverDeletesMore(t *testing.T) {
	translate, seed := translator(t), seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	var flags []string
	for _, f := range compat.Flags() {
		if f.Kind != compat.Rejected && f.Names != "--remove" {
			flags = append(flags, strings.Fields(f.Names)...)
		}
	}
	for range 500 {
		line := []string{"s3 sync", "s3 cp --recursive", "s3 cp", "mirror", "BRIGADE_PATTERNS=aws sync"}[random.IntN(5)] + " /a s3://b/c"
		for range random.IntN(4) {
			line += " " + strings.Replace(flags[random.IntN(len(flags))], "=", []string{" 1", "=1", ""}[random.IntN(3)], 1)
		}
		got, _, err := translate(line + " --dryrun")
		if err != nil || slices.Contains(got, "1") { // a third location, which the command rejects
			continue
		}
		if !strings.HasPrefix(got[0], "copy") || !slices.Contains(got, "--dry-run") || slices.Contains(got, "--delete") {
			t.Errorf("seed %d: Translate(%q) = %q, want a dry run of a copy", seed, line, got)
		}
	}
}
