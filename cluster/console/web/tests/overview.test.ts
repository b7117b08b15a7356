import { expect, openTab, test, tile, updates } from './fixtures';

test('a healthy flow keeps up, gets no warning, and fits the first screen', async ({ page, programs }) => {
	const server = await programs.run('shop', '-rate', '200');
	await page.goto(server.url);

	// The sinks of shop have no cheap commits, so the verdict has one note.
	const verdict = /^Job shop keeps up\.\W+Commits only at checkpoints.*$/;
	await expect(async () => {
		expect(await page.getByRole('region', { name: 'Verdict' }).innerText()).toMatch(verdict);
	}).toPass();
	await expect(tile(page, 'Dropped')).toContainText('0 records');
	await expect(page.getByTestId('tile')).toHaveCount(5);
	await expect(page.getByRole('region', { name: 'Flow' })).toBeInViewport({ ratio: 1 });

	// The stats of one moment are in a tile, the graph and the table.
	await expect(tile(page, 'Throughput')).toContainText(/[1-9]\d+ records\/s/);
	const figures = await page.evaluate(() => ({
		read: document.querySelector('[data-testid=tile] strong')?.textContent,
		boxes: [...document.querySelectorAll('svg a')].map((box) => /busy (\d+%)/.exec(box.textContent)?.[1]),
		rows: [...document.querySelectorAll<HTMLTableRowElement>('tbody tr')].map((row) =>
			[...row.cells].map((cell) => cell.innerText.trim()),
		),
	}));
	expect(figures.rows).toHaveLength(4);
	expect(figures.rows[0]?.[2]).toBe(figures.read);
	expect(figures.rows.map((row) => row[4])).toEqual(figures.boxes);

	const loaded = await page.evaluate(() =>
		(performance.getEntries() as PerformanceResourceTiming[])
			.filter((entry) => entry.transferSize && !entry.name.includes('node.v1'))
			.reduce((sum, entry) => sum + entry.transferSize, 0),
	);
	expect(loaded).toBeGreaterThan(20_000);
	expect(loaded).toBeLessThan(100_000);

	const html = await (await fetch(server.url)).text();
	expect(html).toMatch(/<h1>Job shop .*<dt>Read<\/dt><dd>[1-9]/s);
});

const bottlenecks = [
	{ name: 'a slow sink', trouble: 'sink', flags: [], step: 'warehouse', cause: /sink "warehouse" is slow/ },
	{ name: 'a slow step', trouble: 'step', flags: [], step: 'loyalty', cause: /step "loyalty" is slow/ },
	{
		name: 'a hot key',
		trouble: 'step',
		flags: ['-hot', '0.9', '-parallelism', '4'],
		step: 'loyalty',
		cause: /hot key/,
	},
	{
		name: 'a slow commit',
		trouble: 'commit',
		flags: ['-rate', '200'],
		step: 'warehouse',
		cause: /holds checkpoints up/,
	},
];

for (const { name, trouble, flags, step, cause } of bottlenecks) {
	test(`the first screen names ${name}, its step and a remedy`, async ({ page, programs }) => {
		programs.trouble(trouble);
		await page.goto((await programs.run('shop', ...flags)).url);

		const sentence = page.getByTestId('sentence').filter({ hasText: cause }).filter({ hasText: step });
		const marked = page.getByTestId('cause').filter({ hasText: step });
		const remedy = page.getByTestId('remedy').filter({ visible: true, hasText: /\w+ \w+/ });
		await expect(async () => {
			for (const part of [sentence, marked, remedy]) await expect(part).toBeInViewport({ ratio: 1, timeout: 5000 });
		}).toPass();

		await page.getByRole('link', { name: 'Show the step' }).click();
		const panel = page.getByRole('complementary', { name: 'Step' });
		await expect(panel).toContainText(/shop\/main\.go:\d+/);
		if (name === 'a hot key') {
			await panel.getByRole('link', { name: 'wholesale' }).click();
			await expect(page.getByTestId('table').filter({ hasText: 'account' })).toContainText(/"Orders": [1-9]/);
		}
	});
}

test('the panel of a spatial step draws its partitions, and that of a source its splits', async ({
	page,
	programs,
}) => {
	await page.goto((await programs.run('odd', '-flow', 'mapped', '-parallelism', '2')).url);
	await page.getByRole('group', { name: 'Graph of the flow' }).locator('a[href$="step=within"]').click();
	const map = page.getByRole('img', { name: 'Partitions' });
	for (const text of ['[0]', '[1]', '-180', '90']) await expect(map).toContainText(text);

	await page.goto(page.url().replace('step=within', 'step=in'));
	await expect(page.getByRole('group', { name: 'Splits of in' })).toContainText('private split');
	await expect(tile(page, 'Lag')).toContainText('42 records');
});

test('focus, selection and scrolling survive updates, and a link restores the view', async ({ page, programs }) => {
	const server = await programs.run('shop', '-rate', '200', '-parallelism', '3');
	await page.setViewportSize({ width: 600, height: 500 });
	await page.goto(server.url);
	const table = page.getByRole('group', { name: 'Figures of the steps' });
	const link = table.getByRole('link', { name: 'loyalty' });
	await expect(tile(page, 'Throughput')).toBeVisible();
	await link.focus();
	await link.selectText();
	await table.evaluate((e) => e.scrollTo(40, 0));

	await updates(page, 'ConsoleService/GetOverview');
	await expect(link).toBeFocused();
	await expect(link).toBeInViewport();
	expect(await table.evaluate((e) => e.scrollLeft)).toBe(40);
	expect(await page.evaluate(() => getSelection()?.toString())).toContain('loyalty');

	await page.keyboard.press('Enter');
	await page.getByRole('group', { name: 'Subtasks' }).getByRole('link', { name: 'Subtask' }).click();
	await page.reload();
	await expect(page.getByRole('group', { name: 'Subtasks' }).getByRole('rowheader')).toHaveText(['[0]', '[1]', '[2]']);
	await page.keyboard.press('Escape');
	await expect(page.getByRole('complementary')).toBeHidden();

	// The graph is wider than this page.
	const graph = page.getByRole('group', { name: 'Graph of the flow' });
	const width = () => graph.evaluate((e) => e.clientWidth);
	const before = await width();
	await page.getByRole('button', { name: 'Zoom in' }).click();
	await expect.poll(width).toBeGreaterThan(1.2 * before);
	await page.keyboard.press('0');
	await expect.poll(width).toBeLessThan(600);

	// Berlin is one or two hours ahead.
	await openTab(page, 'Timeline');
	const started = page.getByTestId('event').filter({ hasText: 'Started' });
	const hour = async () => Number(/(\d\d):\d\d:\d\d/.exec(await started.innerText())?.[1]);
	const inBerlin = await hour();
	await page.getByRole('link', { name: 'Use UTC' }).click();
	await expect.poll(async () => [1, 2].includes((inBerlin + 24 - (await hour())) % 24)).toBe(true);

	await server.kill();
	await expect(page.getByTestId('stale')).toContainText(/does not answer\.\s+This is how it was (\d+m )?[1-9]\d*s ago/);
	await expect(page.getByTestId('chart').first()).toBeVisible();
});
