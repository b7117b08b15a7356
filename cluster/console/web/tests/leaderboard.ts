// This program is the browser of TestPage in examples/leaderboard, which judges what it reports. It opens the URL in
// its argument, and prints a line of JSON for each change of the page, each answer to a watch, and each offense. The
// lines "new tab" and "first tab" of its input hide the present tab, and go to that one. It ends with its input.
import { chromium } from '@playwright/test';
import { createInterface } from 'node:readline';
import config from '../playwright.config.ts';

const url = process.argv[2] ?? '';
const print = (event: object) => console.log(JSON.stringify(event));

/** Runs in the page, and reports what that shows after each change. */
function observe() {
	const { report } = window as unknown as { report: (view: object) => void };
	const text = (id: string) => document.getElementById(id)?.textContent;
	const rows = (id: string) =>
		[...document.querySelectorAll(`#${id} tr`)].map((row) => [...row.children].map((cell) => cell.textContent));
	addEventListener('DOMContentLoaded', () => {
		const send = () =>
			report({ status: text('status'), commit: text('commit'), leaders: rows('leaders'), teams: rows('teams') });
		new MutationObserver(send).observe(document.body, { subtree: true, childList: true, characterData: true });
		send();
	});
}

/** Runs in the page. A headless browser takes all its tabs for visible. */
function setHidden(value: boolean) {
	Object.defineProperty(document, 'hidden', { value, configurable: true });
	document.dispatchEvent(new Event('visibilitychange'));
}

const browser = await chromium.launch(config.use?.launchOptions);
const context = await browser.newContext();
context.setDefaultTimeout(0); // the test has the limits
context.on('weberror', (event) => print({ offense: `the page has failed: ${event.error().stack}` }));
context.on('dialog', () => print({ offense: 'a script has opened a dialog' }));
context.on('request', (request) => {
	if (!request.url().startsWith(url)) print({ offense: `the page has asked for ${request.url()}` });
});
context.on('response', (response) => {
	if (response.request().resourceType() === 'eventsource') print({ answer: response.status() });
	else if (response.status() >= 400) print({ offense: `${response.url()} has the status ${response.status()}` });
});

async function open(tab: number) {
	const page = await context.newPage();
	await page.exposeFunction('report', (view: object) => print({ tab, view }));
	await page.addInitScript(observe);
	await page.goto(url);
	return page;
}

const first = await open(0);
let [page, tabs] = [first, 1];
for await (const line of createInterface({ input: process.stdin })) {
	await page.evaluate(setHidden, true);
	if (line === 'new tab') page = await open(tabs++);
	else await (page = first).evaluate(setHidden, false);
}
await browser.close();
