<!-- @component The sentence, one cause and one remedy. Other findings are folded. -->
<script lang="ts">
	import { capital, count } from '../lib/format';
	import { identities } from '../lib/identities';
	import { causeOf, toneOf, troubleOf, type Tone } from '../lib/verdict';
	import { view } from '../lib/view';
	import Command from '../parts/Command.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { FindingJson, OverviewJson } from '../schema/node/v1/console_pb';

	/** Resume is the command line that starts a job again that is over. */
	const { overview, resume }: { overview: OverviewJson; resume: string | undefined } = $props();

	const signs: Record<Tone, string> = {
		good: 'M9 15.5l4 4 8-9',
		warn: 'M15 9v7.5M15 21v.1',
		bad: 'M10.5 10.5l9 9M19.5 10.5l-9 9',
		quiet: 'M12 10.5v9M18 10.5v9',
	};
	const calmSigns: Record<string, string> = {
		VERDICT_ENDED: signs.good,
		VERDICT_STARTING: 'M9.5 15v.1M15 15v.1M20.5 15v.1',
	};
	const tone = $derived(troubleOf(overview));
	const sign = $derived((tone === 'quiet' && calmSigns[overview.verdict ?? '']) || signs[tone]);
	const cause = $derived(causeOf(overview));
	const others = $derived(overview.findings?.slice(cause ? 1 : 0) ?? []);
</script>

{#snippet explanation(finding: FindingJson)}
	<dl class="facts">
		{#if finding.evidence}
			<dt>Evidence</dt>
			<dd data-testid="evidence"><Scroll label="Evidence" height="12em">{finding.evidence}</Scroll></dd>
		{/if}
		{#if finding.remedy}
			<dt>Remedy</dt>
			<dd data-testid="remedy">{finding.remedy}</dd>
		{/if}
	</dl>
{/snippet}

<section class="card {tone}" aria-label="Verdict">
	<svg width="30" height="30" aria-hidden="true"><circle cx="15" cy="15" r="15" /><path d={sign} /></svg>
	<div class="text">
		<div class="row">
			<h2 data-testid="sentence">{overview.sentence}</h2>
			{#if cause?.step}<a class="button small push" href={view.with({ step: cause.step })}>Show the step</a>{/if}
		</div>
		{#if cause}{@render explanation(cause)}{/if}
		{#if resume}<p class="dim">To resume it:</p>
			<Command line={resume} />{/if}
		{#if overview.commits}<p class="dim" data-testid="commits">Commits {overview.commits}.</p>{/if}
		{#if overview.moving}<p class="dim">{count(overview.moving, 'key group')} still to move.</p>{/if}
		{#if others.length > 0}
			<details>
				<summary class="dim">
					{cause ? 'Also' : 'Note'}: {others[0]?.title}{others.length > 1 ? `, and ${others.length - 1} more` : ''}
				</summary>
				<ul>
					{const ids = $derived(identities(others.map(({ cause, step }) => `${cause} ${step}`)))}
					{#each others as finding, i (ids[i])}
						<li class={toneOf(finding)}>
							<h3><span class="dot"></span> {capital(finding.title)}</h3>
							{@render explanation(finding)}
						</li>
					{/each}
				</ul>
			</details>
		{/if}
	</div>
</section>

<style>
	section {
		display: grid;
		grid-template-columns: 30px minmax(0, 1fr);
		gap: 12px;
		padding: 14px 16px;
	}

	section:is(.warn, .bad) {
		border-color: color-mix(in srgb, var(--tone) 40%, var(--card));
		background: color-mix(in srgb, var(--tone-soft) 45%, var(--card));
	}

	circle {
		fill: var(--tone);
	}

	path {
		fill: none;
		stroke: var(--card);
		stroke-width: 2.5;
		stroke-linecap: round;
		stroke-linejoin: round;
	}

	.text {
		display: grid;
		gap: 6px;
	}

	h2 {
		padding-block: 2px;
		font-size: 18px;
		letter-spacing: -0.01em;
	}

	dl {
		grid-template-columns: max-content minmax(0, 1fr);
		align-items: start;
		column-gap: 12px;
		white-space: pre-wrap;
	}

	li {
		display: grid;
		gap: 4px;
		margin-top: 8px;
		padding-top: 8px;
		border-top: 1px solid var(--line);
	}

	@media (max-width: 600px) {
		section,
		dl {
			grid-template-columns: minmax(0, 1fr);
		}

		svg {
			display: none;
		}

		h2 {
			font-size: 16px;
		}
	}
</style>
