import { call } from '../lib/api';
import { commandLine, quote, type Access } from '../lib/command';
import { poll, watch } from '../lib/poll.svelte';
import { flagsOf, scriptOf } from './script';

/** What all tabs know of the job. It must be made while a component is set up. */
export class Job {
	readonly present;
	readonly plan;

	constructor(
		readonly name: string,
		readonly access: Access,
	) {
		this.present = watch('ConsoleService/GetOverview', () => ({ name }));
		this.plan = poll(
			() => this.overview && { version: this.overview.planVersion },
			(_, signal) => call('ConsoleService/GetPlan', { name }, { signal }),
			{ every: Infinity, keep: true },
		);
	}

	get overview() {
		return this.present.data?.overview;
	}

	get record() {
		return this.present.data?.job;
	}

	/** The script that it runs, if it has one and the viewer may see its flags. */
	get script() {
		return scriptOf(this.record?.arguments);
	}

	get flags() {
		return flagsOf(this.record?.arguments);
	}

	/** Whether it has tasks at work. */
	get isRunning(): boolean {
		return Boolean(this.overview?.planVersion);
	}

	/** Whether it will not run again unless it is submitted again. */
	get isOver(): boolean {
		return !['STATE_RUNNING', 'STATE_WAITING', undefined].includes(this.record?.state);
	}

	/** Returns the line of a command on this job. */
	command(command: string[], ...operands: string[]): string {
		return commandLine(this.access, command, this.access.alone ? operands : [this.name, ...operands]);
	}

	/** The line that resumes a job of a cluster that is over and has input left. It needs the flags. */
	get resubmission(): string | undefined {
		if (!this.isOver || this.record?.state === 'STATE_ENDED' || this.access.alone || !this.access.inspect) return;
		const { directory = '.', flow = '' } = this.record ?? {};
		const submit = commandLine(this.access, ['submit', '-name', this.name], [this.script?.file ?? flow]);
		return ['cd', quote(directory), '&&', submit, ...this.flags.map((flag) => quote(`-${flag}`))].join(' ');
	}
}
