// The Go test in test/system/console builds the programs, and runs these tests.
import { defineConfig } from '@playwright/test';

export default defineConfig({
	testDir: 'tests',
	projects: [
		{ name: 'tests', testMatch: '*.test.ts' },
		{ name: 'pictures', testMatch: 'pictures.ts', use: { deviceScaleFactor: 1.5 } },
	],
	// Most of the time goes to waiting for flows. The limits are for a busy machine; tests wait for conditions.
	fullyParallel: true,
	workers: 3,
	timeout: 360_000,
	globalTimeout: 1_080_000,
	expect: { timeout: 120_000 },
	forbidOnly: true,
	reporter: [['list'], ['./tests/reporter.ts']],
	use: {
		viewport: { width: 1440, height: 900 },
		timezoneId: 'Europe/Berlin',
		screenshot: 'only-on-failure',
		launchOptions: {
			executablePath: process.env.CHROMIUM,
			args: ['--disable-gpu', '--disable-quic', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
		},
	},
});
