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
	s.Client(t).Must(t, "SUBSCRIBE", "weather")
	s.Own(t).Must(t, "SUBSCRIBE", "news")
	own := s.Own(t)
	patterns := func() string { return string(own.Must(t, "PUBSUB", "NUMPAT").Text) }
	p := s.open(t, "#/messages")
	p.sees("news")
	p.sees("weather")
	p.click("Listen")
	oracle.Eventually(t, "that the page listens", func() bool { return patterns() == "1" })
	p.fill("input[name=channel]", "news")
	p.fill("input[name=message]", "hello\r")
	p.sees("2 clients on this node received the message.")
	p.sees("1 message.")
	p.checkViewports("messages")

	p.choose("[name=source]", "Stream")
	p.fill("input[name=name]", "orders\r")
	p.sees("item\ntea")
	c.Must(t, "XADD", "orders", "*", "item", "milk")
	p.sees("item\nmilk")
	p.click("Stop")
	p.sees("Stopped after 2 messages.")
	oracle.Eventually(t, "that nobody listens", func() bool { return patterns() == "0" })
}
