package page

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

const (
	maxAttention = 5  // jobs, and nodes, that the overview names as needing attention
	maxNodeCards = 12 // nodes that the overview shows
	// overviewNodeAge is how old the overview's list of nodes may be.
	overviewNodeAge = 2 * time.Second
)

// overview summarizes the cluster above the list of jobs. It ignores the list's filters.
type overview struct {
	NoLeader  bool     // the data may be out of date, so the overview must not claim that all is well
	Attention int      // the number of jobs and nodes that need someone to act
	NeedyJobs []jobRow // the first of those jobs
	BadNodes  []nodeCard
	Omitted   int // the number of jobs and nodes that count in Attention, but are not listed
	// Undelivered holds the first recipients whose notifications fail. They count once in Attention.
	Undelivered []client.NoticeReceiver

	Running, InSync int64
	BytesPerSecond  float64 // the sum of the running jobs' rates

	Cards        []nodeCard
	Alive, Nodes int // Nodes excludes those that have left
}

// nodeCard shows what one node is doing.
type nodeCard struct {
	client.Machine
	Called, Look string
	Gone         bool
	Superseded   bool // the node is down, and a live one has its name
	Jobs         []jobTasks
}

// Load returns a bar of the node's busy task slots.
func (c nodeCard) Load() bar { return meter(int64(c.Busy), int64(c.Slots)) }

func readOverview(p *Page, r *http.Request, who *visitor, jobs []client.Job, stale bool) *overview {
	o := &overview{NoLeader: stale}
	o.addJobs(jobs)
	o.addNodes(p.machinesWithin(r, who, overviewNodeAge))
	for i, c := range o.Cards {
		var held client.MachineTasks
		// A card is still useful without its jobs.
		if !stale && c.Busy > 0 && p.get(r, who, "/v1/machines/"+url.PathEscape(c.ID)+"/tasks", &held) == nil {
			for k, t := range held.Tasks {
				held.Tasks[k].Job, _, _ = strings.Cut(t.Job, fsm.ChildSeparator) // Name a bucket's parent.
			}
			// A node can hold more tasks than it has slots.
			o.Cards[i].Busy, o.Cards[i].Jobs = min(len(held.Tasks), c.Slots), tasksByJob(held.Tasks)
		}
	}
	o.Omitted = o.Attention - len(o.NeedyJobs) - len(o.BadNodes)
	var notices client.NoticeStatus
	if !stale && p.get(r, who, "/v1/notices", &notices) == nil { // Only the leader delivers.
		o.addUndelivered(jobstatus.Undelivered(&notices, time.Now()))
	}
	return o
}

func (o *overview) addUndelivered(failing []client.NoticeReceiver) {
	if len(failing) > 0 {
		o.Attention++
		o.Undelivered = failing[:min(len(failing), maxAttention)]
	}
}

func (o *overview) addJobs(jobs []client.Job) {
	for i := range jobs {
		j := &jobs[i]
		if j.State == fsm.Running {
			o.BytesPerSecond += j.Rate.BytesPerSecond
		}
		switch groupOf(j) {
		case "running":
			o.Running++
		case "in sync":
			o.InSync++
		}
		if !statusOf(j).NeedsUser {
			continue
		}
		o.Attention++
		if len(o.NeedyJobs) < maxAttention {
			o.NeedyJobs = append(o.NeedyJobs, newRow(j))
		}
	}
}

func (o *overview) addNodes(all []client.Machine) {
	slices.SortFunc(all, func(a, b client.Machine) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
	o.Nodes = countMembers(all)
	for _, m := range all {
		if m.State == client.Left {
			continue
		}
		c := nodeCard{Machine: m, Called: displayName(all, m), Look: machineStyle(m)}
		c.Gone = m.State != client.Alive && m.State != client.Draining
		if !c.Gone {
			o.Alive++
		} else if m.Name != "" {
			c.Superseded = slices.ContainsFunc(all, func(other client.Machine) bool {
				return other.Name == m.Name && other.State == client.Alive
			})
		}
		if len(o.Cards) < maxNodeCards {
			o.Cards = append(o.Cards, c)
		}
		if !isAtFault(m) && (c.Gone || m.Disk == "") {
			continue
		}
		o.Attention++
		if len(o.BadNodes) < maxAttention {
			o.BadNodes = append(o.BadNodes, c)
		}
	}
}
