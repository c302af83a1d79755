package notify

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
)

// jsonNotice is one notification in the generic JSON format.
type jsonNotice struct {
	ID       uint64    `json:"id,omitempty"`
	Kind     Kind      `json:"kind"`
	Severity string    `json:"severity"`
	At       time.Time `json:"at"`
	Node     string    `json:"node,omitempty"`
	Job      string    `json:"job,omitempty"`
	State    string    `json:"state,omitempty"`
	Reason   string    `json:"reason,omitempty"`
	Unproven string    `json:"unproven,omitempty"`
	Found    int64     `json:"found,omitempty"`
	Copied   int64     `json:"copied,omitempty"`
	Failed   int64     `json:"failed,omitempty"`
	Deleted  int64     `json:"deleted,omitempty"`
	Moved    int64     `json:"moved,omitempty"`
	Unmoved  int64     `json:"unmoved,omitempty"`
	Next     time.Time `json:"next_pass_at,omitzero"`
	Missing  int64     `json:"missing_records,omitempty"`

	Condition  string   `json:"condition,omitempty"`
	Cause      string   `json:"cause,omitempty"`
	Remedy     string   `json:"remedy,omitempty"`
	Reminder   bool     `json:"reminder,omitempty"`
	Recovered  bool     `json:"recovered,omitempty"`
	Dependents []string `json:"dependent_jobs,omitempty"`
	Tolerance  *int     `json:"failure_tolerance,omitempty"`

	DeadLinks  int64       `json:"dead_links,omitempty"`
	DeadURLs   []FailedURL `json:"dead_urls,omitempty"`
	FailedURLs []FailedURL `json:"failed_urls,omitempty"`

	Buckets        int64           `json:"buckets,omitempty"`
	FailedBuckets  int64           `json:"failed_buckets,omitempty"`
	BucketProblems []BucketProblem `json:"bucket_problems,omitempty"`
}

// jsonMessage is the request body of the generic JSON format.
type jsonMessage struct {
	ID       string       `json:"id"`
	Severity string       `json:"severity"`
	Subject  string       `json:"subject"`
	Text     string       `json:"text"`
	Notices  []jsonNotice `json:"notices"`
}

// jsonRequest builds a request in the generic JSON format. If there is a secret, the
// X-Brigade-Signature header is "t=SECONDS,v1=HEX", where HEX is the HMAC-SHA256 of "SECONDS.BODY".
func jsonRequest(h *Webhook, m *Message) (string, http.Header, any, error) {
	doc := jsonMessage{ID: m.ID, Severity: m.Severity.String(), Subject: m.Subject, Text: m.Text}
	for i := range m.Notices {
		n := &m.Notices[i]
		one := jsonNotice{ID: n.ID, Kind: n.Kind, Severity: SeverityOf(n.Kind).String(), At: n.At.UTC(), Node: n.Node, Reason: n.Reason}
		one.Recovered, one.Tolerance = n.Recovered, n.Tolerance
		if n.Dependents != nil {
			one.Dependents = *n.Dependents
		}
		if p := n.Problem; p != nil {
			one.Condition, one.Cause, one.Remedy, one.Reminder = p.Condition, p.Code, p.Remedy, p.Reminder
		}
		if n.Job != nil {
			one.Job, one.State, one.Next = n.Job.ID, n.Job.State, n.Job.Next.UTC()
			one.Missing = n.Job.MissingRecords
			if b := n.Job.Buckets; b != nil {
				one.Buckets, one.FailedBuckets, one.BucketProblems = b.Total, b.Failed, b.Problems
			}
			one.Unproven = n.Job.Unproven
			c := &n.Job.Counts
			one.Found, one.Copied, one.Failed, one.Deleted = c.Found(), c.Copied, c.Failed, c.Deleted
			one.Moved, one.Unmoved = c.Moved, c.Unmoved
			one.DeadLinks, one.DeadURLs, one.FailedURLs = c.DeadLinks, n.Job.DeadLinks, n.Job.FailedURLs
		}
		doc.Notices = append(doc.Notices, one)
	}
	body, err := json.Marshal(doc)
	if err != nil {
		return "", nil, nil, err
	}
	header := http.Header{"X-Brigade-Id": {m.ID}}
	if h.Secret != "" {
		at := strconv.FormatInt(h.Now().Unix(), 10)
		header["X-Brigade-Signature"] = []string{"t=" + at + ",v1=" + hex.EncodeToString(sign(h.Secret, at+"."+string(body)))}
	}
	return h.URL, header, body, nil
}

