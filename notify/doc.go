// Package notify renders notices in English and Chinese, and sends them by mail and to webhooks. The caller decides what to
// send, when, and to whom.
package notify
