package ctl

import (
	"context"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// addUndelivered adds a warning to a view if notifications cannot be delivered.
func addUndelivered(ctx context.Context, c *client.Client, v *statusView) {
	d, err := c.Notices(ctx)
	if err != nil {
		return // The view is still useful.
	}
	failing := jobstatus.Undelivered(d, time.Now())
	if len(failing) == 0 {
		return
	}
	var names []string
	for _, r := range failing {
		names = append(names, strings.TrimPrefix(r.Name, client.MailReceiver))
	}
	problem := "notifications cannot be delivered to " + firstNames(names)
	v.text += "\nwarning: " + problem + ": " + display.EscapeControls(failing[0].Problem)
	v.line += "; " + problem
}