// slackRequest builds a Slack request, in which the URL itself is the secret. See
// https://docs.slack.dev/messaging/sending-messages-using-incoming-webhooks.
func slackRequest(h *Webhook, m *Message) (string, http.Header, any, error) {
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	return h.URL, nil, map[string]any{"text": escape.Replace("*" + heading(m) + "*\n" + codeBlock(m))}, nil
}

// dingtalkRequest builds a DingTalk request. If there is a secret, it adds the time in milliseconds
// and the signature as query parameters. See
// https://open.dingtalk.com/document/orgapp/custom-robots-send-group-messages.
func dingtalkRequest(h *Webhook, m *Message) (string, http.Header, any, error) {
	u, err := url.Parse(h.URL)
	if err != nil {
		return "", nil, nil, fmt.Errorf("invalid webhook URL")
	}
	if h.Secret != "" {
		at := strconv.FormatInt(h.Now().UnixMilli(), 10)
		q := u.Query()
		q.Set("timestamp", at)
		q.Set("sign", dingtalkSign(at, h.Secret))
		u.RawQuery = q.Encode()
	}
	body := map[string]any{"msgtype": "markdown", "markdown": map[string]string{"title": m.Subject, "text": markdown(m)}}
	return u.String(), nil, body, nil
}

// dingtalkSign signs the time with the robot's secret (https://open.dingtalk.com/document/robots/customize-robot-security-settings).
func dingtalkSign(millis, secret string) string {
	return base64.StdEncoding.EncodeToString(sign(secret, millis+"\n"+secret))
}

// feishuRequest builds a Feishu or Lark request. See
// https://open.feishu.cn/document/client-docs/bot-v3/add-custom-bot.
func feishuRequest(h *Webhook, m *Message) (string, http.Header, any, error) {
	// Even plain text can mention everyone with an <at> tag, or contain a [text](link).
	text := strings.NewReplacer("<", "＜", "](", "]（").Replace(m.Subject + "\n\n" + clip.Runes(m.Text, maxHookText))
	body := map[string]any{"msg_type": "text", "content": map[string]string{"text": text}}
	if h.Secret != "" {
		at := strconv.FormatInt(h.Now().Unix(), 10)
		body["timestamp"], body["sign"] = at, feishuSign(at, h.Secret)
	}
	return h.URL, nil, body, nil
}

// feishuSign returns the HMAC of an empty message, keyed with the time and the secret, as Feishu's
// documentation specifies.
func feishuSign(seconds, secret string) string {
	return base64.StdEncoding.EncodeToString(sign(seconds+"\n"+secret, ""))
}

// wecomRequest builds a WeCom request. The key in the URL is the secret, and a message is limited
// to 4,096 bytes. See https://developer.work.weixin.qq.com/document/path/91770.
func wecomRequest(h *Webhook, m *Message) (string, http.Header, any, error) {
	return h.URL, nil, map[string]any{"msgtype": "markdown", "markdown": map[string]string{"content": clip.Fit(wecomMarkdown(m), 4096, "…")}}, nil
}

// wecomMarkdown formats a message in WeCom's subset of Markdown, which has neither code blocks nor
// backslash escapes. Characters that could start a link, a mention, a tag or other markup are
// replaced by similar ones.
func wecomMarkdown(m *Message) string {
	escape := strings.NewReplacer("*", "∗", "`", "'", "[", "［", "]", "］", "<", "＜", ">", "＞", "#", "＃")
	return "**" + escape.Replace(m.Subject) + "**\n\n" + escape.Replace(clip.Runes(m.Text, maxHookText))
}

// markdown formats a message as Markdown. It puts the body in a code block so that untrusted text
// is not interpreted as markup.
func markdown(m *Message) string { return "**" + heading(m) + "**\n\n" + codeBlock(m) }

// heading returns a message's subject on one line, without the characters that start bold text, a
// link or code.
func heading(m *Message) string {
	return strings.NewReplacer("*", "∗", "[", "(", "]", ")", "`", "'", "\n", " ", "\r", " ").Replace(m.Subject)
}

// codeBlock returns a message's text in a code block. No backtick remains in the text, so it cannot
// close the block, however a chat service matches fences.
func codeBlock(m *Message) string {
	return "```\n" + strings.ReplaceAll(clip.Runes(m.Text, maxHookText), "`", "'") + "\n```"
}

// sign returns the HMAC-SHA256 of text.
func sign(key, text string) []byte {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
