// These tests make the pictures of the manual.
import { ask, expect, openTab, test } from './fixtures';
import type { Server } from './programs';

const docs = new URL('../../../../docs/', import.meta.url).pathname;

async function hasRunFor(server: Server, seconds: number) {
	const age = async () => {
		const { first = '', last = '' } = await ask(server, 'HistoryService/ReadHistory', {});
		return (Date.parse(last) - Date.parse(first)) / 1000;
	};
	await expect.poll(age, { timeout: 0 }).toBeGreaterThanOrEqual(seconds);
}

test('the overview and the timeline of a shop whose warehouse is slow', async ({ page, programs }) => {
	const flags = ['-interval', '5s', '-parallelism', '2', '-rate', '3000'];
	let server = await programs.run('shop', ...flags);
	await hasRunFor(server, 50);
	programs.trouble('sink');
	await hasRunFor(server, 85);

	await page.setViewportSize({ width: 1440, height: 800 });
	await page.goto(server.url);
	await expect(page.getByTestId('sentence')).toContainText('"warehouse" is slow');
	await expect(page.getByTestId('event').first()).toBeVisible();
	await page.screenshot({ path: `${docs}operating/console.png` });

	await server.kill();
	programs.trouble('');
	await page.waitForTimeout(10_000); // the width of the gap
	server = await programs.run('shop', ...flags);
	await hasRunFor(server, 130);
	await page.goto(server.url);
	await openTab(page, 'Timeline');
	await expect(page.getByTestId('gap')).toBeVisible();
	await page.screenshot({ path: `${docs}operating/timeline.png` });
});

test('the tuner', async ({ page, programs }) => {
	programs.trouble('sink');
	const server = await programs.start(
		'shop',
		'-http',
		'127.0.0.1:0',
		'-state',
		'state',
		'-tune',
		'on',
		'-rate',
		'3000',
	);
	await hasRunFor(server, 130);
	await page.setViewportSize({ width: 1200, height: 1800 });
	await page.goto(`${server.url}#timeline`);
	await expect(page.getByTestId('event').first()).toBeVisible(); // the list moves what is below it
	await page.getByRole('region', { name: 'Tuner' }).screenshot({ path: `${docs}background/tuning.png` });
});
