import { expect, openTab, test, tile, updates } from './fixtures';

test('a record leads to the state of its key, and that to the records of the key', async ({ page, programs }) => {
	const flags = ['-rate', '200', '-hot', '0.5', '-late', '0.05', '-parallelism', '2', '-restart-attempts', '100'];
	const server = await programs.run('shop', ...flags);
	await page.goto(server.url);
	await openTab(page, 'Records');
	await page.getByRole('navigation', { name: 'Steps' }).getByRole('link', { name: 'by-customer' }).click();
	await page.getByLabel('Text', { exact: true }).fill('WHOLESALE');
	await page.getByRole('button', { name: 'Filter' }).click();
	const records = page.getByTestId('record');
	await expect(records.nth(3)).toContainText('"Customer": "wholesale"');
	await expect(page.getByText(/showed [1-9].* of [1-9]/)).toBeVisible();

	// The list holds still for its reader.
	await page.getByRole('group', { name: 'Sample' }).focus();
	await expect(page.getByRole('button', { name: 'Resume' })).toBeVisible();
	const held = await records.allInnerTexts();
	await updates(page, 'InspectService/Tap');
	expect(await records.allInnerTexts()).toEqual(held);

	await records.first().getByRole('link', { name: 'wholesale' }).click();
	await expect(page.getByTestId('table').filter({ hasText: 'account' })).toContainText(/"Orders": [1-9]/);
	await expect(page.getByTestId('table').filter({ hasText: 'Fires at' })).toContainText('1 entry');

	await page.getByRole('link', { name: 'Records of this key' }).click();
	await expect(records.nth(3)).toBeVisible();
	expect(new Set(await records.getByRole('link').allInnerTexts())).toEqual(new Set(['wholesale']));

	// A tap goes on after a restart, and says so.
	programs.trouble('error');
	await expect.poll(() => server.output).toContain('503 Service Unavailable');
	programs.trouble('');
	await expect(page.getByText(/restarts? meanwhile/)).toBeVisible();

	await openTab(page, 'State');
	await page.getByRole('navigation', { name: 'Steps' }).getByRole('link', { name: 'sales' }).click();
	await page.getByRole('group', { name: 'Some keys' }).getByRole('link', { name: 'kettle' }).click();
	await expect(page.getByTestId('table').first()).toContainText(/\d0 to [\d: -]+0/);

	await openTab(page, 'Overview');
	await expect(tile(page, 'Dropped')).toContainText(/[1-9]\d* late in sales/);
	await tile(page, 'Dropped').getByRole('link').click();
	await expect(page.getByTestId('dropped').first()).toContainText(/sales\s*late.*"Product"/s);
});
