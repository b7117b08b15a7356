<!-- @component The marks of events, and the verdict with its cause at each time. Both lead to the job as it was. -->
<script lang="ts">
	import { clock, iso, moment, unix } from '../lib/format';
	import type { Tone } from '../lib/verdict';
	import { view } from '../lib/view';
	import type { JobEventJson, VerdictSpanJson } from '../schema/node/v1/history_pb';
	import { inset, type Axis } from './chart';
	import { kindOf } from './events';
	import { spanTracker } from './spans';

	interface Props {
		axis: Axis;
		verdicts: VerdictSpanJson[];
		/** The latest first. */
		events: JobEventJson[];
		/** The time at the cursor. */
		cursor: number | undefined;
	}
	const { axis, verdicts, events, cursor }: Props = $props();

	const tones: Record<string, Tone> = {
		'keeps up': 'good',
		behind: 'warn',
		waiting: 'warn',
		restarting: 'bad',
		failed: 'bad',
	};
	let width = $state(0);
	const x = (time: number) => width * Math.min(1, Math.max(0, (time - axis.from) / (axis.to - axis.from)));

	const track = spanTracker();
	const spans = $derived(
		track(verdicts).map(({ id, span }) => {
			const [from, to] = [Math.max(axis.from, unix(span.from)), Math.min(axis.to, unix(span.to))];
			const cause = [span.step, span.cause && `(${span.cause})`].filter(Boolean).join(' ');
			return {
				id,
				span,
				left: x(from),
				width: Math.max(2, x(to) - x(from)),
				label: cause ? `${span.verdict}: ${cause}` : span.verdict,
				title: `${moment(span.from)} to ${clock(span.to)}: ${span.sentence ?? span.verdict}`,
				middle: iso((from + to) / 2),
			};
		}),
	);

	/** Events that are too close to tell apart share a mark, which has the tone of the worst. */
	const marks = $derived.by(() => {
		const groups: { left: number; events: JobEventJson[] }[] = [];
		for (const event of events.toReversed()) {
			const [left, last] = [x(unix(event.time)), groups.at(-1)];
			if (last && left - last.left < 12) last.events.push(event);
			else groups.push({ left, events: [event] });
		}
		return groups.map(({ left, events }, i) => {
			const kinds = events.map(kindOf);
			const worst = kinds.find((k) => k.tone === 'bad') ?? kinds.find((k) => k.tone === 'warn') ?? kinds.at(-1);
			const label = `${worst?.word}${events.length > 1 ? ` +${events.length - 1}` : ''}`;
			const room = (groups[i + 1]?.left ?? width + inset.right) - left;
			const title = events.slice(0, 10).map((e) => `${moment(e.time)} ${e.summary}`);
			return { left, tone: worst?.tone, label: room > 6.5 * label.length + 14 ? label : '', title: title.join('\n') };
		});
	});
</script>

<div class="band">
	<p class="dim">{cursor === undefined ? 'Latest values' : `At ${moment(cursor)}`}</p>
	<div class="lanes" style:margin-inline="{inset.left}px {inset.right}px" bind:clientWidth={width}>
		<div class="marks" aria-hidden="true">
			{#each marks as { left, tone, label, title }, i (i)}
				<span class="toned {tone}" style:left="{left - 4}px" {title}><span class="dot"></span>{label}</span>
			{/each}
		</div>
		<div class="spans" role="group" aria-label="Verdicts over time">
			{#each spans as { id, span, left, width, label, title, middle } (id)}
				<a
					class={tones[span.verdict ?? ''] ?? 'quiet'}
					style:left="{left}px"
					style:width="{width}px"
					href={view.to('overview', { at: middle })}
					{title}
					aria-label="{label}, {title}"
					data-testid="span"
				>
					{width > 48 ? label : ''}
				</a>
			{/each}
			{#each axis.gaps as { from, to }, i (i)}
				{const width = $derived(Math.max(2, x(to) - x(from)))}
				<span
					class="quiet gap"
					style:left="{x(from)}px"
					style:width="{width}px"
					title="{moment(from)} to {clock(to)}: no samples"
					data-testid="gap"
				>
					{width > 72 ? 'no samples' : ''}
				</span>
			{/each}
		</div>
	</div>
</div>

<style>
	.band {
		display: grid;
		grid-template-columns: var(--caption) minmax(0, 1fr);
		align-items: end;
		padding-block: 4px 8px;
		border-top: 1px solid var(--line);
	}

	p {
		padding: 0 0 3px 16px;
		font-size: 12px;
	}

	.marks,
	.spans {
		position: relative;
		height: 24px;
		font-size: 11px;
		font-weight: 500;
		line-height: 24px;
		white-space: nowrap;
	}

	.marks > *,
	.spans > * {
		position: absolute;
	}

	.dot {
		margin-right: 4px;
	}

	.spans > * {
		height: 100%;
		overflow: hidden;
		background: var(--tone-soft);
		box-shadow: inset 0 -3px var(--tone);
		color: var(--tone);
		text-indent: 8px;
		text-overflow: ellipsis;
	}

	.spans .gap {
		box-shadow: none;
	}

	@media (max-width: 860px) {
		.band {
			grid-template-columns: minmax(0, 1fr);
		}
	}
</style>
