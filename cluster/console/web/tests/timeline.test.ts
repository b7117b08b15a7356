import type { Locator, Page } from '@playwright/test';
import { ask, expect, openTab, test, tile } from './fixtures';
import type { Programs, Server } from './programs';

/** Waits until the history has had a verdict for some seconds, and returns its beginning. No page is open. */
async function lasts(server: Server, verdict: string, cause?: string): Promise<number> {
	let since = 0;
	await expect
		.poll(async () => {
			const latest = (await ask(server, 'HistoryService/ReadHistory', { name: 'shop' })).verdicts?.at(-1);
			since = Date.parse(latest?.from ?? '');
			return latest?.verdict === verdict && latest.cause === cause && Date.parse(latest.to ?? '') - since >= 3000;
		})
		.toBe(true);
	return since;
}

/** Lets the job keep up, and then slows its sink. */
async function slowDown(programs: Programs, server: Server) {
	await lasts(server, 'keeps up');
	const slowed = Date.now();
	programs.trouble('sink');
	expect(await lasts(server, 'behind', 'sink')).toBeGreaterThan(slowed - 1000);
}

async function left(part: Locator): Promise<number> {
	return (await part.boundingBox())?.x ?? NaN;
}

/** Checks that the timeline shows the slow sink, and leads to the overview of that time. */
async function showsSlowSink(page: Page) {
	const slow = page.getByTestId('span').and(page.getByRole('link', { name: 'behind: warehouse (sink)' }));
	await slow.first().press('Enter');
	await expect(page.getByText('This is the job as it was')).toBeVisible();
	await expect(page.getByTestId('sentence')).toContainText('"warehouse" is slow');
	await expect(page.getByTestId('cause')).toContainText('warehouse');
	await page.goBack();
}

/** Checks the order of keeping up, the slow sink, the gap and the time after it, and the events. */
async function showsLoss(page: Page) {
	const spans = page.getByTestId('span');
	const gap = page.getByTestId('gap').last();
	const wellBefore = spans.and(page.getByRole('link', { name: /^keeps up/ })).first();
	const slow = spans.and(page.getByRole('link', { name: 'behind: warehouse (sink)' })).first();
	await expect(async () => {
		const lefts = await Promise.all([wellBefore, slow, gap, spans.last()].map(left));
		for (let i = 1; i < lefts.length; i++) expect(lefts[i]).toBeGreaterThan(lefts[i - 1] ?? NaN);
	}).toPass();
	for (const kind of ['Lost', 'Restarted'])
		await expect(page.getByTestId('event').getByText(kind, { exact: true }).first()).toBeVisible();
	await showsSlowSink(page);
}

test('the timeline shows a slow sink that nobody watched, a kill, the gap and the restart', async ({
	page,
	programs,
}) => {
	const first = await programs.run('shop', '-rate', '1300');
	await slowDown(programs, first);
	await first.kill();
	const killed = Date.now();

	// The state directory of the dead run tells the same.
	const dead = await programs.start('shop', 'console', '-state', 'state', '-http', '127.0.0.1:0');
	await page.goto(dead.url);
	await openTab(page, 'Timeline');
	await showsSlowSink(page);
	await page.goto('about:blank');

	await expect.poll(() => Date.now() - killed).toBeGreaterThan(4000); // a gap of several points
	programs.trouble('');
	const second = await programs.run('shop', '-rate', '1300');
	await page.goto(`${second.url}#timeline`);
	await showsLoss(page);

	// The cursor has no value in the gap. A drag zooms in.
	const chart = page.getByRole('figure', { name: 'Records a second' });
	const plot = await chart.locator('.u-over').boundingBox();
	if (!plot) throw new Error('the chart has no plot');
	await expect(async () => {
		const gap = await page.getByTestId('gap').last().boundingBox();
		await page.mouse.move((gap?.x ?? 0) + (gap?.width ?? 0) / 2, plot.y + 20);
		expect(await chart.innerText()).toMatch(/read\s+–/);
	}).toPass();
	await page.mouse.down();
	await page.mouse.move(plot.x + 20, plot.y + 20, { steps: 3 });
	await page.mouse.up();
	await expect(page).toHaveURL(/#timeline\?from=.*&to=/);
});

test('the timeline of a cluster outlasts the leader of the job', async ({ page, programs }) => {
	const nodes = await programs.cluster('shop', ['a', 'b', 'c']);
	const node = (name = '') => nodes.get(name) ?? test.abort(`there is no node ${name}`);
	const flags = ['-rate', '1300', '-interval', '1s', '-trouble', `${programs.dir}/trouble`];
	await programs.command('shop', 'submit', '-detach', '-to', node('a').address, 'shop', ...flags);
	await slowDown(programs, node('a'));

	const leader = (await ask(node('a'), 'NodeService/GetJob', { name: 'shop' })).job?.lead;
	const other = node(leader === 'b' ? 'c' : 'b');
	await node(leader).kill();
	programs.trouble('');

	await page.goto(other.url);
	await expect(page.getByTestId('node').filter({ hasText: 'Away' })).toContainText(node(leader).address);
	await page.getByRole('link', { name: 'shop', exact: true }).click();
	await expect(tile(page, 'Throughput')).toBeVisible();
	await openTab(page, 'Timeline');

	// The past of a leader is on its disk.
	await programs.start(
		'shop',
		'node',
		'-name',
		`${leader}`,
		'-listen',
		'127.0.0.1:0',
		'-data',
		`data-${leader}`,
		'-server',
		'-join',
		other.address,
	);
	await showsLoss(page);
});

test('a verdict keeps the focus while others come and go', async ({ page, programs }) => {
	const server = await programs.run('shop', '-rate', '1300');
	const start = await lasts(server, 'keeps up');
	const at = (second: number) => new Date(start + 1000 * second).toISOString();
	const span = (verdict: string, from: number, to: number) => ({ verdict, from: at(from), to: at(to) });
	const history = await ask(server, 'HistoryService/ReadHistory', { name: 'shop' });
	let verdicts = [span('behind', 1, 2)];
	await page.route('**/*HistoryService/ReadHistory*', (route) => route.fulfill({ json: { ...history, verdicts } }));
	await page.goto(`${server.url}#timeline`);
	const spans = page.getByTestId('span');
	await spans.focus();

	for (verdicts of [
		[span('keeps up', -1, 0), span('behind', 0, 2)], // a node returns with its past
		[span('keeps up', -1, 0), span('behind', 0, 3), span('keeps up', 3, 4)],
		[span('behind', 2, 3), span('keeps up', 3, 5)], // the period moves on
	]) {
		await expect(spans).toHaveCount(verdicts.length);
		expect(await page.evaluate(() => document.activeElement?.ariaLabel)).toMatch(/^behind/);
	}
});
