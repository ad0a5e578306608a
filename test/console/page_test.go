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

var pictures = flag.String("pictures", "", "`folder` for screenshots of the views")

// waitTimeout limits every wait for the page.
var waitTimeout = oracletest.HangTimeout()

// page is a browser window.
type page struct {
	t       *testing.T
	ctx     context.Context
	allowed []string // substrings of logged errors that do not fail the test
}

// open starts a console for s and opens a view, such as "#/keys".
func open(t *testing.T, s *oracle.Server, view string) *page {
	t.Helper()
	return visit(t, start(t, s.Addr)+view)
}

// chromium is the browser that all tests share. Each test has a window with separate cookies.
var chromium = sync.OnceValues(func() (context.Context, error) {
	ctx, end, err := startChromium()
	if err == nil {
		closeChromium = end
	}
	return ctx, err
})

// unusedFeatures are the features of Chromium that start additional renderer processes for each window.
const unusedFeatures = "SpareRendererForSitePerProcess,PreloadTopChromeWebUI,InitialWebUI,WebUIReloadButton," +
	"WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup"

// startChromium starts a browser and returns the context for opening its windows.
func startChromium() (_ context.Context, end func(), err error) {
	name := os.Getenv("CHROMIUM")
	if name == "" {
		name = "chromium"
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return nil, nil, err
	}
	// Chromium's sandbox needs privileges that containers lack, and the tests load only trusted pages.
	ctx, _ := chromedp.NewExecAllocator(context.Background(),
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.Headless, chromedp.WindowSize(1280, 800),
		chromedp.DisableGPU, chromedp.NoFirstRun, chromedp.Flag("disable-extensions", true),
		chromedp.Flag("disable-background-networking", true), chromedp.Flag("disable-features", unusedFeatures))
	ctx, _ = chromedp.NewContext(ctx)
	// no timeout, because it would limit the browser's lifetime
	return ctx, func() { chromedp.Cancel(ctx) }, chromedp.Do(ctx)
}

// closeChromium stops the shared browser after the last test.
var closeChromium = func() {}

// visit opens a URL in a new window.
func visit(t *testing.T, address string) *page {
	t.Helper()
	p := window(t)
	p.do("open "+address, chromedp.Navigate(address))
	return p
}

// window opens an empty window. Errors that its page logs fail the test.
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
	p.failOnErrors()
	return p
}

// failOnErrors collects the page's logged errors and reports them when the test ends.
func (p *page) failOnErrors() {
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
			// The page expects a 401 when it tests whether the user is logged in, and a 502 whenever it polls a server
			// that a test has stopped.
			isExpected := strings.Contains(e.Entry.Text, "of 401") || strings.Contains(e.Entry.Text, "of 502")
			if e.Entry.Level == log.EntryLevelError && !isExpected {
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

// do runs browser actions.
func (p *page) do(what string, steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, waitTimeout)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.t.Fatalf("%s: %v", what, err)
	}
}

// eval evaluates JavaScript, awaits a promise, and returns the result, which must be a string. It retries if the page
// navigates meanwhile.
func (p *page) eval(script string) string {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, waitTimeout)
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

// text returns the visible text of the page and the values of its input fields.
func (p *page) text() string {
	p.t.Helper()
	return p.eval(`[document.body?.innerText,
		...Array.from(document.querySelectorAll('input, textarea'), (el) => el.value)].join('\n')`)
}

// sees waits until the page shows text.
func (p *page) sees(text string) {
	p.t.Helper()
	for end := time.Now().Add(waitTimeout); !strings.Contains(p.text(), text); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			p.t.Fatalf("the page does not show %q:\n%s", text, p.text())
		}
	}
}

// lacks checks that the page shows none of the texts.
func (p *page) lacks(texts ...string) {
	p.t.Helper()
	all := p.text()
	for _, text := range texts {
		if strings.Contains(all, text) {
			p.t.Errorf("the page shows %q:\n%.3000s", text, all)
		}
	}
}

// goTo opens a view, such as "keys/user", afresh.
func (p *page) goTo(view string) {
	p.t.Helper()
	p.eval(fmt.Sprintf(`(async () => {
		for (const hash of ['#/cli/' + Math.random(), %q]) {
			location.hash = hash;
			await new Promise((done) => addEventListener('hashchange', done, { once: true }));
		}
		return '';
	})()`, "#/"+view))
}

// click waits for a button, link or tree row whose label begins with text, and clicks it. It also waits until a button
// is enabled, because a disabled button ignores the click.
func (p *page) click(text string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`[...document.querySelectorAll('button, a, [role=treeitem]')].find((el) =>
		el.checkVisibility() && el.textContent.startsWith(%q))`, text), clickIfEnabled)
}

// clickIfEnabled is the action of await that clicks, unless the element is disabled or its last action still runs.
const clickIfEnabled = "if (el.disabled || el.ariaDisabled) return ''; el.click()"

// press waits for the element that matches selector and clicks it.
func (p *page) press(selector string) {
	p.t.Helper()
	p.await(visible(selector), clickIfEnabled)
}

