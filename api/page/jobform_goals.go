package page

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
)

// goal is what a user wants from a job. It is not stored or posted: jobForm.goal derives it from the
// job's values, so it stays true after any edit.
type goal struct {
	Name, Title, Help string
	values            map[string]string // the values that a new job starts with
	choices           []string          // the job keys under Options; see also advancedKeys
}

// goalAllowance is the delete.allowance of the goals that follow deletions. Without it, the default
// delete.max_share would hold the second deletion in a bucket of 100 objects.
const goalAllowance = "1000"

func (f *jobForm) goals() []goal {
	migrate := f.t("Migrate a server, bucket or directory")
	if f.isDirectory("source") {
		migrate = f.t("Migrate a directory")
	}
	return []goal{
		{
			"migrate", migrate,
			f.t("Copy everything that both sides support while your applications keep running, then switch over and get a signed report."),
			// In a cluster, only a watching job has a cutover, which installs the last settings.
			map[string]string{"preset": "migrate", "watch.source": fsm.WatchAuto, "delete.allowance": goalAllowance},
			[]string{"versions", "delete.mode", "migration.users"},
		},
		{
			"copy", f.t("Copy objects"), f.t("Copy new and changed objects, once or on a schedule."),
			nil, []string{"buckets.create", "preserve.tags", "update", "schedule.every"},
		},
		{
			"sync", f.t("Keep in sync"), f.t("Copy everything, then keep applying the source's changes to the destination."),
			map[string]string{"watch.source": fsm.WatchAuto, "delete.mode": "apply", "delete.allowance": goalAllowance},
			[]string{"buckets.create", "preserve.tags", "delete.mode", "watch.source"},
		},
		{
			"move", f.t("Move objects"), f.t("Copy objects, and delete each one from the source once its copy is proven."),
			map[string]string{"move.enabled": "true"}, []string{"buckets.create", "preserve.tags", "move.prune_dirs"},
		},
		{
			"download", f.t("Download a list of URLs"), f.t("Paste or upload a list, and copy the content of each URL."),
			map[string]string{"source.url": listScheme}, []string{"buckets.create", "schedule.every"},
		},
		{
			"verify", f.t("Verify a copy"), f.t("Compare two locations and list the differences. Nothing is written."),
			map[string]string{"type": fsm.TypeVerify}, []string{"verify", "versions"},
		},
	}
}

// goal returns the goal that the form's values serve.
func (f *jobForm) goal() goal {
	name := "copy"
	switch {
	case f.value("type") == fsm.TypeList:
		return goal{Name: "list", Title: f.t("List objects"), values: map[string]string{"type": fsm.TypeList}}
	case f.value("type") == fsm.TypeVerify:
		name = "verify"
	case f.moves():
		name = "move"
	case f.value("preset") == "migrate", f.editsMigration():
		name = "migrate"
	case f.watches():
		name = "sync"
	case f.hasListSource():
		name = "download"
	}
	all := f.goals()
	return all[slices.IndexFunc(all, func(g goal) bool { return g.Name == name })]
}

// editsMigration is like fsm.Job.IsMigration for the job that is being edited. A stored job has only the
// values of its preset, and not the preset's name.
func (f *jobForm) editsMigration() bool {
	for key, value := range f.base {
		if value != "" && strings.HasPrefix(key, "migration.") {
			return true
		}
	}
	return f.base["buckets.late_settings"] == fsm.LateAtCutover
}

// deletes reports whether the job applies deletions, which its preset may ask for.
func (f *jobForm) deletes() bool { return f.value("delete.mode") == "apply" }

// deletionLimits describes how much the job may delete without an approval.
func (f *jobForm) deletionLimits() string {
	value := func(key string) (text string) {
		if k, ok := f.key(key); ok {
			text = cmp.Or(f.value(key), k.Default)
		}
		return text
	}
	// Submitting the form reports an invalid number.
	limit, _ := strconv.ParseInt(value("delete.max"), 10, 64)
	allowance, _ := strconv.ParseInt(value("delete.allowance"), 10, 64)
	share := value("delete.max_share")
	amount := f.t("%s objects", formatCount(limit))
	switch {
	case allowance >= limit, share == "100%":
	case allowance == 0:
		amount = f.t("%s of the objects (at most %s)", share, formatCount(limit))
	default:
		amount = f.t("the larger of %s objects and %s (at most %s)", formatCount(allowance), share, formatCount(limit))
	}
	switch isDirectory := f.isDirectory("destination"); {
	case isDirectory && f.watches():
		return f.t("Deleting more than %s from the directory in 24 hours needs your approval. The limits are under Advanced.", amount)
	case isDirectory:
		return f.t("Deleting more than %s from the directory in one pass needs your approval. The limits are under Advanced.", amount)
	case f.watches():
		return f.t("Deleting more than %s from a bucket in 24 hours needs your approval. The limits are under Advanced.", amount)
	}
	return f.t("Deleting more than %s from a bucket in one pass needs your approval. The limits are under Advanced.", amount)
}

