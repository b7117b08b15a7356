import type { Reporter, TestCase, TestResult } from '@playwright/test/reporter';
import { stripVTControlCharacters } from 'node:util';

/** Ends the output with a line for each failed assertion, so that the tail of a log names it. */
export default class Failures implements Reporter {
	private readonly lines: string[] = [];

	onTestEnd(test: TestCase, result: TestResult) {
		for (const { location = test.location, message = '' } of result.errors) {
			const text = stripVTControlCharacters(message).replace(/\s+/g, ' ');
			this.lines.push(`${location.file}:${location.line}: ${text.slice(0, 500)}`);
		}
	}

	onEnd() {
		for (const line of this.lines) console.log(line);
	}
}
