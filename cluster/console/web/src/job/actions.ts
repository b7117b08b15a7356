import { call } from '../lib/api';
import { capital, count, num } from '../lib/format';
import type { Action } from '../parts/action';
import type { StopJobRequest_HowJson } from '../schema/node/v1/node_pb';
import type { Job } from './job';

/** Says how many subtasks the steps have now, or nothing if that is not known. */
function presentParallelism(job: Job): string {
	const vertices = job.overview?.vertices ?? job.plan.data?.plan?.vertices ?? [];
	const numbers = [...new Set(vertices.map(({ parallelism }) => num(parallelism)))].sort((a, b) => a - b);
	if (numbers.length === 0) return '';
	return numbers.length === 1
		? ` The parallelism is now ${numbers[0]}.`
		: ` The steps now have ${numbers.slice(0, -1).join(', ')} or ${numbers.at(-1)} subtasks.`;
}

/** Returns the actions that a job allows now. Each acts on the submission that the page shows at this moment. */
export function actionsOn(job: Job): Action[] {
	const { name } = job;
	const options = { submission: job.present.data?.submission };
	const stop = (how: StopJobRequest_HowJson, done: string) => async () => {
		const response = await call('NodeService/StopJob', { name, how }, options);
		return `${done} ${capital(response.job?.summary)}`;
	};

	const changes: Action[] = [
		{
			title: 'Take a savepoint',
			effect: 'Takes a checkpoint that is kept until you delete it. The job goes on.',
			field: { label: 'Label (optional)', kind: 'text' },
			command: (label) => job.command(label ? ['savepoint', '-label', label] : ['savepoint']),
			async run(label) {
				const { checkpoint } = await call('NodeService/TakeSavepoint', { name, label }, options);
				return `Savepoint ${checkpoint} is complete.`;
			},
		},
		{
			title: 'Rescale',
			effect:
				'Sets the number of subtasks of each step that does not set its own. State moves while records flow.' +
				presentParallelism(job),
			field: { label: 'Parallelism', kind: 'number' },
			command: (n) => job.command(['rescale'], n || 'N'),
			async run(n) {
				const r = await call('ScaleService/RescaleJob', { name, parallelism: Number(n) }, options);
				const restart = r.restartReason ? ` The job had to start again: ${r.restartReason}.` : '';
				return `Each step has ${count(Number(n), 'subtask')}; it had ${r.previous}.${restart}`;
			},
		},
		{
			title: 'Balance',
			effect: 'Moves key groups from the busiest subtasks to others, if that gains more than it costs.',
			command: () => job.command(['balance']),
			run: async () => capital((await call('ScaleService/BalanceJob', { name }, options)).summary),
		},
		{
			title: 'Tune',
			effect:
				'With on, the tuner tries other settings and keeps those that cost less. With advise it only suggests. ' +
				'With off the job returns to its flags. Undo takes back the latest step.',
			field: { label: 'Mode', kind: 'choice', choices: ['on', 'advise', 'off', 'undo'] },
			command: (mode) => job.command(mode === 'undo' ? ['tune', '-undo'] : ['tune', '-mode', mode]),
			async run(mode) {
				const request = mode === 'undo' ? { name, undo: true } : { name, mode };
				const { text = '' } = await call('TuneService/TuneJob', request, options);
				return capital(text.split('\n')[0]);
			},
		},
		{
			title: 'Stop',
			effect: 'Ends the job with a final checkpoint. When it is started again, it resumes where it has stopped.',
			isGrave: true,
			command: () => job.command(['stop']),
			run: stop('HOW_STOP', 'The job has stopped.'),
		},
		{
			title: 'Drain',
			effect:
				'Ends the input for good: open windows and timers fire, and their output is committed. The job cannot resume.',
			isGrave: true,
			confirmation: name,
			command: () => job.command(['stop', '-drain']),
			run: stop('HOW_DRAIN', 'The job is drained.'),
		},
	];
	const cancel: Action = {
		title: 'Cancel',
		effect: 'Ends the job at once. When it is submitted again, it resumes from its last commit.',
		isGrave: true,
		command: () => job.command(['cancel']),
		run: stop('HOW_CANCEL', 'The job is canceled.'),
	};
	const forget: Action = {
		title: 'Forget',
		effect: 'Ends the job at once, and deletes its state, savepoints and history on all nodes. Its output stays.',
		isGrave: true,
		confirmation: name,
		command: () => job.command(['cancel', '-forget']),
		run: stop('HOW_FORGET', 'The job is forgotten.'),
	};

	if (job.access.alone) return job.isOver ? [] : changes;
	return job.isOver ? [forget] : [...changes, cancel, forget];
}
