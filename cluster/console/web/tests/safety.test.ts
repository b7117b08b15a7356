import type { Page } from '@playwright/test';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, openTab, test, tile } from './fixtures';
import type { Programs, Server } from './programs';

/** As in test/system/console/odd, where keys, records and errors also have the word "private". */
const markup = `"'><img src=x onerror=alert(1)>/?#&%`;
/** The part of it that neither JSON nor Go quotes. */
const element = '<img src=x onerror=alert(1)>';

/** Starts a node, and on it the flow with markup. */
async function startMarked(programs: Programs, node: string[], client: string[]): Promise<Server> {
	const server = await programs.start('odd', 'node', '-name', 'a', '-listen', '127.0.0.1:0', '-data', 'data', ...node);
	const flags = ['-interval', '1s', '-note', `private flag${markup}`, '-fail', `${programs.dir}/fail`];
	await programs.command('odd', 'submit', '-detach', '-to', server.address, ...client, `flow${markup}`, ...flags);
	return server;
}

async function showsAsText(page: Page, text: string) {
	await expect(page.locator('main')).toContainText(new RegExp(`${text}.{0,8}${element.replace(/[()]/g, '\\$&')}`, 'i'));
	await expect(page.locator('img')).toHaveCount(1); // the logo
}

test('markup in names, flags, keys, records and errors stays text, also behind a path prefix', async ({
	page,
	programs,
}) => {
	const server = await startMarked(programs, [], []);
	const strays: string[] = [];
	const proxy = createServer((from, to) => {
		const path = /^\/tools\/flyball(\/.*)$/.exec(from.url ?? '')?.[1];
		if (path === undefined) strays.push(`${from.url}`);
		const options = { path, method: from.method, headers: from.headers };
		const onward = request(server.url, options, (answer) =>
			answer.pipe(to.writeHead(answer.statusCode ?? 502, answer.headers)),
		);
		from.pipe(onward.on('error', () => to.destroy()));
	});
	await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
	const root = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/tools/flyball/`;

	await page.goto(root);
	await showsAsText(page, 'flow');
	await page.getByTestId('job').getByRole('link').click();
	await expect(page.getByRole('heading', { level: 1 })).toHaveText(`flow${markup}`);
	await page.goto(page.url().replace(/\/#.*/, '')); // without the last slash
	await showsAsText(page, 'private flag');

	await page.getByRole('group', { name: 'Figures of the steps' }).getByRole('link').first().click();
	await showsAsText(page, 'private split');
	await page.getByRole('link', { name: `Records of key${markup}` }).click();
	await showsAsText(page, 'private text');
	await expect(page.getByTestId('record').filter({ hasText: 'private text' }).first()).toContainText(
		'9223372036854775807',
	);
	await expect(page.getByTestId('record').filter({ hasText: 'private long' }).first()).toBeAttached();
	await page.getByRole('button', { name: 'Pause' }).click();
	await page
		.getByRole('link', { name: `private key${markup}` })
		.first()
		.click();
	await page.reload();
	await expect(page.getByLabel('Key', { exact: true })).toHaveValue(`private key${markup}`);
	await expect(page.getByTestId('table').first()).toContainText('1 entry');

	await openTab(page, 'Records');
	await page.getByRole('link', { name: 'Dropped' }).click();
	await showsAsText(page, 'private reason');
	await openTab(page, 'Checkpoints');
	await showsAsText(page, 'count');

	writeFileSync(`${programs.dir}/fail`, '');
	for (const tab of ['Overview', 'Timeline']) {
		await openTab(page, tab);
		await showsAsText(page, 'private error');
	}
	await page.getByRole('link', { name: 'Cluster' }).click();
	await expect(page.getByTestId('job')).toContainText('Failed');
	await expect(page).toHaveURL(root);
	expect(strays).toEqual([]);
});

test.describe(() => {
	test.use({ httpCredentials: { username: 'anyone', password: 'for-viewers' } });

	test("a viewer's token shows no key, record, flag or error, and allows no action", async ({ page, programs }) => {
		const token = ['-token', 'for-operators'];
		const server = await startMarked(programs, [...token, '-view-token', 'for-viewers'], token);
		const answers: Promise<string>[] = [];
		const refused: string[] = [];
		page.on('response', (response) => {
			if (!response.url().includes('/console/')) answers.push(response.text().catch(() => ''));
			if (response.status() === 403) refused.push(response.url());
		});

		await page.goto(server.url);
		await page.getByTestId('job').getByRole('link').click();
		await expect(page.getByText('Read-only')).toBeVisible();
		await expect(tile(page, 'Throughput')).toContainText(/[1-9]/);
		const steps = page.getByRole('group', { name: 'Figures of the steps' }).getByRole('link');
		await steps.first().click();
		await expect(page.getByText('of 1 finished')).toBeVisible();
		await steps.last().click();
		await expect(page.getByRole('heading', { name: 'Hot keys' })).toBeVisible();

		await page.getByRole('button', { name: 'Actions' }).click();
		await page.getByRole('button', { name: 'Stop…' }).click();
		await expect(page.getByRole('dialog').getByRole('button', { name: 'Stop' })).toBeDisabled();
		await page.keyboard.press('Escape');
		for (const tab of ['Records', 'State']) {
			await openTab(page, tab);
			await expect(page.getByText(`You may not see ${tab.toLowerCase()}`)).toBeVisible();
		}
		await openTab(page, 'Checkpoints');
		await expect(page.getByTestId('stored').first()).toBeVisible();

		writeFileSync(`${programs.dir}/fail`, '');
		await openTab(page, 'Timeline');
		await expect(page.getByTestId('event').filter({ hasText: 'Failed' }).first()).toBeVisible();
		await openTab(page, 'Overview');
		await expect(page.getByTestId('sentence')).toContainText('failed');
		await page.reload();
		await page.getByRole('link', { name: 'Cluster' }).click();
		await expect(page.getByTestId('job')).toContainText('Failed');

		const all = (await Promise.all(answers)).join('\n');
		expect(all).toContain('VERDICT_FAILED');
		expect(all.match(/.{0,80}(private|for-operators).{0,40}/g)).toBeNull();
		expect(refused).toEqual([]);
	});
});