// visible returns JavaScript that finds the first visible element matching selector. Visibility matters because a
// closed dialog stays in the document until its close event has run.
func visible(selector string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].find((el) => el.checkVisibility())`, selector)
}

// await waits until the expression find yields an element, and then runs action with that element as el.
func (p *page) await(find, action string) {
	p.t.Helper()
	script := fmt.Sprintf(`(() => { const el = %s; if (!el) return ''; %s; return 'done'; })()`, find, action)
	for end := time.Now().Add(waitTimeout); p.eval(script) == ""; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			p.t.Fatalf("%s finds nothing:\n%s", find, p.text())
		}
	}
}

// fill replaces the content of a field by typing text. "\r" is the Enter key.
func (p *page) fill(selector, text string) {
	p.t.Helper()
	p.await(visible(selector), "el.focus(); el.value = ''")
	p.do("type "+text, chromedp.KeyEvent(text))
}

// choose selects an option of a drop-down list by its text or value.
func (p *page) choose(selector, option string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`[...%s?.options ?? []].find((el) => [el.text, el.value].includes(%q))`,
		visible(selector), option),
		`el.selected = true; el.parentElement.dispatchEvent(new Event('change', { bubbles: true }))`)
}

// viewport is a screen size and color scheme.
type viewport struct {
	name          string
	scheme        string
	width, height int64
	phone         bool
}

var viewports = []viewport{
	{"light", "light", 1280, 720, false},
	{"dark", "dark", 1280, 720, false},
	{"phone", "light", 390, 844, true},
}

// checkViewports runs the accessibility and layout checks in every viewport.
func (p *page) checkViewports(name string) {
	p.t.Helper()
	if deploymentOf(p.t) != "" {
		return // the layout does not depend on the server
	}
	p.eval(axeCore(p.t) + `;''`)
	for _, l := range viewports {
		p.emulate(l)
		p.checkLayout(name + "-" + l.name)
		problems := p.eval(`axe.run().then(({ violations }) => violations.map((v) => v.id + ': ' + v.help + ': ' +
			v.nodes.map((n) => n.html + ' ' + n.failureSummary).join('; ')).join('\n'))`)
		if problems != "" {
			p.t.Errorf("%s, %s: %s", name, l.name, problems)
		}
	}
	p.emulate(viewports[0])
}

// checkLayout checks that the page fits the window's width, and that the user can scroll to each control of the page,
// or of its dialog, and click its center. It saves a screenshot if -pictures is set.
func (p *page) checkLayout(name string) {
	p.t.Helper()
	if *pictures != "" {
		png, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
		if err == nil {
			err = os.MkdirAll(*pictures, 0o755)
		}
		if err == nil {
			err = os.WriteFile(filepath.Join(*pictures, name+".png"), png, 0o644)
		}
		if err != nil {
			p.t.Fatal(err)
		}
	}
	if problems := p.eval(layoutProblems); problems != "" {
		p.t.Errorf("%s:\n%s", name, problems)
	}
}

const layoutProblems = `(() => {
	const root = document.documentElement;
	const problems = root.scrollWidth > root.clientWidth ? ['the page is wider than the window'] : [];
	const positions = [...document.querySelectorAll('*')].map((el) => [el, el.scrollLeft, el.scrollTop]);
	const clippers = positions.map(([el]) => el).filter((el) => getComputedStyle(el).overflow === 'hidden');
	const top = [...document.querySelectorAll('dialog[open]')].at(-1) ?? document.body;
	if (top.open && top.scrollWidth > top.clientWidth) problems.push('the dialog scrolls sideways');
	for (const el of top.querySelectorAll('button, a:not(.skip), input, select, textarea, summary')) {
		if (!el.checkVisibility()) continue;
		el.scrollIntoView({ block: 'center', inline: 'center' });
		// A script can scroll these, but the user cannot.
		clippers.filter((clipper) => clipper.contains(el)).forEach((clipper) => clipper.scrollTo(0, 0));
		const { x, y, width, height } = el.getClientRects()[0];
		const found = document.elementFromPoint(x + width / 2, y + height / 2);
		if (!el.contains(found)) {
			problems.push(el.outerHTML.slice(0, 120) + ' is under ' + (found?.outerHTML.slice(0, 80) ?? 'the edge'));
		}
	}
	for (const [el, left, top] of positions) {
		if (el.scrollLeft !== left || el.scrollTop !== top) el.scrollTo(left, top);
	}
	return problems.slice(0, 5).join('\n');
})()`

// emulate switches the page to a viewport.
func (p *page) emulate(l viewport) {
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
	// wait for the next paint
	p.eval(`new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(''))))`)
}

// axeCore returns the source of axe-core, which is installed on first use.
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
	cmd := exec.Command("npm", "ci", "--omit=dev", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts",
		"--fetch-timeout=30000")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "UV_THREADPOOL_SIZE=1") // a larger pool can lose a wakeup (glibc bug 25847)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	text, err := os.ReadFile(filepath.Join(dir, "node_modules", "axe-core", "axe.min.js"))
	return string(text), err
})
