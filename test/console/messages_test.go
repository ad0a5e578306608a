package console

import (
	"testing"

	"vermilion/test/oracle"
)

func TestMessages(t *testing.T) {
	t.Parallel()
	s := serveData(t, oracle.Real(t))
	c := s.Client(t)
	c.Must(t, "XADD", "orders", "*", "item", "tea")
	listener := s.Client(t)
	listener.Must(t, "SUBSCRIBE", "news")
	p := s.open(t, "#/messages")
	p.sees("news")
	p.click("Listen")
	oracle.Eventually(t, "that the page listens", func() bool { return string(c.Must(t, "PUBSUB", "NUMPAT").Text) == "1" })
	p.fill("input[name=channel]", "news")
	p.fill("input[name=message]", "hello\r")
	p.sees("2 clients received the message.")
	p.sees("1 message.")
	p.checkViewports("messages")

	p.choose("[name=source]", "Stream")
	p.fill("input[name=name]", "orders\r")
	p.sees("item\ntea")
	c.Must(t, "XADD", "orders", "*", "item", "milk")
	p.sees("item\nmilk")
	p.click("Stop")
	p.sees("Stopped after 2 messages.")
	oracle.Eventually(t, "that nobody listens", func() bool { return string(c.Must(t, "PUBSUB", "NUMPAT").Text) == "0" })
}
