// Holds back queries until the site's search is ready. In mkdocs-material 8.2, a query that is typed before the search
// worker has loaded replaces the message with the index, and the search then never starts.
{
	const input = document.querySelector('.md-search__input');
	const status = document.querySelector('.md-search-result__meta');
	const release = new MutationObserver(() => {
		release.disconnect();
		delete input.value;
		input.dispatchEvent(new KeyboardEvent('keyup'));
	});
	if (status.textContent.includes('Initializing')) {
		// The reader can type, but the theme sees an empty field.
		const value = Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, 'value');
		Object.defineProperty(input, 'value', { ...value, get: () => '' });
		release.observe(status, { childList: true });
	}
}
