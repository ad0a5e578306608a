package console

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

var pictures = flag.String("pictures", "", "`folder` for pictures of the views")

// patience ends a test whose page does not show what it has to.
const patience = time.Minute

// page is a window of a browser.
type page struct {
	t       *testing.T
	ctx     context.Context
	allowed []string // parts of errors that the page may log, besides those of watch
}

// open shows a view, such as "#/keys", of the console of a server.
func open(t *testing.T, s *oracle.Server, view string) *page {
	t.Helper()
	return visit(t, start(t, s.Addr)+view)
}

// chromium is started once. Each test has a window with cookies of its own.
var chromium = sync.OnceValues(func() (context.Context, error) {
	ctx, end, err := startChromium()
	if err == nil {
		closeChromium = end
	}
	return ctx, err
})

// startChromium starts a browser, in whose context windows are opened.
func startChromium() (_ context.Context, end func(), err error) {
	name := os.Getenv("CHROMIUM")
	if name == "" {
		name = "chromium"
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return nil, nil, err
	}
	// Chromium's own sandbox needs rights that containers do not give; the only pages are ours.
	ctx, _ := chromedp.NewExecAllocator(context.Background(),
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.Headless, chromedp.WindowSize(1280, 800))
	ctx, _ = chromedp.NewContext(ctx)
	return ctx, func() { chromedp.Cancel(ctx) }, chromedp.Do(ctx) // a time limit here would be one for its life
}

// closeChromium ends it after the last test.
var closeChromium = func() {}

// visit opens an address in a new window.
func visit(t *testing.T, address string) *page {
	t.Helper()
	p := window(t)
	p.do("open "+address, chromedp.Navigate(address))
	return p
}

// window opens one. Errors that its page logs fail the test.
func window(t *testing.T) *page {
	t.Helper()
	browser, err := chromium()
	if err != nil {
		oracletest.Missing(t, "chromium does not start: %v", err)
	}
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatal(err)
	}
	p := &page{t: t, ctx: ctx}
	p.watch()
	return p
}

// watch reports what the page logs as errors.
func (p *page) watch() {
	var mu sync.Mutex
	var errors []string
	err := chromedp.Listen(p.ctx, func(event any) {
		mu.Lock()
		defer mu.Unlock()
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			text := e.ExceptionDetails.Text
			if e.ExceptionDetails.Exception != nil {
				text += " " + e.ExceptionDetails.Exception.Description
			}
			errors = append(errors, text)
		case *log.EventEntryAdded:
			// A request that may be refused finds out whether the visitor is logged in.
			if e.Entry.Level == log.EntryLevelError && !strings.Contains(e.Entry.Text, "401") {
				errors = append(errors, e.Entry.Text+" "+e.Entry.URL)
			}
		}
	})
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()
		for _, e := range errors {
			if !slices.ContainsFunc(p.allowed, func(part string) bool { return strings.Contains(e, part) }) {
				p.t.Errorf("the page logged: %s", e)
			}
		}
	})
}

// do runs steps of the browser.
func (p *page) do(what string, steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.t.Fatalf("%s: %v", what, err)
	}
}

// ask runs JavaScript, waits if it returns a promise, and returns its value as text. If the page just gives way to
// another one, that is asked.
func (p *page) ask(script string) string {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	for {
		text, err := chromedp.Run(ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
		if err == nil {
			return text
		}
		if ctx.Err() != nil || !strings.Contains(err.Error(), "navigated") {
			p.t.Fatalf("%.200s: %v", script, err)
		}
	}
}

// text is all that can be read on the page, with what is in its fields.
func (p *page) text() string {
	p.t.Helper()
	return p.ask(`[document.body?.innerText,
		...Array.from(document.querySelectorAll('input, textarea'), (el) => el.value)].join('\n')`)
}

// sees waits until the page shows a text.
func (p *page) sees(text string) {
	p.t.Helper()
	for end := time.Now().Add(patience); !strings.Contains(p.text(), text); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			p.t.Fatalf("%q is not to be seen:\n%s", text, p.text())
		}
	}
}

// click waits for a button, a link or a row of a tree that begins with a text, and clicks on it.
func (p *page) click(text string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`[...document.querySelectorAll('button, a, [role=treeitem]')].find((el) =>
		el.checkVisibility() && el.textContent.startsWith(%q))`, text), "el.click()")
}

