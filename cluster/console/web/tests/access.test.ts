import type { Page } from '@playwright/test';
import axe from 'axe-core';
import { expect, test } from './fixtures';

async function violations(page: Page): Promise<string[]> {
	return page.evaluate(async () => {
		const { violations } = await (window as unknown as { axe: typeof axe }).axe.run({ resultTypes: ['violations'] });
		return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`));
	});
}

test('axe-core finds nothing on any screen in either theme, and all fit a phone', async ({ page, programs }) => {
	test.slow(); // it computes more than it waits
	const [node] = (await programs.cluster('shop', ['a'])).values();
	if (!node) throw new Error('there is no node');
	programs.trouble('sink');
	const flags = ['-interval', '1s', '-late', '0.01', '-tune', 'advise', '-trouble', `${programs.dir}/trouble`];
	await programs.command('shop', 'submit', '-detach', '-to', node.address, 'shop', ...flags);
	await page.addInitScript(axe.source);

	// Each screen with a part that shows that it is complete.
	const job = 'jobs/shop/';
	const screens = [
		['', page.getByTestId('node')],
		[`${job}#records?step=by-product&key=kettle&text=customer-00`, page.getByTestId('record')],
		[`${job}#records?show=dropped`, page.getByTestId('dropped')],
		[`${job}#state?step=sales&key=kettle`, page.getByRole('columnheader', { name: 'Window' })],
		[`${job}#checkpoints`, page.getByTestId('checkpoint')],
		[`${job}#timeline`, page.getByTestId('chart')],
		[`${job}#overview?step=orders`, page.getByTestId('cause')],
	] as const;

	const check = async (name: string) => {
		for (const colorScheme of ['light', 'dark'] as const) {
			await page.emulateMedia({ colorScheme });
			expect.soft(await violations(page), `${name}, ${colorScheme}`).toEqual([]);
		}
	};

	for (const [path, part] of screens) {
		await page.goto('about:blank');
		await page.goto(node.url + path);
		await expect(part.first()).toBeVisible();
		// Axe takes its time, and would find rows that have left the page.
		if (path.includes('#records')) await part.first().dispatchEvent('pointerdown');
		await check(path);

		await page.setViewportSize({ width: 375, height: 700 });
		await expect.poll(() => page.evaluate(() => document.documentElement.scrollWidth), path).toBeLessThanOrEqual(375);
		await page.setViewportSize({ width: 1440, height: 900 });
	}
	await page.getByRole('button', { name: 'Actions' }).click();
	await page.getByRole('button', { name: 'Drain…' }).click();
	await check('a dialog');
});
