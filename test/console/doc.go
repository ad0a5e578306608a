// Package console has the end-to-end tests of redis-console. They use a real server, a console process and Chromium.
//
//	test ──▶ page (chromedp) ──▶ Chromium ──▶ redis-console ──▶ redis-server
//
// # Testing a view
//
// Each view has a function Test<View>, which writes data to the server, opens the view and interacts with it:
//
//	func TestSlowlog(t *testing.T) {
//		s := serve(t)
//		s.Client(t).Must(t, "SET", "greeting", "hello")
//		p := open(t, s, "#/slowlog")
//		p.sees("greeting")           // waits for a text
//		p.click("Reset")             // clicks a button, link or tree row by label; press takes a selector
//		p.checkViewports("slowlog")  // checks accessibility and layout in the light, dark and phone viewports
//	}
//
// A test of a data view starts its server with serveData and is listed in TestDeployments. A new view belongs in
// TestFailingCommands, and a new button that writes in TestDoubleClicks.
//
// A test fails if its page logs an error or violates the content security policy.
//
// The flag -pictures saves a screenshot for each call of checkViewports and each viewport:
//
//	go test -C test ./console -run 'TestOverview|TestKeys' -args -pictures screenshots
//
// The tests use Debian's chromium, or the browser at the path in $CHROMIUM. They install the accessibility checker
// axe-core with npm.
package console
