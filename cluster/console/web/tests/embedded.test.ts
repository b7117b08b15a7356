import { expect, openTab, test } from './fixtures';
import { password } from './programs';

test.use({ httpCredentials: { username: 'admin', password } });

test('the console works below a path of a service, behind its login', async ({ page, programs }) => {
	const server = await programs.start('service', '-listen', '127.0.0.1:0');
	const below = `${server.url}admin/flows/`;
	expect((await fetch(below)).status).toBe(401);
	expect((await fetch(`${server.url}debug/pprof/`)).status).toBe(404);

	const strays: string[] = [];
	page.on('request', (request) => {
		if (!request.url().startsWith(below.slice(0, -1))) strays.push(request.url());
	});
	await page.goto(below.slice(0, -1));
	await expect(page.getByRole('group', { name: 'Graph of the flow' })).toContainText('count');

	await page.goto(`${below}#state?step=count&key=home`);
	await expect(page.getByRole('table').first()).toBeVisible();
	await openTab(page, 'Checkpoints');
	await page.reload();
	await expect(page.getByTestId('checkpoint').first()).toBeVisible();

	// The service has no commands of Flyball, so a dialog shows no command line.
	await page.getByRole('button', { name: 'Actions' }).click();
	await page.getByRole('button', { name: 'Take a savepoint…' }).click();
	const dialog = page.getByRole('dialog');
	await dialog.getByLabel('Label').fill('june');
	await expect(dialog.getByTestId('command')).toHaveCount(0);
	await dialog.getByRole('button', { name: 'Take a savepoint', exact: true }).click();
	await expect(dialog.getByRole('status')).toContainText(/Savepoint \d+ is complete/);
	expect(strays).toEqual([]);

	const text = async (path: string) => (await fetch(server.url + path)).text();
	await expect.poll(async () => Number(await text('visits/home'))).toBeGreaterThan(0);
	expect(await text('metrics')).toContain('flyball_checkpoints_total{flow="visits",job_name="visits"}');

	await server.kill('SIGTERM');
	expect(server.output).toContain('outcome=stopped');
});