// press waits for the element of a selector and clicks on it.
func (p *page) press(selector string) {
	p.t.Helper()
	p.await(visible(selector), "el.click()")
}

// visible is JavaScript that finds the first element of a selector which can be seen. A closed dialog is in the document
// until its event has run: its fields must not be taken for those of the next one.
func visible(selector string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].find((el) => el.checkVisibility())`, selector)
}

// await waits until JavaScript finds an element and does something with it, as el.
func (p *page) await(find, action string) {
	p.t.Helper()
	script := fmt.Sprintf(`(() => { const el = %s; if (!el) return ''; %s; return 'done'; })()`, find, action)
	for end := time.Now().Add(patience); p.ask(script) == ""; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			p.t.Fatalf("%s finds nothing:\n%s", find, p.text())
		}
	}
}

// fill types a text into a field instead of what is there; "\r" is the enter key.
func (p *page) fill(selector, text string) {
	p.t.Helper()
	p.await(visible(selector), "el.focus(); el.value = ''")
	p.do("type "+text, chromedp.KeyEvent(text))
}

// choose takes an option of the list of a selector, by its text or its value.
func (p *page) choose(selector, option string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`[...%s?.options ?? []].find((el) => [el.text, el.value].includes(%q))`,
		visible(selector), option),
		`el.selected = true; el.parentElement.dispatchEvent(new Event('change', { bubbles: true }))`)
}

// look is how a visitor may see the page.
type look struct {
	name          string
	scheme        string
	width, height int64
	phone         bool
}

var looks = []look{
	{"light", "light", 1280, 800, false},
	{"dark", "dark", 1280, 800, false},
	{"phone", "light", 390, 844, true},
}

// looks checks the rules of accessibility in light, in dark and on a phone, and takes pictures if they are wanted.
func (p *page) looks(name string) {
	p.t.Helper()
	p.ask(axeCore(p.t) + `;''`)
	for _, l := range looks {
		p.emulate(l)
		if *pictures != "" {
			png, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
			if err == nil {
				err = os.MkdirAll(*pictures, 0o755)
			}
			if err == nil {
				err = os.WriteFile(filepath.Join(*pictures, name+"-"+l.name+".png"), png, 0o644)
			}
			if err != nil {
				p.t.Fatal(err)
			}
		}
		problems := p.ask(`axe.run().then(({ violations }) => violations.map((v) => v.id + ': ' + v.help + ': ' +
			v.nodes.map((n) => n.html + ' ' + n.failureSummary).join('; ')).join('\n'))`)
		if problems != "" {
			p.t.Errorf("%s, %s: %s", name, l.name, problems)
		}
		if p.ask(`String(document.documentElement.scrollWidth > innerWidth)`) == "true" {
			p.t.Errorf("%s, %s: the page is wider than the window", name, l.name)
		}
	}
	p.emulate(looks[0])
}

// emulate lets the page be seen in another way.
func (p *page) emulate(l look) {
	p.t.Helper()
	features := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: l.scheme}}
	_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: features})
	if err != nil {
		p.t.Fatal(err)
	}
	size := emulation.SetDeviceMetricsOverrideParams{
		Width: l.width, Height: l.height, DeviceScaleFactor: 1, Mobile: l.phone,
	}
	if _, err := chromedp.Call(p.ctx, emulation.SetDeviceMetricsOverride, size); err != nil {
		p.t.Fatal(err)
	}
	p.ask(`new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(''))))`) // drawn
}

// axeCore is the source of axe-core, installed once.
func axeCore(t *testing.T) string {
	t.Helper()
	text, err := installAxe()
	if err != nil {
		oracletest.Missing(t, "npm cannot install axe-core: %v", err)
	}
	return text
}

var installAxe = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "axe")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	for _, name := range []string{"package.json", "package-lock.json"} {
		text, err := os.ReadFile(name)
		if err != nil {
			return "", err
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			return "", err
		}
	}
	cmd := exec.Command("npm", "ci", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	text, err := os.ReadFile(filepath.Join(dir, "node_modules", "axe-core", "axe.min.js"))
	return string(text), err
})
