import { test as base, expect, type Locator, type Page } from '@playwright/test';
import type { Method, Request, Response } from '../src/lib/api';
import { Programs, type Server } from './programs';

export { expect };

export const test = base.extend<{ programs: Programs; vigil: void }>({
	// eslint-disable-next-line no-empty-pattern
	programs: async ({}, use, info) => {
		const programs = new Programs();
		await use(programs);
		await programs.close();
		if (info.status !== info.expectedStatus) console.log(programs.servers.map((s) => s.output).join('\n--\n'));
	},

	// In every test, a page may not fail, run a text as a script, offend its policy, or ask another origin.
	vigil: [
		async ({ context }, use) => {
			const offenses: string[] = [];
			context.on('weberror', (event) => offenses.push(`${event.error().stack}`));
			context.on('dialog', (dialog) => {
				offenses.push('a script has opened a dialog');
				void dialog.dismiss();
			});
			context.on('console', (message) => {
				if (message.text().includes('Content Security Policy')) offenses.push(message.text());
			});
			let origin = '';
			context.on('request', (request) => {
				const asked = new URL(request.url()).origin;
				if (request.isNavigationRequest()) origin = asked;
				else if (asked !== origin && !request.frame().url().startsWith(asked)) offenses.push(request.url());
			});
			await use();
			expect(offenses).toEqual([]);
		},
		{ auto: true },
	],
});

/** Calls the API without a page. */
export async function ask<M extends Method>(server: Server, method: M, request: Request<M>): Promise<Response<M>> {
	const headers = { 'Content-Type': 'application/json' };
	const response = await fetch(`${server.url}node.v1.${method}`, {
		method: 'POST',
		headers,
		body: JSON.stringify(request),
	});
	return (await response.json()) as Response<M>;
}

export function tile(page: Page, title: string): Locator {
	return page.getByTestId('tile').filter({ has: page.getByRole('heading', { name: title, exact: true }) });
}

export async function openTab(page: Page, name: string) {
	const link = page.getByRole('navigation', { name: 'Screens' }).getByRole('link', { name });
	await link.click();
	await expect(link).toHaveAttribute('aria-current', 'page');
}

/** Waits until the page has got several answers of a method, and so has been updated. */
export async function updates(page: Page, method: Method) {
	for (let i = 0; i < 3; i++) await page.waitForResponse((r) => r.url().endsWith(method), { timeout: 0 });
}
