package catalog

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/chinese"
	"github.com/bucketbrigade/brigade/test/messages"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const moduleDir = "../../.."

// assembled lists the parts of keys in zh/stored*.tsv that the code builds from pieces, or that only
// earlier releases produce.
var assembled = []string{
	// 0.10.0 stored these refusals of a list at a URL.
	`save the list as UTF-8, or write keys that are not valid UTF-8 as \b64:BASE64`,
	"the columns appear to be separated by commas or semicolons", "the second column (the key) looks like a size",
	"expected URL, KEY and SIZE, separated by tabs, where KEY may be empty", "the second column (the key) looks like an MD5",
	"expected URL, KEY, SIZE and MD5, separated by tabs even if a column is empty",
	"keys with leading or trailing spaces", "no spaces around the key", "begins or ends with spaces", "is in quotes",
	"the line looks like an aria2 option", "remove it, and put the name from out= after the URL, separated by a tab",
	"the line has a second URL",
	`mirrors are not supported, so keep one URL per line (if it is the key, start the list with the line "# keys")`,
	`remove them (if they are part of the key, start the list with the line "# keys", or quote the cell if the list has a header)`,

	fsm.DisplayReason("2 objects were not deleted from the source"), ", and the bucket already existed",
	"outside its time window until", "objects failed, 1 key range abandoned", "its copy was kept",
	"to install the missing settings", "to install the earlier policy", "to use the present policy",
	"to install the policy, and let anyone read them", "to finish without the policy",
	"to finish without that change",
	"fix that, or leave the users to yourself with migration.users=false",
	"internal error; see the node's log for details (request",
	record.ReasonListedTime, record.ReasonListedChecksum, record.ReasonUnlisted,
	"an age such as 90m, 12h, 7d, 2w, 6M or 1y, off, or a date such as 2024-01-31 (UTC)",
	"raise that limit, or set multipart.threshold and multipart.part_size below it",
	"the server sent a partial response without a valid Content-Range",        // stored by 0.10.0
	"the server sent a different range than the one requested",                // stored by 0.10.0
	"set access_key, secret_key and the auth_host option, or use signed URLs", // stored by 0.10.0
	"is a file at the destination, so nothing can be written below it",
	"is a symbolic link at the destination, so nothing can be written below it",
	"a response to HEAD gives no reason, but the object may be encrypted with", // stored by 0.9.0

	"entries that the destination already lacked at the switch were not copied back", // stored by 0.10.0
}

// A reworded message would silently lose its translation.
func TestStoredTextsExist(t *testing.T) {
	texts := slices.Clone(assembled)
	for _, m := range messages.InModule(t, moduleDir) {
		texts = append(texts, strings.ReplaceAll(m.Text, "%%", "%"))
	}
	for _, sentences := range readAssembled(t) {
		texts = append(texts, sentences...)
	}
	source := strings.Join(texts, "\n")
	paths, _ := files.ReadDir("zh")
	for _, file := range paths {
		name := file.Name()
		// The tests of package page compare the hints with the providers, and render plans. Those of package
		// report render its sentences.
		checkedElsewhere := slices.Contains([]string{
			"stored-system.tsv", "stored-hints.tsv", "stored-plan.tsv", "stored-report.tsv",
		}, name)
		if !strings.HasPrefix(name, "stored") || checkedElsewhere {
			continue
		}
		for key := range readEntries("zh/" + name) {
			// The code derives singulars, and assembles sentences around punctuation.
			longest := strings.Trim(newPattern(key, "").literal, " ,;:(")
			if strings.Contains(longest, " ") && !strings.HasPrefix(key, "1 ") && !strings.Contains(source, longest) {
				t.Errorf("no message contains %q; add its new wording to %s, and the old one to assembled", longest, name)
			}
		}
	}
}

// storingFiles matches the files in which every sentence is shown to users without a code.
var storingFiles = []string{
	"internal/job/migration/remedy*.go", "internal/job/migration/waves.go", "scheduler/health.go", "scheduler/health_buckets.go",
	"scheduler/health_cause.go",
}

func TestStoredTextsAreTranslated(t *testing.T) {
	sentence := regexp.MustCompile(`^[a-z]+( \S+){4}`) // excludes the pieces that continue another text
	value, checked := regexp.MustCompile(`\x00|%[sdv]`), 0
	for _, m := range messages.InModule(t, moduleDir) {
		stores := slices.ContainsFunc(storingFiles, func(glob string) bool { ok, _ := path.Match(glob, m.File); return ok })
		if !stores || m.IsBuilt || !sentence.MatchString(m.Text) {
			continue
		}
		checked++
		text := strings.ReplaceAll(value.ReplaceAllString(m.Text, "7"), "%q", `"k"`)
		if words := chinese.English(Translate(Chinese, text)); words != nil {
			t.Errorf("%s:%d: %q keeps the English words %q; add its clauses to zh/stored*.tsv", m.File, m.Line, text, words)
		}
	}
	if checked < 20 {
		t.Errorf("checked %d texts, want at least 20", checked)
	}
}

func TestReportLabelsAreTranslated(t *testing.T) {
	label, used := regexp.MustCompile(`(?:\.T[ (]|\{\{t |phraseOf\(\s*)"([^"]+)"`), map[string]bool{}
	for _, name := range []string{"page.html", "page_migration.html", "html_migration.go", "html_text.go"} {
		source, err := os.ReadFile(moduleDir + "/internal/job/report/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range label.FindAllStringSubmatch(string(source), -1) {
			used[match[1]] = true
			if Report.Lookup(match[1]) == "" {
				t.Errorf("%s: %q has no translation; add it to zh/report.tsv", name, match[1])
			}
		}
	}
	for key := range readEntries("zh/report.tsv") {
		if !used[key] {
			t.Errorf("the report does not use %q; remove it from zh/report.tsv", key)
		}
	}
}
