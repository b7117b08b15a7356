import type { Locator, Page } from '@playwright/test';
import { ask, expect, openTab, test } from './fixtures';

async function choose(page: Page, action: string): Promise<Locator> {
	await page.getByRole('button', { name: 'Actions' }).click();
	await page.getByRole('button', { name: `${action}…` }).click();
	return page.getByRole('dialog');
}

async function carryOut(dialog: Locator, action: string, result: string | RegExp) {
	await dialog.getByRole('button', { name: action, exact: true }).click();
	await expect(dialog.getByRole('status')).toContainText(result);
	await dialog.getByRole('button', { name: 'Close' }).click();
}

test('actions and their command lines change a flow that runs alone', async ({ page, programs }) => {
	const server = await programs.run('shop', '-rate', '200');
	await page.goto(`${server.url}#checkpoints`);
	await expect(page.getByTestId('checkpoint').nth(1)).toBeVisible();

	let dialog = await choose(page, 'Take a savepoint');
	await dialog.getByLabel('Label').fill("it's $HOME");
	await programs.shell(await dialog.getByTestId('command').innerText());
	await carryOut(dialog, 'Take a savepoint', /Savepoint \d+ is complete/);
	await expect(page.getByTestId('stored').filter({ hasText: "it's $HOME" })).toHaveCount(2);
	await page.getByTestId('checkpoint').filter({ hasText: 'savepoint' }).first().getByRole('link').click();
	await expect(page.getByRole('region', { name: /^Savepoint \d+/ })).toContainText(/committed.*persist.*loyalty/s);

	await openTab(page, 'Overview');
	dialog = await choose(page, 'Rescale');
	await expect(dialog).toContainText('now');
	await dialog.getByLabel('Parallelism').fill('3');
	await carryOut(dialog, 'Rescale', '3');
	await expect(page.getByRole('group', { name: 'Graph of the flow' })).toContainText('×3');

	await carryOut(await choose(page, 'Tune'), 'Tune', /is on/);
	await openTab(page, 'Timeline');
	await expect(page.getByRole('group', { name: 'Knobs' })).toContainText('linger');
	await expect(page.getByTestId('event').filter({ hasText: 'Action' }).first()).toContainText('127.0.0.1');

	dialog = await choose(page, 'Drain');
	await expect(dialog.getByRole('button', { name: 'Drain' })).toBeDisabled();
	await dialog.getByLabel('to confirm').fill('shop');
	await carryOut(dialog, 'Drain', 'is drained');
	await server.ended;
});

test('an action on a job that has been submitted again is refused', async ({ page, programs }) => {
	const [node] = (await programs.cluster('shop', ['a'])).values();
	if (!node) throw new Error('there is no node');
	await programs.command('shop', 'submit', '-detach', '-to', node.address, 'shop', '-rate', '200');
	await page.goto(`${node.url}jobs/shop/`);
	await carryOut(await choose(page, 'Stop'), 'Stop', 'has stopped');
	await expect(page.getByTestId('sentence')).toContainText('stopped');
	const resume = await page.getByRole('region', { name: 'Verdict' }).getByTestId('command').innerText();

	const dialog = await choose(page, 'Forget');
	await dialog.getByLabel('to confirm').fill('shop');
	await programs.shell(resume.replace(' submit ', ' submit -detach '));
	await dialog.getByRole('button', { name: 'Forget' }).click();
	await expect(dialog.getByRole('alert')).toContainText('submitted again');
	const { job } = await ask(node, 'NodeService/GetJob', { name: 'shop' });
	expect(job).toMatchObject({ state: 'STATE_RUNNING', arguments: ['rate=200'] });
});
