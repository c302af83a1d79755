package released

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"sync"
)

// Notice holds the fields of a notification that the tests compare.
type Notice struct {
	Kind, Job           string
	Reminder, Recovered bool
}

// Webhook collects the notifications of a cluster.
type Webhook struct {
	node   *Node
	server *httptest.Server

	mu      sync.Mutex
	notices []Notice
}

// StartWebhook starts a webhook, and adds it to the settings of the node's cluster.
func (n *Node) StartWebhook() (*Webhook, error) {
	w := &Webhook{node: n}
	w.server = httptest.NewServer(http.HandlerFunc(w.receive))
	file := n.Data + ".url"
	writeErr := os.WriteFile(file, []byte(w.server.URL), 0o600)
	_, setErr := n.Ctl(0, "set", "webhook.ops.private=true", "webhook.ops.url=file:"+file)
	if err := errors.Join(writeErr, setErr, os.Remove(file)); err != nil {
		w.server.Close()
		return nil, err
	}
	return w, nil
}

func (w *Webhook) receive(response http.ResponseWriter, r *http.Request) {
	var message struct{ Notices []Notice }
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		http.Error(response, err.Error(), http.StatusBadRequest)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.notices = append(w.notices, message.Notices...)
}

// Notices returns the notifications so far.
func (w *Webhook) Notices() []Notice {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.notices)
}

// Await waits for a notification of the given kind about a job, or about no job for "", and returns it.
func (w *Webhook) Await(kind, job string) (Notice, error) {
	at := -1
	err := Eventually("the webhook has received "+kind, func() bool {
		at = slices.IndexFunc(w.Notices(), func(n Notice) bool { return n.Kind == kind && n.Job == job })
		return at >= 0
	})
	if err != nil {
		return Notice{}, fmt.Errorf("%w: it has %+v", err, w.Notices())
	}
	return w.Notices()[at], nil
}

// Close removes the webhook from the settings, so that no recording has its port, and stops it.
func (w *Webhook) Close() error {
	defer w.server.Close()
	_, err := w.node.Ctl(0, "set", "webhook.ops.url=", "webhook.ops.private=")
	return err
}
