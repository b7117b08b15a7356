import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from './fixtures';

test('the replicas of a job follow a node that is killed and comes back', async ({ page, programs }) => {
	const nodes = await programs.cluster('shop', ['a', 'b', 'c'], '-copies', '2');
	const [a, , c] = nodes.values();
	if (!a || !c) throw new Error('a node is missing');
	const flags = ['-rate', '200', '-parallelism', '3', '-interval', '1s'];
	await programs.command('shop', 'submit', '-detach', '-to', a.address, 'shop', ...flags);
	await page.goto(`${a.url}jobs/shop/#checkpoints`);

	const card = page.getByRole('region', { name: 'Replicas' });
	const ofA = card.getByTestId('part').filter({ has: page.getByRole('rowheader', { name: 'a', exact: true }) });
	const complete = [/Up to date\s+#\d+/, /Up to date\s+on [bc]\s+#\d+/, /Up to date\s+on [bc]\s+#\d+/];
	await expect(ofA.getByTestId('copy')).toHaveText(complete);
	const copies = join(programs.dir, 'data-c', 'copies');
	const onDisk = readdirSync(copies).flatMap((job) => readdirSync(join(copies, job)));
	await expect(card.getByTestId('copy').filter({ hasText: 'on c' })).toHaveCount(onDisk.length);

	await c.kill();
	await expect(card).toContainText('No answer from c');
	await expect(ofA).toContainText(/Away|Missing/);
	await expect(card).not.toContainText(/Up to date\s+on c/);

	const again = ['-name', 'c', '-listen', c.address, '-data', 'data-c', '-join', a.address, '-copies', '2'];
	await programs.start('shop', 'node', ...again, '-server', '-bootstrap-expect', '3');
	await expect(ofA.getByTestId('copy')).toHaveText(complete);
});
