package main

import "fmt"

// scene is one state of a page.
type scene struct {
	name, path string
	steps      []string // scripts, each of which loads another page
	shows      string   // selector of an element to wait for; optional
	unfold     bool     // whether to expand the page's collapsed sections
	// height is set for a picture in the manual, which is captured once and cut off at that height.
	height int
}

func click(selector string) string {
	return fmt.Sprintf("document.querySelector(%q).click()", selector)
}

func fill(name, value string) string {
	return fmt.Sprintf("document.getElementsByName(%q)[0].value = %q;", name, value)
}

// scenes lists the pages to capture. Those that need a running job come first.
func scenes() []scene {
	sides := fill("source.url", "old:invoices/") + fill("destination.url", "new:archive/invoices/")
	return []scene{
		{name: "manual-job", path: "/jobs/server", shows: ".curve", height: 718},
		{name: "manual-overview", path: "/", height: 699},
		{name: "manual-problem", path: "/jobs/scans", height: 591},
		{name: "overview", path: "/?expand=server"},
		{name: "nodes", path: "/machines"},
		{name: "node-add", path: "/machines/add"},
		{name: "job-running", path: "/jobs/videos", shows: ".curve"},
		{name: "job-migration", path: "/jobs/server"},
		{name: "job-failed", path: "/jobs/scans"},
		{name: "job-finished", path: "/jobs/invoices"},
		{name: "job-search", path: "/jobs/scans?failure=00003&key=img-00003.jpg"},
		{name: "job-deletions", path: "/jobs/mirror"},
		{name: "job-watching", path: "/jobs/uploads"},
		{name: "history", path: "/history"},
		{name: "settings", path: "/settings"},
		{name: "error", path: "/jobs/unknown"},
		{name: "action-configuration", path: "/jobs/uploads/configuration"},
		{name: "action-cutover", path: "/jobs/uploads/cutover"},
		{name: "action-conflicts", path: "/jobs/uploads/conflicts"},
		{name: "action-deletions", path: "/jobs/mirror/deletions"},
		{name: "action-approve", path: "/jobs/mirror/deletions/approve"},
		{name: "action-verify", path: "/jobs/scans/verify"},
		{name: "action-reports", path: "/jobs/invoices/reports"},
		{name: "action-remove", path: "/jobs/scans/remove"},
		{name: "settings-edit", path: "/settings/edit"},
		{name: "tokens", path: "/tokens"},
		{name: "token-created", path: "/tokens", steps: []string{
			`document.getElementsByName("name")[0].value = "reader-" + document.documentElement.lang;` + click("#create"),
		}},
		{name: "action-drain", path: "/machines", steps: []string{click(`a[href$="/drain"]`)}},
		{name: "action-revoke", path: "/tokens", steps: []string{click(`a[href*="/revoke"]`)}},
		{name: "action-cutover-step", path: "/jobs/uploads/cutover", steps: []string{click("#stopped")}},
		{name: "remotes", path: "/remotes"},
		{name: "remote-new", path: "/new-remote"},
		{name: "remote-test", path: "/remotes/old", steps: []string{fill("bucket", "invoices") + click("#test")}},
		{name: "remote-edit", path: "/remotes/old/edit"},
		{name: "remote-remove", path: "/remotes/old/remove"},
		{name: "form-goals", path: "/new"},
		{name: "form-migrate", path: "/new?goal=migrate"},
		{name: "form-move", path: "/new?goal=move"},
		{name: "form-verify", path: "/new?goal=verify"},
		{name: "form-remote", path: "/new?goal=migrate", steps: []string{click("#add-source"), click("#vendor-minio")}},
		{name: "form-invalid", path: "/new?goal=copy", steps: []string{sides + fill("limits.bandwidth", "fast") + click("#plan")}},
		{name: "form-browse", path: "/new?goal=copy", steps: []string{sides + click("#browse-source")}},
		{name: "form-plan", path: "/new?goal=migrate", shows: "#start", steps: []string{
			fill("source.remote", "old") + fill("destination.remote", "new") + click("#plan"),
		}},
		{name: "form-yaml", path: "/new?goal=sync", steps: []string{sides + click("#yaml")}},
		{name: "form-edit", path: "/jobs/uploads/edit"},
		{name: "form-advanced", path: "/jobs/server/edit", unfold: true},
		{name: "form-other-keys", path: "/new?goal=yaml", steps: []string{
			fill("file", "source: {url: 'old:invoices/'}\ndestination: {url: 'new:archive/invoices/'}\n"+
				"compare: never\nset: {tags: {team: web, year: '2024'}}\nretries: 5\n") + click("#plan"),
		}},
	}
}