// moves reports whether the job deletes at its source.
func (f *jobForm) moves() bool {
	return !slices.Contains([]string{"", "false"}, f.value("move.enabled"))
}

func (f *jobForm) watches() bool {
	return !slices.Contains([]string{"", "off"}, f.value("watch.source"))
}

// clusterFacts holds the properties of the cluster that restrict a form.
type clusterFacts struct {
	AllowsMoves bool
}

func (x *exchange) readCluster() (clusterFacts, error) {
	var all client.SettingList
	err := x.get("/v1/settings", &all)
	allowsMoves := func(s client.Setting) bool { return s.Name == settings.AllowMove && s.Value == "on" }
	return clusterFacts{slices.ContainsFunc(all.Settings, allowsMoves)}, err
}

// moveGate is the data for the notice that an admin has to allow moving.
type moveGate struct {
	Setting string
	Admin   bool
}

// moveGate returns nil if the cluster allows moving.
func (f *jobForm) moveGate() *moveGate {
	if f.cluster.AllowsMoves {
		return nil
	}
	return &moveGate{settings.AllowMove, f.who.Rules()}
}

// showGoals shows the first step of a new job.
func (f *jobForm) showGoals() error {
	return f.showStep("jobgoals.html", nil, map[string]any{"Goals": f.goals(), "Gate": f.moveGate()})
}

// choice is the wording of a key that a goal asks about. It has either the two words of a checkbox,
// or radio buttons.
type choice struct {
	label, help string
	on, off     string
	radios      []formOption // Value is the key's word
}

func (f *jobForm) choices(g goal) map[string]choice {
	box := func(label, help string) choice { return choice{label: label, help: help, on: "true", off: "false"} }
	all := map[string]choice{
		"buckets.create": box(f.t("Create the destination bucket if it is missing"),
			f.t("A job for all buckets does this anyway.")),
		"preserve.tags":   box(f.t("Copy object tags"), f.t("This takes one more request for each object.")),
		"update":          box(f.t("Keep objects that are newer at the destination"), f.t("Otherwise, an object that differs is overwritten.")),
		"move.prune_dirs": box(f.t("Remove source directories that become empty"), ""),
		"migration.users": box(f.t("Carry users, groups, policies and access keys"),
			f.t("Only from one whole MinIO server to another, and only an admin can choose it. They are created and verified at the cutover.")),
		"versions": {
			label: f.t("Copy version histories and locks"), on: fsm.VersionsAll, off: "current",
			help: f.t("Older versions, delete markers, retention and legal holds. Otherwise, only current objects are copied."),
		},
		"delete.mode": {
			label: f.t("Delete objects that exist only at the destination"), on: "apply", off: "off",
			help: f.t("Objects that are deleted at the source then disappear at the destination too.") + " " + f.deletionLimits(),
		},
		"schedule.every": {label: f.t("Repeat"), radios: []formOption{
			{Value: "never", Label: f.t("Run once")}, {Value: "1h", Label: f.t("An hour after each pass")},
			{Value: "24h", Label: f.t("A day after each pass")},
		}},
		"watch.source": {label: f.t("How to find changes"), radios: []formOption{
			{Value: fsm.WatchAuto, Label: f.t("As they happen"), Help: f.t("Uses the source's events if it can, and otherwise repeats full passes.")},
			{Value: fsm.WatchPoll, Label: f.t("By repeating full passes"), Help: f.t("One minute apart, unless you change that under Advanced.")},
		}},
		"verify": {label: f.t("What to compare"), radios: []formOption{
			{Value: "size", Label: f.t("Names and sizes"), Help: f.t("Fastest. It misses changes that keep the size.")},
			{Value: "checksum", Label: f.t("Checksums"), Help: f.t("Reads content only if the stores have no checksum in common.")},
			{Value: "reread", Label: f.t("Every byte"), Help: f.t("Downloads everything from both sides.")},
		}},
	}
	if g.Name == "verify" {
		all["versions"] = choice{label: f.t("Compare version histories too"), on: fsm.VersionsAll, off: "current"}
	}
	if f.id != "" || f.value("buckets.all") == "true" { // The checkbox then shows the default itself.
		all["buckets.create"] = box(all["buckets.create"].label, "")
	}
	return all
}
